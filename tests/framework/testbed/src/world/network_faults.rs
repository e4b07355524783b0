//! Injects and repairs network faults (cuts, partitions and held messages), and slows disks and threads down.
//!
//! A link is a one-way connection between two nodes. A fault that targets one server, such as `disconnect` or `mute`,
//! affects its links to the servers of all groups, but not its links to clients. Whether the test considers a server
//! connected is tracked separately from the state of its links. [`Group::heal`] resets both.

use labsim::links::{self, Link};
use labsim::node::Node;
use labsim::time::Duration;

use super::Group;
use super::group::Server;

impl Group {
    /// Cuts all links between a server and other servers, in both directions.
    pub fn disconnect(&self, server: usize) {
        if self.keeps_fault(|| format!("{} is cut off", self.name_of(server))) {
            self.set_connected(server, false);
        }
    }

    /// Connects a server with every other server that is connected.
    pub fn connect(&self, server: usize) {
        self.set_connected(server, true);
    }

    /// Connects all servers of the group.
    pub fn connect_all(&self) {
        (0..self.count()).for_each(|server| self.connect(server));
    }

    fn set_connected(&self, server: usize, is_connected: bool) {
        self.disturb();
        self.state().servers.lock()[server].is_connected = is_connected;
        for peer in self.peers(server) {
            join_nodes(self.node(server), peer.node, is_connected && peer.is_connected);
        }
    }

    /// True unless the test has disconnected the server.
    pub fn is_connected(&self, server: usize) -> bool {
        self.state().servers.lock()[server].is_connected
    }

    /// The servers that the test has not cut off.
    pub fn connected(&self) -> Vec<usize> {
        (0..self.count()).filter(|server| self.is_connected(*server)).collect()
    }

    /// Changes the link from one server of the group to another.
    pub fn change_link(&self, from: usize, to: usize, change: impl FnOnce(&mut Link)) {
        self.disturb();
        links::change(self.node(from), self.node(to), change);
    }

    /// Connects two servers if `up` is true, and otherwise cuts the link between them, in both directions.
    pub fn join(&self, one: usize, other: usize, up: bool) {
        self.change_link(one, other, |link| link.up = up);
        self.change_link(other, one, |link| link.up = up);
    }

    /// Partitions the group into `side` and the remaining servers. Clients can still reach the servers that they know.
    pub fn split(&self, side: &[usize]) {
        let names = |is_in| self.listed((0..self.count()).filter(|server| side.contains(server) == is_in));
        // If shrinking omits this partition, the links are still reset, which ends any previous partition.
        let side = if self.keeps_fault(|| format!("a partition separates {} from {}", names(true), names(false))) {
            side
        } else {
            &[]
        };
        for one in 0..self.count() {
            for other in 0..one {
                self.join(one, other, side.contains(&one) == side.contains(&other));
            }
        }
    }

    /// Drops all messages that a server sends to other servers. It still receives theirs.
    pub fn mute(&self, server: usize) {
        if self.keeps_fault(|| format!("all messages from {} are lost", self.name_of(server))) {
            self.change_links_from(server, |link| link.up = false);
        }
    }

    /// Drops all messages that other servers send to this server. It can still send.
    pub fn deafen(&self, server: usize) {
        if self.keeps_fault(|| format!("all messages to {} are lost", self.name_of(server))) {
            self.change_links_to(server, |link| link.up = false);
        }
    }

    /// Holds back the messages that a server sends if `held` is true, and otherwise releases them all at once.
    pub fn hold_from(&self, server: usize, held: bool) {
        if !held || self.keeps_fault(|| format!("all messages from {} are held back", self.name_of(server))) {
            self.change_links_from(server, |link| link.held = held);
        }
    }

    /// Holds back the messages to a server if `held` is true, and otherwise releases them all at once.
    pub fn hold_to(&self, server: usize, held: bool) {
        if !held || self.keeps_fault(|| format!("all messages to {} are held back", self.name_of(server))) {
            self.change_links_to(server, |link| link.held = held);
        }
    }

