//! Runs a test's clients, records their typed calls, waits for them to finish, and checks the history against a model.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use labsim::decision::{self, Kind, Name};
use parking_lot::{Mutex, MutexGuard};

use crate::check::at;
use crate::model::{self, Verdict};
use crate::{
    ClientHandle, Code, CodeDefinition, History, Host, Model, Operation, Testbed, WrongFact, decision_ids, events,
};

/// The number of preceding calls that a finding cites along with a non-linearizable reply.
const EARLIER_CALLS_CITED: usize = 3;

/// The clients of a test, which make calls of type `C` and get replies of type `R`. Clones share one history.
pub struct Clients<C, R> {
    testbed: Testbed,
    history: Arc<Mutex<History<C, R>>>,
}

/// One of the [`Clients`], on a node of its own.
pub struct Client<C, R> {
    clients: Clients<C, R>,
    host: Host,
}

impl<C, R> Clients<C, R> {
    /// Creates an empty set of clients.
    pub fn new(testbed: &Testbed) -> Self {
        Self { testbed: testbed.clone(), history: Arc::default() }
    }

    /// Adds a client on a new node, which can reach the servers of all groups.
    pub fn add(&self) -> Client<C, R> {
        self.on(self.testbed.add_client())
    }

    /// Returns a client that shares the node of an existing client, so that one node can record two types of calls.
    pub fn on(&self, host: Host) -> Client<C, R> {
        Client { clients: self.clone(), host }
    }

    /// Locks and returns the history of calls. Drop the guard before the thread blocks or sleeps.
    pub fn history(&self) -> MutexGuard<'_, History<C, R>> {
        self.history.lock()
    }
}

impl<C: Display, R: Display> Clients<C, R> {
    /// Waits for the result of a client's task. Ends the run with the code `stuck` if one of the client's calls stays
    /// pending for `patience` during the wait. First repair any faults that could stop a correct program from replying.
    pub fn finish<T>(&self, task: ClientHandle<T>, patience: Duration, stuck: impl Into<CodeDefinition>) -> T {
        let stuck = stuck.into();
        let begun = labsim::elapsed();
        let client = self.testbed.client_number(task.node()).expect("the task runs on a client") as u64;
        self.testbed.wait_for(task, || {
            let history = self.history();
            let Some(open) = history.open_call(client) else { return };
            if labsim::elapsed() >= open.called_at.max(begun) + patience {
                let finding = stuck.finding(format!("{open} after {} s", patience.as_secs_f64()));
                let finding = finding.evidence([open.called_at]).waited_since(open.called_at);
                drop(history);
                self.testbed.end(finding);
            }
        })
    }

    /// Ends the run with the code `wrong` unless the calls so far are linearizable. That is, the model must give the
    /// same replies for some sequential order in which each call takes effect between its start and its return.
    pub fn judge(&self, initial: impl Model<Call = C, Reply = R>, wrong: impl Into<CodeDefinition>) {
        let history = self.history();
        let finding = match model::check(initial, &history) {
            Verdict::Linearizable => return events::checks(|| format!("{} calls are linearizable", history.len())),
            Verdict::Impossible(index) => {
                let bad = &history[index];
                let message =
                    format!("{bad} at {}, but no ordering of the calls so far explains that reply", at(bad.moment()));
                wrong
                    .into()
                    .finding(message)
                    .evidence(moments_up_to(&history, bad))
                    .wrong(WrongFact::Reply(bad.moment()))
            }
            Verdict::Undecided(index) => CodeDefinition::from(Code::HarnessFault).finding(format!(
                "cannot check the history, because too many calls were pending when {}; use fewer clients in the test",
                history[index]
            )),
        };
        drop(history);
        self.testbed.end_in_any_case(finding)
    }
}

/// Returns the return times of the last few calls that completed before `bad`, followed by the time of `bad`.
fn moments_up_to<C, R>(history: &[Operation<C, R>], bad: &Operation<C, R>) -> Vec<Duration> {
    let returns = history.iter().filter_map(|operation| Some(operation.returned.as_ref()?.at));
    let mut moments = Vec::from_iter(returns.filter(|moment| *moment <= bad.moment()));
    moments.sort_unstable();
    moments.split_off(moments.len().saturating_sub(EARLIER_CALLS_CITED + 1))
}

impl<C, R> Client<C, R> {
    /// The handle to the client's node, which provides the RPC endpoints for calling servers.
    pub fn host(&self) -> &Host {
        &self.host
    }

    /// The client's number, counted from 0.
    pub fn number(&self) -> u64 {
        self.host.number() as u64
    }

    /// Starts `task` on a new thread of this client. Create a student's clerk in the task, so that the clerk's threads
    /// belong to the client's node.
    pub fn spawn<T: Send + 'static>(&self, task: impl FnOnce(&Self) -> T + Send + 'static) -> ClientHandle<T>
    where
        Self: Send + 'static,
    {
        let client = self.clone();
        self.host.clone().run(|_| client, |client| task(client))
    }

    /// Runs `body`, which calls the program under test, and records it as `call` in the history and the event log.
    pub fn call(&self, call: C, body: impl FnOnce() -> R) -> R
    where
        C: Display,
        R: Display + Clone,
    {
        self.indexed_call(call, body).1
    }

    /// Makes a [`call`](Self::call), and also returns its index in the history.
    pub fn indexed_call(&self, call: C, body: impl FnOnce() -> R) -> (usize, R)
    where
        C: Display,
        R: Display + Clone,
    {
        let event = events::invokes(self.number(), || call.to_string());
        let index = self.clients.history().begin(self.number(), call);
        let reply = body();
        events::results(event, || reply.to_string());
        self.clients.history().end(index, reply.clone());
        (index, reply)
    }

    /// Returns false if shrinking has left this client out of a failing run.
    pub fn takes_part(&self) -> bool {
        takes_part(self.number())
    }

    /// Returns false if shrinking has omitted this client's call with the given `number`. `what` describes the call.
    pub fn keeps_call(&self, number: u64, what: &str) -> bool {
        keeps_call(self.number(), number, || what.to_owned())
    }
}

/// Returns false if shrinking has omitted the given client from a failing run.
#[doc(hidden)]
pub fn takes_part(client: u64) -> bool {
    decision::keeps(Name(Kind::Size, decision_ids::PARTICIPANTS, client), || format!("client C{client} takes part"))
}

/// Returns false if shrinking has omitted the client's call with the given `number`. `what` describes the call.
#[doc(hidden)]
pub fn keeps_call(client: u64, number: u64, what: impl Fn() -> String) -> bool {
    decision::keeps(Name(Kind::Operation, decision_ids::CLIENTS + client, number), || format!("C{client} {}", what()))
}

impl<C, R> Clone for Clients<C, R> {
    fn clone(&self) -> Self {
        Self { testbed: self.testbed.clone(), history: Arc::clone(&self.history) }
    }
}

impl<C, R> Clone for Client<C, R> {
    fn clone(&self) -> Self {
        self.clients.on(self.host.clone())
    }
}
