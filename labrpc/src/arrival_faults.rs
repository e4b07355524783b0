//! Applies user-defined faults, which may corrupt or drop a message when it arrives at its receiver.
//!
//! Every request, duplicate and reply passes through `Arrival::apply_faults` once on arrival. If a fault drops the
//! message or makes it impossible to decode, the message counts as lost, and the caller finds out within 100 ms.

use std::sync::Arc;

use labsim::links::{self, Link};
use labsim::node::Node;
use labsim::rand::Stream;

use crate::call_id::{CallId, Leg};

/// A function that may modify or drop a message. See [`Network::add_fault`](crate::Network::add_fault).
pub(crate) type Fault = Arc<dyn Fn(&mut Arrival) + Send + Sync>;

/// A message that has reached its receiver but has not been decoded yet. A fault may modify or drop it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Arrival {
    /// The node that sent the message.
    pub from: Node,
    /// The node that receives the message.
    pub to: Node,
    /// The name of the RPC method that the message belongs to.
    pub method: &'static str,
    /// True if the arriving message is a reply, and false if it is a request.
    pub is_reply: bool,
    bytes: Vec<u8>,
    /// Identifies this message among all calls from its caller to its server. Used to seed `random_stream`.
    number: u64,
    is_changed: bool,
    is_lost: bool,
}

/// A message that has passed through the arrival faults without being dropped. Its bytes may have been modified.
pub(crate) struct Arrived {
    pub(crate) bytes: Vec<u8>,
    /// True if a fault modified the bytes. In that case, a decoding error counts as a lost message rather than a bug in
    /// the program.
    pub(crate) is_changed: bool,
}

impl Arrival {
    pub(crate) fn new(call: CallId, leg: Leg, bytes: Vec<u8>) -> Self {
        let CallId { method, nth, .. } = call;
        let is_reply = leg == Leg::Reply;
        let (from, to) = call.ends(leg);
        // Each call reserves three message numbers, one for each `Leg`.
        Self { from, to, method, is_reply, bytes, number: 3 * nth + leg as u64, is_changed: false, is_lost: false }
    }

    /// Applies each fault to the message and returns the resulting bytes, or `None` if a fault dropped the message.
    ///
    /// If you add a new kind of fault to `Link`, apply it here, before `faults`.
    pub(crate) fn apply_faults<'a>(mut self, faults: impl Iterator<Item = &'a Fault>) -> Option<Arrived> {
        faults.for_each(|fault| fault(&mut self));
        (!self.is_lost).then_some(Arrived { bytes: self.bytes, is_changed: self.is_changed })
    }

    /// Returns the current settings of the link that carried the message.
    pub fn link(&self) -> Link {
        links::get(self.from, self.to)
    }

    /// Returns a random number generator that a fault can use to decide what happens to this message.
    ///
    /// The generator depends only on the run's seed, the message and the name passed as `fault`, so using it does not
    /// affect any other random choice in the simulation.
    pub fn random_stream(&self, fault: &str) -> Stream {
        let pair_id = (u64::from(self.from.id().0) << 32) | u64::from(self.to.id().0);
        Stream::new(labsim::seed().unwrap_or_default(), fault, pair_id, self.number)
    }

    /// Returns the encoded message, which may be empty.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns a mutable reference to the encoded message, so that a fault can modify it.
    pub fn bytes_mut(&mut self) -> &mut Vec<u8> {
        self.is_changed = true;
        &mut self.bytes
    }

    /// Drops the message.
    pub fn lose(&mut self) {
        self.is_lost = true;
    }
}
