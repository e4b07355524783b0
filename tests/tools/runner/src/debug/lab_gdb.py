"""Adds the `lab` command to gdb, and makes `print`, `bt` and `step` skip the internals of labsim."""

from __future__ import annotations

import itertools
import re
import shlex
from pathlib import Path
from typing import Iterator

import gdb
from lab_session import LIBRARY_FUNCTION, Frame, Session
from lab_values import BYTES_TYPE, LOCK_TYPE, CommandError, Value, contents, format_bytes


def execute(command: str) -> str:
    return str(gdb.execute(command, to_string=True))


def resume(command: str, location: str | None) -> None:
    """Executes a command that runs the program, with a breakpoint at `location` in place of the user's own."""
    enabled = [point for point in gdb.breakpoints() if point.enabled]
    for point in enabled:
        point.enabled = False
    own = gdb.Breakpoint(location, internal=True) if location else None
    try:
        if own:
            own.silent = True
        execute(command)
    finally:
        if own:
            own.delete()
        for point in enabled:
            point.enabled = True


class GdbValue(Value):
    def __init__(self, value: gdb.Value) -> None:
        self.value = value
        self.type = value.type.strip_typedefs()

    def __str__(self) -> str:
        return str(self.value)

    def type_name(self) -> str:
        return str(self.type.name or "")

    def fields(self) -> dict[str, GdbValue]:
        if self.type.code != gdb.TYPE_CODE_STRUCT:
            return {}
        # The discriminant of an enum is an artificial field.
        named = [field for field in self.type.fields() if field.name and not field.artificial]
        return {field.name: GdbValue(self.value[field]) for field in named}

    def pointee(self) -> GdbValue | None:
        return GdbValue(self.value.dereference()) if self.type.code == gdb.TYPE_CODE_PTR else None

    def element(self, index: int) -> GdbValue | None:
        if self.type.code == gdb.TYPE_CODE_ARRAY:
            return GdbValue(self.value[index]) if index <= self.type.range()[1] else None
        # Only Rust's printers know the layout of std's collections.
        printer = gdb.default_visualizer(self.value)
        if not hasattr(printer, "display_hint") or printer.display_hint() != "array":
            return None
        elements = itertools.islice(printer.children(), index, None)
        return next((GdbValue(element) for _, element in elements), None)


class GdbSession(Session):
    def launch(self, arguments: list[str], stops: bool) -> bool:
        execute("set environment LAB_WATCHDOG off")
        execute("set print thread-events off")
        words = " ".join(shlex.quote(argument) for argument in arguments)
        resume(f"run {words}", "lab_debug_stop" if stops else None)
        return bool(gdb.selected_inferior().pid)

    def frames(self) -> list[Frame]:
        frames = []
        frame = gdb.newest_frame() if gdb.selected_inferior().pid else None
        index = 0  # gdb 10 has no `Frame.level`.
        while frame:
            place = frame.find_sal()
            if place.symtab and frame.function():
                found = Frame(
                    index=index,
                    function=frame.name(),
                    path=Path(place.symtab.fullname()),
                    line=place.line,
                    address=frame.pc(),
                    stack_pointer=int(frame.read_register("sp")),
                    return_type=str(frame.function().type.target()),
                )
                frames.append(found)
            frame = frame.older()
            index += 1
        return frames

    def run_to(self, frame: Frame, anywhere_on_line: bool) -> None:
        # The last names of the path identify the file, and need no quotes.
        line = f"{'/'.join(frame.path.parts[-3:])}:{frame.line}"
        resume("continue", line if anywhere_on_line else f"*{frame.address}")

    def step_over(self) -> None:
        resume("next", None)

    def select(self, frame: Frame) -> str:
        execute(f"select-frame {frame.index}")
        return execute("frame")

    def variable(self, name: str) -> GdbValue | None:
        frame = gdb.selected_frame()
        symbol, _ = gdb.lookup_symbol(name)
        # The C library defines global symbols with common names, such as `index` and `state`.
        if symbol is None or symbol.symtab is None or ".rs" not in symbol.symtab.filename:
            return None
        return GdbValue(frame.read_var(symbol))

    def threads(self) -> str:
        if not gdb.selected_inferior().pid:
            return "The run has ended. `lab start` replays it."
        try:
            execute("with language c -- set $lab_threads = ((char *(*)()) labsim_threads)()")
            return str(gdb.convenience_variable("lab_threads").string("utf-8"))
        except gdb.error as error:
            return f"gdb cannot list the threads here ({error}); try `cargo lab debug --debugger lldb`"


class Command(gdb.Command):
    """Inspect a simulated run: lab start, lab next, lab back, lab print VAR.FIELD, lab bt, lab threads."""

    def __init__(self, session: Session) -> None:
        super().__init__("lab", gdb.COMMAND_RUNNING)
        self.session = session

    def invoke(self, argument: str, from_tty: bool) -> None:
        try:
            print(self.session.command(argument))
        except (CommandError, gdb.error) as error:
            raise gdb.GdbError(str(error)) from None


class OwnFramesFilter:
    """Limits `bt` to the student's frames, if there are any."""

    name = "lab"
    priority = 100
    enabled = True

    def __init__(self, session: Session) -> None:
        self.session = session

    def filter(self, frames: Iterator[gdb.FrameDecorator]) -> Iterator[gdb.FrameDecorator]:
        stack = list(frames)
        return iter([frame for frame in stack if self.is_own(frame.inferior_frame())] or stack)

    def is_own(self, frame: gdb.Frame) -> bool:
        file = frame.find_sal().symtab
        return bool(file) and self.session.is_own(Path(file.fullname()))


class LockPrinter:
    """Prints a guard or a lock as the data that it protects."""

    def __init__(self, data: gdb.Value) -> None:
        self.data = data

    def to_string(self) -> gdb.Value:
        return self.data


class BytesPrinter:
    """Prints a `Bytes` as a byte string."""

    def __init__(self, value: gdb.Value) -> None:
        self.value = value

    def to_string(self) -> str:
        return format_bytes(int(self.value["len"]), self.read)

    def read(self, count: int) -> bytes:
        return bytes(gdb.selected_inferior().read_memory(int(self.value["ptr"]), count))


def find_printer(value: gdb.Value) -> LockPrinter | BytesPrinter | None:
    name = value.type.name or ""
    if re.match(BYTES_TYPE, name):
        return BytesPrinter(value)
    if not re.match(LOCK_TYPE, name):
        return None
    try:
        data = contents(GdbValue(value))
    except gdb.error:
        return None  # The guard is not initialized yet.
    return None if re.match(LOCK_TYPE, data.type_name()) else LockPrinter(data.value)


def install() -> None:
    session = GdbSession()
    Command(session)
    gdb.frame_filters[OwnFramesFilter.name] = OwnFramesFilter(session)
    gdb.pretty_printers.append(find_printer)
    execute("set print pretty on")
    execute(f"skip -rfunction {LIBRARY_FUNCTION}")


install()
