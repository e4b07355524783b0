//! Checks Raft's rules on every state that a server publishes, and on every message and disk sync. Each check is called
//! a watcher.
//!
//! A test that polls sees only occasional samples of the state. A watcher sees the state at the end of every critical
//! section, and stops the run at the first safety violation. The report therefore describes the cause rather than a
//! symptom that appears seconds later.
//!
//! Each file checks one rule or a few related rules. A watcher is a plain data structure that is updated by events, so
//! it can be tested without a cluster.
//!
//! | file | reports when | rules |
//! |---|---|---|
//! | `pre_vote_detection.rs` | a server requests votes without being a candidate | Candidates.1 |
//! | `view_repair.rs` | a view contains an impossible value | |
//! | `outside_witness.rs` | messages alone show a violation, in a run that continues after violations | Figure3.ElectionSafety, Figure3.LogMatching, OneVotePerTerm, Candidates.2 |
//! | `without_views/` | a server without views contradicts its earlier messages, or would do so after a restart | AppendEntries.2, RequestVote.2, Leaders.4, OneVotePerTerm, Figure3.LeaderCompleteness |
//! | `election_safety.rs` | a term has two leaders | Figure3.ElectionSafety |
//! | `log_matching.rs` | two entries with the same index and term differ | Figure3.LogMatching |
//! | `log_rules.rs` | entries are incorrectly removed, kept or added | AppendEntries.3, AppendEntries.4, Leaders.2, InstallSnapshot.1, InstallSnapshot.6, InstallSnapshot.7, SnapshotMatches, Figure3.LeaderAppendOnly |
//! | `renumbered_entries.rs` | a snapshot gives the remaining entries new indexes | EntryIdentity |
//! | `leader_completeness.rs` | a new leader lacks a committed entry | Figure3.LeaderCompleteness |
//! | `commit_durability.rs` | a server that lacks a committed entry could still be elected | Figure3.LeaderCompleteness, before it is broken |
//! | `commit_rules.rs` | a server commits an entry that it is not allowed to commit | Leaders.4, AppendEntries.5, Figure3.StateMachineSafety |
//! | `match_index.rs` | a match index exceeds what the follower has acknowledged | Leaders.3, StaleReply |
//! | `message_rules.rs` | a message contains a claim that was never true | Candidates.1, Candidates.3, Leaders.1, Leaders.3, SnapshotMatches, RequestVote.1, RequestVote.2, AppendEntries.1 to .4 |
//! | `entry_terms.rs` | a request names an entry from a later term than its own | EntryIdentity |
//! | `persist_before_send.rs`, `recovery_check.rs` | a message promises data that is not on disk | PersistedBeforePromised, Persistent |
//! | `restored_log.rs` | a server restarts with a log that it never had | Persistent |
//! | `one_vote_per_term.rs` | a server votes twice, retracts its vote, or keeps it in a new term | OneVotePerTerm |
//! | `vote_majority.rs` | a server becomes leader without a majority, or fails to do so with one | Candidates.2, StaleReply |
//! | `membership.rs` | the stages of a membership change are out of order, or a snapshot has the wrong configuration | Membership.2, Membership.4, Membership.5, Membership.7 |
//! | `term_and_index_regression.rs`, `message_terms.rs` | a term or index decreases | Monotone, InstallSnapshot.5, AllServers.2 |
//! | `unjustified_rejections.rs` | a server rejects a request that it must accept | AppendEntries.2, RequestVote.2 |
//! | `needless_step_down.rs` | a role changes in a way that is not allowed | Figure4 |
//! | `heartbeats.rs` | a leader leaves a peer without heartbeats | Leaders.1 |
//! | `overdue_elections.rs` | a server waits while its election timer is off | Followers.2, Candidates.4 |
//! | `step_down.rs` | a server ignores a higher term in a reply | AllServers.2, Candidates.1 |
//! | `send_deadline.rs` | a leader is slow to send its first heartbeat or a new command | Leaders.1, Economy |
//! | `batch_limit.rs` | an AppendEntries request contains too many entries | Economy |
//! | `slow_backtracking.rs` | a leader backs up by only one entry per rejection | Economy |
//! | `needless_snapshots.rs` | a new leader begins by sending a snapshot that is not needed | none |
//! | `ignored_snapshots.rs` | a server keeps entries covered by its service's snapshot | Economy |
//! | `election_timeout.rs` | a server becomes a candidate too early or too late | Followers.2 |
//! | `runaway_elections.rs` | a server starts elections without waiting | Candidates.4 |
//! | `fixed_timeouts.rs` | each server keeps its first election timeout | Candidates.1 |
//! | `state_machine_safety.rs` | a service receives the wrong command, or receives commands out of order | ApplyOrder, SnapshotMatches, Figure3.StateMachineSafety |
//! | `applied_terms.rs` | a service receives a command whose term differs from its log entry | AllServers.1 |
//! | `panic_diagnosis.rs` | a server panics and the cause can be identified | AllServers.1 |
//! | `apply_progress.rs` | a service does not receive committed commands | Stuck |
//! | `timeout_diagnosis.rs`, `progress_history.rs`, `election_history.rs` | a test times out while waiting | NoLeader, NoProgress |
//!
//! The following files support the watchers:
//!
//! | file | purpose |
//! |---|---|
//! | `cluster_model.rs`, `server_model.rs` | track each server's views |
//! | `saved_state_estimate.rs` | estimates what each server's disk may contain |
//! | `piled_up_calls.rs` | adds a remark if many threads keep repeating an unanswered call |
//! | `retained_commands.rs` | counts the test's commands that are still in memory |
//! | `pending_requests.rs` | tracks the requests that each server has not answered yet |
//! | `dispatch.rs`, `watcher.rs` | pass each event to the watchers in a fixed order |
//! | `deferred_events.rs` | postpones some checks until a server's critical section has ended |
//! | `configuration_tracker.rs` | tracks the configuration that each server must use to count majorities |
//! | `state_change_locations.rs` | records the source lines that changed each server's state |
//! | `timing_excuses.rs` | suppresses non-safety findings about servers affected by pauses, stalls or clock drift |
//! | `late_replies.rs` | determines which replies a server has definitely seen |
//! | `startup_views.rs` | determines which view to check first when a server starts |
//! | `findings.rs` | lets a finding refer to a log entry |
//! | `threads.rs` | lists a server's blocked Raft threads |
//!
//! A warning does not end the run (see [`FindingLog`]). If several rules are broken, the earliest violation is
//! reported. Among simultaneous violations, the one that explains the others is reported.
//!
//! On OS threads, events may reach the watchers out of timestamp order, so use `saturating_sub` to subtract times.
//!
//! Some watchers need views, but most need only messages and disks. If a server publishes no views or uses its own
//! message types, it is checked by the watchers that still apply.
//!
//! Boundary: the watchers observe published views, messages and disks. They do not depend on which test is running.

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
mod entry_terms;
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
mod needless_snapshots;
mod needless_step_down;
mod one_vote_per_term;
mod outside_witness;
mod overdue_elections;
mod panic_diagnosis;
mod pending_requests;
mod persist_before_send;
mod piled_up_calls;
mod pre_vote_detection;
mod progress_history;
mod recovery_check;
mod renumbered_entries;
mod restored_log;
mod retained_commands;
mod runaway_elections;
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
mod unjustified_rejections;
mod view_repair;
mod vote_majority;
pub(crate) mod watcher;
mod without_views;

