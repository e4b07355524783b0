//! Describes where a worker crashes or is paused, and draws such faults.
//!
//! A fault waits for a point in a worker's code, and not for a time: a file operation takes a millisecond, and a random
//! time would hardly ever hit it. A fault whose point a program never reaches does not happen.

use std::fmt;
use std::ops::RangeFrom;

use labsim::decision::{self, Kind, Name};
use labsim::time::Duration;
use testbed::Testbed;

/// The longest pause of a worker. The handout states it.
pub(crate) const PAUSE_MAX: Duration = Duration::from_secs(40);
/// The shortest pause that ends by itself. It is longer than the coordinator's time-out.
const PAUSE_MIN_MS: u64 = 12_000;

/// One of the job's two functions.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Function {
    Map,
    Reduce,
}

/// A kind of point in a worker's code. One point may be of several kinds.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// Just before map or reduce returns.
    InFunction,
    /// The same, in a call whose input or key had an earlier call.
    InRepeatedCall,
    BeforeOperation,
    /// Before the first file operation after a reply, with which most programs begin a task.
    AfterReply,
    AfterOperation,
    /// Between the two halves of an append.
    InAppend,
    BeforeRename,
    AfterRename,
    AfterRemove,
    /// After an operation that empties, extends, renames or removes a file of another worker which nobody has read yet.
    AfterOverwrite,
}

/// What ends a pause before its time is over.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wake {
    /// Another worker repeats a call of map or reduce.
    RepeatedCall,
    /// Another worker calls reduce.
    ReduceCall,
    /// `done` returns true.
    Done,
}

/// A crash or a pause of the first worker that reaches a point.
pub(crate) struct Fault {
    /// The number by which shrinking knows the fault.
    number: u64,
    point: Point,
    /// The function that the worker has called last, if that matters.
    task: Option<Function>,
    /// How many such points pass before the fault happens.
    skipped: u64,
    /// The pause, or `None` for a crash.
    pub(crate) pause: Option<Pause>,
}

/// How a pause ends.
pub(crate) struct Pause {
    pub(crate) length: Duration,
    pub(crate) wake: Option<Wake>,
    /// A fault that waits for the same worker once that worker is awake.
    pub(crate) next: Option<Box<Fault>>,
    /// True if all other workers crash for good when this worker wakes up.
    pub(crate) ends_alone: bool,
}

impl Fault {
    pub(crate) fn crash(point: Point) -> Self {
        Self { number: 0, point, task: None, skipped: 0, pause: None }
    }

    /// Restricts the fault to map tasks or to reduce tasks.
    pub(crate) fn during(self, task: Function) -> Self {
        Self { task: Some(task), ..self }
    }

    pub(crate) fn skipping(self, skipped: u64) -> Self {
        Self { skipped, ..self }
    }

    /// Turns the crash into a pause at the same point.
    pub(crate) fn pausing(self, pause: Pause) -> Self {
        Self { pause: Some(pause), ..self }
    }

    /// Draws a crash at any point of such a task.
    pub(crate) fn any_crash(testbed: &Testbed, task: Function) -> Self {
        // Each kind of point has the number of such points that a small job reaches in each phase.
        let points = [
            (Point::InFunction, 3),
            (Point::AfterReply, 3),
            (Point::BeforeOperation, 20),
            (Point::AfterOperation, 20),
            (Point::InAppend, 3),
            (Point::BeforeRename, 3),
            (Point::AfterRename, 3),
        ];
        let (point, count) = pick(testbed, &points);
        Self::crash(point).during(task).skipping(testbed.below(count))
    }

    /// Draws a pause at any point of such a task. The woken worker is often stopped again.
    pub(crate) fn any_pause(testbed: &Testbed, task: Function) -> Self {
        let next_phase = if task == Function::Map { Wake::ReduceCall } else { Wake::Done };
        let wake = pick(testbed, &[None, Some(Wake::RepeatedCall), Some(next_phase), Some(next_phase)]);
        let next = match testbed.below(4) {
            0 => Self::crash(Point::AfterOperation).skipping(testbed.below(6)),
            1 => Self::crash(Point::AfterOverwrite).pausing(Pause::of_any_length(testbed)),
            _ => Self::crash(Point::AfterOverwrite),
        };
        let pause = wake.map_or_else(|| Pause::of_any_length(testbed), Pause::until).then(next);
        Self::any_crash(testbed, task).pausing(Pause { ends_alone: testbed.chance(0.15), ..pause })
    }

    /// Counts a point of these kinds in a `task`, and returns true if the fault happens there.
    pub(crate) fn is_due(&mut self, kinds: &[Point], task: Function) -> bool {
        if !kinds.contains(&self.point) || self.task.is_some_and(|own| own != task) {
            return false;
        }
        let is_due = self.skipped == 0;
        self.skipped = self.skipped.saturating_sub(1);
        is_due
    }

    /// Gives this fault, and the faults that follow its pause, the next numbers.
    pub(crate) fn number(&mut self, numbers: &mut RangeFrom<u64>) {
        self.number = numbers.next().expect("the range has no end");
        if let Some(next) = self.pause.as_mut().and_then(|pause| pause.next.as_mut()) {
            next.number(numbers);
        }
    }

    /// Returns what shrinking has kept of this fault, which is about to hit `worker` at `position`.
    pub(crate) fn kept(mut self, worker: usize, position: &str) -> Option<Self> {
        let effect = if self.pause.is_some() { "is paused" } else { "crashes" };
        if !decision::keeps(Name(Kind::Fault, self.number, 0), || format!("W{worker} {effect} {position}")) {
            return None;
        }
        if let Some(pause) = self.pause.as_mut().filter(|pause| pause.ends_alone) {
            let text = || format!("all other workers are to crash when W{worker} wakes up");
            pause.ends_alone = decision::keeps(Name(Kind::Fault, self.number, 1), text);
        }
        Some(self)
    }
}

impl Pause {
    pub(crate) fn lasting(length: Duration) -> Self {
        Self { length, wake: None, next: None, ends_alone: false }
    }

    pub(crate) fn until(wake: Wake) -> Self {
        Self { wake: Some(wake), ..Self::lasting(PAUSE_MAX) }
    }

    pub(crate) fn of_any_length(testbed: &Testbed) -> Self {
        let length_ms = PAUSE_MIN_MS + testbed.below(PAUSE_MAX.as_millis() as u64 - PAUSE_MIN_MS);
        Self::lasting(Duration::from_millis(length_ms))
    }

    pub(crate) fn then(self, next: Fault) -> Self {
        Self { next: Some(Box::new(next)), ..self }
    }
}

/// Draws one of the choices.
pub(crate) fn pick<T: Copy>(testbed: &Testbed, choices: &[T]) -> T {
    choices[testbed.below(choices.len() as u64) as usize]
}

impl fmt::Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Map { "map" } else { "reduce" })
    }
}
