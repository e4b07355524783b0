//! Runs a student's `KvServer` on each server, waits for clients, and checks their history (OneStore, FirstAttempt).

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use grading::harness::{RaftGroup, Setup};
use labrpc::{CallPhase, ObservedMessage};
use labsim::time::Duration;
use linear::versioned::{self, Answer, Call};
use parking_lot::Mutex;
use rsm::KvServer;
use testbed::{ClientHandle, Clients, Code, FaultRule, Finding, Leg, Operation, Testbed, WrongFact};

use super::traffic::Traffic;
use crate::codes::{APPLIED_PUT_DENIED, CLERK_NEVER_RETURNS, STORE_NOT_LINEARIZABLE};
use crate::servers::{at_blocked_thread, call_timeout, start_raft};

/// The servers and clients of one run. Clones refer to the same run.
#[derive(Clone)]
pub(super) struct Cluster {
    group: RaftGroup,
    pub(super) clients: Clients<Call, Answer>,
    pub(super) traffic: Arc<Mutex<Traffic>>,
    /// The time of the last retry of each retried call, keyed by the call's index in the history.
    pub(super) retried_calls: Arc<Mutex<BTreeMap<usize, Duration>>>,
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
    pub(super) fn start(testbed: &Testbed, servers: usize, max_raft_state: Option<usize>) -> Self {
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
                group.network().divert(message.call, message.moment, diversion);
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
    pub(super) fn finish<T>(&self, task: ClientHandle<T>) -> T {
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
        let finding = CLERK_NEVER_RETURNS.finding(message).evidence([call.called_at]).waited_since(call.called_at);
        let finding = finding.wrong(WrongFact::StuckCall(call.called_at));
        // An RPC handler's thread is named after its method.
        let handlers = self.traffic.lock().methods.clone();
        let since = labsim::elapsed() - call_timeout() / 2;
        self.end(at_blocked_thread(finding, self, since, |_, name| handlers.contains(name)))
    }

    /// Ends the run unless the calls so far are linearizable.
    pub(super) fn judge_history(&self) {
        let history = Vec::from_iter(self.clients.history().iter().map(for_checker));
        let Some(breach) = versioned::check(&history) else {
            return testbed::events::checks(|| format!("{} calls are linearizable", history.len()));
        };

        // If a retried put reported failure but took effect, blame the clerk rather than the store.
        let denied = breach.refused_writers.iter().copied().find(|put| self.retried_calls.lock().contains_key(put));
        let moment = |call: usize| self.clients.history()[call].moment();
        let finding = match denied {
            Some(put) => APPLIED_PUT_DENIED
                .finding(format!("{}, although an earlier attempt of that put took effect", history[put]))
                .wrong(WrongFact::Result(moment(put))),
            None => STORE_NOT_LINEARIZABLE.finding(breach.message).wrong(WrongFact::Reply(moment(breach.bad))),
        };
        let cited = [Some(breach.bad), denied.or(breach.other)].into_iter().flatten();
        let mut moments = Vec::from_iter(cited.map(moment));
        moments.extend(denied.map(|put| self.retried_calls.lock()[&put]));
        self.end_in_any_case(finding.evidence(moments));
    }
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
    if message.moment == CallPhase::RequestLeaves && !methods.contains(&message.method) {
        let provided = methods.join("`, `");
        let text =
            format!("the clerk called the method `{}`, but the servers provide only `{provided}`", message.method);
        testbed.end_in_any_case(Finding::quoting(Code::UnknownMethod, text));
    }
}
