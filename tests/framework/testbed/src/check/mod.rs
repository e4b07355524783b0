//! The types that describe a problem found in a run: what was observed, which rule it breaks, and how severe it is.
//!
//! A [`Finding`] is plain data. Its [`Code`] identifies the check that produced it, and determines its [`Class`] and
//! [`Rule`]. All text that describes a finding is generated from its fields.
//!
//! A lab declares its own codes as [`CodeDefinition`]s, and documents their rules on its own page. The codes and rules
//! in `built_in` are variants of two public enums instead. [`Finding::definition`] and [`Finding::rule_id`] work for
//! both kinds.
//!
//! Boundary: this module defines only names and data. The checks themselves are in the labs' crates and in labsim.

pub(crate) mod built_in;
mod definition;
mod finding;
mod finding_formatter;
mod last_act;
mod rule_book;
mod violation;
mod wrong_fact;

use serde::{Deserialize, Serialize};

pub use self::built_in::codes::{Class, Code};
pub use self::built_in::harm::Harm;
pub use self::built_in::rules::Rule;
pub use self::definition::CodeDefinition;
#[doc(hidden)]
pub use self::finding::Blame;
pub use self::finding::{Finding, Signature};
#[doc(hidden)]
pub use self::finding_formatter::at;
#[doc(hidden)]
pub use self::last_act::LastAct;
#[doc(hidden)]
pub use self::rule_book::{RULE_BOOKS, RuleBook};
pub use self::rule_book::{RuleId, sections};
pub use self::violation::Violation;
pub use self::wrong_fact::WrongFact;

/// The category of a failure, which determines the exit code. If a command finds failures of several categories, it
/// exits with the lowest of their codes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A safety rule of the paper was violated.
    Safety = 10,
    /// Clients saw results that no single store could have given.
    NotLinearizable = 11,
    /// A server sent a message that relies on state (term, vote or entries) that was not on its disk yet.
    PromisedBeforePersisted = 12,
    /// A thread panicked, or broke a rule of the labs about threads.
    Panic = 13,
    /// No thread could ever run again.
    Deadlock = 14,
    /// One thread was blocked for too long.
    Stuck = 15,
    /// Something that had to happen did not happen in time.
    Liveness = 16,
    /// The run exceeded a limit on operations, threads, memory or output.
    Limit = 17,
    /// One seed gave two different runs.
    NotDeterministic = 18,
    /// The tests themselves are at fault.
    Harness = 70,
}

impl Kind {
    /// All kinds, in the order of their exit codes.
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

    /// The name of the kind in JSON.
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

    /// The exit code of a command that has found a failure of this kind.
    pub fn exit_code(self) -> u8 {
        self as u8
    }
}

/// The amount of a limited resource that a run used, together with the limit ([`Rule::Economy`]).
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ResourceUsage {
    /// The peak amount that the run has used.
    pub most: u64,
    /// The limit on the amount.
    pub allowed: u64,
    /// True if the limit is soft, so that exceeding it gives a warning and does not fail the run.
    #[serde(default)]
    pub is_usual: bool,
}

impl ResourceUsage {
    /// Merges in the usage of another run, keeping the higher peak.
    pub fn merge(&mut self, other: Self) {
        self.most = self.most.max(other.most);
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
