//! Helpers that the steps use to control the network and choose a leader. `expectations.rs` has their checks.
//!
//! A step never constructs messages itself, and only `edited_requests.rs` changes one. To make a particular
//! server the leader, a step speeds up that server's clock, so that the server reaches a higher term first, and drops
//! every other server's RequestVotes. A disconnected server's clock is slowed down, so that its state changes little
//! before it reconnects.
//!
//! Most steps only set up a situation and check that the servers make progress. The watchers check safety. Warnings do
//! not fail a step, so a step needs its own check to reject a bug for which the watchers only report a warning.
//!
//! The watchers report almost no warnings for a server whose clock has ever been changed, or whose service was recently
//! stalled. A step that is meant to trigger a warning needs a phase with a server that is affected by neither.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::CallPhase;
use labsim::note;
use labsim::time::Duration;
use parking_lot::Mutex;
use raft_interface::{Bytes, EntryId, RoleName, ServerId, Term, View};

use super::awaited::{Awaited, Whom};
use super::calls::{Call, Calls, Fate, Route, Rpc};
use grading::events;
use grading::harness::Lab;
use grading::student::student;
use grading::watch::MessageEvent;
use testbed::check::Code;

pub(super) const S0: usize = 0;
pub(super) const S1: usize = 1;
pub(super) const S2: usize = 2;
pub(super) const S3: usize = 3;
pub(super) const S4: usize = 4;

/// The longest election timeout that the tests allow for.
pub(super) const TIMEOUT_MAX: Duration = Duration::from_millis(2500);
const POLL: Duration = Duration::from_millis(10);
/// The extra time that scheduling delays may add to one round trip.
const SLACK: Duration = Duration::from_millis(50);
/// How much a fast clock gains or a slow clock loses, in parts per million.
const DRIFT_PPM: i32 = 900_000;

/// Returns `count` times the longest election timeout of the Raft under test.
pub(super) fn timeouts(count: u32) -> Duration {
    count * student().election_timeout().end.min(TIMEOUT_MAX)
}

/// Returns the time that a leader needs to send `count` heartbeats and receive the replies.
pub(super) fn heartbeats(count: u32) -> Duration {
    count * student().heartbeat_interval().min(TIMEOUT_MAX) + SLACK
}

/// A command that a leader has accepted, and the entry ID that `start` returned for it.
pub(super) struct Offer {
    pub(super) id: EntryId,
    pub(super) command: Bytes,
}

/// The parts of a server's view that the steps check.
#[derive(Clone, Copy)]
pub(super) struct Published {
    pub(super) term: Term,
    pub(super) role: RoleName,
    pub(super) voted_for: Option<ServerId>,
    pub(super) base: EntryId,
    pub(super) last: EntryId,
}

/// The servers of a step, and the network between them.
pub(super) struct Cluster<'a> {
    pub(super) lab: &'a Lab,
    /// The recorded calls and the active faults. This lock is never held while a server runs.
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    calls: Calls,
    /// The latest view of each server that publishes one.
    views: BTreeMap<usize, Published>,
    /// What the network does to the calls on each route. The last matching rule wins.
    rules: Vec<(Route, Fate)>,
    /// The server that the step wants to win elections. While it is set, all other servers' RequestVotes are dropped.
    favorite: Option<usize>,
    /// The previous favorite. Its AppendEntries are dropped, so that its followers time out.
    former_favorite: Option<usize>,
    cut_off: Vec<usize>,
    /// A server whose clock runs slowly although it is connected.
    slowed: Option<usize>,
    /// Each server's clock drift, in parts per million.
    rates_ppm: Vec<i32>,
}

impl State {
    fn fate(&self, route: Route) -> Fate {
        let is_silenced = match route.rpc {
            Rpc::RequestVote => self.favorite.is_some_and(|favorite| favorite != route.from),
            _ => self.former_favorite == Some(route.from),
        };
        let rule = self.rules.iter().rfind(|(covered, _)| covered.covers(route));
        if is_silenced { Fate::Lost } else { rule.map_or(Fate::Arrives, |(_, fate)| *fate) }
    }
}

// Controlling the servers and the network.
impl<'a> Cluster<'a> {
    /// Starts the servers of `lab`. The `rules` apply from the very first message.
    pub(super) fn start(lab: &'a Lab, rules: &[(Route, Fate)]) -> Self {
        let cluster = Self::attach(lab);
        rules.iter().for_each(|(route, fate)| cluster.set(*route, *fate));
        lab.start_all();
        cluster
    }

