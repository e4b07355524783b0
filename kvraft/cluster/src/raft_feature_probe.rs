//! Detects which optional features this workspace's Raft and service support, by running a short simulation.
//!
//! A service that does not support membership changes panics on the first configuration entry in its log, on every
//! server and after every restart. A change is therefore proposed to real servers only after one has succeeded in a
//! simulation.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow};
use kvraft::{Clerk, KvServer, Settings};
use labrpc::Network;
use labsim::node::Node;
use labsim::{Config, environment, simulate, thread, watch};
use parking_lot::Mutex;
use raft::ServerId;
use raft_config::{Configuration, Latest, Servers, Timeouts};

/// A span of simulated time that is long enough for several elections.
const PAUSE: Duration = Duration::from_secs(5);
const INITIAL_SERVERS: usize = 3;

fn start(network: &Network, count: usize) -> (Vec<Node>, Vec<Arc<KvServer>>) {
    let nodes: Vec<Node> = (0..count).map(|id| Node::new(format!("S{id}"))).collect();
    let start = |(id, node): (u32, Node)| {
        let ends = nodes[..INITIAL_SERVERS].iter().map(|peer| network.end(node, *peer)).collect();
        let server = node.spawn("start", move || KvServer::new(ends, ServerId(id), node.disk(), Settings::default()));
        let server = server.join().expect("a panic ends the run");
        network.serve(node, server.service());
        server
    };
    let servers = (0..).zip(nodes.iter().copied()).map(start).collect();
    thread::sleep(PAUSE);
    (nodes, servers)
}

/// Returns true if this workspace's Raft honors the election timeout configured in [`Timeouts`].
pub(crate) fn reads_timeouts() -> bool {
    let outcome = simulate(Config::seed(1), || {
        environment::set(Timeouts { election: 2 * PAUSE..4 * PAUSE, heartbeat: PAUSE });
        start(&Network::new(), INITIAL_SERVERS).1.iter().all(|server| server.raft().status().0 == 0)
    });
    outcome.result.unwrap_or(false)
}

/// Checks that this workspace supports membership changes, by replacing all servers of a simulated cluster.
pub(crate) fn changes_members() -> Result<()> {
    let outcome = simulate(Config::seed(1).time_limit(10 * PAUSE), || {
        let network = Network::new();
        let published = Arc::new(Mutex::new(Vec::new()));
        let recorder = Arc::clone(&published);
        watch::subscribe(move |_, latest: &Latest| recorder.lock().push(latest.configuration.clone()));
        let (nodes, servers) = start(&network, 2 * INITIAL_SERVERS);
        let mut old: Servers = nodes.iter().map(|node| (node.id().0, node.name().to_string())).collect();
        let new = old.split_off(&(INITIAL_SERVERS as u32));
        let command = Configuration::CatchingUp { old, new: new.clone() }.to_command();
        servers
            .iter()
            .find(|server| server.raft().start(command.clone().into()).is_ok())
            .expect("no server accepted the membership change");
        thread::sleep(PAUSE);
        assert!(
            published.lock().contains(&Configuration::Stable(new)),
            "no published `Configurations` contains the new members"
        );

        // Crash the old members to prove that the new ones can serve a client on their own.
        nodes[..INITIAL_SERVERS].iter().for_each(|node| node.crash());
        let client = Node::new("client");
        let ends = nodes[INITIAL_SERVERS..].iter().map(|node| network.end(client, *node)).collect();
        let put = client.spawn("client", move || Clerk::new(ends).put("key", "value")).join();
        std::assert_matches!(put, Ok(Ok(())), "a put to the new members failed");
    });
    outcome.result.map_err(|failure| {
        let why = failure.message.lines().next().unwrap_or_default();
        anyhow!(
            "this workspace does not support membership changes yet, so nothing was changed; see raft/docs/2e.md \
            (simulation error: {why})"
        )
    })
}
