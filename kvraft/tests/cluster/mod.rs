//! A simulated cluster of three key-value servers, for the tests of this crate.

#![allow(dead_code)] // Each test binary uses only part of this module.

use std::sync::Arc;

use kvraft::{KvServer, Settings};
use labrpc::{ClientEnd, Network};
use labsim::node::Node;
use labsim::{Config, links, simulate};
use raft::ServerId;

const SEEDS: u64 = 20;

pub(crate) struct Cluster {
    pub(crate) network: Network,
    pub(crate) nodes: Vec<Node>,
    pub(crate) servers: Vec<Arc<KvServer>>,
}

impl Cluster {
    pub(crate) fn new(settings: Settings) -> Self {
        let network = Network::new();
        network.set_long_delays(false);
        let nodes: Vec<Node> = (0..3).map(|id| Node::new(format!("S{id}"))).collect();
        let start = |(id, node): (u32, &Node)| {
            let (ends, node) = (nodes.iter().map(|peer| network.end(*node, *peer)).collect(), *node);
            let server =
                node.spawn("start", move || KvServer::new(ends, ServerId(id), node.disk(), settings)).join().unwrap();
            network.serve(node, server.service());
            server
        };
        let servers = (0..).zip(&nodes).map(start).collect();
        Self { network, nodes, servers }
    }

    /// Runs `body` on a new client node, and passes it an RPC endpoint for each server.
    pub(crate) fn client<T: Send + 'static>(
        &self,
        name: &str,
        body: impl FnOnce(Vec<ClientEnd>) -> T + Send + 'static,
    ) -> T {
        let client = Node::new(name);
        let ends = self.nodes.iter().map(|node| self.network.end(client, *node)).collect();
        client.spawn("client", move || body(ends)).join().unwrap()
    }

    pub(crate) fn set_joined(&self, joined: bool) {
        for (from, to) in self.nodes.iter().flat_map(|from| self.nodes.iter().map(move |to| (*from, *to))) {
            if from != to {
                links::change(from, to, |link| link.up = joined);
            }
        }
    }
}

pub(crate) fn on_each_seed(settings: Settings, body: impl Fn(&Cluster) + Clone + Send + 'static) {
    for seed in 0..SEEDS {
        let body = body.clone();
        simulate(Config::seed(seed), move || body(&Cluster::new(settings))).result.unwrap();
    }
}
