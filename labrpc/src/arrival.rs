//! The far end of a link, where a fault may change the bytes of a message, or drop it.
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

/// A message that has reached the far end of its link, and is not yet decoded.
#[derive(Debug)]
#[non_exhaustive]
pub struct Arrival {
    /// The node that has sent the message.
    pub from: Node,
    /// The node that the message is for.
    pub to: Node,
    /// The method that is called.
    pub method: &'static str,
    /// True for a reply, false for a request.
    pub is_reply: bool,
    bytes: Vec<u8>,
    /// Distinguishes the message from the other messages on its link.
    number: u64,
    is_changed: bool,
    is_lost: bool,
}

/// A message that no fault has dropped.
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

    /// Applies all faults, and returns None if one of them drops the message. A fault that is a property of links goes
    /// here, before those of the network.
    pub(crate) fn apply_faults<'a>(mut self, faults: impl Iterator<Item = &'a Fault>) -> Option<Arrived> {
        faults.for_each(|fault| fault(&mut self));
        (!self.is_lost).then_some(Arrived { bytes: self.bytes, is_changed: self.is_changed })
    }

    /// Returns the current settings of the link on which the message has travelled.
    pub fn link(&self) -> Link {
        links::get(self.from, self.to)
    }

    /// Returns the random stream for this message and the fault of this name. Drawing from it changes no other draw of
    /// the run.
    pub fn draws(&self, fault: &str) -> Stream {
        let owner = (u64::from(self.from.id().0) << 32) | u64::from(self.to.id().0);
        Stream::new(labsim::seed().unwrap_or_default(), fault, owner, self.number)
    }

    /// The encoded message. It may be empty.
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
