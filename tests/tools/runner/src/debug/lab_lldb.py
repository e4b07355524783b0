"""Adds the `lab` command to lldb, and makes variables and `step` skip the internals of labsim."""

from __future__ import annotations

from pathlib import Path

import lldb
from lab_session import LIBRARY_FUNCTION, Frame, Session
from lab_values import BYTES_TYPE, LOCK_TYPE, CommandError, Value, contents, format_bytes

THREADS_BYTES_MAX = 1 << 22
STEP_SECONDS_MAX = 600
STATE_CHANGED = lldb.SBProcess.eBroadcastBitStateChanged


def has_prompt(debugger: lldb.SBDebugger) -> bool:
    """Returns whether lldb itself reads the user's commands. Only then does it have a meaning for Ctrl-D."""
    return bool(debugger.GetCommandInterpreter().GetIOHandlerControlSequence("d"))


class LldbValue(Value):
    def __init__(self, value: lldb.SBValue) -> None:
        self.value = value.GetNonSyntheticValue()

    def __str__(self) -> str:
        # lldb puts the type and the name before the value.
        text = str(self.formatted()).partition(" =")[2].strip()
        return text or "<this version of lldb cannot show the value>"

    def formatted(self) -> lldb.SBValue:
        """Returns the value as Rust's formatters present it."""
        value = lldb.SBValue(self.value)
        value.SetPreferSyntheticValue(True)
        return value

    def type_name(self) -> str:
        return str(self.value.GetTypeName() or "")

    def fields(self) -> dict[str, LldbValue]:
        if not self.value.GetType().GetNumberOfFields():
            return {}
        return {child.GetName(): LldbValue(child) for child in self.value}

    def pointee(self) -> LldbValue | None:
        return LldbValue(self.value.Dereference()) if self.value.GetType().IsPointerType() else None

    def element(self, index: int) -> LldbValue | None:
        sequence = self.formatted()
        if index >= sequence.GetNumChildren():
            return None
        child = sequence.GetChildAtIndex(index)
        return LldbValue(child) if child.GetName() == f"[{index}]" else None


