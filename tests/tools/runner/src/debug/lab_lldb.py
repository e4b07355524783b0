"""Adds the `lab` command to lldb."""

from __future__ import annotations

from pathlib import Path

import lldb
from lab_session import GUARD_FIELDS, GUARD_TYPE, LIBRARY_FUNCTION, Frame, Session

THREADS_BYTES_MAX = 1 << 22


class LldbSession(Session):
    """Move through a simulated run: lab start, lab next, lab back, lab threads."""

    def __init__(self, debugger: lldb.SBDebugger, _globals: object) -> None:
        super().__init__()
        self.target = debugger.GetSelectedTarget()

    def __call__(self, debugger: lldb.SBDebugger, word: str, _context: object, result: lldb.SBCommandReturnObject) -> None:
        # The replay waits for each stop, and ignores the user's own breakpoints.
        was_async = debugger.GetAsync()
        debugger.SetAsync(False)
        enabled = [point for point in self.target.breakpoint_iter() if point.IsEnabled()]
        self.target.DisableAllBreakpoints()
        try:
            result.AppendMessage(self.command(word.strip()))
        finally:
            debugger.SetAsync(was_async)
            for point in enabled:
                point.SetEnabled(True)

    def thread(self) -> lldb.SBThread:
        return self.target.process.GetSelectedThread()

    def launch(self, arguments: list[str], stops: bool) -> bool:
        self.target.process.Kill()
        point = self.target.BreakpointCreateByName("lab_debug_stop")
        point.SetEnabled(stops)
        # Ctrl-C interrupts a run that hangs only if this command has returned.
        self.target.GetDebugger().SetAsync(not stops)
        options = self.target.GetLaunchInfo()
        options.SetArguments(arguments, False)
        options.SetEnvironmentEntries(["LAB_WATCHDOG=off"], True)
        options.SetLaunchFlags(options.GetLaunchFlags() & ~(lldb.eLaunchFlagStopAtEntry | lldb.eLaunchFlagDisableASLR))
        error = lldb.SBError()
        process = self.target.Launch(options, error)
        self.target.BreakpointDelete(point.GetID())
        if error.Fail():
            raise RuntimeError(f"cannot start the program: {error.GetCString()}")
        return bool(process.GetState() == lldb.eStateStopped)

    def frames(self) -> list[Frame]:
        frames = []
        for frame in self.thread():
            place = frame.GetLineEntry()
            if place.IsValid():
                return_type = str(frame.GetFunction().GetType().GetFunctionReturnType().GetName())
                frames.append(Frame(frame.idx, Path(place.file.fullpath), place.line, frame.GetPC(), return_type))
        return frames

    def run_to(self, frame: Frame, anywhere_on_line: bool) -> None:
        if anywhere_on_line:
            point = self.target.BreakpointCreateByLocation(str(frame.path), frame.line)
        else:
            point = self.target.BreakpointCreateByAddress(frame.address)
        self.target.process.Continue()
        self.target.BreakpointDelete(point.GetID())

    def step_over(self) -> None:
        self.thread().StepOver()

    def select(self, frame: Frame) -> str:
        return f"{str(self.thread().SetSelectedFrame(frame.index)).rstrip()}\n{frame.line}\t{frame.source()}"

    def threads(self) -> str:
        if self.target.process.GetState() != lldb.eStateStopped:
            return "The run is not stopped. `lab start` replays it."
        options = lldb.SBExpressionOptions()
        options.SetLanguage(lldb.eLanguageTypeC_plus_plus)
        function = self.target.FindSymbols("lab_debug_threads")[0].symbol.addr.GetLoadAddress(self.target)
        text = self.target.EvaluateExpression(f"((char *(*)()) {function})()", options)
        if text.GetError().Fail():
            return f"lldb cannot list the threads here ({text.GetError().GetCString()})"
        return str(self.target.process.ReadCStringFromMemory(text.unsigned, THREADS_BYTES_MAX, lldb.SBError()))


class GuardFields:
    """Presents the fields of the protected data as the fields of its mutex guard."""

    def __init__(self, guard: lldb.SBValue, _globals: object) -> None:
        self.guard = guard
        self.update()

    def update(self) -> None:
        self.data = self.guard
        for name in GUARD_FIELDS:
            self.data = self.data.GetNonSyntheticValue().GetChildMemberWithName(name)

    def num_children(self) -> int:
        return max(int(self.data.GetNumChildren()), 1)

    def get_child_index(self, name: str) -> int:
        return int(self.data.GetIndexOfChildWithName(name))

    def get_child_at_index(self, index: int) -> lldb.SBValue:
        return self.data.GetChildAtIndex(index) if self.data.GetNumChildren() else self.data


def __lldb_init_module(debugger: lldb.SBDebugger, _globals: object) -> None:
    debugger.HandleCommand("command script add --class lab_lldb.LldbSession lab")
    debugger.HandleCommand(f'type synthetic add -l lab_lldb.GuardFields -x "{GUARD_TYPE}" --category labsim')
    debugger.HandleCommand("type category enable labsim")
    debugger.HandleCommand(f"settings set target.process.thread.step-avoid-regexp {LIBRARY_FUNCTION}")
