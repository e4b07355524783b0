//! Tells the findings that are harm, which a user of the cluster would see, from violations that can only lead to harm.

use serde::Serialize;

use super::{Code, Finding};

/// Damage that is visible from outside of Raft. Each safety rule exists to prevent one of these kinds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Harm {
    /// Two servers lead one term.
    TwoLeaders,
    /// A service executes another command at an index than a service has executed there before.
    ReplacedCommand,
    /// A service lacks a committed command, or executes it twice.
    LostCommand,
    /// A client gets an answer that no single store could give.
    WrongAnswer,
}

impl Harm {
    /// Returns the harm that `finding` reports, or `None` if the finding only shows that harm is possible.
    pub fn of(finding: &Finding) -> Option<Self> {
        match finding.code {
            Code::TwoLeaders => Some(Self::TwoLeaders),
            Code::CommandsAppliedDiffer | Code::IndexReused => Some(Self::ReplacedCommand),
            Code::CommittedCommandLost | Code::SnapshotDiffers => Some(Self::LostCommand),
            // The finding has a detail if the skipped entry is a leader's own, such as a no-op, which no client misses.
            Code::ApplyOutOfOrder if finding.detail.is_empty() => Some(Self::LostCommand),
            // A snapshot of the state that the service already has takes nothing back.
            Code::SnapshotBehindService if finding.index < finding.expected => Some(Self::LostCommand),
            Code::NotLinearizable | Code::ExecutedTwice => Some(Self::WrongAnswer),
            Code::WrongAnswer | Code::RefusedPutTookEffect | Code::TwoHolders => Some(Self::WrongAnswer),
            _ => None,
        }
    }

    /// True if `finding` shows that only a few faults are missing for harm, such as the loss of the servers that have a
    /// committed entry.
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
            Self::TwoLeaders => "two servers lead one term",
            Self::ReplacedCommand => "a committed command is replaced by another command",
            Self::LostCommand => "a service loses committed commands, or executes them twice",
            Self::WrongAnswer => "a client gets a wrong answer",
        }
    }
}
