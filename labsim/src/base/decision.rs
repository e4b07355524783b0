//! Identifies a run's random events ("decisions"), such as lost messages, so that a replay can omit them to shrink a
//! failure.
//!
//! See the `decision` module for an introduction to decisions.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::base::shared_sort;

/// The kind of a random event ("decision") that a replay can omit to shrink a failure, such as a lost message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Kind {
    /// The test runs one of its scenarios (a scripted sequence of faults and calls), or one repetition of a scenario.
    /// Shrinking may skip it.
    Scenario,
    /// The test uses more than the minimum number of servers, clients or threads. Shrinking may reduce the number.
    Size,
    /// The test causes a fault, such as a crash or a cut link.
    Fault,
    /// A test client makes a call. Shrinking may skip the call.
    Operation,
    /// The test waits for a while. Shrinking may skip the wait.
    Pause,
    /// A message is lost.
    Loss,
    /// A message arrives twice.
    Duplicate,
    /// A message takes longer than its link's minimum delay.
    Delay,
    /// A disk sync takes longer than the disk's minimum delay.
    SlowSync,
    /// A new thread takes longer to start than its node's minimum start delay.
    LateStart,
    /// A waiting thread wakes up without being notified (a spurious wakeup).
    WakeUp,
    /// A running thread is preempted.
    Preemption,
}

impl Kind {
    /// Each kind and its name in a saved run, in declaration order.
    const WORDS: [(Self, &str); 12] = [
        (Self::Scenario, "scenario"),
        (Self::Size, "size"),
        (Self::Fault, "fault"),
        (Self::Operation, "operation"),
        (Self::Pause, "pause"),
        (Self::Loss, "loss"),
        (Self::Duplicate, "duplicate"),
        (Self::Delay, "delay"),
        (Self::SlowSync, "slow-sync"),
        (Self::LateStart, "late-start"),
        (Self::WakeUp, "wake-up"),
        (Self::Preemption, "preemption"),
    ];

    /// Returns all kinds, listing those that a test controls before those that the simulator controls.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::WORDS.into_iter().map(|(kind, _)| kind)
    }

    /// Returns the name of this kind in a saved run, such as `slow-sync`.
    pub fn word(self) -> &'static str {
        Self::WORDS[self as usize].1
    }

    /// Returns true if this kind is a machine, link or disk fault.
    pub fn is_fault(self) -> bool {
        matches!(self, Self::Fault | Self::Loss | Self::Duplicate | Self::Delay | Self::SlowSync)
    }

    /// Returns true if events of this kind change the time at which a thread runs. Reports count them all as
    /// preemptions.
    pub fn is_preemption(self) -> bool {
        matches!(self, Self::LateStart | Self::WakeUp | Self::Preemption)
    }
}

/// Identifies one random event of a run, such as a lost message. It holds the event's kind, its owner (a link, thread
/// or client), and its index among the owner's events.
///
/// The owner is the smallest entity whose identity is unaffected when other parts of the run are removed. Decisions
/// that share a name are kept or omitted together.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Name(pub Kind, pub u64, pub u64);

impl Name {
    /// Returns the kind of the event, such as a loss or a preemption.
    pub fn kind(self) -> Kind {
        self.0
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(kind, owner, index) = self;
        write!(f, "{} {owner:x} {index}", kind.word())
    }
}

/// One random event of a run, such as a lost message or a preemption, with its time and its description.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Decision {
    /// The identifier of this event, by which a replay keeps or omits it.
    pub name: Name,
    /// The virtual time at which the event happened, to the microsecond.
    pub at: Duration,
    /// What happened, in one line.
    pub text: String,
}

/// The random events (faults, preemptions and so on) that a shrunk replay keeps. It omits all others. The default
/// keeps none.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Kept {
    /// The kinds, such as message loss, for which the replay keeps every event.
    pub kinds: BTreeSet<Kind>,
    /// Individual events, such as one lost message, that the replay keeps in addition to those covered by `kinds`.
    pub names: BTreeSet<Name>,
    /// One event that the replay omits, even if `kinds` or `names` covers it. A saved run does not store it.
    pub omitted: Option<Name>,
    /// A salt that changes the numbers that nodes draw from [`rand`](crate::rand), and therefore their random timeouts.
    /// A salt of 0 leaves the numbers unchanged. Unlike a fault, a timeout cannot be removed, so the shrinker tries
    /// several salts instead. If the upper 32 bits are not 0, they also change the scheduler's choices.
    pub variant: u64,
}

impl Kept {
    /// The position of the lowest bit of `variant` that changes the schedule.
    pub(crate) const SCHEDULE_SHIFT: u32 = 32;

    /// Returns a `Kept` that keeps every random event, and therefore reproduces the seed's original run.
    pub fn all() -> Self {
        Self { kinds: shared_sort::collect(Kind::all()), ..Self::default() }
    }

    /// Returns true if the replay keeps the random event `name`.
    pub fn has(&self, name: Name) -> bool {
        self.omitted != Some(name) && (self.kinds.contains(&name.kind()) || self.names.contains(&name))
    }
}

/// The random events, such as faults and preemptions, that have happened in a run.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Taken {
    /// How many faults, preemptions and other random events of each kind have happened in the run.
    pub counts: BTreeMap<Kind, usize>,
    /// The ids of the run's faults, preemptions and other random events, oldest first. At most
    /// [`LISTED_MAX`](Self::LISTED_MAX) of each kind are listed.
    pub names: Vec<Name>,
    /// True if some node has drawn a random number in this run, for example for a timeout. Only then is it worth
    /// replaying the run with [other random numbers](Kept::variant).
    pub has_variants: bool,
    /// The time and description of each event that the replay keeps individually (see `Kept::names`). Empty unless the
    /// run is recorded.
    pub story: Vec<Decision>,
}

impl Taken {
    /// The maximum number of event ids that are listed for each kind. Any further events are only counted.
    pub const LISTED_MAX: usize = 100_000;

    /// Counts the run's random events whose kind satisfies `is_counted`.
    pub fn count(&self, is_counted: impl Fn(Kind) -> bool) -> usize {
        self.counts.iter().filter(|(kind, _)| is_counted(**kind)).map(|(_, count)| count).sum()
    }
}

/// Prints the counts, for example `2 faults and 1 preemption`.
impl fmt::Display for Taken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pluralize = |count, what| match count {
            0 => format!("no {what}"),
            1 => format!("1 {what}"),
            _ => format!("{count} {what}s"),
        };
        let faults = self.count(Kind::is_fault);
        let preemptions = self.count(Kind::is_preemption);
        write!(f, "{} and {}", pluralize(faults, "fault"), pluralize(preemptions, "preemption"))
    }
}

/// The random delay of a message, disk sync or thread start, along with its id and lower bound. Shrinking may reduce
/// the delay to about that bound.
#[derive(Clone, Copy)]
pub(crate) struct Drawn {
    pub(crate) name: Name,
    pub(crate) delay: Duration,
    /// The lower bound of the range from which the delay was drawn.
    pub(crate) least: Duration,
}
