//! Helpers that the steps of both parts share, such as waiting for a leader and controlling which servers a client can
//! reach.

use labsim::links;
use labsim::node::Node;
use labsim::time::Duration;

use grading::harness::{Client, ClientHandle, ELECTION_TIME, Lab, for_declared_timeouts};

const POLL: Duration = Duration::from_millis(10);
/// How long a step waits for a condition. The wait is extended if the student's Raft declares long election timeouts.
const PATIENCE_MS: u64 = 10_000;

/// Lets the servers run until `condition` holds. Returns false if that takes too long.
pub(super) fn wait_until(lab: &Lab, condition: impl Fn() -> bool) -> bool {
    let deadline = labsim::elapsed() + Duration::from_millis(for_declared_timeouts(PATIENCE_MS));
    while !condition() {
        if labsim::elapsed() >= deadline {
            return false;
        }
        lab.run_for(POLL);
    }
    true
}

/// Returns the leader of the connected servers, once its followers have had time to learn its term and commit index.
pub(super) fn leader(lab: &Lab) -> usize {
    wait_until(lab, || !lab.connected_leaders().is_empty());
    lab.check_one_leader()
}

/// Disconnects the leader from the other servers, and returns it. Clients can still reach it.
pub(super) fn isolate_leader(lab: &Lab) -> usize {
    let leader = leader(lab);
    lab.disconnect(leader);
    leader
}

pub(super) fn own_node() -> Node {
    Node::current().expect("each client runs on a node")
}

/// Runs `body` as a new client that can reach only the connected servers, and waits until it is done.
pub(super) fn with_connected_client(lab: &Lab, body: impl FnOnce(&mut Client) + Send + 'static) {
    lab.finish(lab.client(&lab.connected(), body));
}

/// Starts a client whose requests all go to `server`, whichever server its clerk calls.
pub(super) fn client_at(lab: &Lab, server: usize, body: impl FnOnce(&mut Client) + Send + 'static) -> ClientHandle<()> {
    lab.disturb();
    lab.client(&Vec::from_iter(0..lab.count()), move |client| {
        let lab = client.lab();
        lab.network().redirect(own_node(), Some(lab.node(server)));
        body(client);
    })
}

/// Starts a client whose requests all go to `leader`, or to its successor if the connected servers elect one. This lets
/// the early steps run before the student's clerk can find the leader by itself.
pub(super) fn client_at_leader(
    lab: &Lab,
    leader: usize,
    body: impl FnOnce(&mut Client) + Send + 'static,
) -> ClientHandle<()> {
    let task = client_at(lab, leader, body);
    let client = task.node();
    let weak = lab.downgrade();
    lab.network().observe(move |message| {
        if message.method == "AppendEntries"
            && let Some(lab) = weak.get()
            && let Some(sender) = lab.layout().server(message.caller.id())
            && lab.is_connected(sender as usize)
        {
            lab.network().redirect(client, Some(message.caller));
        }
    });
    task
}

/// Sends a put to a deposed leader, and reconnects that server while the put is waiting there. The put's entry is
/// discarded, so the put must not return until its clerk has retried.
pub(super) fn put_at_deposed_leader(lab: &Lab, deposed: usize) {
    let requests = || lab.network().requests_to(lab.node(deposed));
    let requests_before = requests();
    let task = lab.client(&[deposed], |client| {
        client.put("waiting", "kept");
        client.expect("waiting", "kept");
    });
    // If no request arrives, `finish` reports what the clerk is doing instead.
    wait_until(lab, || requests() > requests_before);
    lab.run_for(POLL);

    lab.connect(deposed);
    lab.connect_clients();
    lab.finish(task);
}

/// A client whose append was executed, but which has not received a reply and cannot reach any server.
pub(super) struct UnansweredAppend(ClientHandle<()>);

impl UnansweredAppend {
    /// Starts the client, drops the replies to its append, and disconnects it once another client can read the result.
    pub(super) fn start(lab: &Lab) -> Self {
        let calls_before = lab.calls_returned();
        lab.disturb();
        let task = lab.client(&lab.connected(), |client| {
            // The first call finds the leader, and registers a session if the service needs one.
            client.put("retried", "a");
            for server in 0..client.lab().count() {
                links::change(client.lab().node(server), own_node(), |link| link.up = false);
            }
            client.append("retried", "b");
            client.expect("retried", "ab");
        });
        wait_until(lab, || lab.calls_returned() > calls_before);
        with_connected_client(lab, |reader| {
            let deadline = labsim::elapsed() + ELECTION_TIME;
            while reader.get("retried") == "a" && labsim::elapsed() < deadline {
                reader.lab().run_for(POLL);
            }
        });
        lab.restrict_client(task.node(), &[]);
        Self(task)
    }

    /// Lets the client retry at the connected servers, and checks that its append takes effect only once.
    pub(super) fn retry(self, lab: &Lab) {
        for server in lab.connected() {
            links::change(self.0.node(), lab.node(server), |link| link.up = true);
            links::change(lab.node(server), self.0.node(), |link| link.up = true);
        }
        lab.finish(self.0);
    }
}
