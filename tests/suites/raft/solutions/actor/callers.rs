//! A pool of threads that make blocking RPCs, so that the actor never waits for a reply.
//!
//! A call may take seconds. Each new call goes to an idle thread, or to a new thread if none is idle. The pool
//! therefore grows to the peak number of concurrent calls.

use std::sync::Arc;

use labrpc::ClientEnd;
use labsim::channel::{self, Receiver, Sender};
use labsim::thread;

use crate::actor::Event;
use crate::message::{
    AppendEntriesArgs, AppendEntriesReply, InstallSnapshotArgs, InstallSnapshotReply, RequestVoteArgs,
    RequestVoteReply, ServerId,
};
use crate::office::Sent;

/// An outgoing RPC request, which the actor hands to a thread of its pool to send.
#[derive(Debug)]
pub(crate) enum Call {
    Vote(RequestVoteArgs),
    Append(AppendEntriesArgs, Sent),
    Install(InstallSnapshotArgs, Sent),
}

/// The result of an RPC, which has no reply if the call was lost.
#[derive(Debug)]
pub(crate) enum Answer {
    Vote(RequestVoteReply),
    Append(Sent, Option<AppendEntriesReply>),
    Install(Sent, Option<InstallSnapshotReply>),
    /// The result of a RequestVote call that got no reply. The actor ignores it, because a candidate resends its
    /// requests anyway.
    None,
}

/// The actor's handle to the pool of threads that make its RPCs.
#[derive(Debug)]
pub(crate) struct Callers {
    ends: Arc<[ClientEnd]>,
    events: Sender<Event>,
    calls_tx: Sender<(ServerId, Call)>,
    calls_rx: Receiver<(ServerId, Call)>,
    hired: usize,
    idle: usize,
}

impl Callers {
    pub(crate) fn new(ends: Vec<ClientEnd>, events: Sender<Event>) -> Self {
        let (calls_tx, calls_rx) = channel::unbounded();
        Self { ends: ends.into(), events, calls_tx, calls_rx, hired: 0, idle: 0 }
    }

    /// Hands an RPC to an idle thread, or to a new one. The result arrives as `Event::Answered`.
    pub(crate) fn make(&mut self, to: ServerId, call: Call) {
        if self.idle > 0 {
            self.idle -= 1;
        } else {
            self.hired += 1;
            let (ends, calls, events) = (Arc::clone(&self.ends), self.calls_rx.clone(), self.events.clone());
            thread::spawn(format!("caller {}", self.hired), move || {
                for (to, call) in calls {
                    let answer = carry(&ends[to.0 as usize], call);
                    if events.send(Event::Answered(to, answer)).is_err() {
                        return;
                    }
                }
            });
        }
        self.calls_tx.send((to, call)).expect("the actor has the other end, too");
    }

    /// Counts a thread of the pool as idle again, after it has finished its RPC.
    pub(crate) fn note_idle(&mut self) {
        self.idle += 1;
    }
}

fn carry(end: &ClientEnd, call: Call) -> Answer {
    match call {
        Call::Vote(args) => end.call("RequestVote", &args).map_or(Answer::None, Answer::Vote),
        Call::Append(args, sent) => Answer::Append(sent, end.call("AppendEntries", &args).ok()),
        Call::Install(args, sent) => Answer::Install(sent, end.call("InstallSnapshot", &args).ok()),
    }
}
