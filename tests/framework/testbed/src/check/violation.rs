//! Defines `Violation`, which holds the failure message that ends a run and the ID of the broken rule.

use std::time::Duration;

use labsim::Failure;
use serde::{Deserialize, Deserializer, Serialize};

use super::{Finding, Kind, RuleId};

/// The id of a rule, such as `Figure3.ElectionSafety`.
pub type Id = &'static str;

/// A failure that ends a run, with a message and the id of the broken rule. It is a less detailed form of [`Finding`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Violation {
    /// The category of the failure, which decides the exit code.
    pub kind: Kind,
    /// The id of the broken rule, if there is one.
    #[serde(deserialize_with = "known_id")]
    pub rule: Option<Id>,
    /// The message for the user, which states the facts that contradict each other.
    pub message: String,
    /// The times, to the nanosecond, of the recorded events that are the evidence for the violation. May be empty.
    pub moments: Vec<Duration>,
    /// For a violation about excessive traffic, the time at which the test started counting messages.
    pub sent_since: Option<Duration>,
    /// The time at which the test began to wait for something that never happened.
    pub waited_since: Option<Duration>,
    /// True if the problem is that something failed to happen. The thread that detected it is then not blamed.
    pub is_omission: bool,
}

/// Deserializes a rule id from another process of this program. An unknown id becomes `None`.
fn known_id<'de, D: Deserializer<'de>>(from: D) -> Result<Option<Id>, D::Error> {
    let id = Option::<String>::deserialize(from)?;
    Ok(id.and_then(|id| RuleId::find(&id).map(RuleId::as_str)))
}

impl Violation {
    /// Creates a violation of the rule whose id is `rule`.
    ///
    /// # Panics
    ///
    /// If `rule` is not the id of a rule.
    pub fn new(kind: Kind, rule: &'static str, message: impl Into<String>) -> Self {
        assert!(RuleId::find(rule).is_some(), "{rule} is not a known rule id");
        Self { rule: Some(rule), ..Self::unnamed(kind, message) }
    }

    /// Creates a violation that cites no rule.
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

    /// Sets the times of the events that are the evidence for the violation.
    #[must_use]
    pub fn since(self, moments: impl IntoIterator<Item = Duration>) -> Self {
        Self { moments: moments.into_iter().collect(), ..self }
    }

    /// Marks the violation as something that failed to happen, so that the thread that detected it is not blamed.
    #[must_use]
    pub fn by_omission(self) -> Self {
        Self { is_omission: true, ..self }
    }

    /// Converts a failure that labsim or a rule check detected into a violation.
    pub fn from_failure(failure: &Failure) -> Self {
        Finding::from_failure(failure).into()
    }
}
