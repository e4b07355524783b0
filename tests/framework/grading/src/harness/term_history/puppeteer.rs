//! Acts out a history one term at a time: elects the leader, makes the calls, and waits for replication.
//!
//! A call may time out after half a second, which is about as long as one election takes. Calls whose entries no other
//! server receives are therefore *postponed* until just before their leader learns of a later term. That leader is cut
//! off in the meantime, so the logs turn out the same. A Raft with check-quorum steps down before then, so once
//! that has happened, the rest of the run postpones no calls.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use labsim::decision::Kind;
use labsim::note;
use labsim::time::Duration;
use parking_lot::Mutex;
use raft_interface::Index;

use super::gate::Gate;
use super::interceptor::{Controls, Cue};
use super::logs::Logs;
use super::{PlannedTerm, TermHistory};
use crate::harness::{RaftGroup, for_declared_timeouts};
use crate::student::student;

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Enough time for a call to reach `Raft::start`, even if its threads start late.
const CALL_TIME: Duration = Duration::from_millis(25);
/// How long a whole history may take with the usual election timeouts, in milliseconds.
const HISTORY_MS_MAX: u64 = 8000;
/// How long a leader may take to send its log, in heartbeat intervals.
const REPLICATION_HEARTBEATS_MAX: u32 = 8;
/// The most calls that are made to provoke a snapshot.
const SNAPSHOT_CALLS_MAX: usize = 100;
/// How long threads may stall while the new leader's entries arrive. It is shorter than a call's timeout.
const STALL_TIME: Duration = Duration::from_millis(120);

struct Puppeteer<'a> {
    group: &'a RaftGroup,
    controls: Arc<Mutex<Controls>>,
    start_call: &'a mut dyn FnMut(&Cue<'_>),
    deadline: Duration,
    logs: Logs,
    /// The number of postponed calls for each server.
    postponed: Vec<usize>,
    /// False once a log may differ from the prediction in `logs`.
    is_exact: bool,
}