    #[doc(hidden)]
    pub fn change_links_from(&self, server: usize, change: impl Fn(&mut Link)) {
        self.disturb();
        self.peers(server).iter().for_each(|peer| links::change(self.node(server), peer.node, &change));
    }

    #[doc(hidden)]
    pub fn change_links_to(&self, server: usize, change: impl Fn(&mut Link)) {
        self.disturb();
        self.peers(server).iter().for_each(|peer| links::change(peer.node, self.node(server), &change));
    }

    /// Cuts all links between this group and another group, until one of the two is healed.
    pub fn separate_from(&self, other: &Self) {
        let [here, there] = [self, other].map(|group| group.listed(0..group.count()));
        if self.keeps_fault(|| format!("a partition separates {here} from {there}")) {
            self.disturb();
            for one in 0..self.count() {
                (0..other.count()).for_each(|peer| join_nodes(self.node(one), other.node(peer), false));
            }
        }
    }

    /// Connects every existing client to all servers of the group.
    pub fn connect_clients(&self) {
        for client in self.clients() {
            (0..self.count()).for_each(|server| join_nodes(client, self.node(server), true));
        }
    }

    /// Applies `change` to the link from each existing client to each server of the group.
    pub fn change_client_requests(&self, change: impl Fn(&mut Link)) {
        for client in self.clients() {
            (0..self.count()).for_each(|server| links::change(client, self.node(server), &change));
        }
    }

    /// Cuts a client off from all servers of the group except those in `servers`.
    #[doc(hidden)]
    pub fn restrict_client(&self, client: Node, servers: &[usize]) {
        let others = (0..self.count()).filter(|server| !servers.contains(server));
        others.for_each(|server| join_nodes(client, self.node(server), false));
    }

    /// Delivers every message of the group's servers that is held back.
    pub fn release_all(&self) {
        (0..self.count()).for_each(|server| self.hold_from(server, false));
    }

    /// Makes each later disk sync of a running server take a random time of up to `longest`.
    pub fn set_sync_delay(&self, server: usize, longest: Duration) {
        self.node(server).disk().set_sync_delay(Duration::ZERO..longest);
    }

    /// Makes each new thread of a server start after a random delay of up to `longest`.
    pub fn set_start_delay(&self, server: usize, longest: Duration) {
        self.node(server).set_start_delay(Duration::ZERO..longest);
    }

    /// Removes all faults from the links of this group's servers, which releases the messages that are held back.
    /// Reconnects the servers, and restarts those that are down.
    pub fn heal(&self) {
        self.connect_all();
        for server in 0..self.count() {
            for peer in self.peers(server) {
                let is_own = self.layout().server(peer.node.id()).is_some();
                let repair = |link: &mut Link| {
                    *link = Link::PERFECT;
                    link.up = is_own || peer.is_connected;
                };
                links::change(self.node(server), peer.node, repair);
                if !is_own {
                    links::change(peer.node, self.node(server), repair);
                }
            }
            if !self.is_up(server) {
                self.stop(server); // The node may still be up if an earlier start was interrupted.
                self.restart(server);
            }
        }
        self.network().set_long_reordering(false);
    }

    /// Returns the servers of all groups, except for `server` itself.
    fn peers(&self, server: usize) -> Vec<Server> {
        let (own, groups) = (self.node(server), self.testbed.state.groups.lock());
        groups.iter().flat_map(|group| group.servers.lock().clone()).filter(|peer| peer.node != own).collect()
    }

    fn clients(&self) -> Vec<Node> {
        self.testbed.state.clients.lock().clone()
    }
}

fn join_nodes(one: Node, other: Node, up: bool) {
    links::change(one, other, |link| link.up = up);
    links::change(other, one, |link| link.up = up);
}
