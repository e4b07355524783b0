"""The `lab` command inside a debugger. Subclasses adapt it to gdb and lldb.

`lab debug` writes plan.json beside this file, with the stops of the run. Every move replays the run from its start.
"""

from __future__ import annotations

import json
import linecache
import re
from abc import ABC, abstractmethod
from dataclasses import dataclass
from pathlib import Path

# A statement that only takes a lock. Stepping over it makes the guard visible.
BINDS_GUARD = re.compile(r'\s*let [^=]+= [\w.:&* ]+\([\w.&]*\)(\.unwrap\(\)|\.expect\("[^"]*"\))?;\s*(//.*)?$')
GUARD_TYPE = "^labsim::[a-z_:]+MutexGuard<.+>$"
# The fields that lead from such a guard to the data that it protects.
GUARD_FIELDS = ("lock", "inner", "data", "data", "value")
# The functions that `step` skips. lldb prefixes the name of a trait method.
LIBRARY_FUNCTION = "^(<|_.LT.)?(labsim|labrpc|core|alloc|std)[:.]"
USAGE = "`lab next` and `lab back` move through the story, and `lab threads` lists the threads."


@dataclass
class Frame:
    """One frame of the stopped thread's stack."""

    index: int
    path: Path
    line: int
    address: int
    return_type: str

    def source(self) -> str:
        return linecache.getline(str(self.path), self.line)

    def returns_guard(self) -> bool:
        """Returns whether the function only takes a lock for its caller."""
        return bool(re.search("Guard|Locked", self.return_type))


class Session(ABC):
    """Tracks the current stop, and finds the student's frame there."""

    def __init__(self) -> None:
        self.plan = json.loads(Path(__file__).with_name("plan.json").read_text(encoding="utf-8"))
        self.stops = self.plan["stops"]["all"]
        self.current: int = self.plan["stops"]["first"]

    @abstractmethod
    def launch(self, arguments: list[str], stops: bool) -> bool:
        """Restarts the program, and runs it to `lab_debug_stop` if `stops`. Returns whether it is still alive."""

    @abstractmethod
    def frames(self) -> list[Frame]:
        """Returns the frames that have a source line, innermost first."""

    @abstractmethod
    def run_to(self, frame: Frame, anywhere_on_line: bool) -> None:
        """Continues until the thread returns to `frame`, or reaches any code of that frame's line."""

    @abstractmethod
    def step_over(self) -> None:
        """Runs to the next line."""

    @abstractmethod
    def select(self, frame: Frame) -> str:
        """Selects a frame, and returns its description."""

    @abstractmethod
    def threads(self) -> str:
        """Calls `lab_debug_threads`, whose first line is the current time and thread."""

    def command(self, word: str) -> str:
        """Executes `lab WORD`, and returns its output."""
        if word in ("", "threads"):
            return self.threads()
        targets = {"start": self.plan["stops"]["first"], "next": self.current + 1, "back": self.current - 1}
        if word not in targets:
            return USAGE
        if not self.stops:
            print("This run hangs or crashes. If it hangs, press Ctrl-C to see where.", flush=True)
            self.launch([*self.plan["arguments"], "--stop=0"], stops=False)
            return ""
        if not 0 <= targets[word] < len(self.stops):
            return f"The story has no {'later' if word == 'next' else 'earlier'} line."
        self.current = targets[word]
        return self.replay() + (f"\n{USAGE}" if word == "start" else "")

    def replay(self) -> str:
        stop = self.stops[self.current]
        if not self.launch([*self.plan["arguments"], f"--stop={stop['moment']}"], stops=True):
            return "The run ended before this moment. Check it with `cargo lab run --check-determinism`."
        if stop["section"]:
            self.enter_section(*stop["section"])
        threads = self.threads()
        lines = [f"[{self.current + 1}/{len(self.stops)}] {stop['title']}"]
        lines.append(threads if stop["lists_threads"] else threads.splitlines()[0])
        own = [frame for frame in self.own_frames() if not frame.returns_guard()]
        lines.append(self.select(own[0]) if own else "None of your code is running at this moment.")
        return "\n".join(line.rstrip() for line in lines)

    def own_frames(self) -> list[Frame]:
        folders = {Path(folder).resolve() for folder in self.plan["sources"]}
        return [frame for frame in self.frames() if folders.intersection(frame.path.resolve().parents)]

    def enter_section(self, file: str, line: int) -> None:
        """Runs from inside `lock` to the first statement of the critical section."""
        own = self.own_frames()
        holder = next((frame for frame in own if not frame.returns_guard()), None)
        if holder is None:
            return
        self.run_to(holder, anywhere_on_line=False)
        marked = next((frame for frame in own if frame.path.match(file) and frame.line == line), holder)
        if marked.index > holder.index and re.search(r"\|[\w :&]+\|", marked.source()):
            # A helper has taken the lock, and the critical section is the closure on the marked line.
            self.run_to(marked, anywhere_on_line=True)
        elif BINDS_GUARD.match(holder.source()) and self.own_frames()[0].line == holder.line:
            self.step_over()
