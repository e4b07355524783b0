//! Defines the adversary's fault scenarios. Each is a function that builds a script of faults with random parameters.
//!
//! To add a scenario, write its function, list it in [`ScenarioKind`], and append it to a recipe's `bag` in
//! `recipes.rs`.
//!
//! `scenario.rs` contains the code that all scenarios share.

mod crashes;
mod elections;
mod logs;
mod members;
mod snapshots;

use super::rng::Rng;
use super::scenario::{Scenario, ScenarioContext};

/// The kind of a fault scenario, without its random parameters. Each lab part's `Recipe` lists the kinds that it plays.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(missing_docs, reason = "the function of each says what it is")]
pub enum ScenarioKind {
    AllCrash,
    Bump,
    Churn,
    Contest,
    DoubleVote,
    Figure8,
    Flap,
    Idle,
    Lag,
    LargeCommand,
    LateRequest,
    LateVote,
    LostAck,
    OldLeader,
    OneWay,
    Overlap,
    RefusedSnapshot,
    Snapshot,
    StaleReply,
    InterruptedChange,
    RivalChanges,
}

impl ScenarioKind {
    fn entry(self) -> (&'static str, fn(&mut Rng, &ScenarioContext) -> Scenario) {
        match self {
            Self::AllCrash => ("all crash", crashes::all_crash),
            Self::Bump => ("bump", elections::bump),
            Self::Churn => ("churn", crashes::churn),
            Self::Contest => ("contest", elections::contest),
            Self::DoubleVote => ("double vote", elections::double_vote),
            Self::Figure8 => ("figure 8", logs::figure_8),
            Self::Flap => ("flap", elections::flap),
            Self::Idle => ("idle", snapshots::idle),
            Self::Lag => ("lag", logs::lag),
            Self::LargeCommand => ("large command", crashes::large_command),
            Self::LateRequest => ("late request", elections::late_request),
            Self::LateVote => ("late vote", elections::late_vote),
            Self::LostAck => ("lost acknowledgement", crashes::lost_ack),
            Self::OldLeader => ("old leader", logs::old_leader),
            Self::OneWay => ("one-way", elections::one_way),
            Self::Overlap => ("overlap", snapshots::overlap),
            Self::RefusedSnapshot => ("refused snapshot", snapshots::refused_snapshot),
            Self::Snapshot => ("snapshot", snapshots::snapshot),
            Self::StaleReply => ("stale reply", logs::stale_reply),
            Self::InterruptedChange => ("interrupted change", members::interrupted_change),
            Self::RivalChanges => ("rival changes", members::rival_changes),
        }
    }

    /// The scenario's name in a report.
    pub fn name(self) -> &'static str {
        self.entry().0
    }

    pub(super) fn draw(self, rng: &mut Rng, context: &ScenarioContext) -> Scenario {
        self.entry().1(rng, context)
    }

    /// Returns true if the scenario depends on a precise order of messages. Such a scenario is mostly played on a
    /// reliable network, since lost or reordered messages would spoil that order.
    pub(crate) fn is_delicate(self) -> bool {
        use ScenarioKind::*;
        matches!(
            self,
            Bump | DoubleVote
                | Figure8
                | Idle
                | LargeCommand
                | LateRequest
                | LateVote
                | LostAck
                | Overlap
                | RefusedSnapshot
                | StaleReply
        )
    }

    /// Returns true if the scenario needs new threads to start late, with a maximum delay of at least 30 ms.
    pub(super) fn has_late_threads(self) -> bool {
        matches!(self, Self::Bump | Self::LostAck)
    }

    /// Returns true if the scenario calls `Director::arm_drawn` itself. Otherwise its triggers are armed at its start.
    pub(super) fn arms_itself(self) -> bool {
        self == Self::Bump
    }
}
