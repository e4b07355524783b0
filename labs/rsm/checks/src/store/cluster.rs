//! Runs a student's `KvServer` on each server, waits for clients, and checks their history (OneStore, FirstAttempt).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use grading::harness::{RaftGroup, Setup};
use labrpc::{CallPhase, ObservedMessage};
use linear::versioned::{self, Answer, Call};
use parking_lot::Mutex;
use rsm::KvServer;
use testbed::{ClientHandle, Clients, Code, FaultRule, Finding, Leg, Operation, Testbed, WrongFact};

use super::traffic::Traffic;
use crate::codes::{APPLIED_PUT_DENIED, CLERK_NEVER_RETURNS, STORE_NOT_LINEARIZABLE};
use crate::servers::{call_timeout, start_raft};

/// The servers and clients of one run. Clones refer to the same run.
#[derive(Clone)]
pub struct Cluster {
    group: RaftGroup,
    pub(super) clients: Clients<Call, Answer>,
    pub(super) traffic: Arc<Mutex<Traffic>>,
    /// The positions of the retried calls in the history.
    pub(super) retried_calls: Arc<Mutex<BTreeSet<usize>>>,
    /// The highest version of each key that a call has returned.
    pub(super) versions: Arc<Mutex<BTreeMap<String, u64>>>,
}

impl Deref for Cluster {
    type Target = RaftGroup;

    fn deref(&self) -> &RaftGroup {
        &self.group
    }
}

impl Cluster {
    /// Starts the servers. Shrinking may reduce their number to three.
    pub fn start(testbed: &Testbed, servers: usize, max_raft_state: Option<usize>) -> Self {
        let setup = Setup::reliable(servers).key_value(max_raft_state).flexible(3);
        let methods = Arc::<OnceLock<Vec<&str>>>::default();
        let provided = Arc::clone(&methods);
        let group = RaftGroup::with_service(testbed, "", &setup, move |_, start| {
            let (raft, apply) = start_raft(start);
            let server = KvServer::new(raft, apply, max_raft_state);
            if provided.get().is_none() {
                let _ = provided.set(Vec::from_iter(server.service().names()));
            }
            grading::server_on_raft!(server)
        });

        // Observe only the clients' RPCs, so that Raft's messages are neither counted nor affected by client faults.
        let traffic = Arc::<Mutex<Traffic>>::default();
        let observed = Arc::clone(&traffic);
        let weak_group = group.downgrade();
        group.network().observe(move |message| {
            let Some(group) = weak_group.get() else { return };
            let Some(client) = group.client_number(message.caller) else { return };
            check_method(&group, message, methods.get().map_or(&[], Vec::as_slice));
            let diversion = observed.lock().observe(client as u64, message);
            if let Some(diversion) = diversion {
                group.network().divert(message.call, message.phase, diversion);
            }
        });
        Self { group, clients: Clients::new(testbed), traffic, retried_calls: Arc::default(), versions: Arc::default() }
    }

    /// Replaces the fault rules that apply to client messages.
    pub(super) fn set_faults(&self, faults: impl IntoIterator<Item = FaultRule<Leg>>) {
        self.traffic.lock().faults = faults.into_iter().collect();
    }

    /// Waits for the result of a client's task. The client must be able to reach a connected majority, and must not be
    /// able to reach a partitioned leader, at which its call may wait indefinitely.
    pub fn finish<T>(&self, task: ClientHandle<T>) -> T {
        let begun = labsim::elapsed();
        let client = self.client_number(task.node()).expect("the task runs on a client") as u64;
        self.wait_for(task, || {
            let open = self.clients.history().open_call(client).cloned();
            if let Some(open) = open.filter(|open| labsim::elapsed() >= open.called_at.max(begun) + call_timeout()) {
                self.report_stuck_call(&open);
            }
        })
    }

    fn report_stuck_call(&self, call: &Operation<Call, Answer>) -> ! {
        self.judge_history(); // Prefer to report a wrong result, if there is one.
        let message = format!("{call} after {} s", call_timeout().as_secs());
        self.end(CLERK_NEVER_RETURNS.finding(message).evidence([call.called_at]).waited_since(call.called_at))
    }

