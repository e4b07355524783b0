//! Runs a student's clerk on a node of its own, records its calls, and has each answer judged as it is given.

use std::collections::BTreeSet;

use labsim::node::Node;
use labsim::thread;
use labsim::time::Duration;
use linear::versioned::{Answer, Call};
use paxos_interface::{KeyValue, PutError};
use testbed::{Actor, ClientHandle};

use crate::codes::UNEXPECTED_ANSWER;
use crate::proposer_rules::ProposerRules;
use crate::store::{GOOD_LINK, LONE_PATIENCE, MS, PATIENCE, Store};
use crate::traps::Stranding;

/// The pause before each call, which gives the call another time than the return before it.
const CALL_GAP: Duration = Duration::from_micros(10);
/// A time in which a request arrives on a good link, and is handled.
const SETTLING_TIME: Duration = Duration::from_millis(20);

/// A machine on which one clerk after the other runs, each with the same id and disk.
pub(crate) struct Client {
    store: Store,
    calls: testbed::Client<Call, Answer>,
    actor: Actor<RecordedClerk>,
}

/// A student's clerk whose calls are recorded and judged.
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
    /// Adds a client that reaches all acceptors.
    pub(crate) fn client(&self) -> Client {
        let calls = self.clients.add();
        self.watcher.lock().clerks.insert(calls.host().node().id(), ProposerRules::new(self.count()));
        self.wire(calls.host().node(), &self.all(), &GOOD_LINK);
        Client { store: self.clone(), actor: start_clerk(self, &calls), calls }
    }

    /// Ends a test: gets each key once more, so that a put that was lost or denied shows, and judges the history.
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

    /// Gives the clerk a task, which begins when its earlier tasks are done.
    pub(crate) fn start<T: Send + 'static>(
        &self,
        task: impl FnOnce(&mut RecordedClerk) -> T + Send + 'static,
    ) -> ClientHandle<T> {
        self.actor.start(task)
    }

    /// Makes a call, and waits for its answer.
    pub(crate) fn call(&self, call: Call) -> Answer {
        self.store.finish(self.start(|clerk| clerk.call(call)), PATIENCE)
    }

    /// Makes a call that has no rival and loses no message to a majority. It has to give this answer, and soon.
    pub(crate) fn expect(&self, call: Call, expected: &Answer) {
        if self.store.finish(self.start(|clerk| clerk.call(call)), LONE_PATIENCE) == *expected {
            return;
        }
        self.store.judge_history();
        let last = self.store.clients.history().last().cloned().expect("the clerk has made a call");
        let finding = UNEXPECTED_ANSWER.finding(format!("{last}, but the correct result is {expected}"));
        let events = self.store.watcher.lock().last_events();
        self.store.end(finding.evidence(events.into_iter().chain([last.moment()])));
    }

    /// Lets the client reach these acceptors and no others, and ends its other faults.
    pub(crate) fn reach(&self, acceptors: &[usize]) {
        self.store.traps.lock().stranded.remove(&self.node().id());
        self.store.wire(self.node(), acceptors, &GOOD_LINK);
    }

    /// Lets the client reach only a random majority, unless shrinking has left that fault out.
    pub(crate) fn reach_any_majority(&self) {
        let (majority, _) = self.store.any_split();
        let text = || format!("{} reaches only {}", self.node().name(), self.store.listed(majority.clone()));
        self.reach(&if self.store.keeps_fault(text) { majority } else { self.store.all() });
    }

    /// Lets the clerk's next proposal reach only one acceptor. The clerk then gets no further until [`reach`](Self::reach).
    pub(crate) fn strand_next_proposal(&self, reached: usize) {
        self.store.traps.lock().stranded.insert(self.node().id(), Stranding { reached, has_begun: false });
    }

    /// Begins a put, and waits until its proposal is stranded at one acceptor.
    pub(crate) fn start_stranded(&self, put: Call, reached: usize) {
        self.strand_next_proposal(reached);
        let task = self.start(|clerk| clerk.call(put));
        let deadline = labsim::elapsed() + LONE_PATIENCE;
        let has_begun = || self.store.traps.lock().stranded[&self.node().id()].has_begun;
        while !has_begun() && !task.is_done() && labsim::elapsed() < deadline {
            self.store.run_for(10 * MS);
        }
        self.store.run_for(SETTLING_TIME);
    }

    /// Crashes the client and starts a new clerk, unless shrinking has left that fault out. An open call never returns.
    pub(crate) fn reboot(&mut self) {
        let node = self.node();
        if self.store.keeps_fault(|| format!("{} crashes", node.name())) {
            node.crash();
            node.restart();
            self.store.watcher.lock().note_restart(node.id());
            self.actor = start_clerk(&self.store, &self.calls);
        }
    }

    /// Waits until the clerk has done all of its tasks.
    pub(crate) fn drain(&self) {
        self.store.finish(self.start(|_| ()), PATIENCE);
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

    /// Gets a key, and puts a value at the version that it has found. The checker of histories misses nothing only if
    /// each put names a version that some call has shown.
    pub(crate) fn update(&mut self, key: &str, value: &str) {
        let version = version_in(&self.call(get(key)));
        self.call(put(key, value, version));
    }

    fn with_rules<T>(&self, body: impl FnOnce(&mut ProposerRules) -> T) -> T {
        body(self.store.watcher.lock().clerks.get_mut(&self.calls.host().node().id()).expect("each clerk is watched"))
    }
}

/// Returns the version that a get has found.
pub(crate) fn version_in(answer: &Answer) -> u64 {
    if let Answer::Found(_, version) = answer { *version } else { 0 }
}
