//! The id of a simulated call, which seeds the call's random numbers and names its recorded fault decisions.

use labsim::decision::{self, Kind, Name};
use labsim::node::Node;
use labsim::rand::Stream;

/// Identifies one simulated call by its caller, its server and its sequence numbers.
#[derive(Clone, Copy)]
pub(crate) struct CallId {
    /// The number of the call among all calls of the network, from 1 on.
    pub(crate) number: u64,
    /// The sequence number of the call among the calls from this caller to this server. It selects the call's random
    /// streams.
    pub(crate) nth: u64,
    pub(crate) caller: Node,
    pub(crate) server: Node,
    pub(crate) method: &'static str,
}

/// Which message of a call is meant: the request, a duplicate of the request, or the reply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leg {
    Request,
    Duplicate,
    Reply,
}

impl CallId {
    /// Packs the ids of the caller and the server into one number, which keys the random streams and decisions of their
    /// calls.
    fn owner(self) -> u64 {
        (u64::from(self.caller.id().0) << 32) | u64::from(self.server.id().0)
    }

    /// Returns this call's random number stream for the purpose `name`.
    pub(crate) fn stream(self, name: &str) -> Stream {
        Stream::new(labsim::seed().unwrap_or_default(), name, self.owner(), self.nth)
    }

    /// Records a fault decision, such as a loss, for one message of the call. Returns false if shrinking a failed run
    /// has removed that fault. The decision's description is the message's name followed by `text`.
    pub(crate) fn keeps(self, kind: Kind, leg: Leg, text: &dyn Fn() -> String) -> bool {
        // The bits of the leg distinguish this name from the names of the link's own decisions.
        let name = Name(kind, self.owner() ^ ((leg as u64 + 1) << 28), self.nth);
        decision::keeps(name, || format!("{} {}", self.describe(leg), text()))
    }

    /// Describes one message of the call in words, for the list of a run's fault decisions.
    pub(crate) fn describe(self, leg: Leg) -> String {
        let (method, caller, server) = (self.method, self.caller.name(), self.server.name());
        match leg {
            Leg::Request | Leg::Duplicate => format!("{method} from {caller} to {server}"),
            Leg::Reply => format!("the answer of {server} to {method} from {caller}"),
        }
    }
}
