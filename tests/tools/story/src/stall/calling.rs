//! Finds threads that call one server after another, so that a call without a reply keeps the rest waiting.
//!
//! A long call alone is not a clue, because a thread that is dedicated to one peer does not delay the others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raft_interface::{ServerId, Term};

use super::threads::times;
use super::{Clue, Rank, Stall};
use crate::events::Action::Take;
use crate::events::descriptions::seconds;
use crate::events::{Event, Wait};
use crate::grouped;
use crate::rpcs::{Outcome, Rpc, Rpcs};

/// The shortest time for which a call must delay another peer to be reported. It exceeds any usual heartbeat interval.
const HOLDUP_MIN: Duration = Duration::from_millis(250);

/// A call during which the calling server sent nothing to another peer, `neglected`.
struct Holdup<'r, 'a> {
    rpc: &'r Rpc<'a>,
    neglected: ServerId,
    /// When the call ended, or when another thread sent a request to the neglected peer, whichever came first.
    until: Duration,
}

/// The times of the requests from one server to another in one term.
type RequestTimes = BTreeMap<(ServerId, ServerId, Term), Vec<Duration>>;

impl<'a> Stall<'a> {
    /// Returns one clue for each server whose calls have kept other peers waiting for a long time.
    pub(super) fn blocking_calls(&self) -> Vec<Clue<'a>> {
        let sites = self.sequential_sites();
        if sites.is_empty() {
            return Vec::new();
        }
        let rpcs = Rpcs::new(self.trace);
        let times =
            grouped(rpcs.iter().map(|Rpc { send, request, .. }| ((request.from, request.to, request.term), send.at)));

        let expected =
            rpcs.iter().filter(|rpc| rpc.send.number < self.run.end.number && self.awaited.is_expected(rpc.send));
        let sequential = expected.filter(|rpc| rpc.send.site().is_some_and(|site| sites.contains(site)));
        let by_server = grouped(sequential.filter_map(|rpc| Some((rpc.request.from, self.holdup(rpc, &times)?))));
        by_server.values().filter_map(|holdups| self.describe_holdups(holdups)).collect()
    }

    /// Returns the student's lines at which a thread calls two peers in a row, without waiting for new work in between.
    fn sequential_sites(&self) -> BTreeSet<&'a str> {
        let mut sites = BTreeSet::new();
        let mut last_calls = BTreeMap::new();
        for event in self.run.before {
            if event.does(Take) || event.wait().is_some_and(|wait| wait != Wait::Lock) {
                last_calls.remove(&event.thread);
            }
            let Some(request) = event.sent_request() else { continue };
            let site = self.run.own_place(event).filter(|_| self.peers_of(event).contains(&request.to));
            let Some(site) = site else { continue };
            let previous = last_calls.insert(event.thread, (site, request.to));
            if previous.is_some_and(|(at, to)| at == site && to != request.to) {
                sites.insert(site);
            }
        }
        sites
    }

    /// Returns the other servers in the group of the server on which `event` happens.
    fn peers_of(&self, event: Event<'_>) -> Vec<ServerId> {
        let members = self.run.group_of(event).into_iter().flat_map(|group| group.first..group.first + group.servers);
        members.map(ServerId).filter(|member| Some(*member) != event.node).collect()
    }

    /// Finds the peer that `rpc` delays the longest, if that delay is long and overlaps the stall.
    fn holdup<'r>(&self, rpc: &'r Rpc<'a>, times: &RequestTimes) -> Option<Holdup<'r, 'a>> {
        let Rpc { send, request, .. } = rpc;
        let end = match rpc.outcome {
            Outcome::Unknown => return None,
            _ => rpc.end().map_or(Duration::MAX, |end| end.at).min(self.run.end.at),
        };
        let peers =
            self.peers_of(send).into_iter().filter(|peer| *peer != request.to && self.awaited.can_progress(*peer));
        let waits = peers.filter_map(|peer| {
            let sent = times.get(&(request.from, peer, request.term)).map_or(&[][..], Vec::as_slice);
            let earlier = sent.partition_point(|at| *at <= send.at);
            // A candidate asks each peer only once, so a peer that it has already asked is not waiting.
            let is_done = request.asks_for_vote() && earlier > 0;
            (!is_done).then(|| (sent.get(earlier).map_or(end, |next| end.min(*next)), peer))
        });
        let (until, neglected) = waits.max()?;
        (until >= send.at + HOLDUP_MIN && until >= self.since).then_some(Holdup { rpc, neglected, until })
    }

    /// Returns a clue that describes the longest of one server's holdups and marks the line of its call.
    fn describe_holdups(&self, holdups: &[Holdup<'_, 'a>]) -> Option<Clue<'a>> {
        let longest = holdups.iter().max_by_key(|holdup| holdup.until - holdup.rpc.send.at)?;
        let Rpc { send, request, .. } = *longest.rpc;
        let role = match request {
            _ if request.is_of_leader() => format!("the leader of term {}", request.term),
            _ if request.asks_for_vote() => format!("the candidate in term {}", request.term),
            _ => self.trace.actor(send),
        };
        let [callee, neglected] = [request.to, longest.neglected].map(|node| self.trace.name(node));
        let wait = format!("{} waits {} s for {callee}", self.who(send), seconds(longest.until - send.at));
        let call = format!("{} (call {})", request.method, request.call);
        let mut text = format!("{wait} to answer {call}, while {role} sends nothing to {neglected}");
        text.extend((holdups.len() > 1).then(|| format!("; such a wait happens{}", times(holdups.len()))));
        Some(self.clue(Rank::BlockingCall, send, text, "this call keeps its thread from calling the other servers"))
    }
}
