"""Finds the data behind guards, locks and pointers, for `lab print` and for the debuggers' own printers."""

from __future__ import annotations

import re
from abc import ABC, abstractmethod
from typing import Callable, TypeVar

# The guards and locks of labsim, which print as the data that they protect.
LOCK_TYPE = "^labsim::(sync|std_like)::[a-z_]+::[A-Za-z]*(Guard|Mutex|RwLock)<.+>$"
# The types that only wrap other data, each with the names that its inner field may have.
WRAPPERS = (
    (LOCK_TYPE, ("lock", "inner", "data", "held", "__0")),
    (r"^labsim::[a-z_:]+Unobserved<|^lock_api::", ("data",)),
    (r"^alloc::(sync::Arc|rc::Rc)(Inner)?<", ("ptr", "data", "value")),
    (r"^core::cell::(UnsafeCell|Cell|RefCell|Ref|RefMut)<", ("value",)),
    (r"^core::ptr::non_null::NonNull<", ("pointer",)),
)
BYTES_TYPE = "^bytes::bytes::Bytes$"
BYTES_SHOWN_MAX = 200
# Limits the search in data that is not initialized yet, and may point to itself.
LAYERS_MAX = 32
PATH = re.compile(r"[*&]*(\w+)((?:\.\w+|\[\d+\])*)")

V = TypeVar("V", bound="Value")


class CommandError(Exception):
    """An error that the user can correct. The debugger prints it without a traceback."""


class Value(ABC):
    """A value in the debugged program. `str` formats it as the debugger does."""

    @abstractmethod
    def type_name(self) -> str:
        """Returns the full name of the type, or an empty string."""

    @abstractmethod
    def fields(self: V) -> dict[str, V]:
        """Returns the fields of a struct, or the current variant of an enum. Tuple fields are named `__0` and so on."""

    @abstractmethod
    def pointee(self: V) -> V | None:
        """Returns the target of a pointer, a reference or a `Box`, or `None` for any other type."""

    @abstractmethod
    def element(self: V, index: int) -> V | None:
        """Returns an element of a sequence, or `None` if there is no such element."""


def contents(value: V) -> V:
    """Removes all pointers, guards and locks around a value."""
    for _ in range(LAYERS_MAX):
        inner = value.pointee() or wrapped_field(value)
        if inner is None:
            break
        value = inner
    return value


def wrapped_field(value: V) -> V | None:
    for pattern, names in WRAPPERS:
        if re.match(pattern, value.type_name()):
            fields = value.fields()
            return next((fields[name] for name in names if name in fields), None)
    return None


def evaluate(path: str, variable: Callable[[str], V | None]) -> V:
    """Returns the value of a path such as `state.log[0].term`. `variable` finds a variable of the selected frame."""
    parsed = PATH.fullmatch(path)
    if parsed is None:
        raise CommandError("expected a variable with fields and indexes, such as `lab print state.log[0].term`")
    walked = parsed[1]
    value = variable(walked)
    if value is None:
        raise CommandError(f"the selected frame has no variable `{walked}`; `lab bt` lists the other frames")
    for step in re.findall(r"\.\w+|\[\d+\]", parsed[2]):
        value = follow(contents(value), step, walked)
        walked += step
    return contents(value)


def follow(value: V, step: str, walked: str) -> V:
    """Applies one `.field` or `[index]` to `value`, which is the value of the path `walked`."""
    name = step.strip(".[]")
    inner: V | None = value
    for _ in range(LAYERS_MAX):
        if inner is None:
            break
        if step.startswith("["):
            found = inner.element(int(name))
        else:
            found = inner.fields().get(f"__{name}" if name.isdigit() else name)
        if found is not None:
            return found
        inner = deref_target(inner)
    if step.startswith("["):
        raise CommandError(f"`{walked}` is not a sequence with an element {name}; try `lab print {walked}`")
    names = ", ".join(field.lstrip("_") if field.startswith("__") else field for field in value.fields())
    raise CommandError(f"`{walked}` has no field `{name}`" + (f"; its fields are {names}" if names else ""))


def deref_target(value: V) -> V | None:
    """Returns the data in a newtype, in an enum variant, or in a student's own wrapper around a guard."""
    fields = list(value.fields().values())
    if len(fields) != 1:
        fields = [field for field in fields if re.match(r"labsim::[\w:]+Guard<", field.type_name())]
    return contents(fields[0]) if len(fields) == 1 else None


def format_bytes(length: int, read: Callable[[int], bytes]) -> str:
    """Formats a `Bytes` as a Rust byte string. `read` returns that many of its first bytes."""
    shown = read(min(length, BYTES_SHOWN_MAX)) if length else b""
    text = "".join(escape(byte) for byte in shown)
    return f'b"{text}"' + (f"... ({length} bytes)" if length > len(shown) else "")


def escape(byte: int) -> str:
    if chr(byte) in '"\\':
        return "\\" + chr(byte)
    return chr(byte) if ord(" ") <= byte <= ord("~") else f"\\x{byte:02x}"
