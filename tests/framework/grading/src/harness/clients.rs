//! Runs a test's key-value clients, records their calls and results, and checks them for linearizability.
//!
//! Each client runs on its own node, which the network treats like any other node. The recorded calls and results form
//! the *history*. The Linearizable rule requires that a single store, handling one call at a time, could have produced
//! this history.
//!
//! Each lab's crate defines the workloads that the clients run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use labrpc::CallPhase;
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::record;
use labsim::time::Duration;
use parking_lot::Mutex;

use super::RaftGroup;
use super::clerk_diagnosis::Tries;
use crate::check::at;
use crate::check::{Code, Finding};
use crate::events;
use crate::student::{Clerk, student};
use crate::topology::Topology;
use linear::{self, Breach, BreachKind, Call, Limits, Model, Operation, Outcome, Verdict};
use testbed::{CHECK_INTERVAL, ClientHandle, History, Host, TIME_LIMIT, WrongFact};

/// The most search steps that the linearizability checker may take for a run: ten times what the longest histories
/// need.
const JUDGE_STEPS: u64 = 20_000_000;

/// How long a client may wait for one reply while a majority of servers is healthy. It allows for several elections and
/// several unanswered requests.
const ANSWER_TIME: Duration = Duration::from_secs(20);

/// The number of recent calls whose mean duration is reported when a client does not finish in time.
const CALLS_TIMED: usize = 20;

#[derive(Default)]
pub(super) struct Clients {
    /// The clients' calls, each with its outcome or with the error that its clerk returned.
    history: Mutex<History<Call, Result<Outcome, String>>>,
    /// The names of the RPC methods that clients have called.
    methods: Arc<Mutex<Vec<&'static str>>>,
    /// The recent requests of each clerk to the group's servers.
    pub(super) tries: Arc<Mutex<Tries>>,
}

impl Clients {
    /// Estimates the total size of the stored keys and values in bytes, from the writes so far.
    pub(super) fn stored_bytes(&self) -> usize {
        let (history, mut lengths) = (self.history.lock(), BTreeMap::new());
        for operation in history.iter() {
            match &operation.call {
                Call::Put { key, value } => _ = lengths.insert(key, value.len()),
                Call::Append { key, value } => *lengths.entry(key).or_default() += value.len(),
                _ => {}
            }
        }
        lengths.into_iter().map(|(key, length)| key.len() + length).sum()
    }

    /// Returns the mean duration of the completed calls, or `None` unless at least two clients have called. Each
    /// client's first call is left out, because it includes the search for a leader and perhaps an election.
    pub(super) fn mean_of_several(&self) -> Option<Duration> {
        let history = self.history.lock();
        let mut clients = BTreeSet::new();
        let took = history.iter().filter(|call| !clients.insert(call.client)).filter_map(duration_of);
        let (count, sum) = took.fold((0, Duration::ZERO), |(count, sum): (u32, _), took| (count + 1, sum + took));
        (clients.len() > 1).then(|| sum / count.max(1))
    }

    /// Converts the history to the linearizability checker's format. An unanswered call gets the outcome `Unknown`.
    fn operations(&self) -> Vec<Operation> {
        let operation = |recorded: &RecordedCall| {
            let answer = recorded.returned.as_ref().and_then(|end| Some((end.reply.clone().ok()?, nanos(end.at))));
            let (outcome, returned_at) = answer.unwrap_or((Outcome::Unknown, 0));
            let called_at = nanos(recorded.called_at);
            Operation { client: recorded.client, call: recorded.call.clone(), called_at, outcome, returned_at }
        };
        self.history.lock().iter().map(operation).collect()
    }
}

type RecordedCall = testbed::Operation<Call, Result<Outcome, String>>;

/// Returns the duration of a call, or `None` if it is pending or returned an error.
fn duration_of(call: &RecordedCall) -> Option<Duration> {
    call.returned.as_ref().filter(|end| end.reply.is_ok()).map(|end| end.at.saturating_sub(call.called_at))
}

/// A client of the key-value service in a test. It wraps a clerk, and records each call and its result.
pub struct Client {
    lab: RaftGroup,
    number: u64,
    clerk: Box<dyn Clerk>,
    /// The client's own stream of random numbers.
    pub draws: Stream,
}

