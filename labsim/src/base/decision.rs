//! Identifies a run's random events ("decisions"), such as lost messages, so that a replay can omit them to shrink a
//! failure.
//!
//! The module `decision` explains what a decision is.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The kind of a random event ("decision") that a replay can omit to shrink a failure, such as a lost message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Kind {
    /// The test plays one of its scenarios (a scripted sequence of faults and calls), or one repetition of a scenario.
    /// A replay that shrinks a failure may skip it.
    Scenario,
    /// The test uses more servers, clients or threads than the minimum. A replay that shrinks a failure may use
    /// fewer.
    Size,
    /// The test causes a fault, such as a crash or a cut link.
    Fault,
    /// A client of the test makes a call. A replay that shrinks a failure may skip the call.
    Operation,
    /// The test waits for a while. A replay that shrinks a failure may leave the wait out.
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
    /// A waiting thread wakes up although nobody has notified it (a spurious wake-up).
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

/// The random events (faults, preemptions and so on) that a shrunk replay keeps. It omits all others. The default
/// keeps none.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Kept {
    /// The kinds of random events, such as message losses, that the replay keeps entirely.
    pub kinds: BTreeSet<Kind>,
    /// The individual random events, such as one lost message, that the replay keeps in addition to the whole kinds in
    /// `kinds`.
    pub names: BTreeSet<Name>,
    /// A salt that changes the numbers which nodes draw from [`rand`](crate::rand), and so their random timeouts. 0
    /// gives the seed's ordinary numbers. The search for a smaller failing run cannot remove a timeout as it removes a
    /// fault, so it tries several salts instead.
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
    /// How many faults, preemptions and other random events of each kind have happened in the run.
    pub counts: BTreeMap<Kind, usize>,
    /// The ids of the run's faults, preemptions and other random events, oldest first. At most
    /// [`LISTED_MAX`](Self::LISTED_MAX) of each kind are listed.
    pub names: Vec<Name>,
    /// True if some node has drawn a random number in this run, for example for a timeout. Only then is it worth
    /// replaying the run with [other random numbers](Kept::variant).
    pub has_variants: bool,
    /// The time and description of each event that the replay keeps by name (`Kept::names`). Empty unless the run
    /// records events.
    pub story: Vec<Decision>,
}

impl Taken {
    /// The most random events of one kind, such as lost messages, whose ids are listed for a run. Further ones are only
    /// counted.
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

/// A random delay of a message, a disk sync or a thread's start, with its id and its lower bound. A replay that
/// shrinks a failure may shorten the delay to that bound.
#[derive(Clone, Copy)]
pub(crate) struct Drawn {
    pub(crate) name: Name,
    pub(crate) delay: Duration,
    /// The lower bound of the range from which the delay was drawn.
    pub(crate) least: Duration,
}
