"""Adds a `lab` command to gdb, which lists the simulated threads of any program that uses labsim.

Load it with `source labsim/docs/lab.py`. `cargo lab debug` does not need it, and provides `lab threads` instead.
"""

import gdb


class ListThreads(gdb.Command):
    """List the simulated threads. A star marks the running thread."""

    def invoke(self, argument: str, from_tty: bool) -> None:
        if not gdb.selected_inferior().pid:
            raise gdb.GdbError("the program is not running; set a breakpoint in your own code, then enter `run`")
        try:
            gdb.execute("with language c -- set $lab_threads = ((char *(*)()) labsim_threads)()", to_string=True)
        except gdb.error as error:
            raise gdb.GdbError(f"gdb cannot list the threads here ({error}); see labsim/docs/debugger.md") from None
        print(gdb.convenience_variable("lab_threads").string("utf-8"))


ListThreads("lab", gdb.COMMAND_STATUS)
