//! Types for observing the messages on a network. Tests use observers to check a program's RPCs.
//!
//! An observer is called when a message is sent and again when it arrives. It receives the decoded value, along with
//! the event number and the call number.

use std::any::Any;
use std::fmt;
use std::panic::Location;
use std::sync::Arc;

use labsim::node::Node;

/// A message as it leaves its sender or arrives at its receiver.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ObservedMessage<'a> {
    /// The number of the call that the message belongs to. A network numbers its calls in order from 1, and a request
    /// and its replies share the number.
    pub call: u64,
    /// The node that made the call.
    pub caller: Node,
    /// The node that was called.
    pub server: Node,
    /// The name of the RPC method that the message belongs to.
    pub method: &'static str,
    /// Whether the message is a request or a reply, and whether it is leaving or arriving.
    pub phase: CallPhase,
    /// The number of the corresponding `send` or `deliver` event, or 0 if the run is not being recorded. An observer
    /// can pass this number to [`amend`](labsim::record::amend) to add details to the event.
    pub event: u64,
    /// The decoded arguments or reply, as a value of the program's own type.
    pub value: &'a dyn Message,
    /// The source line that makes the call, if the message is a request that is leaving.
    pub site: Option<&'static Location<'static>>,
}

/// A value that can be the arguments or the reply of an RPC. An observer can print it, or downcast it if it knows the
/// type.
pub trait Message: Any + fmt::Debug {}

impl<T: Any + fmt::Debug> Message for T {}

impl dyn Message + '_ {
    /// Returns the message if its type is `T`.
    pub fn downcast_ref<T: Any>(&self) -> Option<&T> {
        (self as &dyn Any).downcast_ref()
    }
}

/// One of the four points at which an observer sees an RPC: when the request leaves or arrives, and when the reply
/// leaves or arrives.
///
/// A lost request never arrives. A duplicated request arrives twice and produces two replies, but at most one of those
/// replies arrives.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CallPhase {
    /// The caller is sending its request. If its node crashes at this point, the request is not sent.
    RequestLeaves,
    /// The server is about to handle the request.
    RequestArrives,
    /// The server has handled the request, and its reply is about to enter the network.
    ReplyLeaves,
    /// The caller receives the reply.
    ReplyArrives,
}

impl ObservedMessage<'_> {
    /// Returns the node that sends this message, which is the caller for a request and the server for a reply.
    pub fn from(&self) -> Node {
        match self.phase {
            CallPhase::RequestLeaves | CallPhase::RequestArrives => self.caller,
            CallPhase::ReplyLeaves | CallPhase::ReplyArrives => self.server,
        }
    }

    /// Returns the node that receives the message.
    pub fn to(&self) -> Node {
        if self.from() == self.caller { self.server } else { self.caller }
    }

    /// True if the message is leaving its sender, false if it is arriving.
    pub fn is_leaving(&self) -> bool {
        matches!(self.phase, CallPhase::RequestLeaves | CallPhase::ReplyLeaves)
    }
}

pub(crate) type Observer = Arc<dyn Fn(&ObservedMessage<'_>) + Send + Sync>;
