//! The thread that owns a server's state. It handles requests, Raft's messages and timeouts, one at a time.

use std::sync::Arc;

use labrpc::Responder;
use labsim::channel::{self, Receiver};
use labsim::select;
use raft::{ApplyMsg, EntryId, Index, Raft};

use crate::message::{Command, Reply};
use crate::store::Store;
use crate::waiters::Waiters;

/// An estimate of the bytes that Raft stores with each command, such as its term and its length.
const ENTRY_OVERHEAD: usize = 8;

/// What other threads can ask of the loop.
pub(crate) enum Event {
    Request(Command, Responder<Reply>),
    Stop,
}

pub(crate) struct EventLoop {
    raft: Arc<Raft>,
    store: Store,
    waiters: Waiters,
    max_raft_state: Option<usize>,
    /// The estimated size of the entries applied since the last snapshot. `Raft::state_bytes` is not used, because it
    /// may include entries that have not been applied, which a snapshot cannot discard.
    applied_bytes: usize,
}

impl EventLoop {
    pub fn new(raft: Arc<Raft>, max_raft_state: Option<usize>) -> Self {
        Self { raft, store: Store::default(), waiters: Waiters::default(), max_raft_state, applied_bytes: 0 }
    }

    /// Runs until the server or its Raft stops. Returning drops the unanswered requests, so their calls fail and their
    /// clerks try another server.
    pub fn run(mut self, inbox: Receiver<Event>, apply_rx: Receiver<ApplyMsg>) {
        loop {
            let timeout = self.waiters.next_deadline().map_or_else(channel::never, channel::at);
            select! {
                recv(inbox) -> event => match event {
                    Ok(Event::Request(command, responder)) => self.submit(&command, responder),
                    Ok(Event::Stop) | Err(_) => return,
                },
                recv(apply_rx) -> message => match message {
                    Ok(message) => self.apply(message),
                    Err(_) => return,
                },
                recv(timeout) -> _ => self.waiters.abandon_expired(),
            }
        }
    }

    /// Passes a command to Raft. This thread also applies the commands, so it cannot miss the result.
    fn submit(&mut self, command: &Command, responder: Responder<Reply>) {
        match self.raft.start(labrpc::encode(command).into()) {
            Ok(entry) => self.waiters.add(entry, responder),
            Err(_) => responder.send(Reply::NotLeader),
        }
    }

    fn apply(&mut self, message: ApplyMsg) {
        match message {
            ApplyMsg::Command { index, term, command } => self.apply_command(EntryId { index, term }, &command),
            ApplyMsg::Snapshot { index, term, data } => self.install_snapshot(EntryId { index, term }, &data),
        }
    }

    fn apply_command(&mut self, entry: EntryId, bytes: &[u8]) {
        // An empty command is the no-op that a new leader may append.
        if !bytes.is_empty() {
            let command = labrpc::decode(bytes).expect("the log holds only encoded commands");
            let result = self.store.execute(command);
            self.waiters.complete(entry, result);
        }
        self.waiters.abandon_superseded(entry);
        self.applied_bytes += bytes.len() + ENTRY_OVERHEAD;
        if self.max_raft_state.is_some_and(|limit| self.applied_bytes >= limit) {
            self.take_snapshot(entry.index);
        }
    }

    fn take_snapshot(&mut self, last_applied: Index) {
        self.raft.snapshot(last_applied, labrpc::encode(&self.store).into());
        self.applied_bytes = 0;
    }

    fn install_snapshot(&mut self, last_included: EntryId, data: &[u8]) {
        self.store = labrpc::decode(data).expect("a snapshot holds an encoded store");
        self.applied_bytes = 0;
        self.waiters.abandon_superseded(last_included);
    }
}
