//! Provides the lists of rule IDs and the `raft_group` method, so that code written for earlier releases still
//! compiles.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use crate::Testbed;
use crate::check::built_in::rules::{Group, ids};
use crate::check::{Rule, RuleId};

/// The ids of the rules in the paper's Figures 2 and 13, including two implicit ones (`Persistent` and `StaleReply`).
/// The `raft` crate cites each id at the line that implements the rule.
pub const RULES: [&str; 29] = ids(Some(Group::Algorithm));

/// The ids of the five properties in the paper's Figure 3, and of the other properties that a run must have, such as
/// `Linearizable`.
pub const PROMISES: [&str; 21] = ids(Some(Group::Property));

/// The ids of the rules for membership changes (§6). The `raft` crate cites each id where it implements the rule.
pub const MEMBERSHIP: [&str; 7] = ids(Some(Group::Membership));

/// The ids of all rules.
pub const IDS: [&str; Rule::ALL.len()] = ids(None);

/// Returns where the paper states the rule with this id ([`Rule::place`]).
pub fn section(rule: &str) -> Option<&'static str> {
    Rule::from_id(rule)?.place()
}

/// Returns the [`Rule::summary`] of the rule with this id. It is empty for an unknown id, and for a rule whose failure
/// messages already say the same.
pub fn says(rule: &str) -> &'static str {
    static SUMMARIES: LazyLock<BTreeMap<&str, String>> =
        LazyLock::new(|| RuleId::all().filter_map(|rule| Some((rule.as_str(), rule.statement()?))).collect());
    SUMMARIES.get(rule).map_or("", String::as_str)
}

/// Returns the [`Rule::common_mistakes`] of the rule with this id, as one line of a report.
pub fn often(rule: &str) -> Option<String> {
    Some(format!("common bugs: {}", Rule::from_id(rule)?.common_mistakes()?))
}

/// A group configuration that another crate defines, and that `Testbed::raft_group` can start.
pub trait GroupSetup {
    /// The running group.
    type Group;

    /// Adds the group to `testbed`, and starts its servers.
    fn start_group(&self, testbed: &Testbed, name: &str) -> Self::Group;
}

impl<S: GroupSetup> GroupSetup for &S {
    type Group = S::Group;

    fn start_group(&self, testbed: &Testbed, name: &str) -> S::Group {
        S::start_group(self, testbed, name)
    }
}

impl Testbed {
    /// Adds a Raft group with its own rule checks, and starts its servers, which are named `name/S0`, `name/S1` and so
    /// on. `setup` is a `Setup` from the `grading` crate. Its network reliability and level of checking are ignored,
    /// because the test's own setup determines those.
    ///
    /// # Panics
    ///
    /// If there are no servers, or if the name is taken or has other characters than letters, digits, `-` and `_`.
    pub fn raft_group<S: GroupSetup>(&self, name: &str, setup: &S) -> S::Group {
        setup.start_group(self, name)
    }
}
