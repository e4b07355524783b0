//! Determines which servers can reach each other under the current faults, without performing any simulator operations.

use labsim::links;
use labsim::time::Duration;

use crate::harness::Lab;

/// The longest delay of a link that counts as working.
const DELAY_MAX: Duration = Duration::from_millis(50);

/// Returns true if both servers run, and the link between them delivers each message soon.
pub(super) fn reaches(lab: &Lab, from: usize, to: usize) -> bool {
    let works = || {
        let link = links::get(lab.node(from), lab.node(to));
        link.up && !link.held && link.loss + link.reorder == 0.0 && link.delay.end <= DELAY_MAX
    };
    lab.is_running(from) && lab.is_running(to) && (from == to || works())
}

pub(super) fn reach_each_other(lab: &Lab, servers: &[usize]) -> bool {
    servers.iter().all(|from| servers.iter().all(|to| reaches(lab, *from, *to)))
}

/// Returns true if `server` and some others are a majority, and its links to them work in both directions.
pub(super) fn reaches_majority(lab: &Lab, server: usize) -> bool {
    let mut reached = (0..lab.count()).filter(|peer| reaches(lab, server, *peer) && reaches(lab, *peer, server));
    reached.nth(lab.count() / 2).is_some()
}

/// Returns a bare majority of servers that reach each other.
pub(super) fn connected_majority(lab: &Lab) -> Option<Vec<usize>> {
    let sets = (0..1_u32 << lab.count()).filter(|set| set.count_ones() as usize == lab.count() / 2 + 1);
    let servers_of = |set: u32| Vec::from_iter((0..lab.count()).filter(|server| set >> server & 1 == 1));
    sets.map(servers_of).find(|servers| reach_each_other(lab, servers))
}

/// Returns true if `server` has links in both directions to a majority of servers that are up, however bad those links are.
pub(super) fn is_linked_to_majority(lab: &Lab, server: usize) -> bool {
    let is_open = |from, to| {
        let link = links::get(lab.node(from), lab.node(to));
        link.up && !link.held
    };
    let is_linked =
        |peer: &usize| *peer == server || lab.is_up(*peer) && is_open(server, *peer) && is_open(*peer, server);
    (0..lab.count()).filter(is_linked).count() > lab.count() / 2
}

/// Returns the start of a sentence about a majority that has reached each other from `since` until now.
pub(super) fn reached_since(lab: &Lab, majority: &[usize], since: Duration) -> String {
    let (names, seconds) = (lab.listed(majority.iter().copied()), (labsim::elapsed() - since).as_secs_f64().round());
    format!("a majority ({names}) has been connected since {:.3}s, but {seconds} s later", since.as_secs_f64())
}
