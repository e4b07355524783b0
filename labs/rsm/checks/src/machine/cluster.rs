//! Runs a student's `Rsm` on each server, calls `submit`, and checks that the calls return (SubmitReturns).

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::{Arc, Weak};

use grading::harness::{RaftGroup, Setup};
use labrpc::Service;
use labsim::thread;
use labsim::time::Duration;
use parking_lot::Mutex;
use raft::Raft;
use rsm::Rsm;
use testbed::{Testbed, narrate, narrate_as};

use super::counter::{Counter, Increment, end_run};
use super::ledger::{Call, Label, Ledger};
use crate::codes::{NO_SUBMIT_SUCCEEDS, REPLICA_BEHIND, SUBMIT_NEVER_RETURNS};
use crate::servers::{MS, SECOND, call_timeout, leader, start_raft, wait_until};

pub(super) const SUBMIT_THREAD: &str = "submit";

const KILL_THREAD: &str = "kill";

/// The test stalls `kill` after one of its first `KILL_UNLOCKS` lock releases.
pub(super) const KILL_UNLOCKS: u32 = 3;

/// To race `submit` against `kill`, the test stalls one call after each of its first `SUBMIT_UNLOCKS` lock releases.
const SUBMIT_UNLOCKS: u64 = 4;

/// Enough time for a new thread to reach its first few lock releases, even if the thread starts late.
const THREAD_START_MAX: Duration = Duration::from_millis(15);

/// How long [`Cluster::commit`] waits for one call before it makes another.
const ATTEMPT_TIME: Duration = Duration::from_secs(2);

/// The servers of one run. Every applied command and every result of `submit` is checked. Clones refer to the same
/// servers.
#[derive(Clone)]
pub struct Cluster {
    group: RaftGroup,
    pub(super) ledger: Arc<Mutex<Ledger>>,
    state: Arc<Mutex<State>>,
}

/// The cluster's mutable state. Its lock is never held during a call into the student's code.
#[derive(Default)]
struct State {
    /// Each server's current `Rsm`. The group owns it, and drops it when the server crashes.
    servers: BTreeMap<usize, Weak<Rsm<Counter>>>,
    submissions: Vec<Submission>,
    last_label: Label,
    /// The highest term in which a successful call was started.
    committed_term: Option<u64>,
    /// For calls that start before this time, a leader may return `NoResult` for no apparent reason.
    may_give_up_until: Duration,
    /// When the test killed each server. A server's entry is removed when it restarts.
    killed_at: BTreeMap<usize, Duration>,
    /// The servers that the test has killed in any incarnation.
    ever_killed: BTreeSet<usize>,
}

impl State {
    fn note_start(&mut self, server: usize, rsm: Weak<Rsm<Counter>>) {
        self.servers.insert(server, rsm);
        self.killed_at.remove(&server);
    }

    fn note_kill(&mut self, server: usize, now: Duration) {
        self.killed_at.insert(server, now);
        self.ever_killed.insert(server);
    }
}

struct Submission {
    server: usize,
    /// The incarnation of the server's node when the call was submitted.
    incarnation: u32,
    /// `None` until the submitting thread has started.
    call: Option<Call>,
    /// Whether `submit` returned a result, once it has returned.
    has_result: Option<bool>,
}

/// An `Rsm` whose only RPC methods are Raft's.
struct Server(Arc<Rsm<Counter>>);

impl Server {
    fn raft(&self) -> &Arc<Raft> {
        self.0.raft()
    }

    fn service(&self) -> Service {
        self.raft().service()
    }
}

impl Deref for Cluster {
    type Target = RaftGroup;

    fn deref(&self) -> &RaftGroup {
        &self.group
    }
}

impl Cluster {
    /// Starts the servers, each with a counter as its machine. `max_raft_state` is passed to `Rsm::new`.
    pub fn start(testbed: &Testbed, servers: usize, max_raft_state: Option<usize>) -> Self {
        let ledger = Arc::<Mutex<Ledger>>::default();
        let state = Arc::<Mutex<State>>::default();
        let setup = Setup::reliable(servers).key_value(max_raft_state).flexible(3);
        let group = RaftGroup::with_service(testbed, "", &setup, {
            let ledger = Arc::clone(&ledger);
            let state = Arc::clone(&state);
            move |host, start| {
                let (raft, apply) = start_raft(start);
                let rsm = Rsm::new(raft, apply, Counter::new(host.number(), &ledger), max_raft_state);
                state.lock().note_start(host.number(), Arc::downgrade(&rsm));
                grading::server_on_raft!(Server(rsm))
            }
        });
        Self { group, ledger, state }
    }

    pub(super) fn new_label(&self) -> Label {
        let mut state = self.state.lock();
        state.last_label.0 += 1;
        state.last_label
    }

    /// Allows a leader to return `NoResult` for calls that start within the next `duration`.
    pub(super) fn allow_giving_up(&self, duration: Duration) {
        self.state.lock().may_give_up_until = labsim::elapsed() + duration;
    }

