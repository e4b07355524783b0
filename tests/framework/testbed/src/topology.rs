//! Maps the nodes of a run to groups of servers, and gives servers and clients their names.
//!
//! labsim numbers the nodes of a run in creation order. A group occupies consecutive nodes, and numbers its own servers
//! from 0. The group described by the test's `Setup` comes first and is unnamed, so its servers are called `S0`, `S1`
//! and so on. In a group named `shard`, they are called `shard/S0`, `shard/S1` and so on. Clients are called `C0`, `C1`
//! and so on.
//!
//! Boundary: this module deals only with numbering and naming.

use labsim::node::NodeId;
use serde::{Deserialize, Serialize};

/// The nodes of one group of servers.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct GroupLayout {
    /// The name of the group, or `None` for the test's main group.
    pub name: Option<String>,
    /// The node number of the group's server 0.
    pub first: u32,
    /// The number of servers.
    pub servers: u32,
    /// True if the Raft harness runs the group and watches the messages between its servers. The field's name appears
    /// in stored records.
    pub is_raft: bool,
}

impl GroupLayout {
    /// Returns the layout of the unnamed group from a test's setup, which occupies the first nodes.
    pub fn unnamed(servers: usize) -> Self {
        Self { name: None, first: 0, servers: u32::try_from(servers).unwrap_or(u32::MAX), is_raft: true }
    }

    /// Returns true for the group described by the test's `Setup`, and false for a group that the test adds later.
    pub fn is_of_setup(&self) -> bool {
        self.name.is_none() && self.is_raft
    }

    /// The server that runs on `node`. None if the node is not in this group.
    #[inline]
    pub fn server(&self, node: NodeId) -> Option<u32> {
        node.0.checked_sub(self.first).filter(|server| *server < self.servers)
    }

    /// The node on which a server of this group runs.
    pub fn node(&self, server: impl Into<u32>) -> NodeId {
        NodeId(self.first + server.into())
    }

    /// Returns the name of a server, such as `S0` or `shard/S0`, which is unique in the run.
    pub fn name_of(&self, server: impl Into<u32>) -> String {
        let server = server.into();
        self.name.as_ref().map_or_else(|| format!("S{server}"), |group| format!("{group}/S{server}"))
    }
}

/// The groups of a run, in the order of their nodes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Topology {
    /// The groups that have servers.
    pub groups: Vec<GroupLayout>,
}

impl Topology {
    /// Returns the groups that were created so far in the current simulation.
    pub fn current() -> Self {
        labsim::environment::get().unwrap_or_default()
    }

    /// The group of a node, and the node's number in that group. None for a client.
    pub fn locate(&self, node: NodeId) -> Option<(&GroupLayout, u32)> {
        self.groups.iter().find_map(|group| Some((group, group.server(node)?)))
    }

    /// Returns true if both nodes are servers of the same Raft group, whose messages the Raft harness watches.
    pub(crate) fn are_watched_peers(&self, one: NodeId, other: NodeId) -> bool {
        self.locate(one).is_some_and(|(group, _)| group.is_raft && group.server(other).is_some())
    }

    /// Returns the server group with this name. The empty name finds the test's main group.
    pub fn find(&self, name: &str) -> Option<&GroupLayout> {
        self.groups.iter().find(|group| group.name.as_deref().unwrap_or_default() == name)
    }

    /// The name of the client with this number.
    pub fn client_name(number: u64) -> String {
        format!("C{number}")
    }
}
