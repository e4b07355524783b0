//! Distinguishes *harm*, which a user of the cluster would notice, from violations that could merely lead to harm.
//!
//! Harm is detected without using views. The evidence comes from applied commands, replies to clients, `status`,
//! messages and disks.

use course_config::layout;
use serde::{Deserialize, Serialize};

use crate::check::{Class, Code, Finding, Rule};

/// Damage that is visible from outside of Raft. Each safety rule exists to prevent one of these kinds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Harm {
    /// Two servers are leaders in the same term.
    TwoLeaders,
    /// A service executes a command at an index where a different command was already executed.
    ReplacedCommand,
    /// A service lacks a committed command, or executes it twice.
    LostCommand,
    /// A client gets an answer that no single store could give.
    WrongAnswer,
    /// A server panics or hangs after a violation that has damaged the cluster's state.
    StoppedServer,
}

impl Harm {
    /// Returns the harm that `finding` reports, or `None` if the finding only shows that harm is possible.
    pub fn of(finding: &Finding) -> Option<Self> {
        match finding.code {
            _ if finding.rests_on_view => None,
            Code::TwoLeaders => Some(Self::TwoLeaders),
            Code::CommandsAppliedDiffer | Code::IndexReused => Some(Self::ReplacedCommand),
            Code::CommittedCommandLost | Code::SnapshotDiffers | Code::SnapshotBehindService => Some(Self::LostCommand),
            // `detail` is set if the skipped entry was a leader's own, such as a no-op. No client misses such an entry.
            Code::ApplyOutOfOrder if finding.detail.is_empty() => Some(Self::LostCommand),
            Code::NotLinearizable | Code::ExecutedTwice | Code::MinorityAnswers => Some(Self::WrongAnswer),
            Code::WrongAnswer | Code::RefusedPutTookEffect | Code::TwoHolders => Some(Self::WrongAnswer),
            _ => None,
        }
    }

    /// Returns the harm found by a run that continued after `violation` and ended with `end`.
    ///
    /// An assertion may stop a server before a user notices the damage, so a panic or a hang counts as harm if the
    /// violation has certainly damaged the cluster's state. An unsaved term or a second vote does not qualify, because
    /// it does damage only after a crash or a second election win. Exceeding a resource limit is never harm.
    pub fn after(violation: &Finding, end: &Finding) -> Option<Self> {
        use Code::*;
        let stops = matches!(end.code, Panic | PanicBelowSnapshot | Deadlock | ThreadStuck | BusyLoop | TimeLimit);
        let is_of_tests = end.code == Panic && end.place.as_deref().is_some_and(layout::is_of_checks);
        let has_false_leader =
            matches!(violation.code, TooFewVotes | StaleVotesCounted | WrongMajority | LeaderWithoutQuorum);
        let has_false_entries = matches!(violation.code, EntriesSentDiffer | AcceptsInPastTerm | GapAccepted);
        let has_false_commit = matches!(violation.code, AppliedWithoutMajority | CommitUnjustified);
        let is_damaged = (has_false_leader || has_false_entries || has_false_commit) && !violation.rests_on_view;
        Self::of(end).or((stops && !is_of_tests && is_damaged).then_some(Self::StoppedServer))
    }

    /// Returns true if `finding` breaks one of Raft's safety rules but is not itself harm. Such a finding caps the
    /// part's score only if harm is also found. Breaking a rule defined by another lab or by a test caps the score
    /// without that condition.
    pub fn is_needed_for(finding: &Finding) -> bool {
        let is_of_raft = finding.code.rule().is_some_and(Rule::is_of_raft);
        finding.class() == Class::Safety && is_of_raft && Self::of(finding).is_none()
    }

    /// Returns true if a few more faults would turn `finding` into harm, for example the loss of the servers that store
    /// a committed entry.
    pub fn is_near(finding: &Finding) -> bool {
        use Code::*;
        matches!(
            finding.code,
            ElectableWithoutEntry
                | CommitNotDurable
                | LeaderLacksCommittedEntry
                | SecondVote
                | TooFewVotes
                | StaleVotesCounted
        )
    }

    /// Describes the harm as a clause with a lower-case start and no full stop.
    pub fn clause(self) -> &'static str {
        match self {
            Self::TwoLeaders => "two servers lead the same term",
            Self::ReplacedCommand => "a committed command is replaced by another command",
            Self::LostCommand => "a service loses committed commands or executes them twice",
            Self::WrongAnswer => "a client gets a wrong answer",
            Self::StoppedServer => "a server panics or hangs after the violation",
        }
    }
}
