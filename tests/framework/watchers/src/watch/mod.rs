//! Checks Raft's rules on every state that a server publishes, and on every message and disk sync. Each check is called
//! a watcher.
//!
//! A test that polls sees a few moments only. A watcher sees the end of each critical section, and
//! stops the run at the first violation of safety. So the report is about the cause, and not about a
//! symptom seconds later.
//!
//! Each file has one rule, or a few that belong together. A watcher is a table that each event updates, so that it can be tested
//! without a cluster.
//!
//! | file | reports when | rules |
//! |---|---|---|
//! | `cluster_model.rs`, `server_model.rs`, `saved_state_estimate.rs`, `pending_requests.rs` | | each server's views, the possible data on its disk, and its open requests |
//! | `dispatch.rs`, `watcher.rs` | | how each event reaches the watchers, and in which order |
//! | `deferred_events.rs` | | which checks wait until a server's critical section has ended |
//! | `pre_vote_detection.rs` | a server that is no candidate asks for votes | Candidates.1; which calls of RequestVote are real |
//! | `configuration_tracker.rs` | | the configuration by which each server has to count |
//! | `state_change_locations.rs` | | the source lines that have changed each server's state |
//! | `timing_excuses.rs` | | which findings do not count for a server that was paused or stalled, or whose clock drifts |
//! | `late_replies.rs` | | which replies a server has certainly seen |
//! | `view_repair.rs` | a view has a value that no server can have | |
//! | `startup_views.rs` | | which view of a starting server is the first that counts |
//! | `outside_witness.rs` | messages alone show a violation, in a run that goes on past violations | Figure3.ElectionSafety, Figure3.LogMatching, OneVotePerTerm, Candidates.2 |
//! | `without_views/` | a Raft without views contradicts its earlier messages, or would after a restart | AppendEntries.2, RequestVote.2, Leaders.4, InstallSnapshot.7, OneVotePerTerm, Figure3.LeaderCompleteness |
//! | `findings.rs` | | how a finding names an entry |
//! | `threads.rs` | | which threads of a Raft wait until they are woken |
//! | `election_safety.rs` | a term has two leaders | Figure3.ElectionSafety |
//! | `log_matching.rs` | two entries of one index and term differ | Figure3.LogMatching |
//! | `log_rules.rs` | entries are removed, kept or added that must not be | AppendEntries.3, AppendEntries.4, Leaders.2, InstallSnapshot.1, InstallSnapshot.6, InstallSnapshot.7, SnapshotMatches, Figure3.LeaderAppendOnly |
//! | `leader_completeness.rs` | a new leader lacks a committed entry | Figure3.LeaderCompleteness |
//! | `commit_durability.rs` | a server that lacks a committed entry could still be elected | Figure3.LeaderCompleteness, before it is broken |
//! | `commit_rules.rs` | something is committed without the right to | Leaders.4, AppendEntries.5, Figure3.StateMachineSafety |
//! | `match_index.rs` | a leader believes more than its followers have confirmed | Leaders.3, StaleReply |
//! | `message_rules.rs` | a message contains a claim that was never true | Candidates.1, Candidates.3, Leaders.1, Leaders.3, SnapshotMatches, RequestVote.1, RequestVote.2, AppendEntries.1 to .4 |
//! | `persist_before_send.rs`, `recovery_check.rs` | a message promises data that is not on disk | PersistedBeforePromised, Persistent |
//! | `restored_log.rs` | a server restarts with a log that it never had | Persistent |
//! | `one_vote_per_term.rs` | a server votes twice, takes its vote back, or keeps it in a new term | OneVotePerTerm |
//! | `vote_majority.rs` | a server leads with too few votes, or does not lead with enough | Candidates.2, StaleReply |
//! | `membership.rs` | a step of a change of members comes out of turn, or a snapshot has a wrong configuration | Membership.2, Membership.4, Membership.5, Membership.7 |
//! | `term_and_index_regression.rs`, `message_terms.rs` | something goes back | Monotone, InstallSnapshot.5, AllServers.2 |
//! | `unjustified_refusals.rs` | a request is refused that must be granted | AppendEntries.2, RequestVote.2 |
//! | `needless_step_down.rs` | a role changes in a way that is not allowed | Figure4 |
//! | `heartbeats.rs` | a leader leaves a peer without heartbeats | Leaders.1 |
//! | `overdue_elections.rs` | a server waits while its election timer is off | Followers.2, Candidates.4 |
//! | `step_down.rs` | a higher term in a reply changes nothing | AllServers.2, Candidates.1 |
//! | `send_deadline.rs` | a leader that is new, or has a new command, waits for the next heartbeat | Leaders.1, Economy |
//! | `batch_limit.rs` | an AppendEntries has too many entries | Economy |
//! | `slow_backtracking.rs` | a leader goes back by one entry for each refusal | Economy |
//! | `ignored_snapshots.rs` | a server keeps the entries of its service's snapshot | Economy |
//! | `election_timeout.rs` | a server becomes a candidate too early or too late | Followers.2 |
//! | `fixed_timeouts.rs` | each server keeps its first election timeout | Candidates.1 |
//! | `state_machine_safety.rs` | a service receives a wrong command, or a wrong order | ApplyOrder, SnapshotMatches, Figure3.StateMachineSafety |
//! | `applied_terms.rs` | a service receives a command with another term than the log has | AllServers.1 |
//! | `panic_diagnosis.rs` | (asked when a server has panicked) | AllServers.1 |
//! | `apply_progress.rs` | a service receives no commands | Stuck |
//! | `timeout_diagnosis.rs`, `progress_history.rs`, `election_history.rs` | (asked when a test has waited in vain) | NoLeader, NoProgress, with a reason |
//!
//! After a warning the run goes on ([`FindingLog`]). If several promises are broken, the report has the one that broke first; if they broke at the
//! same moment, the one that explains the others.
//!
//! On OS threads two events may reach the watchers in another order than that of their times. So subtract times with
//! `saturating_sub`.
//!
//! Some watchers need views, but most need only messages and disks. A server that publishes
//! nothing, or uses message types of its own, is judged by the rest.
//!
//! Boundary: knows published views, messages and disks. Does not know which test is
//! running.

