//! Clients of the key-value service, and the outcome of each of their calls.
//!
//! Every client runs on a node of its own, and the network treats it as any other. Its calls and
//! their results are recorded. That is the history, which must be one that a single store, handling
//! one call at a time, could have produced (Linearizable).
//!
//! The clients' tasks are in `suites`.

use std::collections::BTreeSet;
use std::sync::Arc;

use labrpc::CallPhase;
use labsim::channel::{self, Receiver, RecvTimeoutError};
use labsim::links::{self, Link};
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::record;
use labsim::time::Duration;
use parking_lot::Mutex;

use super::{Lab, TIME_LIMIT};
use crate::check::{Code, Finding};
use crate::events;
use crate::student::{Clerk, student};
use linear::{self, BreachKind, Call, Limits, Model, Operation, Outcome, Verdict};

/// How many steps of its search the checker may make for a run: ten times as many as the longest
/// histories need.
const JUDGE_STEPS: u64 = 20_000_000;

/// How long a client may wait for one answer while a majority of servers is well: the time of some
/// elections, and of as many calls without an answer.
const ANSWER_TIME: Duration = Duration::from_secs(20);

/// How many of the last calls are timed for a client that is not done in time.
const CALLS_TIMED: usize = 20;

/// How often a waiting client is checked.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The calls of a run, and the clients that made them.
#[derive(Default)]
pub(super) struct Clients {
    /// In the order in which they were made. A call that has not returned is Unknown.
    history: Mutex<Vec<Operation>>,
    /// The clients' nodes, in the order in which the clients came.
    nodes: Mutex<Vec<Node>>,
    /// The methods of servers that they have called.
    methods: Arc<Mutex<BTreeSet<&'static str>>>,
}

impl Clients {
    /// The mean duration of a call, if several clients have called.
    pub(super) fn mean_of_several(&self) -> Option<Duration> {
        let history = self.history.lock();
        let is_several = history.iter().any(|call| call.client != history[0].client);
        let took = history.iter().filter(|call| call.returned_at > 0).map(|call| call.returned_at - call.called_at);
        let (count, sum) = took.fold((0, 0), |(count, sum): (u64, u64), took| (count + 1, sum + took));
        is_several.then(|| Duration::from_nanos(sum / count.max(1)))
    }
}

/// A client that has been given a task.
pub struct ClientHandle<T> {
    number: u64,
    done: Receiver<T>,
}

/// A client at work: a clerk whose calls are recorded.
pub struct Client {
    lab: Lab,
    number: u64,
    clerk: Box<dyn Clerk>,
    /// Its random numbers.
    pub draws: Stream,
}

