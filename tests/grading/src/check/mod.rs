//! Broken promises: their kinds, ids, and wording.
//!
//! Comments, reports and JSON refer to promises and rules by these ids only. `tests/docs/rules.md` says what each means.
//!
//! Boundary: names. The checks are in `watch`, `harness` and labsim.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use labsim::{Failure, FailureKind};
use serde::{Deserialize, Deserializer, Serialize};

/// The sort of failure. Each has a name in JSON and an exit code; if a command finds several, it
/// ends with the lowest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A promise of the paper was broken.
    Safety = 10,
    /// Clients saw results that no single store could have given.
    NotLinearizable = 11,
    /// A message promised something that was not on disk.
    PromisedBeforePersisted = 12,
    /// A thread panicked, or broke a rule of the labs about threads.
    Panic = 13,
    /// No thread could ever run again.
    Deadlock = 14,
    /// One thread was blocked for too long.
    Stuck = 15,
    /// Something that had to happen did not happen in time.
    Liveness = 16,
    /// Too many steps or threads, too much memory or output.
    Limit = 17,
    /// One seed gave two different runs.
    NotDeterministic = 18,
    /// The tests themselves are at fault.
    Harness = 70,
}

impl Kind {
    /// All of them, in the order of their exit codes.
    pub const ALL: [Kind; 10] = [
        Kind::Safety,
        Kind::NotLinearizable,
        Kind::PromisedBeforePersisted,
        Kind::Panic,
        Kind::Deadlock,
        Kind::Stuck,
        Kind::Liveness,
        Kind::Limit,
        Kind::NotDeterministic,
        Kind::Harness,
    ];

    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Safety => "safety",
            Self::NotLinearizable => "not_linearizable",
            Self::PromisedBeforePersisted => "promised_before_persisted",
            Self::Panic => "panic",
            Self::Deadlock => "deadlock",
            Self::Stuck => "stuck",
            Self::Liveness => "liveness",
            Self::Limit => "limit",
            Self::NotDeterministic => "not_deterministic",
            Self::Harness => "harness",
        }
    }

    /// The exit code of a command that found it.
    pub fn exit_code(self) -> u8 {
        self as u8
    }
}

/// The ids, with their places in the paper: sections of the extended version. Nothing if the paper does not cover it.
const PLACES: [(&str, &str); 57] = [
    ("AppendEntries.1", "Figure 2, sec. 5.1"),
    ("AppendEntries.2", "Figure 2, sec. 5.3"),
    ("AppendEntries.3", "Figure 2, sec. 5.3"),
    ("AppendEntries.4", "Figure 2, sec. 5.3"),
    ("AppendEntries.5", "Figure 2, sec. 5.3"),
    ("RequestVote.1", "Figure 2, sec. 5.1"),
    ("RequestVote.2", "Figure 2, sec. 5.2, sec. 5.4.1"),
    ("InstallSnapshot.1", "Figure 2, sec. 5.1"),
    ("InstallSnapshot.2", "Figure 13, sec. 7"),
    ("InstallSnapshot.3", "Figure 13, sec. 7"),
    ("InstallSnapshot.4", "Figure 13, sec. 7"),
    ("InstallSnapshot.5", "Figure 13, sec. 7"),
    ("InstallSnapshot.6", "Figure 13, sec. 7"),
    ("InstallSnapshot.7", "Figure 13, sec. 7"),
    ("InstallSnapshot.8", "Figure 13, sec. 7"),
    ("AllServers.1", "Figure 2, sec. 5.3"),
    ("AllServers.2", "Figure 2, sec. 5.1"),
    ("Followers.1", "Figure 2, sec. 5.2"),
    ("Followers.2", "Figure 2, sec. 5.2"),
    ("Candidates.1", "Figure 2, sec. 5.2"),
    ("Candidates.2", "Figure 2, sec. 5.2"),
    ("Candidates.3", "Figure 2, sec. 5.2"),
    ("Candidates.4", "Figure 2, sec. 5.2"),
    ("Leaders.1", "Figure 2, sec. 5.2"),
    ("Leaders.2", "Figure 2, sec. 5.3"),
    ("Leaders.3", "Figure 2, sec. 5.3"),
    ("Leaders.4", "Figure 2, sec. 5.4.2, Figure 8"),
    ("Persistent", "Figure 2, persistent state"),
    ("StaleReply", "Figure 2 relies on it; sec. 5.1"),
    // Promises.
    ("Figure3.ElectionSafety", "Figure 2, sec. 5.2"),
    ("Figure3.LeaderAppendOnly", "Figure 2, sec. 5.3"),
    ("Figure3.LogMatching", "Figure 2, sec. 5.3"),
    ("Figure3.LeaderCompleteness", "Figure 3, sec. 5.4.3"),
    ("Figure3.StateMachineSafety", "Figure 3, sec. 5.4.3"),
    ("Figure4", "Figure 4, sec. 5.1"),
    ("OneVotePerTerm", "Figure 2, sec. 5.2"),
    ("Monotone", "Figure 2, sec. 5.1"),
    ("PersistedBeforePromised", "Figure 2, persistent state"),
    ("ApplyOrder", "Figure 2, sec. 5.3"),
    ("SnapshotMatches", "sec. 7"),
    ("LockHeld", ""),
    ("Deadlock", ""),
    ("Stuck", ""),
    ("BusyLoop", ""),
    ("OutsideWorld", ""),
    ("NoLeader", ""),
    ("NoProgress", ""),
    ("Economy", ""),
    ("Linearizable", "sec. 8"),
    ("ExactlyOnce", "sec. 8"),
    ("Membership.1", "sec. 6"),
    ("Membership.2", "sec. 6"),
    ("Membership.3", "sec. 6"),
    ("Membership.4", "sec. 6"),
    ("Membership.5", "sec. 6"),
    ("Membership.6", "sec. 6"),
    ("Membership.7", "sec. 7"),
];

