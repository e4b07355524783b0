//! Runs a scenario. The director starts the coordinator, manages the workers, and waits for the job to finish.
//!
//! This module records two kinds of events. A `job` event lists the input file names (`inputs`) and the number of
//! reduce tasks (`reduces`). A `claim` event records that `done` returned true or that a worker returned `Ok`.

use std::sync::{Arc, OnceLock};

use labrpc::CallPhase;
use labsim::channel::{self, Receiver, Sender};
use labsim::node::Node;
use labsim::record::{self, Value};
use labsim::thread;
use labsim::time::Duration;
use mapreduce::Coordinator;
use testbed::{CodeDefinition, Finding, Group, Testbed};

use crate::codes::{DONE_TOO_EARLY, EXIT_TOO_EARLY, WORKER_FAILS};
use crate::faults::{PAUSE_MAX, Wake};
use crate::ledger::{Ledger, SharedLedger, Worker, WorkerState};
use crate::machine::{FAULTS_END, Machine, exit_fields};
use crate::network;
use crate::progress::PROGRESS_TIMEOUT;
use crate::scenario::{Goal, Requirement, Scenario};

/// How long the coordinator keeps serving requests after `done` has returned true.
const GRACE: Duration = Duration::from_secs(2);
/// The grace period for [`Requirement::CleanExit`]. It is long enough for even a worker that polls slowly to learn that
/// the job is done.
const LONG_GRACE: Duration = Duration::from_secs(15);
/// How often the test calls `done` and checks whether any worker needs to be started or resumed.
const TICK: Duration = Duration::from_millis(200);
/// The longest time that the test holds back a request or stalls a thread to provoke a race. The handout
/// states this limit.
const RACE_WINDOW: Duration = Duration::from_millis(50);
/// The time limit for a run. It is never reached, because one of the director's own timeouts expires first.
pub(crate) const RUN_TIME_MAX: Duration =
    FAULTS_END.saturating_add(PAUSE_MAX).saturating_add(PROGRESS_TIMEOUT.saturating_mul(3));

struct Director {
    coordinator: Group,
    ledger: SharedLedger,
}

/// Runs the student's coordinator and workers through a scenario.
pub(crate) fn play(testbed: &Testbed, mut scenario: Scenario) {
    let mut numbers = 1..;
    scenario.faults.iter_mut().for_each(|fault| fault.number(&mut numbers));
    let goal = scenario.goal;
    let grace = if scenario.requirement == Some(Requirement::CleanExit) { LONG_GRACE } else { GRACE };
    let director = Director::start(testbed, scenario);
    // These delays provoke races, but they also mask busy polling, so some runs omit them.
    if testbed.chance(0.75) {
        testbed.gather_requests(RACE_WINDOW);
        testbed.stall_after_unlocks(RACE_WINDOW);
    }
    director.wait_until(|ledger| ledger.done_at.is_some() || ledger.is_cut_short, Ledger::explain_endless_job);
    if goal < Goal::Exit {
        return;
    }

    // Give the workers time to learn that the job is done. Once the coordinator is gone, they must all exit.
    let stop = labsim::elapsed() + grace;
    director.wait_until(|_| labsim::elapsed() >= stop, |_| unreachable!("the grace is shorter than the patience"));
    let stopped_at = testbed::narrate_as("remark", || "The test stops the coordinator".to_owned(), exit_fields);
    director.coordinator.stop(0);
    let have_returned = |ledger: &Ledger| !ledger.workers.iter().any(Worker::is_alive);
    director.wait_until(have_returned, |ledger| ledger.explain_endless_worker(stopped_at));
    let warning = director.ledger.lock().check_unused_calls();
    warning.into_iter().for_each(testbed::report);
}

impl Director {
    fn start(testbed: &Testbed, scenario: Scenario) -> Self {
        let inputs = Vec::from_iter(scenario.workload.inputs.iter().map(|input| input.name.clone()));
        let reduces = scenario.workload.reduces;
        let polls_done = scenario.goal >= Goal::Done;
        let starts = scenario.starts.clone();
        record::emit_as(record::Class::Milestone, "job", || {
            vec![
                ("inputs", Value::List(inputs.iter().cloned().map(Value::from).collect())),
                ("reduces", reduces.into()),
            ]
        });

        let ledger = SharedLedger::new(Ledger::new(scenario).into());

        // Start the coordinator, along with a thread that polls `done` as the job's user would.
        let (poll_now, signals) = channel::bounded(1);
        poll_after_replies(testbed, Arc::clone(&ledger), poll_now.clone());
        let methods = Arc::new(OnceLock::new());
        let shared = Arc::clone(&ledger);
        let offered = Arc::clone(&methods);
        let coordinator = testbed.only_group(1, move |host| {
            let poll_now = Some(poll_now.clone());
            let files = Machine { ledger: Arc::clone(&shared), node: host.node(), worker: None, poll_now };
            let coordinator = Coordinator::new(inputs.clone(), reduces, Arc::new(files));
            let service = coordinator.service();
            offered.get_or_init(|| Vec::from_iter(service.names()));
            let ledger = Arc::clone(&shared);
            let signals = signals.clone();
            thread::spawn("done", move || run_owner(&coordinator, polls_done, &signals, &ledger));
            service
        });

        // Create only the worker nodes here. `wait_until` starts each worker at its scheduled time.
        for (number, until) in starts.into_iter().enumerate() {
            let worker = Worker::new(Node::new(format!("W{number}")), WorkerState::Down { until });
            ledger.lock().workers.push(worker);
        }
        network::install(testbed, &ledger, coordinator.node(0), methods.get().cloned().unwrap_or_default());
        Self { coordinator, ledger }
    }