    /// Submits `count` different commands to `server` concurrently, without waiting for the calls.
    pub fn start_calls(&self, server: usize, count: u64) {
        (0..count).for_each(|_| _ = self.start_call(server, self.new_label()));
    }

    /// Calls `submit` on a new thread on `server`, and returns the call's index.
    pub(super) fn start_call(&self, server: usize, label: Label) -> usize {
        let node = self.node(server);
        let submission = Submission { server, incarnation: node.incarnation(), call: None, has_result: None };
        let number = {
            let mut state = self.state.lock();
            state.submissions.push(submission);
            state.submissions.len() - 1
        };
        let cluster = self.clone();
        node.spawn(SUBMIT_THREAD, move || cluster.submit(number, server, label));
        number
    }

    fn submit(&self, number: usize, server: usize, label: Label) {
        let rsm = self.rsm_of(server);
        let status_before = self.status(server);
        let call = self.ledger.lock().begin_call(server, label);
        self.state.lock().submissions[number].call = Some(call);

        let result = rsm.submit(Increment::new(label));
        match result {
            Ok(output) => {
                let checked = self.ledger.lock().end_call(call, output);
                checked.unwrap_or_else(|finding| end_run(*finding));
                let mut state = self.state.lock();
                state.committed_term = state.committed_term.max(status_before.map(|(term, _)| term));
            }
            Err(_) => {
                let now = narrate(|| format!("submit({label}) on S{server} returns NoResult"));
                if let Some((term, true)) = status_before
                    && self.status(server) == status_before
                {
                    self.check_leader_may_give_up(&call, term, now);
                }
            }
        }
        self.state.lock().submissions[number].has_result = Some(result.is_ok());
    }

    fn rsm_of(&self, server: usize) -> Arc<Rsm<Counter>> {
        self.state.lock().servers[&server].upgrade().expect("this thread runs on the server, so the server is up")
    }

    /// Checks a call that returned `NoResult` at `now`, although its server was the leader of `term` throughout.
    fn check_leader_may_give_up(&self, call: &Call, term: u64, now: Duration) {
        if call.at < self.state.lock().may_give_up_until {
            return;
        }
        let checked = self.ledger.lock().check_no_result(call, term, now);
        checked.unwrap_or_else(|finding| end_run(*finding));
    }

    /// Returns true if a call has returned or its server has crashed.
    fn is_over(&self, submission: &Submission) -> bool {
        submission.has_result.is_some() || !self.node(submission.server).is_in_incarnation(submission.incarnation)
    }

    /// Submits new commands to the connected servers' leader until one call returns a result.
    pub fn commit(&self) {
        self.commit_labeled(|| self.new_label());
    }

    /// Works like [`commit`](Self::commit), but gets the label for each attempt from `next_label`.
    pub(super) fn commit_labeled(&self, mut next_label: impl FnMut() -> Label) {
        let begun = labsim::elapsed();
        let mut attempts = Vec::new();
        while labsim::elapsed() < begun + call_timeout() {
            let number = self.start_call(leader(self), next_label());
            attempts.push(number);
            // Limit the wait: the leader may be deposed, and `submit` may not notice until another command
            // is committed.
            wait_until(ATTEMPT_TIME, || self.is_over(&self.state.lock().submissions[number]));
            if self.state.lock().submissions[number].has_result == Some(true) {
                return;
            }
            self.run_for(50 * MS);
        }

        // No attempt succeeded. If the first call is still blocked, report that as the more specific problem.
        self.check_calls_returned(attempts[..1].iter().copied(), begun, "its server could reach a majority");
        let last_call = attempts.iter().rev().find_map(|number| self.state.lock().submissions[*number].call);
        let message = format!(
            "none of {} calls to `submit` on a leader returned a result within {} s",
            attempts.len(),
            ATTEMPT_TIME.as_secs()
        );
        self.end(NO_SUBMIT_SUCCEEDS.finding(message).evidence(last_call.map(|call| call.at)).waited_since(begun));
    }

    /// Waits until all calls have returned. `reason` appears in the failure message and explains why a call should have
    /// returned, as in "its server was killed".
    pub(super) fn finish_calls(&self, reason: &str) {
        let begun = labsim::elapsed();
        wait_until(call_timeout(), || self.state.lock().submissions.iter().all(|submission| self.is_over(submission)));
        let count = self.state.lock().submissions.len();
        self.check_calls_returned(0..count, begun, reason);
    }

