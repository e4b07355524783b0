//! The requests whose commands Raft has accepted, but has not delivered yet.

use std::collections::BTreeMap;

use labrpc::Responder;
use labsim::time::{Duration, Instant};
use raft::{EntryId, Index, Term};

use crate::message::Reply;

/// How long a request may wait. A disconnected leader never learns that its commands were lost.
const COMMIT_TIMEOUT: Duration = Duration::from_millis(500);

struct Waiter {
    responder: Responder<Reply>,
    deadline: Instant,
}

#[derive(Default)]
pub(crate) struct Waiters {
    /// The key includes the term, because a server that is elected again may hand out the same index again.
    by_entry: BTreeMap<(Index, Term), Waiter>,
}

impl Waiters {
    /// Records that `responder` waits for the result of `entry`.
    pub fn add(&mut self, entry: EntryId, responder: Responder<Reply>) {
        let deadline = Instant::now() + COMMIT_TIMEOUT;
        self.by_entry.insert((entry.index, entry.term), Waiter { responder, deadline });
    }

    /// Sends `result` to the request that waits for `entry`, if there is one.
    pub fn complete(&mut self, entry: EntryId, result: String) {
        if let Some(waiter) = self.by_entry.remove(&(entry.index, entry.term)) {
            waiter.responder.send(Reply::Done(result));
        }
    }

    /// Gives up on the entries that Raft cannot deliver after `applied`. Later entries have higher indexes, and their
    /// terms never decrease.
    pub fn abandon_superseded(&mut self, applied: EntryId) {
        self.abandon_if(|&(index, term), _| index <= applied.index || term < applied.term);
    }

    /// Gives up on the requests that have waited too long.
    pub fn abandon_expired(&mut self) {
        let now = Instant::now();
        self.abandon_if(|_, waiter| waiter.deadline <= now);
    }

    /// Returns the time at which the next request expires.
    pub fn next_deadline(&self) -> Option<Instant> {
        self.by_entry.values().map(|waiter| waiter.deadline).min()
    }

    fn abandon_if(&mut self, is_hopeless: impl FnMut(&(Index, Term), &mut Waiter) -> bool) {
        for (_, waiter) in self.by_entry.extract_if(.., is_hopeless) {
            waiter.responder.send(Reply::Unknown);
        }
    }
}
