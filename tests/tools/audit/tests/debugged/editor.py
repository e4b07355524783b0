"""Drives lldb as CodeLLDB does: in asynchronous mode, with a thread that listens for events.

`../planted/reference/debugger.rs` imports this file into lldb. It opens the same session again, and prints the events of
each command.
"""

from __future__ import annotations

import queue
import threading
from pathlib import Path

import lldb

# The type of the event that follows each command, and marks the end of that command's events.
COMMAND_FINISHED = 1


def listen(listener: lldb.SBListener, own: lldb.SBBroadcaster, stops: queue.Queue[int | None]) -> None:
    """Queues the ID of the process for each stop event, and `None` for the end of each command."""
    while True:
        event = lldb.SBEvent()
        if not listener.WaitForEvent(1, event):
            continue
        if event.BroadcasterMatchesRef(own):
            stops.put(None)
        elif lldb.SBProcess.GetStateFromEvent(event) == lldb.eStateStopped:
            stops.put(lldb.SBProcess.GetProcessFromEvent(event).GetUniqueID())


def __lldb_init_module(host: lldb.SBDebugger, _globals: object) -> None:
    program = Path(host.GetSelectedTarget().executable.fullpath)
    debugger = lldb.SBDebugger.Create()
    debugger.SetAsync(True)
    target = debugger.CreateTarget(str(program))
    own = lldb.SBBroadcaster("editor")
    own.AddListener(debugger.GetListener(), COMMAND_FINISHED)
    stops: queue.Queue[int | None] = queue.Queue()
    threading.Thread(target=listen, args=(debugger.GetListener(), own, stops), daemon=True).start()

    debugger.HandleCommand(f'command script import "{program.with_name("lab_lldb.py")}"')
    for command in ("lab start", "lab back", "lab threads", "lab next"):
        debugger.GetCommandInterpreter().HandleCommand(command, lldb.SBCommandReturnObject())
        own.BroadcastEventByType(COMMAND_FINISHED)
        # Killing the previous process may stop it first, but that event is of no use to an editor.
        stop_count = list(iter(stops.get, None)).count(target.process.GetUniqueID())
        place = target.process.GetSelectedThread().GetSelectedFrame().line_entry
        print(f"editor: `{command}` sent {stop_count} stop events", flush=True)
        print(f"editor: selected {place.file.basename}:{place.line}", flush=True)
    target.process.Kill()
