//! Defines `Raft`, the handle to a server, which turns every call and request into an event for the server's loop.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use labrpc::{ClientEnd, Responder, Service};
use labsim::channel::{self, Sender};
use labsim::disk::Disk;
use labsim::sync::{self, Mutex};
use labsim::thread;
use labsim::time::Duration;

use crate::applier::Applier;
use crate::event_loop::{self, Event};
use crate::interface::{ApplyMsg, Settings, StartError};
use crate::message::{EntryId, Index, ServerId, Term};
use crate::network::{APPEND_ENTRIES, INSTALL_SNAPSHOT, Network, REQUEST_VOTE};
use crate::publish::Publisher;
use crate::state::State;
use crate::storage::{self, Storage};

/// The range of election timeouts (§5.2), excluding the upper bound. It tolerates a few lost heartbeats, and is wide
/// enough that servers rarely time out together.
pub const ELECTION_TIMEOUT: Range<Duration> = Duration::from_millis(450)..Duration::from_millis(850);

/// How often an idle leader sends a heartbeat to each peer.
pub const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(100);

/// One server of a Raft cluster.
pub struct Raft {
    events: Sender<Event>,
    /// Used only for reading, because the event loop does all the writing.
    disk: Disk,
}

impl Raft {
    /// Starts server `me` of the cluster whose RPC endpoints are `ends`, restoring any state that it saved to `disk`
    /// before a crash.
    ///
    /// The caller exposes [`service`](Self::service) to the other servers and receives the messages sent on `apply`.
    /// The server's threads belong to the caller's node. They run until [`kill`](Self::kill) is called or the node
    /// crashes.
    ///
    /// # Panics
    ///
    /// Panics if `me` is not one of the servers, if [`Settings::batch_entries`] is 0, or if the disk is corrupt.
    pub fn new(
        ends: Vec<ClientEnd>,
        me: ServerId,
        disk: Disk,
        apply: Sender<ApplyMsg>,
        settings: Settings,
    ) -> Arc<Self> {
        assert!((me.0 as usize) < ends.len(), "{me} is not among the {} servers", ends.len());
        assert!(settings.batch_entries >= 1, "batch_entries must be at least 1");
        let (events, inbox) = channel::unbounded();
        let network = Network::new(me, ends, events.clone());
        let storage = Storage::open(disk.clone());
        let state = State::new(me, settings, storage, network, Applier::spawn(apply));
        let state = Mutex::observed(state, Publisher::observer());
        thread::spawn("event loop", move || event_loop::run(state, inbox));
        Arc::new(Self { events, disk })
    }

    /// Returns the handlers for the RPCs of Figures 2 and 13, which the other servers call.
    pub fn service(self: &Arc<Self>) -> Service {
        Service::new()
            .method_later(REQUEST_VOTE, self.forward(Event::RequestVote))
            .method_later(APPEND_ENTRIES, self.forward(Event::AppendEntries))
            .method_later(INSTALL_SNAPSHOT, self.forward(Event::InstallSnapshot))
    }

    /// Returns the server's current term, and whether it is the leader of that term. A killed server reports the last
    /// term that it saved, and is never the leader.
    pub fn status(&self) -> (Term, bool) {
        self.ask(Event::Status).unwrap_or_else(|| (storage::saved_term(&self.disk), false))
    }

    /// Appends a command to the log if this server is the leader. Returns the index and term that the command will
    /// have *if* it is committed, without waiting for the other servers.
    ///
    /// The service knows that the command was committed when it receives an entry with this index and term. If the
    /// entry at this index has a different term, the command was lost.
    ///
    /// # Errors
    ///
    /// Returns [`StartError::NotLeader`] or [`StartError::Killed`] if the command was not appended. In that case, this
    /// call will never cause the command to be applied.
    pub fn start(&self, command: Bytes) -> Result<EntryId, StartError> {
        self.ask(|answer| Event::Start { command, answer }).unwrap_or(Err(StartError::Killed))
    }

    /// Stores `data`, a snapshot of the service's state as of entry `index`, and discards the log through that entry.
    /// The snapshot is on disk when this returns. The call is ignored if the server's snapshot already covers `index`,
    /// or if the server has been killed.
    ///
    /// # Panics
    ///
    /// The server's event loop panics if it has not handed out the entry at `index` yet.
    pub fn snapshot(&self, index: Index, data: Bytes) {
        self.ask(|done| Event::Snapshot { index, data, done });
    }

    /// Returns the size in bytes of Raft's files on disk, without the snapshot. A service may use it to decide when to
    /// take a snapshot.
    ///
    /// The size includes entries that the service has not received yet, which a snapshot cannot discard.
    pub fn state_bytes(&self) -> usize {
        storage::state_bytes(&self.disk)
    }

    /// Tells the server's threads to exit, without waiting for them. The server handles the events that are already
    /// queued. After that, it answers no RPCs, and [`start`](Self::start) returns an error.
    pub fn kill(&self) {
        _ = self.events.send(Event::Kill);
    }

    /// Returns an RPC handler that passes each request to the loop. If the loop has exited, the responder is dropped,
    /// so the caller sees a lost call.
    fn forward<A, R>(&self, event: fn(A, Responder<R>) -> Event) -> impl Fn(A, Responder<R>) + use<A, R> {
        let events = self.events.clone();
        move |args, responder| _ = events.send(event(args, responder))
    }

    /// Sends an event to the loop and waits for the answer. Returns `None` if the loop has exited.
    fn ask<T: Send + 'static>(&self, event: impl FnOnce(Sender<T>) -> Event) -> Option<T> {
        let (answer, answered) = channel::bounded(1);
        // The loop waits for nothing but the disk, so the caller may hold a lock of its own.
        sync::brief_wait(|| {
            self.events.send(event(answer)).ok()?;
            answered.recv().ok()
        })
    }
}
