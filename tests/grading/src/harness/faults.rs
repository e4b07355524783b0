//! Single links, and other parts that can be slow or lossy.
//!
//! A link is one direction between two servers. These functions change links only. Whether a test
//! has a server connected (`connect`, `disconnect`) is a separate setting; [`Lab::heal`] resets
//! both.

use labsim::links::{self, Link};
use labsim::time::Duration;

use super::{Lab, listed};

impl Lab {
    /// Changes the link from one server to another.
    pub fn change_link(&self, from: usize, to: usize, change: impl FnOnce(&mut Link)) {
        self.disturb();
        links::change(self.node(from), self.node(to), change);
    }

    /// Connects or cuts two servers, in both directions.
    pub fn join(&self, one: usize, other: usize, up: bool) {
        self.change_link(one, other, |link| link.up = up);
        self.change_link(other, one, |link| link.up = up);
    }

    /// Splits the servers into two groups: the given ones can reach each other, and so can all
    /// others. Clients can still reach the servers that they know.
    pub fn split(&self, group: &[usize]) {
        let side = |is_in| listed((0..self.count()).filter(|server| group.contains(server) == is_in));
        // A split that is left out still ends the one before it.
        let group = if self.keeps_fault(|| format!("a partition separates {} from {}", side(true), side(false))) {
            group
        } else {
            &[]
        };
        for one in 0..self.count() {
            for other in 0..one {
                self.join(one, other, group.contains(&one) == group.contains(&other));
            }
        }
    }

    /// Cuts the messages that a server sends: it still receives.
    pub fn mute(&self, server: usize) {
        if self.keeps_fault(|| format!("all messages from S{server} are lost")) {
            self.change_links_from(server, |link| link.up = false);
        }
    }

    /// Cuts the messages to a server: it can still send.
    pub fn deafen(&self, server: usize) {
        if self.keeps_fault(|| format!("all messages to S{server} are lost")) {
            self.change_links_to(server, |link| link.up = false);
        }
    }

    /// Holds back the messages that a server sends, or delivers all of them at once.
    pub fn hold_from(&self, server: usize, held: bool) {
        if !held || self.keeps_fault(|| format!("all messages from S{server} are held back")) {
            self.change_links_from(server, |link| link.held = held);
        }
    }

    /// Holds back the messages to a server, or delivers all of them at once.
    pub fn hold_to(&self, server: usize, held: bool) {
        if !held || self.keeps_fault(|| format!("all messages to S{server} are held back")) {
            self.change_links_to(server, |link| link.held = held);
        }
    }

    pub(crate) fn change_links_from(&self, server: usize, change: impl Fn(&mut Link)) {
        self.others(server).for_each(|peer| self.change_link(server, peer, &change));
    }

    pub(crate) fn change_links_to(&self, server: usize, change: impl Fn(&mut Link)) {
        self.others(server).for_each(|peer| self.change_link(peer, server, &change));
    }

    /// Delivers every message that is held back anywhere.
    pub fn release_all(&self) {
        (0..self.count()).for_each(|server| self.hold_from(server, false));
    }

    /// From now on a sync of a server that is up takes up to this long.
    pub fn set_sync_delay(&self, server: usize, longest: Duration) {
        self.node(server).disk().set_sync_delay(Duration::ZERO..longest);
    }

    /// From now on a thread of a server starts up to this late.
    pub fn set_start_delay(&self, server: usize, longest: Duration) {
        self.node(server).set_start_delay(Duration::ZERO..longest);
    }

    /// The watchers expect threads and disks to be this late.
    pub fn allow_slack(&self, slack: Duration) {
        self.shared.watchers.lock().allow(slack);
    }

    /// Makes every link perfect and connects all servers, delivers the messages that are held back,
    /// and starts the servers that are down.
    pub fn heal(&self) {
        self.connect_all();
        for server in 0..self.count() {
            self.others(server).for_each(|peer| self.change_link(server, peer, |link| *link = Link::PERFECT));
            if !self.is_up(server) {
                self.stop(server); // Its node may be up, if it crashed as it started.
                self.restart(server);
            }
        }
        self.network().set_long_reordering(false);
    }

    /// All servers but one.
    fn others(&self, server: usize) -> impl Iterator<Item = usize> {
        (0..self.count()).filter(move |peer| *peer != server)
    }
}
