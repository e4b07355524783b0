//! The Raft consensus algorithm, to be read next to the paper.
//!
//! "In Search of an Understandable Consensus Algorithm (Extended Version)" by
//! Ongaro and Ousterhout fits on eighteen pages, and its Figure 2 on one. This
//! crate follows that page: names are the figure's, or refer to one of its names, and a
//! comment such as `// RequestVote.2` marks the line that obeys that rule. Sections of the paper are cited as `§5.2`.
//!
//! The figure numbers only the receivers' rules, and so does Figure 13. Its bullets
//! for servers are counted here from the top: `AllServers.1` and `.2`, `Followers.1`
//! and `.2`, `Candidates.1` to `.4`, `Leaders.1` to `.4`. `Persistent` is its first
//! box: what others may rely on is on disk. `StaleReply` is what it takes for granted:
//! an answer counts only in the term and role in which its request was sent. The rules of §6
//! are `Membership.1` to `.7`.
//!
//! A [`Raft`] is one server of a cluster. Give it a way to each of the others, a
//! disk, and a channel; offer its [`service`](Raft::service) to them. Then
//! [`start`](Raft::start) a command on the server that leads. If it is committed,
//! every server's channel has it in the same place, by itself or in a snapshot, as an
//! [`ApplyMsg`]: whichever servers crash, and whatever the network loses. A command may
//! also be lost, if its leader is deposed before.
//!
//! # How a peer is built
//!
//! A peer is one `State` behind one lock, and a few threads.
//! A thread works in three steps. It *decides* under the lock, which includes making
//! the message. It *sends* without the lock, since a call may take seconds and its
//! answer may need the lock. It *judges* the answer under the lock again, where much
//! may have changed: it has kept the request, and drops the answer if this server would
//! not send that request any more.
//!
//! All changes that messages and timers bring are made in one function, `with_state`,
//! which checks the state's invariants before it releases the lock, and notifies the
//! threads that have something to do now. Only replicator, saver and applier, which
//! wait with that lock for work, mark by themselves what they take, and check the same.
//! The lock is an observed one: at each unlock it publishes a [`View`] of the state, for
//! those who watch the run.
//!
//! # When it is on disk
//!
//! Figure 2 wants term, vote and log "updated on stable storage before responding
//! to RPCs". What matters is that nobody relies on what a crash could take back. So
//! there are four moments at which all that is unsaved is saved: before a reply
//! leaves, before a candidacy is announced, before a leader counts itself among
//! those that have an entry, and when the service has made a snapshot. A command that
//! was just started is promised to no other server, and a hundred of them share one write.
//! What is written is what changed: entries are appended to a file. The lock is open while the
//! disk syncs.
//!
//! # The threads
//!
//! | thread | waits for | then |
//! |---|---|---|
//! | elections | the election deadline | becomes a candidate, and asks each peer |
//! | replicator | something to send to a peer, or its next heartbeat | sends it |
//! | saver | a promise, or a leader's new entry | saves, and lets the promises leave |
//! | applier | a commit index ahead of what is applied | sends it to the service |
//! | those of the network | a request, or an answer | handle it |
//!
//! None of them waits for a call: `call_then` is given the function that judges the answer.
//!
//! # One command's way
//!
//! The leader appends it to its log (`start`), which wakes saver and replicator. Each peer is
//! sent what it lacks, as far as is known (`next_request`); if no answer comes by the next
//! heartbeat, that is sent again. The peer checks that it has the
//! entry before, and takes over what it lacks (`handle_append_entries`); that is
//! saved, and then it says so (`answer_append_entries`). The answer moves the
//! leader's picture of that peer (`handle_append_reply`); when a majority has the
//! entry, and it is of the leader's own term, it is committed
//! (`advance_commit_by_majority`), and the applier sends it to the service. The others hear
//! of it with the next message.
//!
//! # The order to read it in
//!
//! | file | the paper | is |
//! |---|---|---|
//! | `interface.rs` | | settings, errors, and what a service receives |
//! | `message.rs` | Figures 2 and 13, arguments and results | what crosses the network |
//! | `state.rs` | Figure 2, State and Rules for All Servers | what a peer knows |
//! | `election.rs` | §5.2, §5.4.1 | how a leader is chosen |
//! | `log.rs` | §5.3 | the entries |
//! | `replication.rs` | §5.3, §5.4.2 | how entries are copied, and committed |
//! | `progress.rs` | Figure 2, Volatile state on leaders | what a follower has, and when it gets more |
//! | `apply.rs` | Figure 2, AllServers.1 | how the service learns of them |
//! | `persist.rs`, `save.rs` | Figure 2, Persistent state | what survives a crash, and when it is saved |
//! | `membership.rs` | §6 | what a majority is, and how the servers change |
//! | `snapshot.rs`, `transfer.rs` | §7, Figure 13 | how the log forgets, and how a snapshot is sent |
//! | `read.rs` | §8, its end | how a leader makes sure that it still is one |
//! | `peer.rs` | | the lock and the threads |
//! | `view.rs`, `publish.rs` | | what a peer shows of itself at each unlock |
//!
//! # What is left out
//!
//! A leader does not tell its followers of a commit at once but with the next message, so they
//! apply up to a heartbeat later. A refusal names one index: the first of the term in the way, or
//! the end of a shorter log. The paper also sends that term (§5.3), which helps a
//! leader that has entries of it. A request for a vote is not repeated within its
//! term. A new leader adds no entry of its own (§8) but to finish a change of members, so
//! entries of earlier terms wait for the next command.
//!
//! Log and snapshot are kept in memory too. Checksums, and a sync that is atomic over several
//! files, are the disk's part. [`StartError::NotLeader`] does not say which server leads.
//!
//! For good: clients and their sessions (§8, which is the service's part), and these
//! extensions of Ongaro's thesis: pre-vote, check-quorum, leadership transfer.
//!
//! Boundary: uses labsim, labrpc and raft-config. Does not know the tests.

mod apply;
mod election;
mod interface;
mod log;
mod membership;
mod message;
mod peer;
mod persist;
mod progress;
mod publish;
mod read;
mod replication;
mod save;
mod snapshot;
mod state;
#[cfg(test)]
mod testing;
mod transfer;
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
