//! Stores the calls that clients have made, with their replies and their times.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Deref;
use std::time::Duration;

/// The calls of type `C` that clients have made, with their replies of type `R`, in the order in which they began.
#[derive(Clone, Debug)]
pub struct History<C, R> {
    operations: Vec<Operation<C, R>>,
    /// The index of each client's latest call.
    latest: BTreeMap<u64, usize>,
    last_tick: u64,
}

/// One call in a [`History`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Operation<C, R> {
    /// The number of the client.
    pub client: u64,
    /// The request that the client made.
    pub call: C,
    /// The time at which the call began.
    pub called_at: Duration,
    /// `called_at` in nanoseconds, incremented if necessary to give simultaneous starts and returns a strict order.
    pub tick: u64,
    /// The reply and its time, or `None` while the call is pending.
    pub returned: Option<Return<R>>,
}

/// The reply to a call, and the time at which the call returned.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Return<R> {
    /// The value that the call returned.
    pub reply: R,
    /// The time at which the call returned.
    pub at: Duration,
    /// `at` in nanoseconds, made unique in the same way as [`Operation::tick`].
    pub tick: u64,
}

impl<C, R> History<C, R> {
    /// Adds a call that begins now, and returns its index.
    pub fn begin(&mut self, client: u64, call: C) -> usize {
        let (called_at, tick) = self.now();
        let index = self.operations.len();
        self.operations.push(Operation { client, call, called_at, tick, returned: None });
        self.latest.insert(client, index);
        index
    }

    /// Records that the call with this index returns now.
    pub fn end(&mut self, index: usize, reply: R) {
        let (at, tick) = self.now();
        self.operations[index].returned = Some(Return { reply, at, tick });
    }

    /// Returns a client's latest call, unless that call has returned.
    pub fn open_call(&self, client: u64) -> Option<&Operation<C, R>> {
        Some(&self.operations[*self.latest.get(&client)?]).filter(|operation| operation.returned.is_none())
    }

    fn now(&mut self) -> (Duration, u64) {
        let now = labsim::elapsed();
        self.last_tick = u64::try_from(now.as_nanos()).expect("a run is short").max(self.last_tick + 1);
        (now, self.last_tick)
    }
}

impl<C, R> Default for History<C, R> {
    fn default() -> Self {
        Self { operations: Vec::new(), latest: BTreeMap::new(), last_tick: 0 }
    }
}

impl<C, R> Deref for History<C, R> {
    type Target = [Operation<C, R>];

    fn deref(&self) -> &Self::Target {
        &self.operations
    }
}

impl<C, R> Operation<C, R> {
    /// Returns the reply, once the call has returned.
    pub fn reply(&self) -> Option<&R> {
        self.returned.as_ref().map(|returned| &returned.reply)
    }

    /// Returns the time to [cite](crate::Finding::evidence) for this call: its return, or its start if it is pending.
    pub fn moment(&self) -> Duration {
        self.returned.as_ref().map_or(self.called_at, |returned| returned.at)
    }
}

impl<C: fmt::Display, R: fmt::Display> fmt::Display for Operation<C, R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.reply() {
            Some(reply) => write!(f, "C{}'s {} returns {reply}", self.client, self.call),
            None => write!(f, "C{}'s {} has not returned", self.client, self.call),
        }
    }
}