use std::time::Duration;

use raft_interface::EntryId;

pub(crate) use self::apply_progress::ApplyProgress;
pub(crate) use self::cluster_model::{ClusterModel, Commit};
pub(crate) use self::commit_rules::Committed;
pub use self::coverage::{Coverage, Goal};
pub use self::dispatch::{Watchers, install};
pub(crate) use self::election_safety::ElectionSafety;
pub(crate) use self::election_timeout::ElectionTimeout;
pub(crate) use self::findings::AboutEntry;
pub(crate) use self::log_matching::LogMatching;
pub use self::message_event::{MessageEvent, RaftMessage};
pub(crate) use self::message_terms::Terms;
pub(crate) use self::one_vote_per_term::OneVotePerTerm;
pub(crate) use self::pending_requests::{PendingRequest, RequestSummary};
pub(crate) use self::persist_before_send::{Persisted, Promise};
pub use self::piled_up_calls::watch_for_piled_up_calls;
pub(crate) use self::progress_history::Liveness;
pub(crate) use self::recovery_check::RecoveryCheck;
pub use self::retained_commands::Memory;
pub(crate) use self::saved_state_estimate::OnDisk;
pub(crate) use self::send_deadline::SendDeadline;
pub(crate) use self::server_model::ViewDiff;
pub use self::server_model::{LastView, Server};
pub use self::startup_views::has_past;
pub use self::state_machine_safety::{Applies, show};
pub(crate) use self::step_down::StepDown;
pub use self::timeout_diagnosis::Diagnosis;
pub(crate) use self::vote_majority::Quorum;
pub(crate) use crate::model::Log;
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
