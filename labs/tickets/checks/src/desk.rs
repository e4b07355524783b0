//! Starts the student's server, watches the tickets that it hands out, and runs its clients.

use std::collections::BTreeMap;

use labrpc::ObservedMessage;
use labsim::time::Duration;
use testbed::{ClientHandle, Clients, Finding, Group, Leg, Model, Testbed};
use tickets::Ticket;

use crate::{STALE_TICKET, TAKE_STUCK};

/// How long a call may take while the server and the network are healthy. The handout states this limit.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// The server and clients of one run.
pub(crate) struct Desk {
    pub(crate) server: Group,
    clients: Clients<&'static str, Ticket>,
}

impl Desk {
    pub(crate) fn start(testbed: &Testbed) -> Self {
        let mut handed_out = BTreeMap::new();
        testbed.watch_messages(move |message| check_reply(&mut handed_out, message));
        let server = testbed.only_group(1, |host| tickets::server(host.node().disk()));
        Self { server, clients: Clients::new(testbed) }
    }

    /// Starts a client that takes `count` tickets.
    pub(crate) fn client(&self, count: u64) -> ClientHandle<()> {
        self.clients.add().spawn(move |client| {
            let server = client.host().ends("").remove(0);
            for number in 0..count {
                if client.keeps_call(number, "takes a ticket") {
                    client.call("take()", || tickets::take(&server));
                }
                labsim::thread::sleep(Duration::from_millis(50));
            }
        })
    }

    /// Waits for the clients and checks that their calls are linearizable.
    pub(crate) fn finish(&self, clients: impl IntoIterator<Item = ClientHandle<()>>) {
        for client in clients {
            self.clients.finish(client, CALL_TIMEOUT, TAKE_STUCK);
        }
        self.clients.judge(LastTicket(0), STALE_TICKET);
    }
}

/// Returns a finding if the server issues a ticket twice. `handed_out` records when each earlier ticket was issued.
fn check_reply(handed_out: &mut BTreeMap<Ticket, Duration>, message: &ObservedMessage<'_>) -> Option<Finding> {
    let ticket: Ticket = *message.value.downcast_ref().filter(|_| Leg::leaving(message) == Some(Leg::Reply))?;
    let now = testbed::narrate(|| format!("S0 hands out ticket {ticket} to {}", message.caller.name()));
    let first = handed_out.insert(ticket, now)?;
    Some(STALE_TICKET.finding(format!("S0 handed out ticket {ticket} twice")).evidence([first, now]))
}

/// A model of a correct server. Clients may see gaps in the ticket numbers, because replies can be lost.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct LastTicket(Ticket);

impl Model for LastTicket {
    type Call = &'static str;
    type Reply = Ticket;

    fn apply(&self, _: &Self::Call, reply: Option<&Ticket>) -> Option<Self> {
        match reply {
            Some(ticket) => (*ticket > self.0).then_some(Self(*ticket)),
            None => Some(self.clone()),
        }
    }
}
