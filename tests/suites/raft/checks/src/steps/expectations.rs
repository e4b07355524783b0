//! Checks what a step expects of the servers, and builds the finding if they miss it.
//!
//! Each expectation says whom it depends on (see `awaited.rs`), so that the report can describe the right server.

use labsim::time::Duration;
use raft_interface::EntryId;

use super::awaited::{Awaited, Side, Whom};
use super::calls::{ANY, Call, Route, appends, votes};
use super::cluster::{Cluster, Offer, Published, timeouts};
use grading::events;
use grading::harness::Lab;
use testbed::check::{Code, Finding, Kind, at};

/// The minimum time that a step waits for an expectation. This is longer than a call over a cut link takes to fail.
const PATIENCE_MIN: Duration = Duration::from_secs(10);
/// The most lines about the step's own faults in a report.
const INTERFERENCE_LINES_MAX: usize = 3;

// Checks that any step can use.
impl Cluster<'_> {
    /// Waits until `found` returns `Some`, and fails the step if that takes too long. The failure report says
    /// "expected" followed by `what`, and describes the server whose turn it is to do what is `awaited`.
    pub(super) fn expect<T>(&self, what: &str, awaited: Awaited, found: impl FnMut() -> Option<T>) -> T {
        self.expect_of(what, || awaited, found)
    }

    /// Like [`expect`](Self::expect), for a wait in which the awaited server is known only when the time is up.
    fn expect_of<T>(&self, what: &str, awaited: impl Fn() -> Awaited, found: impl FnMut() -> Option<T>) -> T {
        let since = labsim::elapsed();
        let Some(result) = self.wait(timeouts(10).max(PATIENCE_MIN), found) else {
            fail(self.lab, self.timed_out(what, awaited(), since));
        };
        events::checks(|| format!("as expected: {what}"));
        result
    }

    fn timed_out(&self, what: &str, awaited: Awaited, since: Duration) -> Finding {
        let whom = self.whom(awaited);
        let mut seen = format!("the step started waiting at {}", at(since));
        if let Some(route) = awaited.route() {
            seen += &match self.calls(route).iter().filter(|call| call.sent_at >= since).count() {
                0 => format!(", and no {route} has been sent since"),
                1 => format!(", and one {route} has been sent since"),
                count => format!(", and {route} has been sent {count} times since"),
            };
        }
        let mut finding = missed(what, &seen, Some(&whom));
        finding.notes.extend(self.interference(whom.server, since).into_iter().take(INTERFERENCE_LINES_MAX));
        finding.awaited = [whom.server].into_iter().chain(whom.peer).map(|server| server as u32).collect();
        finding.waited_since(since)
    }

    /// Waits for a call on the awaited route for which `is_meant` is true, as [`expect`](Self::expect) does.
    pub(super) fn expect_call(&self, what: &str, awaited: Awaited, is_meant: impl Fn(&Call) -> bool) -> Call {
        let route = awaited.route().expect("a step awaits a call on some route");
        self.expect(what, awaited, || self.find(route, &is_meant))
    }

    /// Fails the step if `holds` is false. `what` describes what was expected of `whom`, and `seen` what happened.
    pub(super) fn check(&self, whom: Whom, holds: bool, what: &str, seen: &str) {
        if !holds {
            fail(self.lab, missed(what, seen, Some(&whom)));
        }
    }

    /// Fails the step if `holds` is false, which is the fault of one `side` of `call`.
    pub(super) fn check_call(&self, side: Side, call: &Call, holds: bool, what: &str) {
        self.check(side.of(call), holds, what, "");
    }

    /// Fails the step. The report shows the [guess](Finding::guess) at the bug if there is one.
    pub(super) fn fail_with_guess(&self, whom: Whom, what: &str, guess: Option<&str>) -> ! {
        let mut finding = missed(what, "", Some(&whom));
        finding.guess = guess.map(str::to_owned);
        fail(self.lab, finding)
    }

    /// Fails the step if the server of `whom` publishes a view for which `holds` is false.
    ///
    /// The bug may be only in `State::view`, so this failure is treated like any finding that depends on a view: a
    /// student can choose to skip it, and a run that searches for harm continues after it.
    pub(super) fn check_view(&self, whom: Whom, what: &str, holds: impl Fn(Published) -> bool) {
        let Some(view) = self.view(whom.server) else { return };
        if holds(view) || self.lab.findings().goes_on_until_harm() {
            return;
        }
        let role = format!("{:?}", view.role).to_lowercase();
        let vote = view.voted_for.map_or("no vote".to_owned(), |candidate| format!("a vote for {candidate}"));
        let seen = format!(
            "S{} last published this state: {role} in term {}, {vote}, `base` at index {}, `last` at index {}",
            whom.server, view.term, view.base.index, view.last.index
        );
        let mut finding = missed(what, &seen, Some(&whom));
        finding.rests_on_view = true;
        fail(self.lab, finding);
    }
}

