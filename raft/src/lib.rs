//! The Raft consensus algorithm, to be read next to the paper.
//!
//! "In Search of an Understandable Consensus Algorithm (Extended Version)" by Ongaro and Ousterhout has eighteen pages,
//! and its Figure 2 has the whole algorithm on one page. This crate follows that page. Its names are the figure's, and
//! a comment such as `// RequestVote.2` marks the line that obeys that rule. Sections of the paper are cited as `§5.2`.
//!
//! Figures 2 and 13 number only the receivers' rules. The bullets of "Rules for Servers" are counted here from the top:
//! `AllServers.1` and `.2`, `Followers.1` and `.2`, `Candidates.1` to `.4`, `Leaders.1` to `.4`. `Persistent` is the
//! figure's first box: state is on disk before another server can rely on it. `StaleReply` is a rule that the figure
//! takes for granted: a reply counts only in the term and the role in which its request was sent. The rules of §6 are
//! `Membership.1` to `.7`.
//!
//! A [`Raft`] is one server of a cluster. Give it a disk, a channel, and a `ClientEnd` to call each server, and offer its
//! [`service`](Raft::service) to the other servers. Then [`start`](Raft::start) a command on the leader. If the command
//! is committed, every server's channel gets it at the same index as an [`ApplyMsg`], by itself or in a snapshot. That
//! holds whichever servers crash, and whatever the network loses. A command may also be lost, if its leader is deposed
//! before the command is committed.
//!
//! # How a server is built
//!
//! A server is one `State` behind one lock, and four threads.
//!
//! | thread | waits for | then |
//! |---|---|---|
//! | elections | the election deadline | becomes a candidate, and asks each peer for its vote |
//! | replicator | new entries for a follower, or the next heartbeat | sends an AppendEntries |
//! | saver | a reply that needs the disk, or a leader's new entry | writes and syncs |
//! | applier | a commit index ahead of the last applied entry | sends the entries to the service |
//!
//! Requests and replies are handled on the network's threads. A call has three steps. The thread *decides* under the
//! lock, and makes the request. It *sends* without the lock, since a call may take seconds. The reply is *handled* under
//! the lock again, where much may have changed: the handler gets the request too, and drops a reply that is stale. No
//! thread waits for a reply, since `call_then` is given the function that handles it.
//!
//! Messages and timers change the state through one function, `with_state`. It checks the invariants before it releases
//! the lock, and notifies the threads that now have work. The replicator, the saver and the applier lock the state
//! directly, because they wait on Condvars. At each unlock the state is published as a [`View`], which the tests read.
//!
//! # When the state is on disk
//!
//! Figure 2 wants the term, the vote and the log "updated on stable storage before responding to RPCs". The purpose is
//! that nobody relies on anything that a crash could take back. So the state is saved before a reply leaves, before a
//! candidate asks for votes, before a leader counts its own copy of an entry, and when the service has made a snapshot.
//!
//! # One command, from `start` to the service
//!
//! | step | function | file |
//! |---|---|---|
//! | the leader appends the command to its log | `start`, `append_command` | `replication.rs` |
//! | that wakes the saver and the replicator | `with_state` | `peer.rs` |
//! | the leader saves the entry | `run_saver` | `save.rs` |
//! | meanwhile it sends the entry to each follower | `run_replicator`, `next_request`, `send` | `replication.rs`, `progress.rs` |
//! | a follower checks prevLogIndex and prevLogTerm, appends, saves, and replies | `answer_append_entries`, `handle_append_entries` | `replication.rs` |
//! | the reply moves the follower's match index | `on_reply`, `handle_append_reply` | `replication.rs` |
//! | a majority has the entry, so it is committed | `advance_commit_by_majority` | `replication.rs` |
//! | the leader's service receives the command | `run_applier` | `apply.rs` |
//! | the followers learn the commit index from the next request, and apply too | `handle_append_entries` | `replication.rs` |
//!
//! # What to read for parts 2A to 2D
//!
//! | file | the paper | has |
//! |---|---|---|
//! | `interface.rs` | | settings, errors, and what a service receives |
//! | `message.rs` | Figures 2 and 13, arguments and results | what crosses the network |
//! | `state.rs` | Figure 2, State and Rules for All Servers | what a server knows |
//! | `peer.rs` | | the lock and the threads |
//! | `election.rs`, `quorum.rs` | §5.2, §5.4.1 | how a leader is chosen, and what a majority is |
//! | `log.rs` | §5.3 | the entries |
//! | `replication.rs` | §5.3, §5.4.2 | how entries are copied and committed |
//! | `progress.rs` | Figure 2, Volatile state on leaders | what a leader knows of a follower |
//! | `apply.rs` | Figure 2, AllServers.1 | how the service learns of committed entries |
//! | `persist.rs`, `save.rs` | Figure 2, Persistent state | what survives a crash, and when it is saved |
//! | `snapshot.rs` | §7, Figure 13 | how the log is compacted, and how a snapshot is installed |
//!
//! # What to read later
//!
//! | file | has |
//! |---|---|
//! | `membership.rs` | §6 and part 2E: how the servers change |
//! | `read.rs` | the end of §8: how a leader makes sure that it still leads |
//! | `extensions/` | what real machines need: pipelining, group commit, chunks, pre-vote and more |
//! | `view.rs`, `publish.rs` | what a server shows to the tests at each unlock |
//!
//! The files for 2A to 2D call into these files, at lines that are marked `// §6`, `// §8` or `// Extension`. On a first
//! reading you can skip those lines. With fixed members, `peers` are all other servers.
//!
//! # What is left out
//!
//! A leader tells its followers of a commit only with its next request, so they apply up to a heartbeat later. A refusal
//! names one index: the first of the conflicting term, or the end of a shorter log. The paper also sends that term
//! (§5.3), which helps a leader that has entries of it. A request for a vote is not repeated within its term. A new
//! leader adds no entry of its own (§8) except to finish a change of members, so entries of earlier terms wait for the
//! next command.
//!
//! The log and the snapshot are kept in memory too. Checksums, and a sync that is atomic over several files, are the
//! disk's part. [`StartError::NotLeader`] does not say which server leads. Clients and their sessions (§8) are the
//! service's part.
//!
//! Boundary: uses labsim, labrpc and raft-config. Does not know the tests.

mod apply;
mod election;
mod extensions;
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