impl RaftGroup {
    /// Runs `body` on a thread of a new client, which can reach only these servers of the group.
    pub fn client<T: Send + 'static>(
        &self,
        servers: &[usize],
        body: impl FnOnce(&mut Client) -> T + Send + 'static,
    ) -> ClientHandle<T> {
        let group = self.layout().name.clone().unwrap_or_default();
        self.client_with(servers, move |host| student().clerk(host.ends(&group)), body)
    }

    /// Runs `body` on a new client's thread as [`client`](Self::client) does, but with a clerk that the test builds.
    /// That clerk may call other groups too. Its calls are recorded in this group's history.
    #[doc(hidden)]
    pub fn client_with<T: Send + 'static>(
        &self,
        servers: &[usize],
        clerk: impl FnOnce(&Host) -> Box<dyn Clerk> + Send + 'static,
        body: impl FnOnce(&mut Client) -> T + Send + 'static,
    ) -> ClientHandle<T> {
        let host = self.add_client();
        self.restrict_client(host.node(), servers);
        let (lab, draws) = (self.clone(), self.stream());
        // Create the clerk on the client's node, so that any threads that it spawns belong to that node.
        host.run(move |host| Client { lab, number: host.number() as u64, clerk: clerk(host), draws }, body)
    }

    /// Runs `body` as a new client that can reach all servers, and waits until it is done.
    pub fn with_client<T: Send + 'static>(&self, body: impl FnOnce(&mut Client) -> T + Send + 'static) -> T {
        let all: Vec<usize> = (0..self.count()).collect();
        self.finish(self.client(&all, body))
    }

    /// Waits for a client's task to finish, and returns its result. The test must have healed the cluster first,
    /// because one call that stays unanswered for `ANSWER_TIME` fails the run. The total time of the calls is left for
    /// the test to check.
    pub fn finish<T>(&self, client: ClientHandle<T>) -> T {
        let begun = labsim::elapsed();
        let node = client.node();
        self.wait_for(client, || self.check_progress(node, begun))
    }

    /// Ends the run if `client` has waited too long for an answer. The cluster has been healthy since `begun`.
    pub(crate) fn check_progress(&self, client: Node, begun: Duration) {
        let number = self.client_number(client).expect("the task runs on a client") as u64;
        if labsim::elapsed() + 2 * CHECK_INTERVAL >= TIME_LIMIT {
            let calls = self.last_calls(number);
            let since = labsim::elapsed().saturating_sub(ANSWER_TIME);
            let message =
                format!("the run reached its {} s limit while client {} {calls}", TIME_LIMIT.as_secs(), number);
            self.blame_clerk(number, begun, &message);
            self.fail_waiting("NoProgress", since, &self.connected(), &message)
        }
        let Some((called_at, call)) = self.open_call(number) else { return };
        let since = called_at.max(begun);
        if labsim::elapsed() < since + ANSWER_TIME {
            return;
        }
        let message = format!("client {number}'s {call} did not return within {} s", ANSWER_TIME.as_secs());
        self.blame_clerk(number, begun, &message);
        self.end(self.timeout_finding(false, since, &self.connected(), &message, Some(called_at)))
    }

    /// Ends the run if the client's clerk is to blame for its pending call, which the test has awaited since `begun`.
    fn blame_clerk(&self, client: u64, begun: Duration, message: &str) {
        let Some((called_at, _)) = self.open_call(client) else { return };
        let node = Node::named(&Topology::client_name(client)).expect("each client has a node");
        if let Some(finding) = self.clerk_at_fault(node, called_at, called_at.max(begun), message) {
            self.end(finding);
        }
    }

    fn open_call(&self, client: u64) -> Option<(Duration, String)> {
        let history = self.shared.clients.history.lock();
        history.open_call(client).map(|open| (open.called_at, open.call.to_string()))
    }

    /// Returns how long a client's call has been pending, if it has such a call.
    pub(crate) fn pending_for(&self, client: u64) -> Option<Duration> {
        let called_at = self.shared.clients.history.lock().open_call(client)?.called_at;
        Some(labsim::elapsed().saturating_sub(called_at))
    }

    /// Returns true if a client has called the RPC method `name`. Handler threads are named after their methods.
    pub(super) fn is_served_method(&self, name: &str) -> bool {
        self.shared.clients.methods.lock().contains(&name)
    }

    /// Starts recording the clients' requests and the names of the methods that they call.
    pub(super) fn note_methods(&self) {
        let (methods, group) = (Arc::clone(&self.shared.clients.methods), self.layout().clone());
        let tries = Arc::clone(&self.shared.clients.tries);
        self.network().observe(move |message| {
            if group.server(message.caller.id()).is_some() {
                return;
            }
            if message.phase == CallPhase::RequestLeaves {
                let mut methods = methods.lock();
                if !methods.contains(&message.method) {
                    methods.push(message.method);
                }
            }
            if let Some(server) = group.server(message.server.id()) {
                tries.lock().note(message, server as usize);
            }
        });
    }

    /// Describes, for a failure message, how many calls a client has made and how long the latest ones took.
    fn last_calls(&self, client: u64) -> String {
        let history = self.shared.clients.history.lock();
        let done = Vec::from_iter(history.iter().filter(|call| call.client == client).filter_map(duration_of));
        let lately = &done[done.len().saturating_sub(CALLS_TIMED)..];
        let took = nanos(lately.iter().sum());
        match lately.len() as u64 {
            0 => "was still waiting for its first answer".to_owned(),
            count => format!(
                "was on call {}; its last {count} calls averaged {:.1} ms",
                done.len() + 1,
                took as f64 / count as f64 / 1e6
            ),
        }
    }

    /// Returns the number of client calls that have completed.
    pub fn calls_returned(&self) -> usize {
        self.shared.clients.history.lock().iter().filter_map(duration_of).count()
    }

    /// Checks that the clients' calls so far are linearizable, and ends the run if they are not.
    pub fn judge_history(&self) {
        if let Some((finding, _)) = self.history_violation() {
            self.end_in_any_case(finding);
        }
    }

    /// If the calls so far are not linearizable, returns the finding and the calls that it cites. The call with the
    /// impossible result comes first.
    #[doc(hidden)]
    pub fn history_violation(&self) -> Option<(Finding, Vec<Operation>)> {
        let history = self.shared.clients.operations();
        let limits = Limits { steps: Some(JUDGE_STEPS), threads: 1, ..Limits::default() };
        match linear::check(Model::KeyValue, &history, &limits).verdict {
            Verdict::Linearizable => {
                events::checks(|| format!("{} calls are linearizable", history.len()));
                None
            }
            Verdict::Broken(breach) => {
                let code = if breach.kind == BreachKind::Twice { Code::ExecutedTwice } else { Code::NotLinearizable };
                events::explains(&breach.prefix);
                let cited = [Some(breach.first_bad), breach.other].into_iter().flatten();
                let cited = Vec::from_iter(cited.map(|call| history[call].clone()));
                let moments = cited.iter().map(|call| Duration::from_nanos(call.called_at));
                let finding = Finding::quoting(code, &breach.message).evidence(moments);
                let finding = finding.wrong(WrongFact::Reply(Duration::from_nanos(cited[0].called_at)));
                Some((self.with_disputed_write(finding, &history, &breach), cited))
            }
            Verdict::Unknown(why) => {
                let message = format!("could not determine whether {} calls are linearizable: {why}", history.len());
                self.end(Finding::quoting(Code::HarnessFault, message))
            }
        }
    }

    /// Adds the write that explains a wrong result to `finding`. The evidence then consists of the get that saw the
    /// write, the get that missed it (if any), and the write itself, in that order.
    fn with_disputed_write(&self, mut finding: Finding, history: &[Operation], breach: &Breach) -> Finding {
        let Some(disputed) = linear::disputed_write(history, breach) else { return finding };
        let error = self.shared.clients.history.lock()[disputed.write].reply().and_then(|reply| reply.clone().err());
        // For a get that is merely stale, the server that answered it explains more than the write does.
        if error.is_none() && breach.kind == BreachKind::Stale {
            return finding;
        }
        // A write that was acknowledged must be visible, and one that returned an error must not be.
        let wrong = disputed.missed_by.filter(|_| error.is_none()).unwrap_or(disputed.seen_by);
        finding = finding.wrong(WrongFact::Reply(Duration::from_nanos(history[wrong].called_at)));
        let Operation { client, call, called_at, .. } = &history[disputed.write];
        let write = format!("client {client}'s {call} at {}", at(Duration::from_nanos(*called_at)));
        match (error, disputed.missed_by) {
            (Some(error), _) => {
                finding.notes.push(format!("the value comes from {write}, which returned an error: {error}"))
            }
            (None, Some(_)) => finding.notes.push(format!("only one of the two results includes {write}")),
            (None, None) => {} // The message names the write.
        }
        let cited = [Some(disputed.seen_by), disputed.missed_by, Some(disputed.write)].into_iter().flatten();
        finding.evidence(cited.map(|call| Duration::from_nanos(history[call].called_at)))
    }
}

