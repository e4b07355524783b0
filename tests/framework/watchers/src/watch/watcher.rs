//! Defines the `Watcher` trait. Each watcher follows the events of a run and checks one rule from the paper.
//!
//! A watcher keeps its own state, and overrides the methods for the events that it needs. The remaining methods do
//! nothing. `all_watchers!` lists the watchers. If one event breaks several rules, the order of that list determines
//! which violation is reported, so that a cause takes precedence over its consequences.
//!
//! `cluster_model.rs` holds the shared information about the servers, and performs no checks itself.

use std::fmt::Debug;
use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId, Settings, View};

use super::{
    ApplyProgress, ClusterModel, Committed, ElectionSafety, ElectionTimeout, LogMatching, MessageEvent, OneVotePerTerm,
    Persisted, Quorum, RecoveryCheck, SendDeadline, StepDown, Terms, ViewDiff, applied_terms, batch_limit,
    commit_durability, entry_terms, fixed_timeouts, heartbeats, ignored_snapshots, leader_completeness, log_rules,
    match_index, membership, message_rules, needless_snapshots, needless_step_down, overdue_elections, restored_log,
    slow_backtracking, term_and_index_regression, unjustified_rejections, without_views,
};
use testbed::check::Finding;

/// The result of a check. The finding is boxed because it is large: room for one in every result would slow down the
/// checks that find nothing.
pub(crate) type CheckResult = Result<(), Box<Finding>>;

/// A checker that receives each event of a run, and returns a `Finding` if the event breaks its rule.
///
/// The run continues after a warning, so a watcher must update its state before returning one. If an event causes both
/// a warning and a more severe finding, the watcher returns the more severe one.
///
/// `model` already includes the current event, unless a method's documentation says otherwise.
///
/// Implementations of `observe` and `hear` are marked `#[inline]`, because most of them return almost immediately for
/// most events, so a call would cost more than the check.
pub(crate) trait Watcher: Debug + Send {
    /// Turns on this watcher's more expensive checks, which compare everything that a server tells other servers with
    /// the state that it would restore from its disk after a restart.
    fn thorough(&mut self) {}

    /// Called just before a server crashes.
    fn crashes(&mut self, _server: ServerId) {}

    /// Called when a server starts or restarts. `model` still describes the server as it was before.
    fn begin_life(&mut self, _model: &ClusterModel, _server: ServerId, _moment: Duration) {}

    /// Called when a server first publishes its state after a start. `model` still has the log from before the restart.
    fn begins(&mut self, _model: &ClusterModel, _view: &View, _moment: Duration) -> CheckResult {
        Ok(())
    }

    /// Called as time passes, so that the watcher can report a server that has missed a deadline by `moment`.
    fn check_due(&mut self, _model: &ClusterModel, _moment: Duration) -> CheckResult {
        Ok(())
    }

    /// Called when a server publishes the same state again, as most critical sections do. Only its election deadline
    /// may differ.
    #[inline]
    fn repeats(&mut self, model: &ClusterModel, _view: &View, moment: Duration) -> CheckResult {
        self.check_due(model, moment)
    }

    /// Called when a server publishes a view of its state that differs from its last one.
    fn observe(&mut self, _model: &ClusterModel, _diff: &ViewDiff, _view: &View, _moment: Duration) -> CheckResult {
        Ok(())
    }

    /// Returns true if [`hear`](Self::hear) compares an outgoing message with its sender's view. If so, the call to
    /// `hear` is deferred until that view is up to date, which may be after the message has arrived.
    fn reads_view(&self) -> bool {
        false
    }

    /// Called when a Raft message leaves its sender, and again when it arrives.
    fn hear(&mut self, _model: &ClusterModel, _event: &MessageEvent<'_>) -> CheckResult {
        Ok(())
    }

    /// Called when a server sends or receives a message of an RPC that is not in the paper, such as a pre-vote.
    fn other_call(&mut self, _model: &ClusterModel, _server: ServerId, _moment: Duration) {}

    /// Called when a leader that transfers leadership tells `server` to start an election immediately (§3.10 of the
    /// thesis).
    fn timeout_now(&mut self, _server: ServerId) {}

