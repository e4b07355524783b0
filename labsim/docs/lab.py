"""The gdb command `lab`: which simulated thread this is, and where the others are.

Load it with `source labsim/docs/lab.py`, and say `lab` wherever a simulation
has stopped. The thread that runs is marked with a star. It reads memory and
changes nothing.

It knows labsim's tables by the names of their fields. What is std's (`Vec`, `String`,
`Location`) has other fields in each version of Rust, so there it takes the pointer and
the length, wherever they are. Checked with gdb 13 and Rust 1.95 and 1.97, and with the
`Location` of 1.88 and 1.89.

Boundary: reads `Core` and `Schedule`. Calls no function of the program.
"""

import gdb

CORE = "labsim::sim::core::Core"


def find(address, path, of):
    """The address and type of a field, by the names that lead to it."""
    for name in path.split("."):
        field = next(field for field in of.fields() if field.name == name)
        address, of = address + field.bitpos // 8, field.type.strip_typedefs()
    return address, of


def load(address, path, of):
    """A field's value. Only this field is read: gdb 13 cannot read a whole `Core`."""
    address, of = find(address, path, of)
    return gdb.Value(address).cast(of.pointer()).dereference()


def first(address, of, is_it):
    """The address and type of the first part that is wanted, however deep it lies; or None."""
    of = of.strip_typedefs()
    if is_it(of):
        return address, of
    if of.code != gdb.TYPE_CODE_STRUCT:
        return None
    parts = (first(address + field.bitpos // 8, field.type, is_it) for field in of.fields() if hasattr(field, "bitpos"))
    return next((part for part in parts if part), None)


def pointer(address, of):
    """The address that the first pointer in there holds."""
    address, of = first(address, of, lambda of: of.code == gdb.TYPE_CODE_PTR)
    return int(gdb.Value(address).cast(of.pointer()).dereference())


def text(start, length):
    """So many bytes of the program's memory, as a string."""
    return bytes(gdb.selected_inferior().read_memory(int(start), int(length))).decode().rstrip("\0")


def place(location):
    """A `&Location`, as file:line. Its file is a `&str` or some slice, under several names."""
    address, of = int(location), location.type.target()
    is_slice = lambda of: of.code == gdb.TYPE_CODE_STRUCT and {"data_ptr", "length"} <= {f.name for f in of.fields()}
    file, of_file = first(address, of, is_slice)
    return f"{text(load(file, 'data_ptr', of_file), load(file, 'length', of_file))}:{int(load(address, 'line', of))}"


def name_of(slot, of_slot):
    """A thread's name, a `Cow<str>`: gdb prints a borrowed one, and of an owned one the fields."""
    printed = str(load(slot, "name", of_slot))
    if "::Owned(" not in printed:
        return printed.split('"')[1] if '"' in printed else printed
    string, of_string = find(slot, "name.Owned.__0", of_slot)
    return text(pointer(string, of_string), load(string, "vec.len", of_string))


class Lab(gdb.Command):
    """Lists the simulated threads: `*` the one that runs, name, node, state, place, since when."""

    def __init__(self):
        super().__init__("lab", gdb.COMMAND_STATUS)

    def invoke(self, argument, from_tty):
        try:
            gdb.lookup_type(CORE)
        except gdb.error:
            raise gdb.GdbError(
                "labsim was built without debug information: add `debug = true` to the line of `labsim` in "
                "[profile.dev.package] of Cargo.toml, and build again"
            ) from None
        frame = gdb.newest_frame()
        # As `Core::switch_to`, or `<labsim::sim::core::Core>::switch_to`.
        while frame and not (frame.name() or "").replace(">", "").endswith("Core::switch_to"):
            frame = frame.older()
        if not frame:
            raise gdb.GdbError("this OS thread runs no simulated thread; see `info threads` for one named `simulation`")
        core, of_core = int(frame.read_var("self")), gdb.lookup_type(CORE)
        nanos = int(load(core, "now.value.value", of_core))
        steps = int(load(core, "steps.value.value", of_core))
        print(f"virtual time {nanos / 1e9:.6f} s, step {steps}")

        running = int(load(core, "current.value.value", of_core))
        slots, of_slots = find(core, "schedule.value.value.slots", of_core)
        start = pointer(slots, of_slots)
        of_slot = gdb.lookup_type("labsim::sim::slot::Slot")
        for number in range(int(load(slots, "len", of_slots))):
            slot = start + number * of_slot.sizeof
            status = str(load(slot, "status", of_slot)).rsplit("::", 1)[-1]
            if status == "Free":
                continue
            name = name_of(slot, of_slot)
            life = str(load(slot, "life", of_slot))
            node = life.split("NodeId (")[1].split(")")[0] if "NodeId (" in life else "-"
            why = str(load(slot, "why", of_slot)).split("WaitKind::", 1)[-1]
            what = f"waits ({why})" if status == "Waiting" else status.lower()
            what = "has not begun" if what == "waits (Ready)" else what
            since = int(load(slot, "since", of_slot)) / 1e9
            mark = "*" if number == running else " "
            where = "" if number == running else f"{place(load(slot, 'place', of_slot))}, since {since:.6f} s"
            print(f"{mark} {name:17} node {node:2} {what:18} {where}".rstrip())


Lab()
