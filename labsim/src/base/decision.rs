//! The names of decisions, and the choice of those that a run keeps.
//!
//! The module `decision` says how a run asks for them.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// What a decision is about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Kind {
    /// A whole part of a test is played: a scenario, a round.
    Scenario,
    /// More take part than must: servers, clients, threads.
    Size,
    /// The test causes a fault: a crash, a cut.
    Fault,
    /// A client makes a call.
    Operation,
    /// The test lets time pass.
    Pause,
    /// A message is lost.
    Loss,
    /// A message arrives twice.
    Duplicate,
    /// A message takes longer than it must.
    Delay,
    /// A sync takes longer than it must.
    SlowSync,
    /// A new thread starts later than it must.
    LateStart,
    /// A wait ends for no reason.
    WakeUp,
    /// A thread that could go on loses the processor.
    Preemption,
}

impl Kind {
    /// Each kind with its word in a file, in the order of the variants.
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

    /// All kinds: first those that a test decides, and then those of its world.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::WORDS.into_iter().map(|(kind, _)| kind)
    }

    /// Its word in a file.
    pub fn word(self) -> &'static str {
        Self::WORDS[self as usize].1
    }

    /// True if it is a fault of a machine, a link or a disk.
    pub fn is_fault(self) -> bool {
        matches!(self, Self::Fault | Self::Loss | Self::Duplicate | Self::Delay | Self::SlowSync)
    }

    /// True if it changes when a thread runs. These are all counted as preemptions.
    pub fn is_preemption(self) -> bool {
        matches!(self, Self::LateStart | Self::WakeUp | Self::Preemption)
    }
}

/// The name of a decision: its kind, its owner, and its index among those of that owner.
///
/// The owner is the smallest thing that keeps its identity when others are taken out of the run: a link, a thread, a
/// client. Decisions with one name are kept or calmed together.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Name(pub Kind, pub u64, pub u64);

impl Name {
    /// Its kind.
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

/// A decision that a run has taken, in words.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Decision {
    /// Its name.
    pub name: Name,
    /// When, to the microsecond.
    pub at: Duration,
    /// What happened, in one line.
    pub text: String,
}

/// The decisions that a run keeps as its seed draws them. All others are calmed; by default, all.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug, Serialize, Deserialize)]
pub struct Kept {
    /// The kinds of which all decisions are kept.
    pub kinds: BTreeSet<Kind>,
    /// Single decisions of the other kinds.
    pub names: BTreeSet<Name>,
    /// If this is not 0, the nodes draw other numbers from [`rand`](crate::rand) than under the seed alone: other
    /// time-outs, for example. A time-out has no calm value, so a smaller run is sought under several.
    pub variant: u64,
}

impl Kept {
    /// Nothing is calmed: this is the run of the seed.
    pub fn all() -> Self {
        Self { kinds: Kind::all().collect(), ..Self::default() }
    }

    /// True if that decision is kept.
    pub fn has(&self, name: Name) -> bool {
        self.kinds.contains(&name.kind()) || self.names.contains(&name)
    }
}

/// The decisions that a run has taken.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Taken {
    /// How many of each kind.
    pub counts: BTreeMap<Kind, usize>,
    /// Their names, in the order of time; of each kind the first [`LISTED_MAX`](Self::LISTED_MAX).
    pub names: Vec<Name>,
    /// A node has drawn a random number, so that another [variant](Kept::variant) is another run.
    pub has_variants: bool,
    /// In a recorded run, those that were kept by their names.
    pub story: Vec<Decision>,
}

impl Taken {
    /// How many decisions of one kind are listed.
    pub const LISTED_MAX: usize = 100_000;

    /// How many there are of these kinds.
    pub fn count(&self, is_counted: impl Fn(Kind) -> bool) -> usize {
        self.counts.iter().filter(|(kind, _)| is_counted(**kind)).map(|(_, count)| count).sum()
    }
}

/// As `2 faults and 1 preemption`.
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

/// A delay of a message, a sync or a new thread, as it was drawn.
#[derive(Clone, Copy)]
pub(crate) struct Drawn {
    pub(crate) name: Name,
    pub(crate) delay: Duration,
    /// The least that it could have been.
    pub(crate) least: Duration,
}
