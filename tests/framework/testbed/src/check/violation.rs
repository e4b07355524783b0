//! Defines `Violation`, with which a test describes a failure that has no code of its own.

use std::time::Duration;

use super::{Code, Finding, Kind, RuleId};

/// The argument of [`Testbed::fail`](crate::Testbed::fail): a message, and the id of the broken rule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The category of the failure, which decides the exit code.
    pub kind: Kind,
    /// The id of the broken rule, if there is one.
    pub rule: Option<&'static str>,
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
}

impl From<Violation> for Finding {
    fn from(violation: Violation) -> Self {
        let Violation { kind, rule, message, moments, sent_since, waited_since, is_omission } = violation;
        let code = match kind {
            Kind::Safety | Kind::NotLinearizable | Kind::PromisedBeforePersisted => Code::TestFindsViolation,
            Kind::NotDeterministic => Code::NotDeterministic,
            Kind::Harness => Code::HarnessFault,
            _ => Code::TestFails,
        };
        let mut finding = Self { kind, moments, sent_since, waited_since, is_omission, ..Self::quoting(code, message) };
        finding.set_rule(rule.and_then(RuleId::find));
        finding
    }
}