// Expectations that many steps share.
impl Cluster<'_> {
    /// Lets this server win an election, and waits until it is the leader.
    pub(super) fn wins(&self, server: usize) {
        self.favor(server);
        let what = format!("S{server} to become the leader");
        self.expect(&what, Awaited::Exchange(votes(server, ANY)), || self.leads(server).then_some(()));
    }

    /// Lets `leader` win an election, and waits until each reachable peer has accepted a new AppendEntries from it.
    pub(super) fn elect(&self, leader: usize) {
        self.wins(leader);
        let since = labsim::elapsed();
        let what = format!("the followers to accept heartbeats from their leader, S{leader}");
        let awaited = || Awaited::Exchange(self.unfollowed_route(leader, since).unwrap_or(votes(leader, ANY)));
        self.expect_of(&what, awaited, || self.unfollowed_route(leader, since).is_none().then_some(()));
    }

    /// Waits until some connected server is the leader and the others have accepted its requests. Returns that server.
    pub(super) fn any_leader(&self) -> usize {
        let unfollowed = |server: usize| self.unfollowed_route(server, Duration::ZERO);
        let awaited = || {
            let leader = self.connected().into_iter().find(|server| self.leads(*server));
            Awaited::Exchange(leader.and_then(unfollowed).unwrap_or(votes(ANY, ANY)))
        };
        let leader = || self.connected().into_iter().find(|server| unfollowed(*server).is_none());
        self.expect_of("a leader whose heartbeats the other servers accept", awaited, leader)
    }

    /// Returns a route on which `leader` still needs a call to succeed: its votes if it does not lead, or else its
    /// requests to a reachable peer that has accepted none since the time `since`.
    fn unfollowed_route(&self, leader: usize, since: Duration) -> Option<Route> {
        let Some((term, true)) = self.lab.status(leader) else { return Some(votes(leader, ANY)) };
        let is_followed =
            |call: &Call| call.term == term && call.sent_at >= since && call.is_accepted() && call.has_returned;
        let mut routes = self.peers(leader).into_iter().map(|peer| appends(leader, peer));
        routes.find(|route| self.is_open(*route) && self.find(*route, is_followed).is_none())
    }

    /// Waits until `follower` has accepted the log of `leader` up to the entry for `offer`.
    pub(super) fn stores(&self, leader: usize, follower: usize, offer: &Offer) -> Call {
        let EntryId { term, index } = offer.id;
        let what = format!("S{follower} to accept S{leader}'s log up to entry {index}");
        self.expect_call(&what, Awaited::Exchange(appends(leader, follower)), |call| {
            call.term >= term && call.reach() >= index && call.is_accepted()
        })
    }

    /// Waits until the services of `servers` have received the command of `offer`, at the index that `start` returned.
    pub(super) fn applies(&self, servers: &[usize], offer: &Offer) {
        let index = offer.id.index;
        for &server in servers {
            let what = format!("S{server}'s service to receive the commands up to index {index}");
            let awaited = if self.leads(server) {
                Awaited::Reaction(appends(server, ANY))
            } else {
                Awaited::Answer(appends(ANY, server))
            };
            let is_told = |call: &Call| call.is_accepted() && call.leader_commit.min(call.reach()) >= index;
            // A follower cannot apply an entry until its leader has told it that the entry is committed.
            let awaited = || match awaited {
                Awaited::Answer(route) if self.find(route, is_told).is_none() => Awaited::Exchange(route),
                _ => awaited,
            };
            self.expect_of(&what, awaited, || (self.lab.applied(server) >= index).then_some(()));
        }
        let what = format!("the command to be applied at the index that `start` returned ({index})");
        check(self.lab, self.lab.is_agreed(index, &offer.command), &what, "the services received a different command");
    }
}

/// Fails the step if `holds` is false, for an expectation that depends on no single server.
pub(super) fn check(lab: &Lab, holds: bool, what: &str, seen: &str) {
    if !holds {
        fail(lab, missed(what, seen, None));
    }
}

fn missed(what: &str, seen: &str, whom: Option<&Whom>) -> Finding {
    let call = whom.and_then(|whom| whom.call.as_ref());
    let lines = [format!("expected {what}"), seen.to_owned(), call.map(Call::describe).unwrap_or_default()];
    let mut lines = Vec::from_iter(lines.into_iter().filter(|line| !line.is_empty()));
    lines.dedup(); // `seen` may describe the same call.
    let message = lines.join("\n");
    let replies = call.iter().flat_map(|call| call.replies.first()).map(|reply| reply.sent_at);
    let mut finding = Finding::quoting(Code::ExpectationMissed, message).by_omission();
    if let Some(whom) = whom {
        finding = finding.missed_by(whom.server as u32, whom.act);
        finding.peer = whom.peer.map(|peer| peer as u32);
    }
    finding.evidence(call.map(|call| call.sent_at).into_iter().chain(replies))
}

fn fail(lab: &Lab, mut finding: Finding) -> ! {
    finding.kind = Kind::Liveness;
    finding.servers = lab.describe().lines().map(str::to_owned).collect();
    lab.end(finding)
}
