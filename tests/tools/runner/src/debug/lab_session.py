"""The `lab` command inside a debugger. Subclasses adapt it to gdb and lldb.

`lab debug` writes plan.json beside this file, with the stops of the run. Every move replays the run from its start.
"""

from __future__ import annotations

import json
import linecache
import os
import re
from abc import ABC, abstractmethod
from dataclasses import dataclass, replace
from pathlib import Path

from lab_values import CommandError, Value, evaluate

# A statement that only takes a lock. Stepping over it makes the guard visible.
BINDS_GUARD = re.compile(r'\s*let [^=]+= [\w.:&* ]+\([\w.&]*\)(\.unwrap\(\)|\.expect\("[^"]*"\))?;\s*(//.*)?$')
# The functions that `step` skips. lldb prefixes the name of a trait method.
LIBRARY_FUNCTION = "^(<|_.LT.)?(labsim|labrpc|core|alloc|std)[:.]"
NO_OWN_FRAME = "None of your code is running at this moment."
USAGE = """\
lab next, lab back     move through the story (`lab start` returns to the first stop)
lab print VAR.FIELD    print a variable or a field, even behind a lock guard
lab bt                 list the frames in your code
lab threads            list the simulated threads"""


@dataclass
class Frame:
    """One frame of the stopped thread's stack."""

    index: int
    function: str
    path: Path
    line: int
    address: int
    # Each simulated thread has its own stack, so this also identifies the thread.
    stack_pointer: int
    return_type: str

    def source(self) -> str:
        return linecache.getline(str(self.path), self.line)

    def short_name(self) -> str:
        """Returns the name of the function without its module, its generic arguments and its hash."""
        segments = re.sub(r"(?<=[\w}])<.*>$|::h[0-9a-f]{16}$", "", self.function).split("::")
        name = next((segment for segment in reversed(segments) if segment.isidentifier()), self.function)
        return name if name == segments[-1] else f"closure in {name}"

    def returns_guard(self) -> bool:
        """Returns whether the function only takes a lock for its caller."""
        return bool(re.search("Guard|Locked", self.return_type))


class Session(ABC):
    """Tracks the current stop, and finds the student's frame there."""

    def __init__(self) -> None:
        self.plan = json.loads(Path(__file__).with_name("plan.json").read_text(encoding="utf-8"))
        self.stops = self.plan["stops"]["all"]
        self.current: int = self.plan["stops"]["first"]
        self.sources = {Path(folder).resolve() for folder in self.plan["sources"]}

    @abstractmethod
    def launch(self, arguments: list[str], stops: bool) -> bool:
        """Restarts the program, and runs it to `lab_debug_stop` if `stops`. Returns whether it is still alive."""

    @abstractmethod
    def frames(self) -> list[Frame]:
        """Returns the frames that have a source line, innermost first. There are none if the program has ended."""

    @abstractmethod
    def run_to(self, frame: Frame, anywhere_on_line: bool) -> None:
        """Continues until any simulated thread reaches the address of `frame`, or any code of that frame's line."""

    @abstractmethod
    def step_over(self) -> None:
        """Runs to the next line."""

    @abstractmethod
    def select(self, frame: Frame) -> str:
        """Selects a frame, and returns its description."""

    @abstractmethod
    def variable(self, name: str) -> Value | None:
        """Returns a variable of the selected frame."""

    @abstractmethod
    def threads(self) -> str:
        """Calls `labsim_threads`, whose first line is the current time and thread."""

    def command(self, arguments: str) -> str:
        """Executes `lab ARGUMENTS`, and returns its output."""
        word, _, rest = arguments.strip().partition(" ")
        if word in ("print", "p"):
            path = rest.strip()
            return f"{path} = {evaluate(path, self.variable)}"
        if word in ("", "threads"):
            return self.threads()
        if word == "bt":
            return self.backtrace()
        if word in ("start", "next", "back"):
            return self.move(word)
        if word == "help":
            return USAGE
        raise CommandError(f"`lab {word}` is not a command; use one of these:\n{USAGE}")

    def backtrace(self) -> str:
        lines = []
        for frame in self.own_frames():
            lines.append(f"#{frame.index:<2} {frame.short_name()} at {os.path.relpath(frame.path)}:{frame.line}")
        return "\n".join(lines) or NO_OWN_FRAME

    def move(self, word: str) -> str:
        """Replays the run to another stop, and describes that stop."""
        targets = {"start": self.plan["stops"]["first"], "next": self.current + 1, "back": self.current - 1}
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
        arguments = [*self.plan["arguments"], f"--stop={stop['moment']}"]
        if not self.launch(arguments, stops=True):
            return "The run ended before this moment. Check it with `cargo lab run --check-determinism`."
        if stop["section"] and not self.enter_section(stop["section"], stop["statement"]):
            # The thread never gets that far, so show it where it takes the lock.
            self.launch(arguments, stops=True)
        threads = self.threads()
        lines = [f"[{self.current + 1}/{len(self.stops)}] {stop['title']}"]
        lines.append(threads if stop["lists_threads"] else threads.splitlines()[0])
        own = [frame for frame in self.own_frames() if not frame.returns_guard()]
        lines.append(self.select(own[0]) if own else NO_OWN_FRAME)
        return "\n".join(line.rstrip() for line in lines)

    def is_own(self, path: Path) -> bool:
        """Returns whether a source file is in a crate that students write."""
        return not self.sources.isdisjoint(path.resolve().parents)

    def own_frames(self) -> list[Frame]:
        return [frame for frame in self.frames() if self.is_own(frame.path)]

    def enter_section(self, section: tuple[str, int], statement: tuple[str, int] | None) -> bool:
        """Runs from inside `lock` to `statement`, or to the section's start. Returns false if the run ends first."""
        own = self.own_frames()
        holder = next((frame for frame in own if not frame.returns_guard()), None)
        if holder is None:
            return True
        if statement:
            # The statement may be in any function that has the guard, so its thread is recognized by the outermost frame.
            target = replace(own[-1], path=Path(statement[0]), line=statement[1])
            return self.run_thread_to(target, anywhere_on_line=True)
        if not self.run_thread_to(holder, anywhere_on_line=False):
            return False
        file, line = section
        marked = next((frame for frame in own if frame.path.match(file) and frame.line == line), holder)
        if marked.index > holder.index and re.search(r"\|[\w :&]+\|", marked.source()):
            # A helper has taken the lock, and the critical section is the closure on the marked line.
            return self.run_thread_to(marked, anywhere_on_line=True)
        if BINDS_GUARD.match(holder.source()) and self.own_frames()[0].line == holder.line:
            self.step_over()
        return True

    def run_thread_to(self, frame: Frame, anywhere_on_line: bool) -> bool:
        """Like `run_to`, but waits for the simulated thread of `frame`. Returns false if the run ends first."""
        # A thread can be preempted while it holds a lock, and other servers run the same code in the meantime.
        while True:
            self.run_to(frame, anywhere_on_line)
            stack = self.frames()
            if not stack:
                return False
            if any(other.stack_pointer == frame.stack_pointer for other in stack):
                return True