impl Client {
    /// The client's number, counted from 0.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// The group that the client calls.
    pub fn lab(&self) -> &RaftGroup {
        &self.lab
    }

    /// Reads the value of a key, and records the call.
    pub fn get(&mut self, key: &str) -> String {
        let outcome = |value: &String| Outcome::Value(Some(value.as_str().into()));
        self.call(Call::Get { key: key.into() }, |clerk| clerk.get(key), outcome)
    }

    /// Sets the value of a key, and records the call.
    pub fn put(&mut self, key: &str, value: &str) {
        let call = Call::Put { key: key.into(), value: value.into() };
        self.call(call, |clerk| clerk.put(key, value), |()| Outcome::Done);
    }

    /// Appends to the value of a key, and records the call.
    pub fn append(&mut self, key: &str, value: &str) {
        let call = Call::Append { key: key.into(), value: value.into() };
        self.call(call, |clerk| clerk.append(key, value), |()| Outcome::Done);
    }

    /// Reads a key, and ends the run unless it has `value`. No other client may be writing the key at the same time.
    #[track_caller]
    pub fn expect(&mut self, key: &str, value: &str) {
        let got = self.get(key);
        if got != value {
            self.lab.judge_history(); // If the service is at fault, this report says who wrote the value, and when.
        }
        self.lab.check(got == value, || {
            format!(
                "the test expected client {} to read {} from {key}, but it read {}, which is a linearizable result",
                self.number,
                linear::quoted(value),
                linear::quoted(&got)
            )
        });
    }