    /// Takes control of the servers of `lab`, which may already be running. They must all be connected.
    pub(super) fn attach(lab: &'a Lab) -> Self {
        // A step changes the clock of every leader that it chooses, which suppresses most warnings. Keep these,
        // because they can explain why a leader is stuck.
        lab.never_excuse(Code::MatchIndexFalls);
        lab.never_excuse(Code::CommittedEntriesCounted);
        let state = Arc::new(Mutex::new(State { rates_ppm: vec![0; lab.count()], ..State::default() }));
        let (shared, weak, group) = (Arc::clone(&state), lab.downgrade(), lab.layout().clone());
        lab.network().observe(move |message| {
            let ends = group.server(message.from().id()).zip(group.server(message.to().id()));
            let Some((from, to)) = ends else { return };
            let contents = student().read(message.value);
            let event = contents
                .as_ref()
                .and_then(|contents| MessageEvent::read(message, ServerId(from), ServerId(to), contents));
            let mut state = shared.lock();
            if message.phase == CallPhase::RequestLeaves {
                state.calls.requests.push((from as usize, labsim::elapsed()));
            }
            let mut calls = std::mem::take(&mut state.calls);
            let fate = event.and_then(|event| calls.record(&event, |route| state.fate(route)));
            // The record shows a diversion beside the message that it affects, which may be the reply.
            let own_fate = fate.or_else(|| calls.fate_of(message.call).filter(|_| labsim::record::is_on()));
            state.calls = calls;
            drop(state);
            if let Some((phase, diversion)) = fate.and_then(Fate::diversion)
                && let Some(lab) = weak.get()
            {
                lab.network().divert(message.call, phase, diversion);
            }
            if let Some((phase, diversion)) =
                own_fate.and_then(Fate::diversion).filter(|(phase, _)| *phase == message.phase)
            {
                events::diverts("step", message.call, phase, diversion);
            }
        });
        let shared = Arc::clone(&state);
        student().subscribe(Box::new(move |_, _, view| {
            let View { term, role, voted_for, base, last, .. } = *view;
            let published = Published { term, role, voted_for, base, last };
            shared.lock().views.insert(view.server.0 as usize, published);
        }));
        Self { lab, state }
    }

    /// Sets the fate of the calls on `route` that are made from now on.
    pub(super) fn set(&self, route: Route, fate: Fate) {
        note!("step", "from now on each {route} {fate}");
        self.lab.disturb();
        self.state.lock().rules.push((route, fate));
    }

    /// Cuts all links of a server, and slows its clock down until it is connected again.
    pub(super) fn cut_off(&self, server: usize) {
        note!("step", "S{server} is cut off; the step slows its clock to delay its timeout");
        self.state.lock().cut_off.push(server);
        self.set_links(server);
    }

    pub(super) fn connect(&self, server: usize) {
        note!("step", "S{server} is reconnected");
        self.state.lock().cut_off.retain(|other| *other != server);
        self.set_links(server);
    }

    // Use `Lab::join`, because `Lab::disconnect` would allow shrinking to remove a disconnection that the step needs.
    fn set_links(&self, server: usize) {
        let connected = self.connected();
        for peer in (0..self.lab.count()).filter(|peer| *peer != server) {
            self.lab.join(server, peer, connected.contains(&server) && connected.contains(&peer));
        }
        self.set_clocks();
    }

    /// Slows a server's clock down while `body` runs, so that the server can miss heartbeats and stay in its term.
    pub(super) fn with_slow_clock(&self, server: usize, body: impl FnOnce()) {
        note!("step", "the step slows S{server}'s clock to delay its timeout");
        self.state.lock().slowed = Some(server);
        self.set_clocks();
        body();
        self.state.lock().slowed = None;
        self.set_clocks();
    }

    pub(super) fn restart(&self, servers: &[usize]) {
        servers.iter().for_each(|server| self.lab.stop(*server));
        servers.iter().for_each(|server| self.lab.restart(*server));
    }

    /// Lets only `server` win elections from now on. The previous favorite's AppendEntries are dropped, so that its
    /// followers time out.
    pub(super) fn favor(&self, server: usize) {
        let mut state = self.state.lock();
        if state.favorite != Some(server) {
            state.former_favorite = state.favorite.replace(server);
            drop(state);
            note!("step", "only S{server} can be elected; the step speeds up its clock until it wins");
            self.lab.disturb();
            self.set_clocks();
        }
    }

    /// Lets any server win elections again.
    pub(super) fn favor_nobody(&self) {
        note!("step", "any server can be elected");
        let mut state = self.state.lock();
        state.favorite = None;
        state.former_favorite = None;
        drop(state);
        self.set_clocks();
    }

