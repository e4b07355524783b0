"""Adds the `lab` command to gdb, and makes `print` and `step` look through labsim's lock guards."""

from __future__ import annotations

import re
import shlex
from pathlib import Path

import gdb
from lab_session import GUARD_FIELDS, GUARD_TYPE, LIBRARY_FUNCTION, Frame, Session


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


class GdbSession(Session):
    def launch(self, arguments: list[str], stops: bool) -> bool:
        execute("set environment LAB_WATCHDOG off")
        execute("set print thread-events off")
        resume(f"run {shlex.join(arguments)}", "lab_debug_stop" if stops else None)
        return bool(gdb.selected_inferior().pid)

    def frames(self) -> list[Frame]:
        frames = []
        frame = gdb.newest_frame() if gdb.selected_inferior().pid else None
        while frame:
            place = frame.find_sal()
            if place.symtab and frame.function():
                return_type = str(frame.function().type.target())
                frames.append(Frame(frame.level(), Path(place.symtab.fullname()), place.line, frame.pc(), return_type))
            frame = frame.older()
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

    def threads(self) -> str:
        if not gdb.selected_inferior().pid:
            return "The run has ended. `lab start` replays it."
        try:
            execute("with language c -- set $lab_threads = ((char *(*)()) lab_debug_threads)()")
            return str(gdb.convenience_variable("lab_threads").string("utf-8"))
        except gdb.error as error:
            return f"gdb cannot list the threads here ({error}); try `cargo lab debug --debugger lldb`"


class Command(gdb.Command):
    """Move through a simulated run: lab start, lab next, lab back, lab threads."""

    def __init__(self) -> None:
        super().__init__("lab", gdb.COMMAND_RUNNING)
        self.session = GdbSession()

    def invoke(self, argument: str, from_tty: bool) -> None:
        print(self.session.command(argument.strip()))


class GuardPrinter:
    """Prints the data behind a mutex guard."""

    def __init__(self, guard: gdb.Value) -> None:
        self.guard = guard

    def to_string(self) -> gdb.Value:
        value = self.guard
        for name in GUARD_FIELDS:
            value = value[name]
        return value


def find_printer(value: gdb.Value) -> GuardPrinter | None:
    return GuardPrinter(value) if re.match(GUARD_TYPE, value.type.name or "") else None


Command()
gdb.pretty_printers.append(find_printer)
execute(f"skip -rfunction {LIBRARY_FUNCTION}")
