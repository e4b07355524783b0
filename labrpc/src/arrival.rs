//! The far end of a link, where a fault may change the bytes of a message, or drop it.
//!
//! Every request, every copy of one, and every reply passes `Arrival::suffer` once. A message that is dropped there, or
//! can no longer be decoded, is lost like any other: its caller learns of it within 100 ms.
//!
//! When it arrives is decided in `call.rs`.

use std::sync::Arc;

use labsim::links::{self, Link};
use labsim::node::Node;
use labsim::rand::Stream;

/// See [`Network::add_fault`](crate::Network::add_fault).
pub(crate) type Fault = Arc<dyn Fn(&mut Arrival) + Send + Sync>;

/// A message that has reached the far end of its link, and is not yet decoded.
#[derive(Debug)]
#[non_exhaustive]
pub struct Arrival {
    /// The node that has sent it.
    pub from: Node,
    /// The node that it is for.
    pub to: Node,
    /// The method of its call.
    pub method: &'static str,
    /// False for a request.
    pub is_reply: bool,
    bytes: Vec<u8>,
    /// Tells it from the other messages of its link.
    number: u64,
    is_changed: bool,
    is_lost: bool,
}

/// What is left of a message after all faults.
pub(crate) struct Arrived {
    pub(crate) bytes: Vec<u8>,
    /// If it cannot be decoded, that is a loss, and no mistake of the program.
    pub(crate) is_changed: bool,
}

/// Which message of a call this is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leg {
    Request,
    Duplicate,
    Reply,
}

impl Arrival {
    /// A message of the `nth` call from `caller` to `server`.
    pub(crate) fn new([caller, server]: [Node; 2], method: &'static str, nth: u64, leg: Leg, bytes: Vec<u8>) -> Self {
        let is_reply = leg == Leg::Reply;
        let (from, to) = if is_reply { (server, caller) } else { (caller, server) };
        Self { from, to, method, is_reply, bytes, number: 3 * nth + leg as u64, is_changed: false, is_lost: false }
    }

    /// Applies all faults. A fault that is a property of links goes here, before those of the network.
    pub(crate) fn suffer<'a>(mut self, faults: impl Iterator<Item = &'a Fault>) -> Option<Arrived> {
        faults.for_each(|fault| fault(&mut self));
        (!self.is_lost).then_some(Arrived { bytes: self.bytes, is_changed: self.is_changed })
    }

    /// The link that it has come over, as it is now.
    pub fn link(&self) -> Link {
        links::get(self.from, self.to)
    }

    /// The random numbers for this message and this fault. Drawing them changes no other draw of the run.
    pub fn draws(&self, fault: &str) -> Stream {
        let owner = (u64::from(self.from.id().0) << 32) | u64::from(self.to.id().0);
        Stream::new(labsim::seed().unwrap_or_default(), fault, owner, self.number)
    }

    /// The encoded message. It may be empty.
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The same, to be changed.
    pub fn bytes_mut(&mut self) -> &mut Vec<u8> {
        self.is_changed = true;
        &mut self.bytes
    }

    /// Drops the message.
    pub fn lose(&mut self) {
        self.is_lost = true;
    }
}