    fn check_calls_returned(&self, numbers: impl Iterator<Item = usize>, begun: Duration, reason: &str) {
        let state = self.state.lock();
        let mut open = numbers.map(|number| &state.submissions[number]).filter(|submission| !self.is_over(submission));
        let Some(call) = open.find_map(|submission| submission.call) else { return };
        let killed_at = state.killed_at.get(&call.server).copied();
        let was_ever_killed = state.ever_killed.contains(&call.server);
        drop(state);

        let Call { server, label, at, .. } = call;
        let applied_at = self.ledger.lock().applied_at(&call);
        let reason = if applied_at.is_some() { "its server had applied the command" } else { reason };
        // The call may have begun after the test's wait did, for example because there was no leader at first.
        let seconds = call_timeout().min(labsim::elapsed() - at).as_secs();
        let message = format!("submit({label}) on S{server} did not return within {seconds} s, although {reason}");
        let finding =
            SUBMIT_NEVER_RETURNS.finding(message).evidence([at].into_iter().chain(applied_at).chain(killed_at));
        let mut finding = finding.waited_since(begun).on_node(Some(self.node(server).id()));
        // Check whether the killed Raft still accepts commands. The run is about to end, so the probe is never applied.
        // A Raft that has since restarted is probed too, but only because the hashes of saved runs include the probe.
        let accepts_commands = was_ever_killed && self.group.start(server, "probe").is_some();
        if accepts_commands && killed_at.is_some() {
            let note = "Raft's `start` still accepts commands; after `kill`, it must return `StartError::Killed`";
            finding = finding.notes(vec![note.to_owned()]);
        }
        self.end(finding);
    }

    /// Waits until the machines of all connected servers have applied every command that any machine has applied.
    pub fn catch_up(&self) {
        let begun = labsim::elapsed();
        let lagging = || {
            let ledger = self.ledger.lock();
            self.connected().into_iter().find_map(|server| Some((server, ledger.next_for(server)?)))
        };
        wait_until(call_timeout(), || {
            // A new leader cannot tell which entries are committed until it commits one of its own (§5.4.2).
            if lagging().is_some() && self.has_new_leader() {
                self.commit();
            }
            lagging().is_none()
        });
        let Some((server, next)) = lagging() else { return };
        let seconds = call_timeout().as_secs();
        let message = format!(
            "S{server} did not apply {} within {seconds} s, although {}",
            next.label,
            next.as_seen_from(server)
        );
        let finding = REPLICA_BEHIND.finding(message).evidence([next.at]).waited_since(begun);
        self.end(finding.on_node(Some(self.node(server).id())));
    }

    /// Returns true if a leader has been elected since a call last returned a result.
    fn has_new_leader(&self) -> bool {
        let Some(committed_term) = self.state.lock().committed_term else { return false };
        self.connected_leaders().into_iter().any(|(term, _)| term > committed_term)
    }

    /// Commits one more command, then checks that all calls return and all machines agree. Repair all
    /// faults before calling this.
    pub fn settle(&self) {
        self.commit();
        self.finish_calls("its server could reach a majority and a later command was committed");
        self.catch_up();
    }

    /// Kills all servers, and checks that both waiting calls and new calls return. Restart the servers to continue.
    ///
    /// At `leader`, calls race with `kill` in both orders. Some calls stall until `kill` has returned. Other calls run
    /// while `kill` is stalled, which happens once it has released a lock `skipped_unlocks + 1` times.
    pub(super) fn kill_all(&self, leader: usize, skipped_unlocks: u64) {
        self.allow_giving_up(SECOND);
        for server in 0..self.count() {
            // A killed Raft may stop sending messages or reply arbitrarily, so isolate it and relax the timing checks.
            (0..server).for_each(|peer| self.join(server, peer, false));
            self.allow_delays(server, 3 * call_timeout());
        }
        for skipped_unlocks in 0..SUBMIT_UNLOCKS {
            self.stall_thread(leader, SUBMIT_THREAD, skipped_unlocks, 10 * THREAD_START_MAX);
            self.start_calls(leader, 1);
            thread::sleep(THREAD_START_MAX);
        }
        self.stall_thread(leader, KILL_THREAD, skipped_unlocks, 3 * THREAD_START_MAX);
        for server in 0..self.count() {
            let cluster = self.clone();
            self.node(server).spawn(KILL_THREAD, move || {
                // A report about threads that are still running after `kill` cites this event.
                let now = narrate_as("kill", || format!("the test calls `kill` on S{server}"), Vec::new);
                cluster.state.lock().note_kill(server, now);
                cluster.rsm_of(server).kill();
            });
        }
        // Each unused stall from above can still catch one new call, so start more calls than there are stalls.
        thread::sleep(THREAD_START_MAX);
        self.start_calls(leader, SUBMIT_UNLOCKS + 1);
        thread::sleep(50 * MS);
        (0..self.count()).for_each(|server| self.start_calls(server, 1));
        self.finish_calls("its server was killed");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restarted_server_does_not_count_as_killed() {
        let mut state = State::default();
        (0..2).for_each(|server| state.note_kill(server, SECOND));
        state.note_start(0, Weak::new());
        assert_eq!(state.killed_at, [(1, SECOND)].into());
    }
}
