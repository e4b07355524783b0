//! The older views of findings and rules: a message with the id of a rule, and lists of such ids.

use std::collections::BTreeMap;
use std::sync::LazyLock;
use std::time::Duration;

use labsim::Failure;
use serde::{Deserialize, Deserializer, Serialize};

use super::rule::{Group, ids};
use super::{Finding, Kind, Rule};

/// The ids of the rules of Figures 2 and 13, and of two that the figures take for granted. raft
/// cites each of them at the line that obeys it.
pub const RULES: [&str; 29] = ids(Some(Group::Algorithm));

/// The ids of the five properties of Figure 3, and of the rules that follow from them.
pub const PROMISES: [&str; 21] = ids(Some(Group::Property));

/// The ids of the rules of membership changes (§6), which raft cites too.
pub const MEMBERSHIP: [&str; 7] = ids(Some(Group::Membership));

/// The ids of all rules.
pub const IDS: [&str; Rule::ALL.len()] = ids(None);

/// [`Rule::place`] of the rule with this id.
pub fn section(rule: &str) -> Option<&'static str> {
    Rule::from_id(rule)?.place()
}

/// [`Rule::summary`] of the rule with this id. Empty if there is no such rule, or if a message about it says as much.
pub fn says(rule: &str) -> &'static str {
    use Rule::{BusyLoop, Deadlock, Leaders2, LockHeld, OutsideWorld, Stuck};
    static SUMMARIES: LazyLock<BTreeMap<&str, String>> = LazyLock::new(|| {
        let adds = |rule: &&Rule| !matches!(rule, Leaders2 | LockHeld | Deadlock | Stuck | BusyLoop | OutsideWorld);
        Rule::ALL.iter().filter(adds).map(|rule| (rule.id(), rule.summary())).collect()
    });
    SUMMARIES.get(rule).map_or("", String::as_str)
}

/// [`Rule::common_mistakes`] of the rule with this id, as a line.
pub fn often(rule: &str) -> Option<String> {
    Some(format!("common mistakes: {}", Rule::from_id(rule)?.common_mistakes()?))
}

/// The id of a promise or rule, such as `Figure3.ElectionSafety`.
pub type Id = &'static str;

/// A [`Finding`] as a message, with the id of its rule.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Violation {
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

impl Violation {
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
        Finding::from_failure(failure).into()
    }
}
