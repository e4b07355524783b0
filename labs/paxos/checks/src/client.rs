//! Runs a student's clerk on its own node, records its calls, and checks each result as soon as the call returns.

use std::collections::BTreeSet;

use labsim::node::Node;
use labsim::thread;
use labsim::time::Duration;
use linear::versioned::{Answer, Call};
use paxos_interface::{KeyValue, PutError};
use testbed::{Actor, ClientHandle};

use crate::codes::UNEXPECTED_ANSWER;
use crate::proposer_rules::ProposerRules;
use crate::store::{GOOD_LINK, MS, PROGRESS_TIMEOUT, Store, UNCONTENDED_TIMEOUT};
use crate::traps::Stranding;

/// The pause before each call, which ensures that its timestamp differs from that of the previous call's return.
const CALL_GAP: Duration = Duration::from_micros(10);
/// Enough time for a request to cross a fault-free link and be handled.
const SETTLING_TIME: Duration = Duration::from_millis(20);

/// A client machine that runs one clerk at a time. After a reboot, the new clerk gets the same ID and disk.
pub(crate) struct Client {
    store: Store,
    calls: testbed::Client<Call, Answer>,
    actor: Actor<RecordedClerk>,
}

/// A student's clerk whose calls are recorded and checked.
pub(crate) struct RecordedClerk {
    store: Store,
    calls: testbed::Client<Call, Answer>,
    clerk: paxos::Clerk,
}

pub(crate) fn get(key: &str) -> Call {
    Call::Get { key: key.to_owned() }
}

pub(crate) fn put(key: &str, value: &str, version: u64) -> Call {
    Call::Put { key: key.to_owned(), value: value.to_owned(), version }
}

pub(crate) fn found(value: &str, version: u64) -> Answer {
    Answer::Found(value.to_owned(), version)
}

impl Store {
    /// Adds a client that can reach all acceptors.
    pub(crate) fn client(&self) -> Client {
        let calls = self.clients.add();
        self.watcher.lock().clerks.insert(calls.host().node().id(), ProposerRules::new(self.count()));
        self.wire(calls.host().node(), &self.all(), &GOOD_LINK);
        Client { store: self.clone(), actor: start_clerk(self, &calls), calls }
    }

    /// Finishes a test by reading every key again and checking the history. The reads expose puts that were lost, or
    /// that took effect despite reporting failure.
    pub(crate) fn conclude(&self) {
        self.judge_history();
        let keys = BTreeSet::from_iter(self.clients.history().iter().map(|operation| operation.call.key().to_owned()));
        let reader = self.client();
        for key in keys {
            reader.call(get(&key));
        }
        self.judge_history();
    }
}

fn start_clerk(store: &Store, calls: &testbed::Client<Call, Answer>) -> Actor<RecordedClerk> {
    let store = store.clone();
    Actor::new(|inbox| {
        let serving = calls.spawn(move |calls| {
            let clerk = paxos::Clerk::new(calls.number(), calls.host().ends(""), calls.host().node().disk());
            inbox.serve(&mut RecordedClerk { store, calls: calls.clone(), clerk });
        });
        serving.node()
    })
}

impl Client {
    pub(crate) fn node(&self) -> Node {
        self.actor.node()
    }