    fn set_clocks(&self) {
        let connected = self.connected();
        let favorite = self.state.lock().favorite;
        let slowed = self.state.lock().slowed;
        for server in 0..self.lab.count() {
            let rate = match favorite {
                _ if !connected.contains(&server) || slowed == Some(server) => -DRIFT_PPM,
                Some(favorite) if favorite == server && !self.leads(server) => DRIFT_PPM,
                _ => 0,
            };
            let before = std::mem::replace(&mut self.state.lock().rates_ppm[server], rate);
            if before != rate {
                self.lab.drift(server, rate);
            }
        }
    }

    /// Submits a new command to `leader`, and fails the step if the server does not accept it in time.
    pub(super) fn offer(&self, leader: usize) -> Offer {
        let command = self.lab.any_command();
        let what = format!("the leader, S{leader}, to accept a command in `start`");
        let (index, term) = self.expect(&what, Awaited::Start(leader), || self.lab.start(leader, command.clone()));
        Offer { id: EntryId { term, index }, command }
    }

    /// Submits `count` new commands to `leader`, and returns the last one.
    pub(super) fn offer_many(&self, leader: usize, count: usize) -> Offer {
        (1..count).for_each(|_| drop(self.offer(leader)));
        self.offer(leader)
    }
}

// Inspecting the servers and their calls.
impl Cluster<'_> {
    pub(super) fn term(&self, server: usize) -> Term {
        self.lab.status(server).map_or(0, |(term, _)| term)
    }

    pub(super) fn leads(&self, server: usize) -> bool {
        self.lab.status(server).is_some_and(|(_, leads)| leads)
    }

    /// Returns the term of the server's latest view. Use [`check_view`](Self::check_view) for any other field.
    pub(super) fn published_term(&self, server: usize) -> Option<Term> {
        self.view(server).map(|view| view.term)
    }

    pub(super) fn view(&self, server: usize) -> Option<Published> {
        self.state.lock().views.get(&server).copied()
    }

    pub(super) fn connected(&self) -> Vec<usize> {
        let state = self.state.lock();
        (0..self.lab.count()).filter(|server| !state.cut_off.contains(server)).collect()
    }

    /// Returns the connected servers other than `server`.
    pub(super) fn peers(&self, server: usize) -> Vec<usize> {
        self.connected().into_iter().filter(|peer| *peer != server).collect()
    }

    /// Returns the latest call on `route` that satisfies `is_meant`. The predicate must not call into a server.
    pub(super) fn find(&self, route: Route, is_meant: impl Fn(&Call) -> bool) -> Option<Call> {
        self.state.lock().calls.find(route, is_meant).cloned()
    }

    pub(super) fn calls(&self, route: Route) -> Vec<Call> {
        self.state.lock().calls.on(route).cloned().collect()
    }

    /// Returns the server whose turn it is to do what is `awaited`.
    pub(super) fn whom(&self, awaited: Awaited) -> Whom {
        let first = self.connected().first().copied().unwrap_or(S0);
        awaited.whom(&self.state.lock().calls, first)
    }

    /// Describes what the step has done to the messages of `server` since the time `since`.
    pub(super) fn interference(&self, server: usize, since: Duration) -> Vec<String> {
        let state = self.state.lock();
        let mut lines = state.calls.interference(server, since);
        lines.extend(state.cut_off.contains(&server).then(|| format!("the step itself has cut S{server} off")));
        lines
    }

    /// Returns true if the step now delivers the calls on `route` normally.
    pub(super) fn is_open(&self, route: Route) -> bool {
        self.state.lock().fate(route) == Fate::Arrives
    }

    /// Returns the time at which `server` last sent a request of any kind, including additional RPCs such as pre-votes.
    pub(super) fn last_request(&self, server: usize) -> Option<Duration> {
        self.state.lock().calls.requests.iter().rfind(|(from, _)| *from == server).map(|(_, at)| *at)
    }
}

// Letting the servers run.
impl Cluster<'_> {
    /// Lets the servers run until `found` returns `Some` or `limit` has elapsed.
    pub(super) fn wait<T>(&self, limit: Duration, mut found: impl FnMut() -> Option<T>) -> Option<T> {
        let end = labsim::elapsed() + limit;
        loop {
            self.set_clocks();
            let result = found();
            if result.is_some() || labsim::elapsed() >= end {
                return result;
            }
            self.lab.run_for(POLL);
        }
    }

    pub(super) fn run_for(&self, duration: Duration) {
        self.wait(duration, || None::<()>);
    }
}