    /// Ends the run unless the calls so far are linearizable.
    pub fn judge_history(&self) {
        let calls = self.clients.history();
        let finding = violation(&calls, &self.retried_calls.lock());
        let count = calls.len();
        drop(calls);
        match finding {
            Some(finding) => self.end_in_any_case(finding),
            None => testbed::events::checks(|| format!("{count} calls are linearizable")),
        }
    }
}

/// Returns a finding unless `calls` are linearizable. `retried` holds the indexes of the calls that were retried.
fn violation(calls: &[Operation<Call, Answer>], retried: &BTreeSet<usize>) -> Option<Finding> {
    let history = Vec::from_iter(calls.iter().map(for_checker));
    let breach = versioned::check(&history)?;

    // If a retried put reported failure but explains the key's state, suspect the clerk rather than the store.
    let denied = breach.refused_writers.iter().copied().find(|put| retried.contains(put));
    let cited = breach.cited(denied).into_iter().map(|call| calls[call].moment());
    let finding = match denied {
        Some(put) => APPLIED_PUT_DENIED
            .finding(breach.about_refused(&history, put))
            .guess_if(
                !versioned::is_missed(&history, put),
                "an earlier attempt took effect, and the clerk returns the rejection of its retry instead of `Maybe`",
            )
            .wrong(WrongFact::Result(calls[put].moment())),
        None => STORE_NOT_LINEARIZABLE.finding(breach.message).wrong(WrongFact::Reply(calls[breach.bad].moment())),
    };
    Some(finding.evidence(cited))
}

fn for_checker(operation: &Operation<Call, Answer>) -> versioned::Operation {
    versioned::Operation {
        client: operation.client,
        call: operation.call.clone(),
        called_at: operation.tick,
        returned: operation.returned.as_ref().map(|end| (end.reply.clone(), end.tick)),
    }
}

/// Fails the run if a clerk calls a method that the servers do not provide. The clerk would otherwise retry forever.
fn check_method(testbed: &Testbed, message: &ObservedMessage<'_>, methods: &[&str]) {
    if message.phase == CallPhase::RequestLeaves && !methods.contains(&message.method) {
        let provided = methods.join("`, `");
        let text =
            format!("the clerk called the method `{}`, but the servers provide only `{provided}`", message.method);
        testbed.end_in_any_case(Finding::quoting(Code::UnknownMethod, text));
    }
}

#[cfg(test)]
mod tests {
    use labsim::time::Duration;
    use testbed::History;

    use super::*;

    /// Checks a history with a rejected, retried put, followed by a get if `is_read`. Returns the finding and the
    /// timestamps of the calls.
    fn judge(is_read: bool) -> (Finding, Vec<Duration>) {
        let outcome = labsim::simulate(labsim::Config::seed(1), move || {
            let put = (Call::Put { key: "k".to_owned(), value: "one".to_owned(), version: 0 }, Answer::WrongVersion);
            let get = (Call::Get { key: "k".to_owned() }, Answer::Found("one".to_owned(), 1));
            let mut calls = History::default();
            for (call, answer) in [put].into_iter().chain(is_read.then_some(get)) {
                let index = calls.begin(0, call);
                labsim::thread::sleep(Duration::from_millis(1));
                calls.end(index, answer);
            }
            (violation(&calls, &[0].into()).unwrap(), Vec::from_iter(calls.iter().map(Operation::moment)))
        });
        outcome.result.unwrap()
    }

    #[test]
    fn a_rejected_put_that_took_effect_is_cited_with_the_get_that_proves_it() {
        let (finding, moments) = judge(true);
        assert!(moments.iter().all(|moment| finding.moments.contains(moment)), "{moments:?}: {:?}", finding.moments);
        assert!(finding.sentence().ends_with(r#"it took effect: C0's get("k") returned "one" at version 1"#));
    }

    #[test]
    fn a_rejected_put_is_not_said_to_have_taken_effect_without_a_get() {
        let (finding, _) = judge(false);
        assert!(!finding.sentence().contains("took effect"), "{}", finding.sentence());
    }
}