    /// Queues a task for the clerk. The task starts once all earlier tasks have finished.
    pub(crate) fn start<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut RecordedClerk) -> T + Send + 'static,
    ) -> ClientHandle<T> {
        self.actor.start(task)
    }

    pub(crate) fn call(&self, call: Call) -> Answer {
        self.store.finish(self.start(|clerk| clerk.call(call)), PROGRESS_TIMEOUT)
    }

    /// Makes a call and checks that it promptly returns `expected`. Use this only if no other proposer is competing and
    /// the client can reach a majority without losing messages.
    pub(crate) fn expect(&self, call: Call, expected: &Answer) {
        if self.store.finish(self.start(|clerk| clerk.call(call)), UNCONTENDED_TIMEOUT) == *expected {
            return;
        }
        self.store.judge_history();
        let last = self.store.clients.history().last().cloned().expect("the clerk has made a call");
        let finding = UNEXPECTED_ANSWER.finding(format!("{last}, but the correct result is {expected}"));
        let events = self.store.watcher.lock().last_events();
        self.store.end(finding.evidence(events.into_iter().chain([last.moment()])));
    }

    /// Connects the client to exactly these acceptors and clears any other faults that affect it.
    pub(crate) fn reach(&self, acceptors: &[usize]) {
        self.store.traps.lock().stranded.remove(&self.node().id());
        self.store.wire(self.node(), acceptors, &GOOD_LINK);
    }

    /// Connects the client to a random majority only, unless shrinking has removed this fault.
    pub(crate) fn reach_any_majority(&self) {
        let (majority, _) = self.store.any_split();
        let text = || format!("{} reaches only {}", self.node().name(), self.store.listed(majority.clone()));
        self.reach(&if self.store.keeps_fault(text) { majority } else { self.store.all() });
    }

    /// Delivers the clerk's next proposal only to the acceptor `reached`. The clerk then cannot make progress until
    /// [`reach`](Self::reach) is called.
    pub(crate) fn strand_next_proposal(&self, reached: usize) {
        self.store.traps.lock().stranded.insert(self.node().id(), Stranding { reached, has_begun: false });
    }

    /// Starts a put and waits until its proposal has been delivered to the acceptor `reached` only.
    pub(crate) fn start_stranded(&self, put: Call, reached: usize) {
        self.strand_next_proposal(reached);
        let task = self.start(|clerk| clerk.call(put));
        let deadline = labsim::elapsed() + UNCONTENDED_TIMEOUT;
        let has_begun = || self.store.traps.lock().stranded[&self.node().id()].has_begun;
        while !has_begun() && !task.is_done() && labsim::elapsed() < deadline {
            self.store.run_for(10 * MS);
        }
        self.store.run_for(SETTLING_TIME);
    }

    /// Crashes the client and starts a new clerk, unless shrinking has removed this fault. Any call in
    /// progress never returns.
    pub(crate) fn reboot(&mut self) {
        let node = self.node();
        if self.store.keeps_fault(|| format!("{} crashes", node.name())) {
            node.crash();
            node.restart();
            self.store.watcher.lock().note_restart(node.id());
            self.actor = start_clerk(&self.store, &self.calls);
        }
    }

    /// Waits until the clerk has finished all of its queued tasks.
    pub(crate) fn drain(&self) {
        self.store.finish(self.start(|_| ()), PROGRESS_TIMEOUT);
    }
}

impl RecordedClerk {
    pub(crate) fn call(&mut self, call: Call) -> Answer {
        thread::sleep(CALL_GAP);
        self.with_rules(|rules| rules.begin_call(call.clone()));
        let (index, answer) = self.calls.indexed_call(call.clone(), || match call {
            Call::Get { key } => KeyValue::get(&mut self.clerk, &key)
                .map_or(Answer::Missing, |state| Answer::Found(state.value, state.version)),
            Call::Put { key, value, version } => match KeyValue::put(&mut self.clerk, &key, &value, version) {
                Ok(()) => Answer::Stored,
                Err(PutError::NoKey) => Answer::NoKey,
                Err(PutError::WrongVersion) => Answer::WrongVersion,
                Err(PutError::Maybe) => Answer::Maybe,
            },
        });
        let operation = self.store.clients.history()[index].clone();
        let (finding, proposed_at) = self.with_rules(|rules| (rules.check_answer(&operation), rules.proposed_at));
        self.store.proposed_puts.lock().extend(proposed_at.map(|at| (index, at)));
        finding.into_iter().for_each(testbed::report);
        answer
    }

    /// Reads a key, then puts `value` at the version that was read. The linearizability checker is only guaranteed to
    /// find every violation if each put uses a version that some call has observed.
    pub(crate) fn update(&mut self, key: &str, value: &str) {
        let version = version_in(&self.call(get(key)));
        self.call(put(key, value, version));
    }

    fn with_rules<T>(&self, body: impl FnOnce(&mut ProposerRules) -> T) -> T {
        body(self.store.watcher.lock().clerks.get_mut(&self.calls.host().node().id()).expect("each clerk is watched"))
    }
}

/// Returns the version in the result of a get, or 0 if the key does not exist.
pub(crate) fn version_in(answer: &Answer) -> u64 {
    if let Answer::Found(_, version) = answer { *version } else { 0 }
}