    /// Keeps starting and resuming workers until `holds` returns true. If the wait lasts for [`PROGRESS_TIMEOUT`]
    /// without a new fault, fails the run with the finding that `explain` returns.
    fn wait_until(&self, holds: impl Fn(&Ledger) -> bool, explain: impl Fn(&Ledger) -> Finding) {
        let begun = labsim::elapsed();
        loop {
            let ledger = self.ledger.lock();
            if holds(&ledger) {
                return;
            }
            if labsim::elapsed() >= ledger.last_fault.unwrap_or_default().max(begun) + PROGRESS_TIMEOUT {
                let finding = explain(&ledger);
                drop(ledger);
                self.coordinator.end(finding);
            }
            let workers = ledger.workers.len();
            drop(ledger);
            (0..workers).for_each(|worker| self.start_or_resume(worker));
            record::quietly(|| thread::sleep(TICK));
        }
    }

    /// Starts or resumes a worker if its downtime or pause is over.
    fn start_or_resume(&self, number: usize) {
        let mut ledger = self.ledger.lock();
        let is_done = ledger.done_at.is_some();
        let worker = &mut ledger.workers[number];
        let node = worker.node;
        match &mut worker.state {
            WorkerState::Down { until } if *until <= labsim::elapsed() && !is_done => {
                *worker = Worker::new(node, WorkerState::Running);
                drop(ledger);
                if !node.is_up() {
                    node.restart();
                }
                let end = self.coordinator.network().end(node, self.coordinator.node(0));
                let machine =
                    Arc::new(Machine { ledger: Arc::clone(&self.ledger), node, worker: Some(number), poll_now: None });
                node.spawn("worker", move || run_worker(end, &machine, number));
            }
            WorkerState::Paused { until, pause } if *until <= labsim::elapsed() => {
                let crashes_others = pause.crashes_others && !is_done;
                worker.own_fault = pause.next.take().map(|next| *next);
                worker.state = WorkerState::Running;
                ledger.note_fault(number, true, || format!("W{number} wakes up"));
                let mut victims = Vec::new();
                for other in ledger.workers.iter_mut().filter(|other| crashes_others && other.node != node) {
                    other.state = WorkerState::Gone;
                    victims.push(other.node);
                }
                drop(ledger);
                victims.into_iter().for_each(Node::crash);
                node.resume();
            }
            // On OS threads, a worker may pause itself just after the director tried to resume it, so resume it again.
            WorkerState::Running if !labsim::is_simulated() => node.resume(),
            _ => {}
        }
    }
}

/// Triggers a call to `done` whenever the coordinator sends a reply, starting with the first call to reduce. Periodic
/// polling alone could miss a `done` that returns true only slightly too early.
fn poll_after_replies(testbed: &Testbed, ledger: SharedLedger, poll_now: Sender<()>) {
    testbed.network().observe(move |message| {
        if message.phase == CallPhase::ReplyLeaves && !ledger.lock().reduce_calls.is_empty() {
            let _ = poll_now.try_send(()); // One pending signal is enough.
        }
    });
}

/// Calls `done` until it returns true, and keeps the coordinator from being dropped until its node is stopped.
fn run_owner(coordinator: &Arc<Coordinator>, polls_done: bool, signals: &Receiver<()>, ledger: &SharedLedger) {
    if polls_done {
        while !coordinator.done() {
            let _ = record::quietly(|| signals.recv_timeout(TICK));
        }
        let at = record_and_check_claim(ledger, "`done` returns true", DONE_TOO_EARLY);
        let mut ledger = ledger.lock();
        ledger.done_at = Some(at);
        ledger.end_pauses(Wake::Done);
    }
    record::quietly(|| thread::sleep(RUN_TIME_MAX));
}

/// Runs the student's worker and checks its result. When the worker returns, its other threads are terminated, just as
/// they would be when a process exits.
fn run_worker(coordinator: labrpc::ClientEnd, machine: &Arc<Machine>, number: usize) {
    let result = mapreduce::worker(coordinator, Arc::clone(machine) as _, Arc::clone(machine) as _);
    match result.map_err(|error| error.to_string()) {
        Ok(()) => {
            record_and_check_claim(&machine.ledger, &format!("W{number} returns Ok"), EXIT_TOO_EARLY);
            machine.ledger.lock().workers[number].state = WorkerState::Gone;
        }
        Err(error) => {
            let finding = machine.ledger.lock().note_error(number, &error);
            let finding = finding.or_else(|| check_clean_exit(&machine.ledger.lock(), number));
            finding.into_iter().for_each(testbed::report);
        }
    }
    machine.node.crash();
}

/// Reports a worker that has just returned an error, if the job is done and the scenario requires `Ok`.
fn check_clean_exit(ledger: &Ledger, number: usize) -> Option<Finding> {
    let done_at = ledger.done_at.filter(|_| ledger.scenario.requirement == Some(Requirement::CleanExit))?;
    let message = format!("W{number} returned an error instead of `Ok` after the job was done");
    Some(WORKER_FAILS.finding(message).evidence([done_at, labsim::elapsed()]))
}

/// Records a claim that the job is done and reports any defect in the output. Returns the time of the claim.
fn record_and_check_claim(ledger: &SharedLedger, claim: &str, too_early: CodeDefinition) -> Duration {
    let at = testbed::narrate_as(
        "claim",
        || claim.to_owned(),
        || if too_early == EXIT_TOO_EARLY { exit_fields() } else { vec![("is_highlight", true.into())] },
    );
    let finding = ledger.lock().check_claim(claim, at, too_early);
    finding.into_iter().for_each(testbed::report);
    at
}
