//! The identity of a simulated call, from which its random numbers and the names of its decisions follow.

use labsim::decision::{self, Kind, Name};
use labsim::node::Node;
use labsim::rand::Stream;

/// Identifies one call: who makes it, to which server, and its position among the other calls.
#[derive(Clone, Copy)]
pub(crate) struct CallId {
    /// The number of the call among all calls of the network, from 1 on.
    pub(crate) number: u64,
    /// The position among the calls from this caller to this server. It selects the call's random streams.
    pub(crate) nth: u64,
    pub(crate) caller: Node,
    pub(crate) server: Node,
    pub(crate) method: &'static str,
}

/// One of the messages of a call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leg {
    Request,
    Duplicate,
    Reply,
}

impl CallId {
    /// The pair of nodes, as the number that owns the random streams and decisions of their calls.
    fn owner(self) -> u64 {
        (u64::from(self.caller.id().0) << 32) | u64::from(self.server.id().0)
    }

    /// The random stream of this call for the purpose `name`.
    pub(crate) fn stream(self, name: &str) -> Stream {
        Stream::new(labsim::seed().unwrap_or_default(), name, self.owner(), self.nth)
    }

    /// Records a decision about one message of the call, such as its loss. Returns false if shrinking has removed that
    /// decision. In the decision's description, `text` follows the name of the message.
    pub(crate) fn keeps(self, kind: Kind, leg: Leg, text: &dyn Fn() -> String) -> bool {
        // The bits of the leg distinguish this name from the names of the link's own decisions.
        let name = Name(kind, self.owner() ^ ((leg as u64 + 1) << 28), self.nth);
        decision::keeps(name, || format!("{} {}", self.describe(leg), text()))
    }

    /// Names one message of the call in the text of a decision.
    pub(crate) fn describe(self, leg: Leg) -> String {
        let (method, caller, server) = (self.method, self.caller.name(), self.server.name());
        match leg {
            Leg::Request | Leg::Duplicate => format!("{method} from {caller} to {server}"),
            Leg::Reply => format!("the answer of {server} to {method} from {caller}"),
        }
    }
}
