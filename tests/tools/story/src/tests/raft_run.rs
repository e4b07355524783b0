//! Builds the events of a Raft group for unit tests. Each event takes a millisecond, and a command's digest is its term.

use super::*;

pub(super) struct RaftRun {
    pub(super) written: Written,
    servers: u32,
    has_views: bool,
    /// The leader and its term.
    leader: (u32, u64),
}

/// An AppendEntries request that has been sent.
#[derive(Clone)]
pub(super) struct Request {
    send: u64,
    ends: (u32, u32),
    term: u64,
    prev: u64,
    terms: Vec<u64>,
    fields: Vec<(&'static str, Value)>,
}

impl RaftRun {
    pub(super) fn with_views(servers: u32) -> Self {
        let mut run = Self { has_views: true, ..Self::without_views(servers) };
        (0..servers).for_each(|server| _ = run.written.boots(server, 0, 0));
        run
    }

    pub(super) fn without_views(servers: u32) -> Self {
        Self { written: Written::default(), servers, has_views: false, leader: (0, 0) }
    }

    pub(super) fn elect(&mut self, server: u32, term: u64) {
        self.leader = (server, term);
        if self.has_views {
            becomes(&mut self.written, server, "leader", term);
        }
    }

    /// Calls `start` on the leader, which returns `index`.
    pub(super) fn start(&mut self, index: u64) {
        let (leader, term) = self.leader;
        let fields = [("server", leader.into()), ("command", "x".into()), ("digest", term.into())];
        let call = self.written.add(leader, "call", 0, &fields);
        if self.has_views {
            self.written.appends(leader, call, index, &[term]);
        }
        self.written.add(leader, "return", call, &numbers([("call", call), ("index", index), ("term", term)]));
    }

    /// Sends `follower` the entries of these `terms` that follow the index `prev`.
    pub(super) fn send(&mut self, follower: u32, prev: u64, terms: &[u64], commit: u64) -> Request {
        let (leader, term) = self.leader;
        let mut fields = numbers([("term", term), ("prev", prev), ("leader_commit", commit)]).to_vec();
        fields.extend([("terms", terms.to_vec().into()), ("digests", terms.to_vec().into())]);
        let send = self.written.0.len() as u64 + 1;
        self.written.message("send", (leader, follower), ("AppendEntries", "request", send), 0, &fields);
        Request { send, ends: (leader, follower), term, prev, terms: terms.to_vec(), fields }
    }

    pub(super) fn lose(&mut self, request: &Request) {
        let fields = [("call", request.send.into()), ("leg", "request".into()), ("to", request.ends.1.into())];
        self.written.add(request.ends.0, "loss", request.send, &fields);
    }

    /// Delivers `request` to a handler that takes its lock. Returns the arrival.
    pub(super) fn deliver(&mut self, request: &Request) -> u64 {
        let call = ("AppendEntries", "request", request.send);
        let arrival = self.written.message("deliver", request.ends, call, request.send, &request.fields);
        self.written.add(request.ends.1, "flow", arrival, &[("action", "lock".into())]);
        arrival
    }

    /// Delivers `request`, and then its reply. Returns the request's arrival.
    pub(super) fn answer(&mut self, request: &Request, success: bool) -> u64 {
        let arrival = self.deliver(request);
        self.reply(request, arrival, success);
        arrival
    }

    /// Delivers a former leader's `request`, which its receiver rejects with the current term.
    pub(super) fn reject_as_stale(&mut self, request: &Request) {
        self.answer(&Request { term: self.leader.1, ..request.clone() }, false);
    }

    pub(super) fn reply(&mut self, request: &Request, arrival: u64, success: bool) {
        let (leader, follower) = request.ends;
        if self.has_views && success && !request.terms.is_empty() {
            self.written.appends(follower, arrival, request.prev + 1, &request.terms);
        }
        let call = ("AppendEntries", "reply", request.send);
        let fields = [("term", request.term.into()), ("success", success.into()), ("delivery", arrival.into())];
        let reply = self.written.message("send", (follower, leader), call, arrival, &fields);
        self.written.message("deliver", (follower, leader), call, reply, &fields[..2]);
    }

    /// Sends `follower` some entries, which it accepts.
    pub(super) fn replicate(&mut self, follower: u32, prev: u64, terms: &[u64]) {
        let request = self.send(follower, prev, terms, 0);
        self.answer(&request, true);
    }

    /// Commits and applies `index` on `server`. `cause` is the event that leads to it, or 0.
    pub(super) fn apply(&mut self, server: u32, index: u64, cause: u64) {
        if self.has_views {
            self.written.add(server, "commit", cause, &numbers([("index", index)]));
        }
        self.written.add(server, "apply", 0, &numbers([("index", index)]));
    }

    /// Drops the entries `from` to `to`, which only a view shows.
    pub(super) fn truncate(&mut self, server: u32, cause: u64, from: u64, to: u64) {
        if self.has_views {
            self.written.add(server, "truncate", cause, &numbers([("from", from), ("to", to)]));
        }
    }

    pub(super) fn lock(&mut self, server: u32, place: &'static str) {
        self.written.add(server, "flow", 0, &[("action", "lock".into()), ("place", place.into())]);
    }

    pub(super) fn sleep(&mut self, server: u32, place: &'static str, millis: u64) {
        let until = self.written.now() + Duration::from_millis(millis);
        let fields =
            [("action", "wait".into()), ("place", place.into()), ("until_us", (until.as_micros() as u64).into())];
        self.written.add(server, "flow", 0, &fields);
        self.written.add(server, "timer", 0, &numbers([("waited_us", 1000 * millis)]));
        self.written.0.last_mut().unwrap().at = until;
    }

    /// Crashes a server and restarts it with an empty log.
    pub(super) fn wipe(&mut self, server: u32) {
        self.written.add(server, "crash", 0, &[]);
        self.written.add(server, "restart", 0, &[]);
        if self.has_views {
            self.written.boots(server, self.leader.1, 0);
        }
    }

    pub(super) fn record(self) -> Record {
        Record { nodes: (0..self.servers).map(|node| format!("S{node}")).collect(), ..self.written.record() }
    }

    /// Returns the lines of `lab why --entry`.
    pub(super) fn explain(self, index: u64) -> Vec<String> {
        let servers = self.servers as usize;
        let text = explain_entry(&self.record(), servers, None, index).unwrap();
        text.lines().map(|line| line.trim().to_owned()).collect()
    }
}
