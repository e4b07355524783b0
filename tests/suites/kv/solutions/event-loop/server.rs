//! The server of the key-value service. It only sends events to the loop that owns the state.

use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::channel::{self, Sender};
use labsim::disk::Disk;
use labsim::thread;
use raft::{Raft, ServerId};

use crate::event_loop::{Event, EventLoop};
use crate::interface::Settings;
use crate::message::EXECUTE;

/// One server of the key-value service.
pub struct KvServer {
    raft: Arc<Raft>,
    events: Sender<Event>,
}

impl KvServer {
    /// Starts server `me` from the state on `disk`. `ends` are the RPC endpoints of the cluster's servers. The caller
    /// exposes [`service`](Self::service) to the other servers and to clients. The server's threads belong to the
    /// calling thread's node.
    ///
    /// The server ignores [`Settings::sessions_max`] and [`Settings::reads`]: it remembers every clerk, and sends every
    /// get through the log.
    ///
    /// # Panics
    ///
    /// Panics if [`Raft::new`] panics.
    pub fn new(ends: Vec<ClientEnd>, me: ServerId, disk: Disk, settings: Settings) -> Arc<Self> {
        // The loop calls into Raft, so Raft must never have to wait for the loop.
        let (apply_tx, apply_rx) = channel::unbounded();
        let raft = Raft::new(ends, me, disk, apply_tx, settings.raft);
        let (events, inbox) = channel::unbounded();
        let event_loop = EventLoop::new(Arc::clone(&raft), settings.max_raft_state);
        thread::spawn("kv-event-loop", move || event_loop.run(inbox, apply_rx));
        Arc::new(Self { raft, events })
    }

    /// Returns the RPC methods of this server, both those for clients and Raft's own for the other servers.
    pub fn service(self: &Arc<Self>) -> Service {
        let events = self.events.clone();
        self.raft.service().method_later(EXECUTE, move |command, responder| {
            // If the loop has exited, the responder is dropped, which fails the call.
            _ = events.send(Event::Request(command, responder));
        })
    }

    /// Returns the `Raft` instance that this key-value server runs on.
    pub fn raft(&self) -> &Arc<Raft> {
        &self.raft
    }

    /// Tells this server's threads to exit, without waiting for them.
    pub fn kill(&self) {
        self.raft.kill();
        // The send fails only if the loop has already exited.
        _ = self.events.send(Event::Stop);
    }
}
