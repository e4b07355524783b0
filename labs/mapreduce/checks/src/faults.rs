//! Defines worker crashes and pauses, and generates them at random.
//!
//! A fault is triggered when a worker reaches a certain point in its code, rather than at a certain time. A file
//! operation takes only a millisecond, so a randomly timed fault would rarely interrupt one. If no worker reaches the
//! point, the fault never occurs.

use std::fmt;
use std::ops::RangeFrom;

use labsim::decision::{self, Kind, Name};
use labsim::time::Duration;
use testbed::Testbed;

/// The longest time that a worker stays paused. The handout states this limit.
pub(crate) const PAUSE_MAX: Duration = Duration::from_secs(40);
/// The minimum length of a randomly timed pause. It exceeds the coordinator's task timeout.
const PAUSE_MIN_MS: u64 = 12_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Function {
    Map,
    Reduce,
}

/// A kind of point in a worker's code at which a fault can occur. A single point may match several variants.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// Just before map or reduce returns.
    InFunction,
    /// Like `InFunction`, but only if the function has been called with the same input or key before.
    InRepeatedCall,
    BeforeOperation,
    /// Before the first file operation that follows an RPC reply. In most implementations, this is the start of a task.
    AfterReply,
    AfterOperation,
    /// Between the two halves of an append.
    InAppend,
    BeforeRename,
    AfterRename,
    AfterRemove,
    /// After an operation that truncates, appends to, renames or removes a file containing another worker's
    /// unread data.
    AfterOverwrite,
}

/// An event that ends a pause early.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wake {
    /// Another worker calls map or reduce with an input or key that an earlier call already received.
    RepeatedCall,
    /// Another worker calls reduce.
    ReduceCall,
    /// `done` returns true.
    Done,
}

/// A fault that crashes or pauses the first worker to reach a given point.
pub(crate) struct Fault {
    /// Identifies the fault during shrinking.
    number: u64,
    point: Point,
    /// If set, the fault applies only to a worker whose most recent call was to this function.
    task: Option<Function>,
    /// The number of matching points to skip before the fault is triggered.
    skipped: u64,
    /// The pause, or `None` for a crash.
    pub(crate) pause: Option<Pause>,
}

/// How long a pause lasts, and what happens when it ends.
pub(crate) struct Pause {
    pub(crate) length: Duration,
    pub(crate) wake: Option<Wake>,
    /// A follow-up fault that applies to the same worker after it resumes.
    pub(crate) next: Option<Box<Fault>>,
    /// True if all other workers crash permanently when this worker resumes.
    pub(crate) crashes_others: bool,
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

    /// Generates a crash at a random point in a task of the given kind.
    pub(crate) fn any_crash(testbed: &Testbed, task: Function) -> Self {
        // Each kind of point is paired with the number of times that a small job reaches it per phase.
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

    /// Generates a pause at a random point in a task of the given kind. After the worker resumes, a follow-up fault
    /// often crashes it or pauses it again.
    pub(crate) fn any_pause(testbed: &Testbed, task: Function) -> Self {
        let next_phase = if task == Function::Map { Wake::ReduceCall } else { Wake::Done };
        let wake = pick(testbed, &[None, Some(Wake::RepeatedCall), Some(next_phase), Some(next_phase)]);
        let next = match testbed.below(4) {
            0 => Self::crash(Point::AfterOperation).skipping(testbed.below(6)),
            1 => Self::crash(Point::AfterOverwrite).pausing(Pause::with_random_length(testbed)),
            _ => Self::crash(Point::AfterOverwrite),
        };
        let pause = wake.map_or_else(|| Pause::with_random_length(testbed), Pause::until).then(next);
        Self::any_crash(testbed, task).pausing(Pause { crashes_others: testbed.chance(0.15), ..pause })
    }

    /// Records that a worker running a `task` has reached a point described by `kinds`. Returns true if
    /// this triggers the fault.
    pub(crate) fn is_due(&mut self, kinds: &[Point], task: Function) -> bool {
        if !kinds.contains(&self.point) || self.task.is_some_and(|own| own != task) {
            return false;
        }
        let is_due = self.skipped == 0;
        self.skipped = self.skipped.saturating_sub(1);
        is_due
    }

    /// Assigns consecutive numbers to this fault and its follow-up faults.
    pub(crate) fn number(&mut self, numbers: &mut RangeFrom<u64>) {
        self.number = numbers.next().expect("the range has no end");
        if let Some(next) = self.pause.as_mut().and_then(|pause| pause.next.as_mut()) {
            next.number(numbers);
        }
    }

    /// Applies the shrinker's decisions to this fault, which is about to affect `worker` at `position`. Returns the
    /// possibly simplified fault, or `None` if shrinking has removed it.
    pub(crate) fn kept(mut self, worker: usize, position: &str) -> Option<Self> {
        let effect = if self.pause.is_some() { "is paused" } else { "crashes" };
        if !decision::keeps(Name(Kind::Fault, self.number, 0), || format!("W{worker} {effect} {position}")) {
            return None;
        }
        if let Some(pause) = self.pause.as_mut().filter(|pause| pause.crashes_others) {
            let text = || format!("all other workers are to crash when W{worker} wakes up");
            pause.crashes_others = decision::keeps(Name(Kind::Fault, self.number, 1), text);
        }
        Some(self)
    }
}

impl Pause {
    pub(crate) fn lasting(length: Duration) -> Self {
        Self { length, wake: None, next: None, crashes_others: false }
    }

    pub(crate) fn until(wake: Wake) -> Self {
        Self { wake: Some(wake), ..Self::lasting(PAUSE_MAX) }
    }

    pub(crate) fn with_random_length(testbed: &Testbed) -> Self {
        let length_ms = PAUSE_MIN_MS + testbed.below(PAUSE_MAX.as_millis() as u64 - PAUSE_MIN_MS);
        Self::lasting(Duration::from_millis(length_ms))
    }

    pub(crate) fn then(self, next: Fault) -> Self {
        Self { next: Some(Box::new(next)), ..self }
    }
}

pub(crate) fn pick<T: Copy>(testbed: &Testbed, choices: &[T]) -> T {
    choices[testbed.below(choices.len() as u64) as usize]
}

impl fmt::Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Map { "map" } else { "reduce" })
    }
}