    /// Called after a server's disk was synced.
    fn synced(&mut self, _model: &ClusterModel, _server: ServerId, _moment: Duration) -> CheckResult {
        Ok(())
    }

    /// Called when a service has passed its snapshot up to `index` to `server`, and that call has returned.
    fn given_snapshot(&mut self, _model: &ClusterModel, _server: ServerId, _index: Index, _moment: Duration) {}

    /// Called when a server delivers a command to its service. `id` has the index and the term that the server reports.
    /// If the server has not published that commit yet, this call is deferred until its next view.
    fn applies(&mut self, _model: &ClusterModel, _server: ServerId, _id: EntryId, _moment: Duration) -> CheckResult {
        Ok(())
    }
}

/// Generates the struct `AllWatchers` from a list of watchers, and the macro `for_each_watcher!`, which runs a
/// statement for each. Unlike a loop over trait objects, this costs nothing for the many watchers that ignore an event.
macro_rules! all_watchers {
    ($($field:ident: $watcher:ty $(where $is_asked:ident)?,)*) => {
        /// All watchers of one Raft group.
        #[derive(Debug, Default)]
        pub(super) struct AllWatchers {
            $(pub(super) $field: $watcher,)*
        }

        macro_rules! for_each_watcher {
            ($watchers:expr, |$each:ident| $statement:expr) => {
                if let Some(all) = &mut $watchers.watchers {
                    $(if true $(&& $watchers.model.$is_asked())? {
                        let $each = &mut all.$field;
                        $statement;
                    })*
                }
            };
        }
        pub(super) use for_each_watcher;
    };
}

// The watchers are called in this order. They check a server's role, any state that it lost, its log, its messages, its
// information about its peers, the resulting commits, and finally its deadlines. `where` names the `ClusterModel`
// method that enables a watcher. Watchers without `where` also run after a violation, to show how close the run comes
// to harm (externally visible damage). Harm itself is detected by `outside_witness.rs`.
all_watchers! {
    senders: message_rules::Senders where is_intact,
    entry_terms: entry_terms::EntryTerms where is_intact,
    monotone: term_and_index_regression::Monotone where is_intact,
    applied_terms: applied_terms::AppliedTerms where is_intact,
    one_vote_per_term: OneVotePerTerm where is_intact,
    membership: membership::Membership where is_intact,
    election_safety: ElectionSafety where is_intact,
    quorum: Quorum,
    log_rules: log_rules::LogRules where is_intact,
    replies: message_rules::Replies where is_intact,
    persisted: Persisted where is_intact,
    restored_log: restored_log::RestoredLog where is_intact,
    recovery_check: RecoveryCheck where is_intact,
    log_matching: LogMatching where is_intact,
    deliveries: without_views::Deliveries where lacks_views,
    promises: without_views::Promises where lacks_views,
    leader_completeness: leader_completeness::LeaderCompleteness,
    match_index: match_index::MatchIndex where is_intact,
    committed: Committed where is_intact,
    commit_safety: commit_durability::Electable,
    rejections: unjustified_rejections::Rejections where is_intact,
    role_transitions: needless_step_down::RoleTransitions where judges_time,
    heartbeats: heartbeats::Heartbeats where judges_time,
    step_down: StepDown where judges_time,
    send_deadline: SendDeadline where judges_time,
    terms: Terms where judges_time,
    election_timeout: ElectionTimeout where judges_time,
    fixed_timeouts: fixed_timeouts::FixedTimeouts where judges_time,
    timers: overdue_elections::Timers where judges_time,
    apply_progress: ApplyProgress where judges_time,
    batch_limit: batch_limit::BatchLimit where is_intact,
    backtracking: slow_backtracking::Backtracking where judges_script,
    needless_snapshots: needless_snapshots::NeedlessSnapshots where is_intact,
    ignored_snapshots: ignored_snapshots::IgnoredSnapshots where judges_script,
}

impl AllWatchers {
    pub(super) fn new(servers: usize, settings: Settings) -> Self {
        Self {
            recovery_check: RecoveryCheck::new(servers, settings, labsim::seed().unwrap_or_default()),
            promises: without_views::Promises::new(settings),
            batch_limit: batch_limit::BatchLimit(settings.batch_entries),
            ..Self::default()
        }
    }
}
