//! Batches reads so that they can share a single leadership check (§6.4 of Ongaro's thesis).
//!
//! [`Replica::read`] blocks its thread for a round trip to a majority of the servers. This module queues reads instead.
//! The reader thread takes the whole queue and serves it with a single `Replica::read` call. Every read in the batch
//! arrived before that call began, so each read still sees all commands that were answered before it arrived.
//!
//! `replica.rs` decides when the state machine may be read.

use std::sync::Arc;

use labsim::thread;
use raft::ReadError;

use crate::replica::{Machine, Replica};

/// A read that is waiting to be served as part of a batch. The closure runs under the replica's lock. It receives the
/// state machine, or a `ReadError` if the read cannot be served.
type QueuedRead<M> = Box<dyn FnOnce(Result<&M, ReadError>) -> Delivery + Send>;

/// A closure that passes the result of a read to the caller's callback. It runs without the replica's lock.
type Delivery = Box<dyn FnOnce()>;

/// The reads that are waiting for the reader thread.
pub(crate) struct ReadQueue<M>(Vec<QueuedRead<M>>);

impl<M> ReadQueue<M> {
    pub(crate) fn new() -> Self {
        Self(Vec::new())
    }

    /// Drains the queue and runs each read on `machine`, which is either the state machine or an error. Returns
    /// closures that deliver the results to the callers.
    fn evaluate(&mut self, machine: Result<&M, ReadError>) -> Vec<Delivery> {
        self.0.drain(..).map(|read| read(machine)).collect()
    }
}

impl<M: Machine> Replica<M> {
    /// Reads the state machine like [`read`](Self::read), but returns immediately and passes the result to the callback
    /// `then`.
    ///
    /// The callback runs with no lock held, and must not block.
    pub fn read_then<T: 'static>(
        &self,
        body: impl FnOnce(&M) -> T + Send + 'static,
        then: impl FnOnce(Result<T, ReadError>) + Send + 'static,
    ) {
        let mut state = self.state.lock();
        if state.is_stopped {
            drop(state); // The callback may take the lock.
            return then(Err(ReadError::Killed));
        }
        state.read_queue.0.push(Box::new(|machine| {
            let result = machine.map(body);
            Box::new(|| then(result))
        }));
        self.read_queued.notify_one();
    }

    pub(crate) fn spawn_reader(self: &Arc<Self>) {
        let replica = Arc::clone(self);
        thread::spawn("reader", move || replica.run_reader());
    }

    /// Runs the reader thread, which takes all queued reads at once and serves them with one leadership check. Returns
    /// when the replica has stopped and the queue is empty.
    fn run_reader(&self) {
        while let Some(mut batch) = self.next_batch() {
            let deliveries = match self.read(|machine| batch.evaluate(Ok(machine))) {
                Ok(deliveries) => deliveries,
                Err(error) => batch.evaluate(Err(error)),
            };
            deliveries.into_iter().for_each(|deliver| deliver());
        }
    }

    /// Waits until a read is queued, and then takes all queued reads. Returns `None` once the replica has stopped and
    /// the queue is empty.
    fn next_batch(&self) -> Option<ReadQueue<M>> {
        let mut state = self.state.lock();
        self.read_queued.wait_while(&mut state, |state| !state.is_stopped && state.read_queue.0.is_empty());
        let batch = std::mem::replace(&mut state.read_queue, ReadQueue::new());
        (!batch.0.is_empty()).then_some(batch)
    }
}
