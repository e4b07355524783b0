//! Implements Raft as an actor: one thread owns the state, without a lock, and takes all events from a channel.
//!
//! | File | Contents |
//! |---|---|
//! | `actor.rs` | The event loop, and the rules for all servers, followers and candidates |
//! | `office.rs` | The leader's replication state for each peer |
//! | `log.rs`, `disk.rs` | The in-memory log and the persistent state |
//! | `callers.rs` | The threads that make blocking RPCs |
//! | `message.rs`, `view.rs` | The types in the public interface |
//!
//! This Raft publishes no views, so the tests check only its messages, its saved state and the commands it applies.
//!
//! Boundary: this file implements only the public interface, which forwards calls to the actor and waits for replies.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel::{self, Receiver, Sender, select};
use labsim::disk::Disk;
use labsim::thread;
use labsim::time::{Duration, Instant};

mod actor;
mod callers;
mod disk;
mod log;
mod message;
mod office;
mod view;

pub use self::message::{
    AppendEntriesArgs, AppendEntriesReply, Entry, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply,
    RequestVoteArgs, RequestVoteReply, ServerId, Term,
};
pub use self::view::{PeerProgress, RoleName, Shown, View};
pub use bytes::Bytes;

use self::actor::{Actor, Event, Outlets};
use self::callers::Callers;
use self::disk::Keeper;

/// The range of times that a server waits for a leader before it starts an election.
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(250)..Duration::from_millis(500);

/// The time between two heartbeats of a leader.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// The reason why `Raft::start` refused a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StartError {
    /// This server is not the leader.
    NotLeader,
    /// This server was killed.
    Killed,
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotLeader => "this server does not lead",
            Self::Killed => "this server was killed",
        })
    }
}

impl std::error::Error for StartError {}

/// The reason why `Raft::read_index` failed, so that a read has to go through the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReadError {
    /// This server does not lead.
    NotLeader,
    /// The server cannot be sure that its commit index is current, so it cannot serve a read without the log. This
    /// Raft's `read_index` always returns this error.
    NothingCommitted,
    /// The server could not confirm with a majority, before the deadline, that it is still the leader.
    TimedOut,
    /// This server was killed.
    Killed,
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}: read through the log, or ask another server")
    }
}

impl std::error::Error for ReadError {}

/// The tunable settings of a Raft server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The most entries in one AppendEntries, at least 1.
    pub batch_entries: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Self { batch_entries: 1000 }
    }
}

/// A committed command or a snapshot, which Raft delivers to the service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApplyMsg {
    /// A command was committed.
    Command {
        /// The log index of the command.
        index: Index,
        /// The term of the command's log entry.
        term: Term,
        /// The command for the service to execute.
        command: Bytes,
    },
    /// The service must replace its state with this snapshot.
    Snapshot {
        /// The index of the last entry that the snapshot covers.
        index: Index,
        /// The term of the last entry that the snapshot covers.
        term: Term,
        /// The service's serialized state.
        data: Bytes,
    },
}

impl ApplyMsg {
    /// Returns the log index that the service has reached once it has applied this message.
    pub fn index(&self) -> Index {
        match self {
            Self::Command { index, .. } | Self::Snapshot { index, .. } => *index,
        }
    }
}

/// The public handle of a Raft server, which passes each call to the actor thread.
#[derive(Debug)]
pub struct Raft {
    events: Sender<Event>,
}

impl Raft {
    /// Starts server `me` from its disk. `ends[i]` calls server i.
    pub fn new(
        ends: Vec<ClientEnd>,
        me: ServerId,
        disk: Disk,
        apply: Sender<ApplyMsg>,
        settings: Settings,
    ) -> Arc<Self> {
        let (events_tx, events) = channel::unbounded();
        let (disk_tx, batches) = channel::unbounded();
        let (service, told) = channel::unbounded();
        let (alive, is_over) = channel::bounded::<()>(0);
        let servers = u32::try_from(ends.len()).expect("a few servers");
        let (keeper, stored) = Keeper::open(disk);
        let callers = Callers::new(ends, events_tx.clone());
        let actor = Actor::new(me, servers, settings, stored, Outlets { callers, disk: disk_tx, service });

        let synced = events_tx.clone();
        thread::spawn("disk", move || keeper.run(&batches, &synced));
        thread::spawn("applier", move || tell(&told, &is_over, &apply));
        thread::spawn("actor", move || {
            let _alive = alive;
            actor.run(&events);
        });
        Arc::new(Self { events: events_tx })
    }

    /// Returns the handlers of the RPCs that other servers send to this one.
    pub fn service(self: &Arc<Self>) -> Service {
        let [votes, entries, snapshots] = [(); 3].map(|()| Arc::clone(self));
        Service::new()
            .method("RequestVote", move |args| votes.answer(|reply_to| Event::RequestVote(args, reply_to)))
            .method("AppendEntries", move |args| entries.answer(|reply_to| Event::AppendEntries(args, reply_to)))
            .method("InstallSnapshot", move |args| snapshots.answer(|reply_to| Event::InstallSnapshot(args, reply_to)))
    }

    /// Returns the current term and whether this server believes it is the leader, or `(0, false)` if it was killed.
    pub fn status(&self) -> (Term, bool) {
        self.ask(Event::Status).unwrap_or_default()
    }

    /// Appends a command to the leader's log, and returns the term and index that it will have if it is committed.
    ///
    /// # Errors
    ///
    /// If this server is not the leader, or was killed.
    pub fn start(&self, command: Bytes) -> Result<EntryId, StartError> {
        self.ask(|reply_to| Event::Start(command, reply_to)).unwrap_or(Err(StartError::Killed))
    }

    /// Replaces the log up to the applied `index` with the service's snapshot. Returns when that is on disk.
    ///
    /// # Panics
    ///
    /// The actor's thread panics if `index` was not delivered to the service yet.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        self.ask(|reply_to| Event::Snapshot(index, data, reply_to));
    }

    /// Always fails, because this Raft serves reads only through the log.
    ///
    /// # Errors
    ///
    /// Always.
    pub fn read_index(&self, _deadline: labsim::time::Instant) -> Result<Index, ReadError> {
        Err(ReadError::NothingCommitted)
    }

    /// Ends this server's threads; does not wait for them.
    pub fn kill(&self) {
        let _ = self.events.send(Event::Kill);
    }

    /// Sends an event to the actor and waits for its reply. Returns `None` if the actor has stopped.
    fn ask<R>(&self, event: impl FnOnce(Sender<R>) -> Event) -> Option<R> {
        let (reply_to, reply) = channel::bounded(1);
        self.events.send(event(reply_to)).ok()?;
        reply.recv().ok()
    }

    /// Passes an incoming RPC to the actor thread, and returns the actor's reply. If the server was killed, it blocks
    /// forever, so that the caller gets no reply.
    fn answer<R>(&self, event: impl FnOnce(Sender<R>) -> Event) -> R {
        self.ask(event).unwrap_or_else(|| {
            let _ = channel::never::<Instant>().recv();
            unreachable!("that never comes")
        })
    }
}

/// Forwards commands and snapshots from the actor to the service, in order, until the actor stops.
fn tell(told: &Receiver<ApplyMsg>, is_over: &Receiver<()>, service: &Sender<ApplyMsg>) {
    for message in told {
        select! {
            send(service, message) -> sent => if sent.is_err() { return },
            recv(is_over) -> _ => return,
        }
    }
}
