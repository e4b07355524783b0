//! Identifies a run's random events ("decisions"), such as lost messages, so that a replay can omit them to minimize a
//! failure.
//!
//! The module `decision` explains what a decision is.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The kind of a random event ("decision") that a replay can omit to minimize a failure, such as a lost message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Kind {
    /// The test runs one of its scenarios (a scripted sequence of actions), or one round of a scenario.
    Scenario,
    /// The test uses more servers, clients or threads than the minimum.
    Size,
    /// The test causes a fault, such as a crash or a cut link.
    Fault,
    /// A client makes a call.
    Operation,
    /// The test lets time pass.
    Pause,
    /// A message is lost.
    Loss,
    /// A message arrives twice.
    Duplicate,
    /// A message takes longer than its link's minimum delay.
    Delay,
    /// A disk sync takes longer than the disk's minimum delay.
    SlowSync,
    /// A new thread starts later than its node's minimum delay.
    LateStart,
    /// A wait ends spuriously.
    WakeUp,
    /// A runnable thread loses the processor.
    Preemption,
}

impl Kind {
    /// Each kind with the name that stands for it in a replay file, in the order of the variants.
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

    /// Returns all kinds: first the kinds that a test decides, then the kinds that the simulator decides.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::WORDS.into_iter().map(|(kind, _)| kind)
    }

    /// Returns the name that stands for this kind in a replay file, such as `slow-sync`.
    pub fn word(self) -> &'static str {
        Self::WORDS[self as usize].1
    }

    /// True if this kind is a fault of a machine, a link or a disk.
    pub fn is_fault(self) -> bool {
        matches!(self, Self::Fault | Self::Loss | Self::Duplicate | Self::Delay | Self::SlowSync)
    }

    /// True if events of this kind change the time at which a thread runs. Reports count them all as preemptions.
    pub fn is_preemption(self) -> bool {
        matches!(self, Self::LateStart | Self::WakeUp | Self::Preemption)
    }
}

/// Identifies one random event of a run, such as a lost message. It holds the event's kind, its owner (a link, thread
/// or client), and its index among the owner's events.
///
/// The owner is the smallest thing that keeps its identity when others are taken out of the run: a link, a thread, a
/// client. Decisions with one name are kept or left out together.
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

/// The random events (faults, preemptions and so on) that a minimized replay keeps. It omits all others. The default
/// keeps none.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Kept {
    /// The kinds of random events, such as message losses, that the replay keeps entirely.
    pub kinds: BTreeSet<Kind>,
    /// The single events that the replay keeps although their kind is not in `kinds`.
    pub names: BTreeSet<Name>,
    /// A salt for the numbers that nodes draw from [`rand`](crate::rand), and so for their timeouts. 0 changes nothing.
    /// Minimizing a failure cannot remove a timeout, so it tries several salts instead.
    pub variant: u64,
}

impl Kept {
    /// Returns a `Kept` that keeps every random event, which gives the seed's ordinary run.
    pub fn all() -> Self {
        Self { kinds: Kind::all().collect(), ..Self::default() }
    }

    /// True if the replay keeps the random event `name`.
    pub fn has(&self, name: Name) -> bool {
        self.kinds.contains(&name.kind()) || self.names.contains(&name)
    }
}

/// The random events, such as faults and preemptions, that have happened in a run.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Taken {
    /// How many random events of each kind have happened.
    pub counts: BTreeMap<Kind, usize>,
    /// The identifiers of the random events in the order of time, at most [`LISTED_MAX`](Self::LISTED_MAX) of each
    /// kind.
    pub names: Vec<Name>,
    /// True if a node has drawn a random number, so that a replay with another [random salt](Kept::variant) would
    /// differ.
    pub has_variants: bool,
    /// The time and description of each event that the replay keeps by name (`Kept::names`). Empty unless the run
    /// records events.
    pub story: Vec<Decision>,
}

impl Taken {
    /// The most events of one kind that `names` lists.
    pub const LISTED_MAX: usize = 100_000;

    /// Counts the run's random events whose kind satisfies `is_counted`.
    pub fn count(&self, is_counted: impl Fn(Kind) -> bool) -> usize {
        self.counts.iter().filter(|(kind, _)| is_counted(**kind)).map(|(_, count)| count).sum()
    }
}

/// Prints the counts, for example `2 faults and 1 preemption`.
impl fmt::Display for Taken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted = |count, what| match count {
            0 => format!("no {what}"),
            1 => format!("1 {what}"),
            _ => format!("{count} {what}s"),
        };
        let (faults, preemptions) = (self.count(Kind::is_fault), self.count(Kind::is_preemption));
        write!(f, "{} and {}", counted(faults, "fault"), counted(preemptions, "preemption"))
    }
}

/// A random delay of a message, a disk sync or a thread's start, as it was drawn. A minimized replay may cut it to
/// `least`.
#[derive(Clone, Copy)]
pub(crate) struct Drawn {
    pub(crate) name: Name,
    pub(crate) delay: Duration,
    /// The shortest delay that could have been drawn.
    pub(crate) least: Duration,
}