/// The rules of Figures 2 and 13, and two that the figures take for granted. raft
/// cites each of them at the line that obeys it.
pub const RULES: [&str; 29] = ids_from(0);

/// Further promises: the five of Figure 3, and those that follow.
pub const PROMISES: [&str; 21] = ids_from(RULES.len());

/// The rules of membership changes (§6), which raft cites too.
pub const MEMBERSHIP: [&str; 7] = ids_from(RULES.len() + PROMISES.len());

/// All of them.
pub const IDS: [&str; PLACES.len()] = ids_from(0);
const _: () =
    assert!(RULES.len() + PROMISES.len() + MEMBERSHIP.len() == PLACES.len(), "each id is a rule or a promise");

const fn ids_from<const COUNT: usize>(first: usize) -> [&'static str; COUNT] {
    let mut ids = [""; COUNT];
    let mut at = 0;
    while at < COUNT {
        ids[at] = PLACES[first + at].0;
        at += 1;
    }
    ids
}

/// The place of a rule in the paper. None if the paper does not cover it.
pub fn section(rule: &str) -> Option<&'static str> {
    PLACES.iter().find(|(id, place)| *id == rule && !place.is_empty()).map(|(_, place)| *place)
}

/// The page of rules: for each a heading, with its text below.
const PAGE: &str = include_str!("../../../docs/rules.md");

/// Each rule of the page with its text.
pub fn sections() -> impl Iterator<Item = (&'static str, &'static str)> {
    let section = |section: &'static str| section.split_once('\n').unwrap_or((section, ""));
    PAGE.split("\n## ").skip(1).map(section).map(|(rule, text)| (rule, text.trim()))
}

/// A promise or a rule in one sentence, which begins its text on the page. Empty if `rule` is no id, or if a message
/// about it says as much.
pub fn says(rule: &str) -> &'static str {
    const SAID_BY_MESSAGES: [&str; 6] = ["Leaders.2", "LockHeld", "Deadlock", "Stuck", "BusyLoop", "OutsideWorld"];
    static SENTENCES: LazyLock<BTreeMap<&str, String>> =
        LazyLock::new(|| sections().map(|(rule, text)| (rule, sentence(text))).collect());
    SENTENCES.get(rule).filter(|_| !SAID_BY_MESSAGES.contains(&rule)).map_or("", String::as_str)
}

/// What usually breaks a rule, if the page says so.
pub fn often(rule: &str) -> Option<String> {
    let (_, text) = sections().find(|(id, _)| *id == rule)?;
    let (_, mistakes) = text.split_once("Common mistakes: ")?;
    let mistakes = mistakes.split("\n\n").next()?.trim_end_matches('.').replace('\n', " ");
    Some(format!("common mistakes: {mistakes}"))
}

