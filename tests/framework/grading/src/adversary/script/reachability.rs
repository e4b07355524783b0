//! Determines which servers can reach each other under the current faults, without performing any simulator operations.

use labsim::links;
use labsim::time::Duration;

use crate::harness::Lab;

/// The longest delay of a link that counts as working.
const DELAY_MAX: Duration = Duration::from_millis(50);

/// Returns true if both servers are running, and the link from `from` to `to` is reliable and fast.
pub(super) fn reaches(lab: &Lab, from: usize, to: usize) -> bool {
    lab.is_running(from) && lab.is_running(to) && link_works(lab, from, to)
}

fn link_works(lab: &Lab, from: usize, to: usize) -> bool {
    if from == to {
        return true;
    }
    let link = links::get(lab.node(from), lab.node(to));
    link.up && !link.held && link.loss + link.reorder == 0.0 && link.delay.end <= DELAY_MAX
}

fn all_links_work(lab: &Lab, servers: &[usize]) -> bool {
    servers.iter().all(|from| servers.iter().all(|to| link_works(lab, *from, *to)))
}

pub(super) fn reach_each_other(lab: &Lab, servers: &[usize]) -> bool {
    servers.iter().all(|server| lab.is_running(*server)) && all_links_work(lab, servers)
}

/// Returns true if `server` has working two-way links to enough running servers to form a majority with them.
pub(super) fn reaches_majority(lab: &Lab, server: usize) -> bool {
    let is_reached =
        |peer: &usize| link_works(lab, server, *peer) && link_works(lab, *peer, server) && lab.is_running(*peer);
    lab.is_running(server) && (0..lab.count()).filter(is_reached).nth(lab.count() / 2).is_some()
}

/// Returns a bare majority of running servers that can all reach each other, if one exists.
pub(super) fn connected_majority(lab: &Lab) -> Option<Vec<usize>> {
    // Each set of servers is a bit mask.
    let count = lab.count();
    let stopped: u32 = (0..count).filter(|server| !lab.is_running(*server)).map(|server| 1 << server).sum();
    let sets = (0..1_u32 << count).filter(|set| set & stopped == 0 && set.count_ones() as usize == count / 2 + 1);
    let servers_of = |set: u32| Vec::from_iter((0..count).filter(|server| set >> server & 1 == 1));
    sets.map(servers_of).find(|servers| all_links_work(lab, servers))
}

/// Returns true if `server` has two-way links, even lossy or slow ones, to enough live servers to form a majority.
pub(super) fn is_linked_to_majority(lab: &Lab, server: usize) -> bool {
    let is_open = |from, to| {
        let link = links::get(lab.node(from), lab.node(to));
        link.up && !link.held
    };
    let is_linked =
        |peer: &usize| *peer == server || lab.is_up(*peer) && is_open(server, *peer) && is_open(*peer, server);
    (0..lab.count()).filter(is_linked).count() > lab.count() / 2
}
