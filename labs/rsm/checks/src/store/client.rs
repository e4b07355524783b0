//! Runs a student's clerk on a client's node, and records its calls.

use labsim::links;
use labsim::node::Node;
use labsim::time::Duration;
use linear::versioned::{Answer, Call};
use rsm::Clerk;
use rsm_interface::{KeyValue, PutError};
use testbed::{ClientHandle, WrongFact, narrate};

use super::cluster::Cluster;
use crate::codes::{MAYBE_WITHOUT_RETRY, STORE_NOT_LINEARIZABLE};

/// The pause before each call. Reports identify calls by timestamp, so a call must not start at the same instant that
/// the previous one returns.
const CALL_GAP: Duration = Duration::from_micros(10);

/// The node of one client, which runs one task at a time.
#[derive(Clone)]
pub struct Client {
    cluster: Cluster,
    calls: testbed::Client<Call, Answer>,
}

/// A student's clerk whose calls are recorded.
pub struct RecordedClerk {
    pub(super) cluster: Cluster,
    pub(super) calls: testbed::Client<Call, Answer>,
    clerk: Clerk,
}

impl Cluster {
    /// Adds a client that can reach all servers.
    pub fn client(&self) -> Client {
        Client { cluster: self.clone(), calls: self.clients.add() }
    }
}

impl Client {
    pub(super) fn node(&self) -> Node {
        self.calls.host().node()
    }

    /// Lets the client reach only `servers`, until `connect_clients` is called.
    pub fn reach(&self, servers: &[usize]) -> &Self {
        let client = self.node();
        for server in 0..self.cluster.count() {
            let node = self.cluster.node(server);
            for (from, to) in [(client, node), (node, client)] {
                links::change(from, to, |link| link.up = servers.contains(&server));
            }
        }
        self
    }

    /// Starts `task` with a new clerk. The clerk's list of servers begins with `first`.
    pub fn start<T: Send + 'static>(
        &self,
        first: usize,
        task: impl FnOnce(&mut RecordedClerk) -> T + Send + 'static,
    ) -> ClientHandle<T> {
        let cluster = self.cluster.clone();
        self.calls.spawn(move |calls| {
            narrate(|| format!("C{} creates a clerk whose first server is S{first}", calls.number()));
            let mut servers = calls.host().ends("");
            servers.rotate_left(first);
            task(&mut RecordedClerk { cluster, calls: calls.clone(), clerk: Clerk::new(servers) })
        })
    }

    /// Runs `task` as [`start`](Self::start) does, waits for its result, and checks the history.
    pub fn run<T: Send + 'static>(
        &self,
        first: usize,
        task: impl FnOnce(&mut RecordedClerk) -> T + Send + 'static,
    ) -> T {
        let output = self.cluster.finish(self.start(first, task));
        self.cluster.judge_history();
        output
    }
}

impl RecordedClerk {
    /// Reads the value and the version of `key`.
    pub fn get(&mut self, key: &str) -> Answer {
        self.call(&Call::Get { key: key.to_owned() })
    }

    /// Writes `value` if `key` is at `version`.
    pub fn put(&mut self, key: &str, value: &str, version: u64) -> Answer {
        self.call(&Call::Put { key: key.to_owned(), value: value.to_owned(), version })
    }

    /// Puts `value` at the latest version of `key` that any call has returned. If the put used a future version, a
    /// duplicate of its request could take effect long after the call had failed.
    pub(super) fn update(&mut self, key: &str, value: &str) -> Answer {
        let version = self.cluster.versions.lock().get(key).copied().unwrap_or_default();
        self.put(key, value, version)
    }

    /// Writes a key that no other client writes, and reads it back unless the put reports success.
    pub(super) fn write(&mut self, key: &str, value: &str) {
        if self.update(key, value) != Answer::Stored {
            self.get(key);
        }
    }

    /// Makes a put that must fail with `expected`. It may return `Maybe` instead if the clerk has retried.
    pub(super) fn expect_rejection(&mut self, key: &str, version: u64, expected: &Answer) {
        let answer = self.put(key, "rejected", version);
        if answer == *expected || answer == Answer::Maybe {
            return;
        }
        let put = self.cluster.clients.history().last().cloned().expect("the clerk has made a call");
        let message = format!("{put}, but the correct result is {expected}");
        let finding = STORE_NOT_LINEARIZABLE.finding(message).evidence([put.moment()]);
        self.cluster.end_in_any_case(finding.wrong(WrongFact::Reply(put.moment())));
    }

    fn call(&mut self, call: &Call) -> Answer {
        let Self { cluster, calls, clerk } = self;
        labsim::thread::sleep(CALL_GAP);
        cluster.traffic.lock().begin_call(calls.number());
        let (index, answer) = calls.indexed_call(call.clone(), || send(clerk, call));

        // FirstAttempt: a put may return `Maybe` only if the clerk retried it.
        if cluster.traffic.lock().has_retried(calls.number()) {
            cluster.retried_calls.lock().insert(index);
        } else if answer == Answer::Maybe {
            let put = cluster.clients.history()[index].clone();
            let message = format!("{put}, although the clerk did not retry");
            let finding = MAYBE_WITHOUT_RETRY.finding(message).evidence([put.called_at, put.moment()]);
            cluster.end_in_any_case(finding.wrong(WrongFact::Result(put.moment())));
        }

        // Remember the highest version seen, which `update` uses for later puts.
        let shown = match (call, &answer) {
            (_, Answer::Found(_, version)) => *version,
            (Call::Put { version, .. }, Answer::Stored) => version + 1,
            _ => 0,
        };
        let mut versions = cluster.versions.lock();
        let known = versions.entry(call.key().to_owned()).or_default();
        *known = shown.max(*known);
        answer
    }
}

fn send(clerk: &mut Clerk, call: &Call) -> Answer {
    match call {
        Call::Get { key } => {
            KeyValue::get(clerk, key).map_or(Answer::Missing, |found| Answer::Found(found.value, found.version))
        }
        Call::Put { key, value, version } => match KeyValue::put(clerk, key, value, *version) {
            Ok(()) => Answer::Stored,
            Err(PutError::NoKey) => Answer::NoKey,
            Err(PutError::WrongVersion) => Answer::WrongVersion,
            Err(PutError::Maybe) => Answer::Maybe,
        },
    }
}
