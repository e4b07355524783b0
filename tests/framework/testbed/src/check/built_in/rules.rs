//! Lists the built-in rules and where each appears in the Raft paper. The rule documentation explains what they mean.

use serde::{Deserialize, Serialize};

use crate::check::RuleId;

/// The part of the Raft paper, or the lab, that a rule comes from.
#[derive(Clone, Copy)]
enum Group {
    /// The algorithm's rules in Figures 2 and 13, including implicit ones such as ignoring stale replies.
    Algorithm,
    /// The safety properties in the paper's Figure 3, and the other properties that a run must have, such as
    /// linearizability.
    Property,
    /// The rules for membership changes in section 6.
    Membership,
    /// The rules of the single-server lab and its lock, which are not in the paper.
    SingleServer,
    /// The rules of the sharded store, which are not in the paper.
    Sharding,
    /// The rules for the clerks of a replicated service.
    Clerks,
}

macro_rules! rules {
    ($($name:ident = $id:literal, $group:ident, $place:literal;)*) => {
        /// A rule of the paper, or of the labs.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
        #[non_exhaustive]
        pub enum Rule {
            $(#[doc = concat!("`", $id, "`.")] #[serde(rename = $id)] $name,)*
            /// A placeholder for any rule that a lab has registered. [`Finding::rule_id`](crate::Finding::rule_id)
            /// returns the actual rule. This variant is not in [`ALL`](Self::ALL).
            Registered,
        }

        const TABLE: &[(&str, Group, &str)] = &[$(($id, Group::$group, $place),)*];

        impl Rule {
            /// All built-in rules.
            pub const ALL: &[Self] = &[$(Self::$name,)*];
        }
    };
}

// Section numbers refer to the extended version of the paper.
rules! {
    AppendEntries1 = "AppendEntries.1", Algorithm, "Figure 2, sec. 5.1";
    AppendEntries2 = "AppendEntries.2", Algorithm, "Figure 2, sec. 5.3";
    AppendEntries3 = "AppendEntries.3", Algorithm, "Figure 2, sec. 5.3";
    AppendEntries4 = "AppendEntries.4", Algorithm, "Figure 2, sec. 5.3";
    AppendEntries5 = "AppendEntries.5", Algorithm, "Figure 2, sec. 5.3";
    RequestVote1 = "RequestVote.1", Algorithm, "Figure 2, sec. 5.1";
    RequestVote2 = "RequestVote.2", Algorithm, "Figure 2, sec. 5.2, sec. 5.4.1";
    InstallSnapshot1 = "InstallSnapshot.1", Algorithm, "Figure 13, sec. 5.1";
    InstallSnapshot2 = "InstallSnapshot.2", Algorithm, "Figure 13, sec. 7";
    InstallSnapshot3 = "InstallSnapshot.3", Algorithm, "Figure 13, sec. 7";
    InstallSnapshot4 = "InstallSnapshot.4", Algorithm, "Figure 13, sec. 7";
    InstallSnapshot5 = "InstallSnapshot.5", Algorithm, "Figure 13, sec. 7";
    InstallSnapshot6 = "InstallSnapshot.6", Algorithm, "Figure 13, sec. 7";
    InstallSnapshot7 = "InstallSnapshot.7", Algorithm, "Figure 13, sec. 7";
    InstallSnapshot8 = "InstallSnapshot.8", Algorithm, "Figure 13, sec. 7";
    AllServers1 = "AllServers.1", Algorithm, "Figure 2, sec. 5.3";
    AllServers2 = "AllServers.2", Algorithm, "Figure 2, sec. 5.1";
    Followers1 = "Followers.1", Algorithm, "Figure 2, sec. 5.2";
    Followers2 = "Followers.2", Algorithm, "Figure 2, sec. 5.2";
    Candidates1 = "Candidates.1", Algorithm, "Figure 2, sec. 5.2";
    Candidates2 = "Candidates.2", Algorithm, "Figure 2, sec. 5.2";
    Candidates3 = "Candidates.3", Algorithm, "Figure 2, sec. 5.2";
    Candidates4 = "Candidates.4", Algorithm, "Figure 2, sec. 5.2";
    Leaders1 = "Leaders.1", Algorithm, "Figure 2, sec. 5.2";
    Leaders2 = "Leaders.2", Algorithm, "Figure 2, sec. 5.3";
    Leaders3 = "Leaders.3", Algorithm, "Figure 2, sec. 5.3";
    Leaders4 = "Leaders.4", Algorithm, "Figure 2, sec. 5.4.2, Figure 8";
    Persistent = "Persistent", Algorithm, "Figure 2, persistent state";
    StaleReply = "StaleReply", Algorithm, "implied by Figure 2; sec. 5.1";
    ElectionSafety = "Figure3.ElectionSafety", Property, "Figure 3, sec. 5.2";
    LeaderAppendOnly = "Figure3.LeaderAppendOnly", Property, "Figure 3, sec. 5.3";
    LogMatching = "Figure3.LogMatching", Property, "Figure 3, sec. 5.3";
    LeaderCompleteness = "Figure3.LeaderCompleteness", Property, "Figure 3, sec. 5.4.3";
    StateMachineSafety = "Figure3.StateMachineSafety", Property, "Figure 3, sec. 5.4.3";
    Figure4 = "Figure4", Property, "Figure 4, sec. 5.1";
    OneVotePerTerm = "OneVotePerTerm", Property, "Figure 2, sec. 5.2";
    Monotone = "Monotone", Property, "Figure 2, sec. 5.1";
    PersistedBeforePromised = "PersistedBeforePromised", Property, "Figure 2, persistent state";
    ApplyOrder = "ApplyOrder", Property, "Figure 2, sec. 5.3";
    SnapshotMatches = "SnapshotMatches", Property, "sec. 7";
    EntryIdentity = "EntryIdentity", Property, "sec. 5.3";
    LockHeld = "LockHeld", Property, "";
    Deadlock = "Deadlock", Property, "";
    Stuck = "Stuck", Property, "";
    BusyLoop = "BusyLoop", Property, "";
    OutsideWorld = "OutsideWorld", Property, "";
    NoLeader = "NoLeader", Property, "";
    NoProgress = "NoProgress", Property, "";
    Economy = "Economy", Property, "";
    Linearizable = "Linearizable", Property, "";
    ExactlyOnce = "ExactlyOnce", Property, "sec. 8";
    Membership1 = "Membership.1", Membership, "sec. 6";
    Membership2 = "Membership.2", Membership, "sec. 6";
    Membership3 = "Membership.3", Membership, "sec. 6";
    Membership4 = "Membership.4", Membership, "sec. 6";
    Membership5 = "Membership.5", Membership, "sec. 6";
    Membership6 = "Membership.6", Membership, "sec. 6";
    Membership7 = "Membership.7", Membership, "sec. 7";
    Versions = "Versions", SingleServer, "";
    Retry = "Retry", SingleServer, "";
    Maybe = "Maybe", SingleServer, "";
    NoClientState = "NoClientState", SingleServer, "";
    MutualExclusion = "MutualExclusion", SingleServer, "";
    LockProgress = "LockProgress", SingleServer, "";
    ShardOwner = "ShardOwner", Sharding, "";
    ShardMove = "ShardMove", Sharding, "";
    Fencing = "Fencing", Sharding, "";
    OneConfiguration = "OneConfiguration", Sharding, "";
    CompleteChange = "CompleteChange", Sharding, "";
    Routing = "Routing", Sharding, "";
    FindLeader = "FindLeader", Clerks, "sec. 8";
}

impl Rule {
    /// The name by which comments, reports and JSON refer to the rule, such as `Leaders.4`.
    pub const fn id(self) -> &'static str {
        if matches!(self, Self::Registered) { "Registered" } else { TABLE[self as usize].0 }
    }

    /// The rule with this [id](Self::id).
    pub fn from_id(id: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|rule| rule.id() == id)
    }

    /// Returns true for a rule of Raft or of a service on Raft, and false for a rule of another lab.
    #[doc(hidden)]
    pub fn is_of_raft(self) -> bool {
        TABLE.get(self as usize).is_some_and(|(_, group, _)| !matches!(group, Group::SingleServer | Group::Sharding))
    }

    /// Returns the figure and section of the paper that state the rule, or `None` if the paper does not cover it.
    pub fn place(self) -> Option<&'static str> {
        Some(TABLE.get(self as usize)?.2).filter(|place| !place.is_empty())
    }

    /// Returns a one-sentence summary of the rule, with a lower-case start and no full stop, for use inside a line.
    pub fn summary(self) -> String {
        RuleId::from(self).summary()
    }
}

impl std::fmt::Display for Rule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.pad(self.id())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_is_cited_from_the_figure_that_has_it() {
        for (prefix, figure) in
            [("Figure3.", "Figure 3,"), ("InstallSnapshot.", "Figure 13,"), ("Leaders.", "Figure 2,")]
        {
            for rule in Rule::ALL.iter().filter(|rule| rule.id().starts_with(prefix)) {
                assert!(rule.place().unwrap().starts_with(figure), "{rule}");
            }
        }
    }
}
