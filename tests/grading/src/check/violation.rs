//! A violation: the message with which a test ends a run, and the id of the rule that it cites.

use std::time::Duration;

use labsim::Failure;
use serde::{Deserialize, Deserializer, Serialize};

use super::{Finding, Kind, Rule};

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
    Ok(id.and_then(|id| Rule::from_id(&id).map(Rule::id)))
}

impl Violation {
    /// A violation of `rule`.
    ///
    /// # Panics
    ///
    /// If `rule` is not the id of a [`Rule`].
    pub fn new(kind: Kind, rule: &'static str, message: impl Into<String>) -> Self {
        assert!(Rule::from_id(rule).is_some(), "{rule} is no id of a rule or a promise");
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

    /// Adds the moments of the facts that contradict each other.
    #[must_use]
    pub fn since(self, moments: impl IntoIterator<Item = Duration>) -> Self {
        Self { moments: moments.into_iter().collect(), ..self }
    }

    /// Marks the violation as something that was not done in time.
    #[must_use]
    pub fn by_omission(self) -> Self {
        Self { is_omission: true, ..self }
    }

    /// A failure that labsim or a watcher found, in the words of the labs.
    pub fn from_failure(failure: &Failure) -> Self {
        Finding::from_failure(failure).into()
    }
}