impl RaftGroup {
    /// Makes the servers act out `history`, and returns whether they followed it exactly.
    ///
    /// The group must be healed, with no calls in progress. `start_call` must start one call at the cue's server
    /// without waiting for it, and that call should add one log entry. Calls may still be waiting when this method
    /// returns, but all messages arrive again. If the run fails before its next round begins, the report describes the
    /// history.
    ///
    /// Not following a history is never a failure. For example, a leader may step down when it is cut off. This method
    /// gives up after eight seconds, scaled by [`for_declared_timeouts`].
    ///
    /// # Panics
    ///
    /// Panics if the history names a nonexistent server, or a leader whose log is too far behind to be elected.
    #[track_caller]
    pub fn act_out(&self, history: &TermHistory, start_call: &mut dyn FnMut(&Cue<'_>)) -> bool {
        if let Err(reason) = history.validate(self.count()) {
            panic!("no Raft can follow this history: {reason}");
        }
        self.note_fault(format!("{:.3}s a history of terms begins", labsim::elapsed().as_secs_f64()));
        let is_followed = Puppeteer::take_over(self, start_call).is_some_and(|puppeteer| puppeteer.perform(history));
        let outcome = if is_followed { "followed" } else { "did not follow" };
        note!("election", "the servers {outcome} the test's history of terms");
        self.note_fault(format!("{:.3}s the servers {outcome} a history of terms", labsim::elapsed().as_secs_f64()));
        is_followed
    }
}

impl<'a> Puppeteer<'a> {
    /// Waits until the servers agree on a leader, and starts to control the network.
    fn take_over(group: &'a RaftGroup, start_call: &'a mut dyn FnMut(&Cue<'_>)) -> Option<Self> {
        let deadline = labsim::elapsed() + Duration::from_millis(for_declared_timeouts(HISTORY_MS_MAX));
        let leader = loop {
            match undisputed_leader(group) {
                Some(leader) => break leader,
                None if labsim::elapsed() >= deadline => return None,
                None => group.run_for(POLL_INTERVAL),
            }
        };
        let servers = group.count();
        let controls = Controls::install(group, Gate::open_for(leader, servers));
        let logs = Logs::new(servers);
        Some(Self { group, controls, start_call, deadline, logs, postponed: vec![0; servers], is_exact: true })
    }

    fn perform(mut self, history: &TermHistory) -> bool {
        self.report("the test controlled the messages, with this plan:".to_owned());
        let is_complete = self.play_terms(history).is_some();
        (0..self.group.count()).for_each(|server| self.make_postponed_calls(server));
        Controls::remove(&self.controls, self.group);
        let is_followed = is_complete && self.is_exact;
        if !is_followed {
            self.report("the servers did not follow this plan exactly".to_owned());
        }
        is_followed
    }

    /// Acts out each term of `history`. Returns `None` as soon as a wait times out.
    fn play_terms(&mut self, history: &TermHistory) -> Option<()> {
        // The model assumes that all logs are equal at first.
        self.wait_for_replication(|gate| gate.is_stored(gate.progress.last_index))?;
        let common_index = self.last_index();
        let first_leader = self.controls.lock().gate.leader;

        for (position, planned) in history.terms.iter().enumerate() {
            let term = planned.counted_from(first_leader, self.group.count());
            if position == 0 && term.leader == first_leader {
                self.controls.lock().gate.receivers.clone_from(&term.receivers);
            } else {
                self.elect(&term)?;
            }
            let predicted = common_index + self.logs.of(term.leader).len() as Index;
            let has_no_op = self.last_index() == predicted + 1 && self.controls.lock().gate.progress.has_no_op;
            self.is_exact &= self.last_index() == predicted || has_no_op;
            self.describe(&term);
            self.lead(&term)?;
            self.logs.play(term.leader, usize::from(has_no_op) + term.calls, &term.receivers);
            if let Some(server) = term.restarted {
                self.make_postponed_calls(server);
                self.group.crash(server);
                self.group.restart(server);
            }
        }
        Some(())
    }

    /// Makes the leader of `term` win an election, and waits until the receivers follow it. Servers with postponed
    /// calls stay cut off, unless their votes are needed.
    fn elect(&mut self, term: &PlannedTerm) -> Option<()> {
        self.make_postponed_calls(term.leader);
        let (mut voters, cut_off): (Vec<_>, Vec<_>) =
            self.logs.voters(term.leader).partition(|voter| self.postponed[*voter] == 0);
        let missing_votes = (self.group.count() / 2).saturating_sub(voters.len());
        for voter in cut_off.into_iter().take(missing_votes) {
            self.make_postponed_calls(voter);
            voters.push(voter);
        }
        let receivers = term.receivers.iter().copied().filter(|server| self.postponed[*server] == 0).collect();

        self.release_all();
        self.controls.lock().gate.begin_election(term.leader, voters, receivers);
        self.wait_until(self.deadline, |gate| gate.is_stored(gate.progress.last_index))
    }

    /// Makes the calls of `term`, and waits until all of its receivers have stored their entries.
    fn lead(&mut self, term: &PlannedTerm) -> Option<()> {
        if term.receivers.is_empty() {
            self.postponed[term.leader] = term.calls;
            if self.group.shared.steps_down_when_cut_off.load(Ordering::Relaxed) {
                self.make_postponed_calls(term.leader);
            }
            return Some(());
        }
        let target = self.last_index() + term.calls as Index;
        let loss = || format!("the acknowledgments of {}'s entry {target} are lost", self.group.name_of(term.leader));
        if term.loses_acknowledgments && self.group.keeps_fault(loss) {
            self.controls.lock().gate.unacknowledged = Some(target);
            self.report(loss());
        }
        (0..term.calls).for_each(|_| self.call(term.leader));
        self.wait_for_replication(|gate| gate.is_stored(target))?;

        let cut_off = Vec::from_iter(term.receivers.iter().copied().filter(|server| self.postponed[*server] > 0));
        if !cut_off.is_empty() {
            self.depose(term, &cut_off)?;
        }
        self.wait_for_replication(|gate| gate.is_stored(target))
    }

    /// Makes the postponed calls of the former leaders in `cut_off`, and then lets the current leader's log reach them.
    fn depose(&mut self, term: &PlannedTerm, cut_off: &[usize]) -> Option<()> {
        let filling = || format!("{} takes more calls until it sends a snapshot", self.group.name_of(term.leader));
        if term.sends_snapshot && self.group.keeps(Kind::Operation, 0, filling) {
            self.report(filling());
            self.call_until_snapshot(term.leader, cut_off);
        }

        // Wait until a request to each former leader is held, so that the calls need not wait for the next heartbeat.
        self.controls.lock().gate.withheld = cut_off.to_vec();
        self.wait_for_replication(|gate| cut_off.iter().all(|server| gate.held.contains(server)))?;
        for server in cut_off {
            if term.stalls_calls {
                self.group.stall_random_threads(*server, STALL_TIME);
            }
            self.make_postponed_calls(*server);
        }
        self.controls.lock().gate.withheld.clear();
        self.controls.lock().gate.receivers.extend(cut_off);
        self.release_all();
        Some(())
    }

    fn call_until_snapshot(&mut self, leader: usize, lagging: &[usize]) {
        for _ in 0..SNAPSHOT_CALLS_MAX {
            if lagging.iter().all(|server| self.controls.lock().gate.progress.need_snapshot.contains(server)) {
                return;
            }
            (self.start_call)(&Cue { server: leader, is_filler: true, group: self.group, controls: &self.controls });
            self.group.run_for(CALL_TIME);
        }
    }

    fn make_postponed_calls(&mut self, server: usize) {
        let calls = std::mem::take(&mut self.postponed[server]);
        if calls > 0 {
            (0..calls).for_each(|_| self.call(server));
            self.group.run_for(CALL_TIME);
            if !self.group.status(server).is_some_and(|(_, leads)| leads) {
                self.is_exact = false;
                self.group.shared.steps_down_when_cut_off.store(true, Ordering::Relaxed);
                self.group.warn(
                    "a leader stepped down while it was cut off, as with check-quorum, so this test reaches fewer of \
                     the cases in which a waiting call's entry is replaced; this does not affect your score",
                );
            }
        }
    }

    fn call(&mut self, server: usize) {
        (self.start_call)(&Cue { server, is_filler: false, group: self.group, controls: &self.controls });
    }

    fn describe(&self, term: &PlannedTerm) {
        let leader = self.group.name_of(term.leader);
        let number = self.controls.lock().gate.progress.term;
        let calls = if term.calls == 1 { "1 call".to_owned() } else { format!("{} calls", term.calls) };
        let reached = match term.receivers.len() {
            0 => "no server".to_owned(),
            count if count + 1 == self.group.count() => "all servers".to_owned(),
            _ => format!("only {}", self.group.listed(term.receivers.iter().copied())),
        };
        self.report(format!("{leader} leads term {number}, takes {calls}, and replicates to {reached}"));
    }

    /// Adds `line` to the report of a later failure.
    fn report(&self, line: String) {
        self.group.findings().describe_round(line);
    }

    fn last_index(&self) -> Index {
        self.controls.lock().gate.progress.last_index
    }

    fn wait_for_replication(&self, is_done: impl Fn(&Gate) -> bool) -> Option<()> {
        let limit = student().heartbeat_interval().saturating_mul(REPLICATION_HEARTBEATS_MAX);
        self.wait_until(self.deadline.min(labsim::elapsed().saturating_add(limit)), is_done)
    }

    fn wait_until(&self, deadline: Duration, is_done: impl Fn(&Gate) -> bool) -> Option<()> {
        while !is_done(&self.controls.lock().gate) {
            if labsim::elapsed() >= deadline {
                return None;
            }
            self.group.run_for(POLL_INTERVAL);
            self.deliver_released();
        }
        Some(())
    }

    fn release_all(&self) {
        self.controls.lock().gate.release_all();
        self.deliver_released();
    }

    /// Delivers the requests that the gate has released. This can switch threads, so the observer must not do it.
    fn deliver_released(&self) {
        let leader = self.controls.lock().gate.leader;
        let released = self.controls.lock().gate.take_released();
        for server in released {
            self.group.change_link(leader, server, |link| link.held = false);
        }
    }
}

fn undisputed_leader(group: &RaftGroup) -> Option<usize> {
    let statuses: Vec<_> = (0..group.count()).map(|server| group.status(server)).collect::<Option<_>>()?;
    let leader = statuses.iter().position(|(_, leads)| *leads)?;
    statuses.iter().all(|(term, _)| *term == statuses[leader].0).then_some(leader)
}
