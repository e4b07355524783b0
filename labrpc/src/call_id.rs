//! Identifies a simulated call. The ID seeds the call's random choices and names the faults that affect it.

use labsim::decision::{self, Kind, Name};
use labsim::links::{self, Fate};
use labsim::node::Node;
use labsim::rand::Stream;

/// Identifies one simulated call by its caller, its server and its sequence numbers.
#[derive(Clone, Copy)]
pub(crate) struct CallId {
    /// The call's sequence number among all calls on the network, starting at 1.
    pub(crate) number: u64,
    /// The call's sequence number among the calls from this caller to this server. Used to seed its random choices.
    pub(crate) nth: u64,
    pub(crate) caller: Node,
    pub(crate) server: Node,
    pub(crate) method: &'static str,
}

/// One of the messages in a call: the request, a duplicate of the request, or the reply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Leg {
    Request,
    Duplicate,
    Reply,
}

impl CallId {
    /// Packs the caller's and server's IDs into one number, which is used to seed random streams and to name faults.
    fn pair_id(self) -> u64 {
        (u64::from(self.caller.id().0) << 32) | u64::from(self.server.id().0)
    }

    /// Returns a random number generator for this call. Each `name` selects an independent stream.
    pub(crate) fn stream(self, name: &str) -> Stream {
        Stream::new(labsim::seed().unwrap_or_default(), name, self.pair_id(), self.nth)
    }

    /// Returns the sender and the receiver of a message.
    pub(crate) fn ends(self, leg: Leg) -> (Node, Node) {
        if leg == Leg::Reply { (self.server, self.caller) } else { (self.caller, self.server) }
    }

    /// Asks the link whether it drops, delays or duplicates the given message. Only requests can be duplicated.
    pub(crate) fn fate_on_link(self, leg: Leg) -> Fate {
        let (from, to) = self.ends(leg);
        links::send_as(from, to, leg == Leg::Request, &|| self.describe(leg))
    }

    /// Returns true if a randomly chosen fault, such as a loss, should be applied to the message `leg`. Returns false
    /// only if shrinking has removed the fault. `text` describes the fault in the run's list of decisions.
    pub(crate) fn keeps(self, kind: Kind, leg: Leg, text: &dyn Fn() -> String) -> bool {
        // Mix in the leg so that this name differs from the names of the link's own decisions.
        let name = Name(kind, self.pair_id() ^ ((leg as u64 + 1) << 28), self.nth);
        decision::keeps(name, || format!("{} {}", self.describe(leg), text()))
    }

    /// Describes the request or reply for the run's list of injected faults, for example "Get from C0 to S1".
    fn describe(self, leg: Leg) -> String {
        let method = self.method;
        let caller = self.caller.name();
        let server = self.server.name();
        match leg {
            Leg::Request | Leg::Duplicate => format!("{method} from {caller} to {server}"),
            Leg::Reply => format!("the answer of {server} to {method} from {caller}"),
        }
    }
}
