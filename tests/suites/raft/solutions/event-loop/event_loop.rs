//! Defines the inputs of a server, and the loop that handles them one at a time.

use std::ops::ControlFlow;

use bytes::Bytes;
use labrpc::Responder;
use labsim::channel::{Receiver, Sender};
use labsim::sync::Mutex;
use labsim::time::Instant;

use crate::interface::StartError;
use crate::message::{
    AppendEntriesArgs, AppendEntriesReply, EntryId, Index, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    RequestVoteReply, ServerId, Term,
};
use crate::state::State;

/// An input to the event loop.
pub(crate) enum Event {
    // Requests from peers.
    RequestVote(RequestVoteArgs, Responder<RequestVoteReply>),
    AppendEntries(AppendEntriesArgs, Responder<AppendEntriesReply>),
    InstallSnapshot(InstallSnapshotArgs, Responder<InstallSnapshotReply>),

    // Replies from peers. Each carries enough of its request to tell whether it is stale.
    VoteReply { peer: ServerId, election: Term, reply: RequestVoteReply },
    AppendReply { peer: ServerId, sent: SentEntries, reply: AppendEntriesReply },
    SnapshotReply { peer: ServerId, sent: SentSnapshot, reply: InstallSnapshotReply },

    // Calls from the service.
    Start { command: Bytes, answer: Sender<Result<EntryId, StartError>> },
    Snapshot { index: Index, data: Bytes, done: Sender<()> },
    Status(Sender<(Term, bool)>),
    Kill,
}

/// An AppendEntries request without its commands.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SentEntries {
    pub(crate) term: Term,
    pub(crate) prev: Index,
    /// The index of the request's last entry, or `prev` if it had none.
    pub(crate) last: Index,
}

/// An InstallSnapshot request without its data.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SentSnapshot {
    pub(crate) term: Term,
    pub(crate) last: Index,
}

/// Runs the server until it is killed. No other thread takes the lock, which exists only to publish a view of the state
/// after each step.
pub(crate) fn run(state: Mutex<State>, inbox: Receiver<Event>) {
    loop {
        // A busy inbox never times out, so the timers are checked after every event.
        let deadline = state.lock().tick();
        let Ok(event) = inbox.recv_deadline(deadline) else { continue };
        if state.lock().handle(event).is_break() {
            return;
        }
    }
}

impl State {
    /// Handles one event. Its changes are durable before an answer leaves and before the next event is handled.
    fn handle(&mut self, event: Event) -> ControlFlow<()> {
        match event {
            Event::RequestVote(args, responder) => {
                let reply = self.answer_request_vote(&args);
                self.storage.sync();
                responder.send(reply);
            }
            Event::AppendEntries(args, responder) => {
                let reply = self.answer_append_entries(&args);
                self.storage.sync();
                responder.send(reply);
            }
            Event::InstallSnapshot(args, responder) => {
                let reply = self.answer_install_snapshot(args);
                self.storage.sync();
                responder.send(reply);
            }
            Event::VoteReply { peer, election, reply } => self.handle_vote_reply(peer, election, &reply),
            Event::AppendReply { peer, sent, reply } => self.handle_append_reply(peer, sent, &reply),
            Event::SnapshotReply { peer, sent, reply } => self.handle_snapshot_reply(peer, sent, &reply),
            Event::Start { command, answer } => _ = answer.send(self.start(command)),
            Event::Snapshot { index, data, done } => {
                self.take_snapshot(index, data);
                _ = done.send(());
            }
            Event::Status(answer) => _ = answer.send((self.term(), self.is_leader())),
            Event::Kill => return ControlFlow::Break(()),
        }
        // A reply has no answer to sync for, but may have raised the term.
        self.storage.sync();
        ControlFlow::Continue(())
    }

    /// Does whatever is due, and returns the time at which the next timer expires.
    fn tick(&mut self) -> Instant {
        let now = Instant::now();
        if self.election_deadline().is_some_and(|deadline| deadline <= now) {
            self.start_election();
        }
        self.replicate(now);
        self.deliver_committed();
        self.next_deadline(now)
    }
}