/// The first sentence of a text, as it continues a line.
fn sentence(text: &str) -> String {
    let first = text.split(".\n").next().unwrap_or_default().replace('\n', " ");
    first[..1].to_lowercase() + &first[1..]
}

/// How much a run used of something that has a limit ([`PROMISES`]: `Economy`).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Spent {
    /// The most that it used.
    pub most: u64,
    /// The most that is allowed.
    pub allowed: u64,
    /// The limit is only the usual amount: more is a warning, and fails no run.
    #[serde(default)]
    pub is_usual: bool,
}

impl Spent {
    /// Keeps the greater amount of two runs.
    pub fn merge(&mut self, other: Self) {
        self.most = self.most.max(other.most);
    }
}

/// The id of a promise or rule, such as `Figure3.ElectionSafety`.
pub type Id = &'static str;

/// A promise that was broken, by its id where it has one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Broken {
    /// The sort of failure.
    pub kind: Kind,
    /// The id of the promise or rule.
    #[serde(deserialize_with = "known_id")]
    pub rule: Option<Id>,
    /// The facts that contradict each other.
    pub message: String,
    /// The moments of those facts, to the nanosecond: the events in the run's record at these
    /// moments are the evidence. May be empty.
    pub moments: Vec<Duration>,
    /// The start of a period in which too much was sent, if no single message is to blame.
    pub sent_since: Option<Duration>,
    /// The moment from which a test waited in vain.
    pub waited_since: Option<Duration>,
    /// Something was not done in time: the thread that ran when this was noticed is not to blame.
    pub is_omission: bool,
}

/// An id that comes from another process of this program.
fn known_id<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Id>, D::Error> {
    let id = Option::<String>::deserialize(from)?;
    Ok(id.and_then(|id| IDS.iter().find(|known| **known == id).copied()))
}

impl Broken {
    /// A breach of the promise `rule`.
    ///
    /// # Panics
    ///
    /// If `rule` is none of [`IDS`].
    pub fn new(kind: Kind, rule: &'static str, message: impl Into<String>) -> Self {
        assert!(IDS.contains(&rule), "{rule} is no id of a rule or a promise");
        Self { rule: Some(rule), ..Self::unnamed(kind, message) }
    }

    /// A failure that has no id.
    pub fn unnamed(kind: Kind, message: impl Into<String>) -> Self {
        Self {
            kind,
            rule: None,
            message: message.into(),
            moments: Vec::new(),
            sent_since: None,
            waited_since: None,
            is_omission: false,
        }
    }

    /// Adds the moments of its facts.
    #[must_use]
    pub fn since(self, moments: impl IntoIterator<Item = Duration>) -> Self {
        Self { moments: moments.into_iter().collect(), ..self }
    }

    /// Marks it as something that was not done.
    #[must_use]
    pub fn by_omission(self) -> Self {
        Self { is_omission: true, ..self }
    }

    /// A failure that labsim or a watcher found, in the words of the labs.
    pub fn from_failure(failure: &Failure) -> Self {
        if let Some(broken) = failure.payload.as_ref().and_then(|payload| payload.downcast_ref::<Broken>()) {
            return broken.clone();
        }
        let (kind, rule) = match failure.kind {
            FailureKind::Panic => (Kind::Panic, None),
            FailureKind::Deadlock => (Kind::Deadlock, Some("Deadlock")),
            FailureKind::LockHeld => (Kind::Panic, Some("LockHeld")),
            FailureKind::OutsideWorld => (Kind::Panic, Some("OutsideWorld")),
            FailureKind::Stuck => (Kind::Stuck, Some("Stuck")),
            FailureKind::BusyLoop => (Kind::Stuck, Some("BusyLoop")),
            FailureKind::TimeLimit => (Kind::Liveness, None),
            FailureKind::Limit | FailureKind::CpuLimit | FailureKind::StackOverflow | FailureKind::Memory => {
                (Kind::Limit, None)
            }
            FailureKind::Raised => (Kind::Harness, None),
        };
        Self { rule, ..Self::unnamed(kind, failure.message.clone()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_rise_and_names_differ() {
        for pair in Kind::ALL.windows(2) {
            assert!(pair[0].exit_code() < pair[1].exit_code(), "{pair:?}");
            assert!(pair[0] < pair[1] && pair[0].name() != pair[1].name(), "{pair:?}");
        }
    }
}