impl Lab {
    /// Runs `body` as a new client, which can reach those servers, on a thread of its own.
    pub fn client<T: Send + 'static>(
        &self,
        servers: &[usize],
        body: impl FnOnce(&mut Client) -> T + Send + 'static,
    ) -> ClientHandle<T> {
        let (node, number) = {
            let mut nodes = self.shared.clients.nodes.lock();
            let number = nodes.len();
            nodes.push(Node::new(format!("C{number}")));
            (nodes[number], number as u64)
        };
        for server in (0..self.count()).filter(|server| !servers.contains(server)) {
            self.join_client(node, server, false);
        }
        let ends = (0..self.count()).map(|server| self.network().end(node, self.node(server))).collect();
        let (lab, draws) = (self.clone(), self.stream());
        let (done_tx, done_rx) = channel::bounded(1);
        node.spawn("client", move || {
            // On this node, so that the threads of the clerk belong to it.
            let mut client = Client { lab, number, clerk: student().clerk(ends), draws };
            let _ = done_tx.send(body(&mut client)); // The test may not wait for it.
        });
        ClientHandle { number, done: done_rx }
    }

    /// As [`client`](Self::client), for a client that can reach all servers; waits until it is
    /// done.
    pub fn with_client<T: Send + 'static>(&self, body: impl FnOnce(&mut Client) -> T + Send + 'static) -> T {
        let all: Vec<usize> = (0..self.count()).collect();
        self.finish(self.client(&all, body))
    }

    /// From now on every client can reach all servers.
    pub fn connect_clients(&self) {
        let nodes = self.shared.clients.nodes.lock().clone();
        for (node, server) in nodes.into_iter().flat_map(|node| (0..self.count()).map(move |server| (node, server))) {
            self.join_client(node, server, true);
        }
    }

    /// Changes the links from all present clients to all servers.
    pub fn change_client_requests(&self, change: impl Fn(&mut Link)) {
        for client in self.shared.clients.nodes.lock().clone() {
            (0..self.count()).for_each(|server| links::change(client, self.node(server), &change));
        }
    }

    fn join_client(&self, client: Node, server: usize, up: bool) {
        links::change(client, self.node(server), |link| link.up = up);
        links::change(self.node(server), client, |link| link.up = up);
    }

    /// Waits for a client whose servers are well now. Ends the run if one of its calls takes long;
    /// the total time of its calls is for the test to judge.
    pub fn finish<T>(&self, client: ClientHandle<T>) -> T {
        let begun = labsim::elapsed();
        loop {
            match client.done.recv_timeout(CHECK_INTERVAL) {
                Ok(done) => return done,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    let message = format!("client {} has ended and returned nothing", client.number);
                    self.end(Finding::quoting(Code::HarnessFault, message));
                }
            }
            if labsim::elapsed() + 2 * CHECK_INTERVAL >= TIME_LIMIT {
                let calls = self.last_calls(client.number);
                let since = labsim::elapsed().saturating_sub(ANSWER_TIME);
                let message =
                    format!("the run ends at {} s, and client {} {calls}", TIME_LIMIT.as_secs(), client.number);
                self.fail_waiting("NoProgress", since, &self.connected(), &message)
            }
            let Some((called_at, call)) = self.open_call(client.number) else { continue };
            let since = called_at.max(begun);
            if labsim::elapsed() < since + ANSWER_TIME {
                continue;
            }
            let message =
                format!("client {} has had no answer to {call} for {} s", client.number, ANSWER_TIME.as_secs());
            self.end(self.waited_in_vain(false, since, &self.connected(), &message, Some(called_at)))
        }
    }

    /// The call that a client waits for, and when it was made.
    fn open_call(&self, client: u64) -> Option<(Duration, String)> {
        let history = self.shared.clients.history.lock();
        let last = history.iter().rev().find(|call| call.client == client)?;
        (last.returned_at == 0).then(|| (Duration::from_nanos(last.called_at), last.call.to_string()))
    }

    /// True if clients have called a method of this name.
    pub(super) fn is_served_method(&self, name: &str) -> bool {
        self.shared.clients.methods.lock().contains(name)
    }

    /// Records the methods that clients call: a thread that serves them has the method's name.
    pub(super) fn note_methods(&self) {
        let (clients, servers) = (Arc::clone(&self.shared.clients.methods), self.count());
        self.network().observe(move |passing| {
            if passing.moment == CallPhase::RequestLeaves && passing.caller.id().0 as usize >= servers {
                clients.lock().insert(passing.method);
            }
        });
    }

    /// What a client has done so far, and the duration of its latest calls.
    fn last_calls(&self, client: u64) -> String {
        let history = self.shared.clients.history.lock();
        let is_done = |call: &&Operation| call.client == client && call.returned_at > 0;
        let done: Vec<&Operation> = history.iter().filter(is_done).collect();
        let lately = &done[done.len().saturating_sub(CALLS_TIMED)..];
        let took: u64 = lately.iter().map(|call| call.returned_at - call.called_at).sum();
        match lately.len() as u64 {
            0 => "has had no answer".to_owned(),
            count => format!(
                "has begun its call number {}; the last {count} calls took {:.1} ms each",
                done.len() + 1,
                took as f64 / count as f64 / 1e6
            ),
        }
    }

    /// How many calls have returned.
    pub fn calls_returned(&self) -> usize {
        self.shared.clients.history.lock().iter().filter(|call| call.outcome != Outcome::Unknown).count()
    }

    /// Ends the run unless a single store that handles one call at a time could have given the same
    /// answers to all calls so far.
    pub fn judge_history(&self) {
        let history = self.shared.clients.history.lock().clone();
        let limits = Limits { steps: Some(JUDGE_STEPS), threads: 1, ..Limits::default() };
        match linear::check(Model::KeyValue, &history, &limits).verdict {
            Verdict::Linearizable => {
                events::checks(|| format!("{} calls are linearizable", history.len()));
            }
            Verdict::Broken(breach) => {
                let code = if breach.kind == BreachKind::Twice { Code::ExecutedTwice } else { Code::NotLinearizable };
                events::explains(&breach.prefix);
                let moments = [Some(breach.first_bad), breach.other].into_iter().flatten();
                let moments = moments.map(|call| Duration::from_nanos(history[call].called_at));
                self.end_in_any_case(Finding::quoting(code, breach.message).evidence(moments));
            }
            Verdict::Unknown(why) => {
                let message = format!("whether {} calls are linearizable was not decided: {why}", history.len());
                self.end(Finding::quoting(Code::HarnessFault, message));
            }
        }
    }
}

