//! An implementation of the Raft consensus algorithm, written to be read alongside the paper.
//!
//! The paper is "In Search of an Understandable Consensus Algorithm (Extended Version)" by Ongaro and Ousterhout. Its
//! Figure 2 summarizes the algorithm on a single page. This crate follows that figure and uses its names. A comment
//! such as `// RequestVote.2` marks the code that implements that rule. Sections of the paper are cited as `§5.2`.
//!
//! Figures 2 and 13 number only the rules for RPC receivers, so this crate numbers the bullets under "Rules for
//! Servers" from the top: `AllServers.1` and `.2`, `Followers.1` and `.2`, `Candidates.1` to `.4`, and `Leaders.1` to
//! `.4`. `Persistent` refers to the figure's first box: state must be on disk before another server can rely on it.
//! `StaleReply` is a rule that the figure leaves implicit: a reply counts only if the server still has the term and
//! role in which it sent the request. The rules of §6 are `Membership.1` to `.7`.
//!
//! A [`Raft`] is one server in a cluster. Create it with a disk, a channel and a `ClientEnd` for each server, and
//! expose its [`service`](Raft::service) to the other servers. Then submit a command to the leader with
//! [`start`](Raft::start). If the command is committed, every server delivers it on its channel at the same index,
//! either as its own [`ApplyMsg`] or as part of a snapshot. This holds regardless of server crashes and lost messages.
//! However, a command may be lost if the leader is deposed before committing it.
//!
//! # Server structure
//!
//! A server consists of four threads and a `State` that is protected by a single lock.
//!
//! | thread | waits for | then |
//! |---|---|---|
//! | elections | the election deadline | becomes a candidate, and asks each peer for its vote |
//! | replicator | new entries for a follower, or the next heartbeat | sends an AppendEntries |
//! | saver | a reply or a leader's new entry that needs a sync | writes the state and syncs the disk |
//! | applier | a commit index ahead of the last applied entry | sends the entries to the service |
//!
//! Requests and replies are handled on the network's threads. Making an RPC takes three steps. First, a thread
//! *decides* what to send and builds the request while holding the lock. It then *sends* the request without the lock,
//! since a call may take seconds. Finally, a callback *handles* the reply under the lock. The state may have changed by
//! then, so the callback also receives the original request and discards the reply if it is stale. The callback is
//! passed to `call_then`, so no thread has to wait for the reply.
//!
//! Messages and timers change the state through one function, `with_state`. It checks the invariants before it releases
//! the lock, and notifies the threads that now have work. The replicator, the saver and the applier lock the state
//! directly, because they wait on Condvars. At each unlock the state is published as a [`View`], which the tests read.
//!
//! # When the state is saved
//!
//! Figure 2 requires the term, the vote and the log to be "updated on stable storage before responding to RPCs", so
//! that no server relies on a change that a crash could undo. The state is therefore saved before a reply is sent,
//! before a candidate requests votes, before a leader counts its own copy of an entry, and when the service takes a
//! snapshot.
//!
//! # The path of a command, from `start` to the service
//!
//! | step | function | file |
//! |---|---|---|
//! | the leader appends the command to its log | `start`, `append_command` | `replication.rs` |
//! | the saver and the replicator are woken | `with_state` | `peer.rs` |
//! | the leader saves the entry | `run_saver` | `save.rs` |
//! | meanwhile, it replicates the entry | `run_replicator`, `next_request`, `send` | `replication.rs`, `progress.rs` |
//! | a follower checks prevLogIndex and prevLogTerm, and appends | `handle_append_entries` | `replication.rs` |
//! | the follower saves the entry and replies | `answer_append_entries` | `replication.rs` |
//! | the leader advances the follower's match index | `on_reply`, `handle_append_reply` | `replication.rs` |
//! | a majority has the entry, so it is committed | `advance_commit_by_majority` | `replication.rs` |
//! | the leader's service receives the command | `run_applier` | `apply.rs` |
//! | followers apply it once the next request brings the commit index | `handle_append_entries` | `replication.rs` |
//!
//! # What to read for parts 2A to 2D
//!
//! | file | in the paper | contents |
//! |---|---|---|
//! | `interface.rs` | | settings, errors, and what a service receives |
//! | `message.rs` | Figures 2 and 13, arguments and results | RPC requests and replies |
//! | `state.rs` | Figure 2, State and Rules for All Servers | a server's state |
//! | `peer.rs` | | the lock and the threads |
//! | `election.rs`, `quorum.rs` | §5.2, §5.4.1 | how a leader is chosen, and what a majority is |
//! | `log.rs` | §5.3 | the entries |
//! | `replication.rs` | §5.3, §5.4.2 | how entries are copied and committed |
//! | `progress.rs` | Figure 2, Volatile state on leaders | each follower's replication progress |
//! | `apply.rs` | Figure 2, AllServers.1 | how committed entries reach the service |
//! | `persist.rs`, `save.rs` | Figure 2, Persistent state | what survives a crash, and when it is saved |
//! | `group_commit.rs` | | how many replies share one disk sync |
//! | `snapshot.rs` | §7, Figure 13 | how the log is compacted, and how a snapshot is installed |
//!
//! # What to read later
//!
//! | file | contents |
//! |---|---|
//! | `membership.rs` | §6 and part 2E: how servers are added and removed |
//! | `read.rs` | the end of §8: how a leader confirms its leadership before serving a read |
//! | `extensions/` | features for real clusters: pipelining, snapshot chunks, pre-vote and more |
//! | `view.rs`, `publish.rs` | the state that a server publishes to the tests at each unlock |
//!
//! The code for 2A to 2D calls into these files on lines marked `// §6`, `// §8` or `// Extension`. You can skip those
//! lines on a first reading. As long as the membership is fixed, `peers` returns all the other servers.
//!
//! # What is left out
//!
//! Followers learn about a commit only from the leader's next request, so they may apply an entry up to one heartbeat
//! interval later than the leader. An AppendEntries rejection carries a single index: the start of the conflicting
//! term, or the end of the follower's log if that log is too short. The paper also sends the conflicting term (§5.3),
//! which helps if the leader has entries from that term. RequestVote RPCs are not retried within a term. A new leader
//! does not append a no-op entry (§8), except to finish a membership change, so uncommitted entries from earlier terms
//! are committed only with the next command.
//!
//! The entire log and snapshot are kept in memory as well as on disk. The disk layer is responsible for checksums and
//! for syncing several files atomically. [`StartError::NotLeader`] does not identify the current leader. Clients and
//! their sessions (§8) are left to the service.
//!
//! Boundary: this crate depends on labsim, labrpc and raft-config, but not on the tests.

mod apply;
mod election;
mod extensions;
mod group_commit;
mod interface;
mod log;
mod membership;
mod message;
mod peer;
mod persist;
mod progress;
mod publish;
mod quorum;
mod read;
mod replication;
mod save;
mod snapshot;
mod state;
#[cfg(test)]
mod testing;
mod view;

pub use bytes::Bytes;
pub use interface::{ApplyMsg, ReadError, Settings, StartError};
pub use message::{
    AppendEntriesArgs, AppendEntriesReply, Entry, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply,
    RequestVoteArgs, RequestVoteReply, ServerId, Term,
};
pub use peer::{ELECTION_TIMEOUT, HEARTBEAT_INTERVAL, Raft};
pub use publish::StateView;
pub use view::{PeerProgress, RoleName, Shown, View};

#[cfg(doctest)]
#[doc = include_str!("../docs/interface.md")]
struct InterfacePage;

#[cfg(doctest)]
#[doc = include_str!("../docs/working.md")]
struct WorkingPage;