    /// Makes a call through the clerk, and records it. An error ends the run, because a clerk without a time limit must
    /// retry until it has a reply.
    ///
    /// If a script limits sessions, the clerk may be evicted. An error then only leaves the call's outcome unknown.
    fn call<T: Default>(
        &mut self,
        call: Call,
        ask: impl FnOnce(&mut dyn Clerk) -> Result<T, String>,
        outcome: impl Fn(&T) -> Outcome,
    ) -> T {
        let event = events::invokes(self.number, || call.to_string());
        let index = self.lab.shared.clients.history.lock().begin(self.number, call);
        record::amend(event, || {
            let mut fields = vec![("call", (index as u64).into())];
            // The call's description omits the middle of a long value, so record the full text as well.
            if let Some(text) = self.lab.shared.clients.history.lock()[index].call.long_text() {
                fields.push(("text", text.to_owned().into()));
            }
            fields
        });

        let answer = ask(&mut *self.clerk);
        let reply = answer.as_ref().map(outcome).map_err(String::clone);
        events::results_in(event, || reply.clone());
        let mut history = self.lab.shared.clients.history.lock();
        history.end(index, reply);
        match answer {
            Ok(answer) => answer,
            Err(_) if self.lab.shared.sessions_max.is_some() => T::default(),
            Err(error) => {
                let message = format!(
                    "{} by client {} returned an error: {error}; this test limits neither a call's time nor the \
                     number of sessions",
                    history[index].call, self.number
                );
                let moment = history[index].called_at;
                drop(history);
                self.lab.end(Finding::quoting(Code::ClerkGivesUp, message).evidence([moment]))
            }
        }
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).expect("a run is short")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::harness::stub_server::StubServer;

    /// A clerk that returns the key as its error.
    struct FailingClerk;

    impl Clerk for FailingClerk {
        fn get(&mut self, key: &str) -> Result<String, String> {
            Err(key.to_owned())
        }

        fn put(&mut self, key: &str, _: &str) -> Result<(), String> {
            Err(key.to_owned())
        }

        fn append(&mut self, key: &str, _: &str) -> Result<(), String> {
            Err(key.to_owned())
        }
    }

    #[test]
    fn no_cause_is_inferred_from_the_words_of_an_error() {
        let message = StubServer::IDLE.failure_of(|lab| {
            lab.finish(lab.client_with(&[0], |_| Box::new(FailingClerk), |client| client.put("session", "v")));
        });
        assert!(
            message.ends_with("error: session; this test limits neither a call's time nor the number of sessions"),
            "{message}"
        );
    }
}