impl Client {
    /// Its number, from 0 on.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Its lab.
    pub fn lab(&self) -> &Lab {
        &self.lab
    }

    /// A key's value.
    pub fn get(&mut self, key: &str) -> String {
        let outcome = |value: &String| Outcome::Value(Some(value.as_str().into()));
        self.call(Call::Get { key: key.into() }, |clerk| clerk.get(key), outcome)
    }

    /// Gives a key a value.
    pub fn put(&mut self, key: &str, value: &str) {
        let call = Call::Put { key: key.into(), value: value.into() };
        self.call(call, |clerk| clerk.put(key, value), |()| Outcome::Done);
    }

    /// Adds to a key's value.
    pub fn append(&mut self, key: &str, value: &str) {
        let call = Call::Append { key: key.into(), value: value.into() };
        self.call(call, |clerk| clerk.append(key, value), |()| Outcome::Done);
    }

    /// Reads a key. If it does not have that value, the history is judged at once. No other client
    /// may be writing the key at the same time.
    pub fn expect(&mut self, key: &str, value: &str) {
        let got = self.get(key);
        if got != value {
            self.lab.judge_history(); // Its report says which client wrote the value, and when.
            let message = format!(
                "client {} reads {} from {key}, where {} was written last",
                self.number,
                linear::quoted(&got),
                linear::quoted(value)
            );
            self.lab.end(Finding::quoting(Code::NotLinearizable, message));
        }
    }

    /// Makes a call, and records it. A clerk without a time limit tries until it has an answer, and the tests are about
    /// that: an error ends the run.
    fn call<T>(
        &mut self,
        call: Call,
        ask: impl FnOnce(&mut dyn Clerk) -> Result<T, String>,
        outcome: impl Fn(&T) -> Outcome,
    ) -> T {
        let event = events::invokes(self.number, || call.to_string());
        let called_at = now();
        let operation = Operation { client: self.number, call, called_at, outcome: Outcome::Unknown, returned_at: 0 };
        let place = {
            let mut history = self.lab.shared.clients.history.lock();
            record::amend(event, || {
                let mut fields = vec![("call", (history.len() as u64).into())];
                // The description of a call shows only the ends of a long text.
                if let Some(text) = operation.call.long_text() {
                    fields.push(("text", text.to_owned().into()));
                }
                fields
            });
            history.push(operation);
            history.len() - 1
        };

        let answer = ask(&mut *self.clerk);
        events::results(event, || match &answer {
            Ok(answer) => format!("{:?}", outcome(answer)),
            Err(error) => error.clone(),
        });
        let mut history = self.lab.shared.clients.history.lock();
        let operation = &mut history[place];
        match answer {
            Ok(answer) => {
                (operation.outcome, operation.returned_at) = (outcome(&answer), now());
                answer
            }
            Err(error) => {
                let message = format!(
                    "{} of client {} ends in an error: {error}; a clerk without a time limit tries until it is answered",
                    operation.call, self.number
                );
                drop(history);
                let moment = Duration::from_nanos(called_at);
                self.lab.end(Finding::quoting(Code::ClerkGivesUp, message).evidence([moment]))
            }
        }
    }
}

fn now() -> u64 {
    u64::try_from(labsim::elapsed().as_nanos()).expect("a run is short")
}