class LldbSession(Session):
    """Inspect a simulated run: lab start, lab next, lab back, lab print VAR.FIELD, lab bt, lab threads."""

    def __init__(self, debugger: lldb.SBDebugger, _globals: object) -> None:
        super().__init__()
        self.target = debugger.GetSelectedTarget()
        self.selected_frame = lldb.SBFrame()
        # lldb sends no events in synchronous mode, but an editor needs one to show the frames of the new stop.
        self.sends_event = False
        self.stop_event: lldb.SBEvent | None = None

    def __call__(
        self,
        _debugger: lldb.SBDebugger,
        arguments: str,
        context: lldb.SBExecutionContext,
        result: lldb.SBCommandReturnObject,
    ) -> None:
        # An editor passes its own selection in the context.
        self.selected_frame = context.GetFrame()
        try:
            result.AppendMessage(self.command(arguments))
        except CommandError as error:
            result.SetError(str(error))

    def move(self, word: str) -> str:
        # The replay waits for each stop, and ignores the user's own breakpoints.
        debugger = self.target.GetDebugger()
        was_async = debugger.GetAsync()
        debugger.SetAsync(False)
        enabled = [point for point in self.target.breakpoint_iter() if point.IsEnabled()]
        self.target.DisableAllBreakpoints()
        # In a terminal, the event would only repeat the description.
        self.sends_event = was_async and not has_prompt(debugger)
        self.stop_event = None
        try:
            description = super().move(word)
        finally:
            debugger.SetAsync(was_async)
            for point in enabled:
                point.SetEnabled(True)
        if self.stop_event is not None:
            self.target.process.GetBroadcaster().BroadcastEvent(self.stop_event)
        return description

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
            raise CommandError(f"cannot start the program: {error.GetCString()}")
        is_stopped = bool(process.GetState() == lldb.eStateStopped)
        self.stop_event = self.capture_stop_event() if self.sends_event and stops and is_stopped else None
        return is_stopped

    def capture_stop_event(self) -> lldb.SBEvent:
        """Returns a stop event of the process, which must be at the start of `lab_debug_stop`."""
        process = self.target.process
        if hasattr(process, "GetStopEventForStopID"):
            return process.GetStopEventForStopID(process.GetStopID())

        # Older versions of lldb do not expose past events, so step inside the empty function and intercept the new one.
        debugger = self.target.GetDebugger()
        broadcaster = process.GetBroadcaster()
        listener = lldb.SBListener("lab")
        broadcaster.RemoveListener(debugger.GetListener(), STATE_CHANGED)
        broadcaster.AddListener(listener, STATE_CHANGED)
        debugger.SetAsync(True)
        thread = self.thread()
        thread.StepInstruction(False)
        event = lldb.SBEvent()
        while listener.WaitForEvent(STEP_SECONDS_MAX, event):
            if lldb.SBProcess.GetStateFromEvent(event) not in (lldb.eStateRunning, lldb.eStateStepping):
                break
        process.SetSelectedThread(thread)
        debugger.SetAsync(False)
        broadcaster.RemoveListener(listener, STATE_CHANGED)
        broadcaster.AddListener(debugger.GetListener(), STATE_CHANGED)
        return event

    def frames(self) -> list[Frame]:
        frames = []
        for frame in self.thread():
            place = frame.GetLineEntry()
            if place.IsValid():
                found = Frame(
                    index=frame.idx,
                    function=frame.GetFunctionName() or "",
                    path=Path(place.file.fullpath),
                    line=place.line,
                    address=frame.GetPC(),
                    stack_pointer=frame.GetSP(),
                    return_type=str(frame.GetFunction().GetType().GetFunctionReturnType().GetName()),
                )
                frames.append(found)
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

    def variable(self, name: str) -> LldbValue | None:
        value = self.selected_frame.FindVariable(name)
        return LldbValue(value) if value.IsValid() else None

    def threads(self) -> str:
        if self.target.process.GetState() != lldb.eStateStopped:
            return "The run is not stopped. `lab start` replays it."
        options = lldb.SBExpressionOptions()
        options.SetLanguage(lldb.eLanguageTypeC_plus_plus)
        function = self.target.FindSymbols("labsim_threads")[0].symbol.addr.GetLoadAddress(self.target)
        text = self.target.EvaluateExpression(f"((char *(*)()) {function})()", options)
        if text.GetError().Fail():
            return f"lldb cannot list the threads here ({text.GetError().GetCString()})"
        return str(self.target.process.ReadCStringFromMemory(text.unsigned, THREADS_BYTES_MAX, lldb.SBError()))


class ProtectedFields:
    """Presents the fields of the protected data as the fields of its guard or lock."""

    def __init__(self, lock: lldb.SBValue, _globals: object) -> None:
        self.lock = lock
        self.update()

    def update(self) -> None:
        self.data = contents(LldbValue(self.lock)).formatted()

    def num_children(self) -> int:
        return max(int(self.data.GetNumChildren()), 1)

    def get_child_index(self, name: str) -> int:
        return int(self.data.GetIndexOfChildWithName(name))

    def get_child_at_index(self, index: int) -> lldb.SBValue:
        return self.data.GetChildAtIndex(index) if self.data.GetNumChildren() else self.data


def summarize_bytes(value: lldb.SBValue, _globals: object) -> str:
    fields = contents(LldbValue(value)).fields()
    address = fields["ptr"].value.unsigned

    def read(count: int) -> bytes:
        return bytes(value.GetProcess().ReadMemory(address, count, lldb.SBError()) or b"")

    return format_bytes(fields["len"].value.unsigned, read)


def __lldb_init_module(debugger: lldb.SBDebugger, _globals: object) -> None:
    # By default, lldb would hide from the command whether its caller expects events.
    debugger.HandleCommand("command script add --synchronicity current --class lab_lldb.LldbSession lab")
    debugger.HandleCommand(f'type synthetic add -l lab_lldb.ProtectedFields -x "{LOCK_TYPE}" --category labsim')
    debugger.HandleCommand(f'type summary add -F lab_lldb.summarize_bytes -x "{BYTES_TYPE}" --category labsim')
    debugger.HandleCommand("type category enable labsim")
    debugger.HandleCommand(f"settings set target.process.thread.step-avoid-regexp {LIBRARY_FUNCTION}")
