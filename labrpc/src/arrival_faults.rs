//! Applies user-defined faults, which may corrupt or drop a message when it arrives at its receiver.
//!
//! Every request, duplicate and reply passes `Arrival::apply_faults` once. A message that is dropped there, or can no
//! longer be decoded, is lost like any other: its caller learns of the loss within 100 ms.

use std::sync::Arc;

use labsim::links::{self, Link};
use labsim::node::Node;
use labsim::rand::Stream;

use crate::call_id::{CallId, Leg};

/// A function that may change or drop a message, as given to [`Network::add_fault`](crate::Network::add_fault).
pub(crate) type Fault = Arc<dyn Fn(&mut Arrival) + Send + Sync>;

/// A message that has reached its receiver and is not decoded yet. A fault may change or drop it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Arrival {
    /// The node that has sent the message.
    pub from: Node,
    /// The node that the message is for.
    pub to: Node,
    /// The name of the RPC method that the message belongs to.
    pub method: &'static str,
    /// True if the arriving message is a reply, and false if it is a request.
    pub is_reply: bool,
    bytes: Vec<u8>,
    /// A number that is unique to this message among the calls between its two nodes. It seeds the random number
    /// generator that a fault gets for this message.
    number: u64,
    is_changed: bool,
    is_lost: bool,
}

/// An arriving message after the injected faults have run on it, none of which has dropped it. Its bytes may have been
/// changed.
pub(crate) struct Arrived {
    pub(crate) bytes: Vec<u8>,
    /// True if a fault has changed the bytes. A failure to decode them is then a loss, and not a bug of the program.
    pub(crate) is_changed: bool,
}

impl Arrival {
    pub(crate) fn new(call: CallId, leg: Leg, bytes: Vec<u8>) -> Self {
        let CallId { caller, server, method, nth, .. } = call;
        let is_reply = leg == Leg::Reply;
        let (from, to) = if is_reply { (server, caller) } else { (caller, server) };
        Self { from, to, method, is_reply, bytes, number: 3 * nth + leg as u64, is_changed: false, is_lost: false }
    }

    /// Runs each injected fault on the arriving message, and returns the resulting bytes, or `None` if a fault has
    /// dropped it. To add a built-in fault of links, apply it here, before `faults`.
    pub(crate) fn apply_faults<'a>(mut self, faults: impl Iterator<Item = &'a Fault>) -> Option<Arrived> {
        faults.for_each(|fault| fault(&mut self));
        (!self.is_lost).then_some(Arrived { bytes: self.bytes, is_changed: self.is_changed })
    }

    /// Returns the current settings of the link on which the message has travelled.
    pub fn link(&self) -> Link {
        links::get(self.from, self.to)
    }

    /// Returns a random number generator with which a fault can decide what to do to this message. It depends only on
    /// the run's seed, the message and the name `fault`, so using it changes no other random numbers of the simulation.
    pub fn draws(&self, fault: &str) -> Stream {
        let owner = (u64::from(self.from.id().0) << 32) | u64::from(self.to.id().0);
        Stream::new(labsim::seed().unwrap_or_default(), fault, owner, self.number)
    }

    /// Returns the encoded message, which may be empty.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the encoded message, so that a fault can change it.
    pub fn bytes_mut(&mut self) -> &mut Vec<u8> {
        self.is_changed = true;
        &mut self.bytes
    }

    /// Drops the message.
    pub fn lose(&mut self) {
        self.is_lost = true;
    }
}