#![expect(clippy::result_large_err, reason = "nearly every result is `Ok`, which writes none of those bytes")]

mod applied_terms;
mod apply_progress;
mod batch_limit;
mod cluster_model;
mod commit_durability;
mod commit_rules;
mod configuration_tracker;
mod coverage;
mod deferred_events;
mod dispatch;
mod election_history;
mod election_safety;
mod election_timeout;
mod findings;
mod fixed_timeouts;
mod heartbeats;
mod ignored_snapshots;
mod late_replies;
mod leader_completeness;
mod log_matching;
mod log_rules;
mod match_index;
mod membership;
mod message_event;
mod message_rules;
mod message_terms;
mod needless_step_down;
mod one_vote_per_term;
mod outside_witness;
mod overdue_elections;
mod panic_diagnosis;
mod pending_requests;
mod persist_before_send;
mod pre_vote_detection;
mod progress_history;
mod recovery_check;
mod restored_log;
mod saved_state_estimate;
mod send_deadline;
mod server_map;
mod server_model;
mod slow_backtracking;
mod startup_views;
mod state_change_locations;
mod state_machine_safety;
mod step_down;
mod term_and_index_regression;
#[cfg(test)]
mod test_fixtures;
#[cfg(test)]
mod tests;
pub mod threads;
mod timeout_diagnosis;
mod timing_excuses;
mod unjustified_refusals;
mod view_repair;
mod vote_majority;
pub(crate) mod watcher;
mod without_views;

use std::time::Duration;

use raft_interface::EntryId;

pub use self::apply_progress::ApplyProgress;
pub use self::cluster_model::{ClusterModel, Commit};
pub use self::commit_rules::Committed;
pub use self::coverage::{Coverage, Goal};
pub use self::dispatch::{Watchers, install};
pub use self::election_safety::ElectionSafety;
pub use self::election_timeout::ElectionTimeout;
pub(crate) use self::findings::AboutEntry;
pub use self::log_matching::LogMatching;
pub use self::message_event::{MessageEvent, RaftMessage};
pub use self::message_terms::Terms;
pub use self::one_vote_per_term::OneVotePerTerm;
pub use self::pending_requests::{PendingRequest, RequestSummary};
pub use self::persist_before_send::{Persisted, Promise};
pub use self::progress_history::Liveness;
pub use self::recovery_check::RecoveryCheck;
pub use self::saved_state_estimate::OnDisk;
pub use self::send_deadline::SendDeadline;
pub use self::server_model::{LastView, Server, ViewDiff};
pub use self::startup_views::has_past;
pub use self::state_machine_safety::{Applies, show};
pub use self::step_down::StepDown;
pub use self::timeout_diagnosis::Diagnosis;
pub use self::timeout_diagnosis::Reason;
pub use self::vote_majority::Quorum;
pub use crate::compat::Watcher;
pub use crate::model::Log;
pub use crate::model::quorum::servers_of;
pub(crate) use testbed::check::at;
pub use testbed::finding_log::{FindingLog, Strictness, end_run, report};

/// Converts a duration to whole milliseconds.
fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Formats an entry's id for a report, such as `4 of term 2`.
fn of_term(id: EntryId) -> String {
    format!("{} of term {}", id.index, id.term)
}

/// Formats an entry's id for a report, and calls index 0 the beginning of the log.
fn show_entry(id: EntryId) -> String {
    if id.index == 0 { "0 (the start of the log)".to_owned() } else { of_term(id) }
}
