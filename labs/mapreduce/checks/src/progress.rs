//! Explains why a job makes no progress: a worker returns an error, `done` stays false, or a worker never returns.

use labsim::time::Duration;
use testbed::Finding;

use crate::codes::{JOB_NEVER_ENDS, READ_TOO_EARLY, UNUSABLE_FILE, WORKER_FAILS, WORKER_NEVER_RETURNS};
use crate::ledger::{Incident, Ledger, Worker, WorkerError, WorkerState};
use crate::machine::{REPLACEMENT_DELAY, exit_fields};
use crate::scenario::Goal;

/// How long the job may take after the last fault, and how long a worker may outlive the coordinator.
pub(crate) const PROGRESS_TIMEOUT: Duration = Duration::from_secs(120);
/// The maximum length of a worker's error message in a report, in characters.
const ERROR_CHARS_MAX: usize = 120;

impl Ledger {
    /// Records a worker's error and treats it as a crash. Returns a finding if the job is unfinished and the test has
    /// not injected any fault that could explain the error.
    pub(crate) fn note_error(&mut self, number: usize, error: &str) -> Option<Finding> {
        let error = String::from_iter(error.lines().next().unwrap_or_default().chars().take(ERROR_CHARS_MAX));
        let text = format!("W{number} returned the error \"{error}\"");
        let at = testbed::narrate_as("remark", || text.clone(), exit_fields);
        let worker = &mut self.workers[number];
        worker.state = WorkerState::Down { until: at + REPLACEMENT_DELAY };

        // If the worker's last action was a read, that read probably caused the error.
        let read = worker.reads.last().filter(|read| read.evidence.last() == worker.active_at.as_ref());
        let follows_read = read.is_some_and(|read| read.is_missing || read.input.is_some());
        let misses_file = read.is_some_and(|read| read.is_missing && !read.was_removed);
        let mut evidence = read.map_or_else(Vec::new, |read| read.evidence.clone());
        evidence.extend(worker.active_at.into_iter().chain([at]));
        // A missing file suggests that a reduce task started too early, but only once some input has been read. Until
        // then, the worker may just have used the wrong name for an input file.
        let inputs = &self.scenario.workload.inputs;
        let has_found_input = inputs.iter().filter_map(|input| self.files.get(&input.name)).any(|file| file.is_read);
        let unmapped = (0..inputs.len()).find(|input| misses_file && has_found_input && !self.mapped.contains(input));
        let error = WorkerError { text, at, follows_read, unmapped, evidence };

        // An error is acceptable after a fault, or once the output is complete.
        if self.last_fault.is_some() || self.find_defect().is_none() {
            self.incidents.push(Incident { at, follows_operation: false, is_pause_or_wake: false });
            self.errors.push(error);
            return None;
        }
        self.explain_early_read(&error).or_else(|| {
            let message = format!("{}, although the test had injected no faults", error.text);
            Some(WORKER_FAILS.finding(message).evidence(error.evidence))
        })
    }

    fn explain_early_read(&self, error: &WorkerError) -> Option<Finding> {
        let input = error.unmapped?;
        let name = &self.scenario.workload.inputs[input].name;
        let finding = READ_TOO_EARLY.finding(format!("{} before any call to map({name:?}) had returned", error.text));
        Some(finding.evidence(self.with_incidents(self.maps_of(input).max().into_iter().chain(error.evidence.clone()))))
    }

    pub(crate) fn explain_endless_job(&self) -> Finding {
        let missed = match self.scenario.goal {
            Goal::Reply => "no worker received a reply",
            Goal::MapCall => "no worker called map",
            Goal::Done | Goal::Exit => "`done` did not return true",
        };
        let since = if self.last_fault.is_some() { "the last fault" } else { "the start" };
        let mut message = format!("{missed} within {} s of {since}", PROGRESS_TIMEOUT.as_secs());
        let mut evidence = Vec::new();
        let mut notes = Vec::new();

        // Errors after the last fault are the best clue. If there are none, show what each worker did last.
        let errors = Vec::from_iter(self.errors.iter().filter(|error| Some(error.at) > self.last_fault));
        if let Some(first) = errors.first() {
            if let Some(finding) = self.explain_early_read(first) {
                return finding.notes(vec![message]).by_omission();
            }
            evidence.extend(&first.evidence);
            if errors.len() > 1 && errors.iter().all(|error| error.follows_read) {
                let repeats = format!(
                    "{} after a read, and {} more workers also failed after a read",
                    first.text,
                    errors.len() - 1
                );
                return UNUSABLE_FILE
                    .finding(repeats)
                    .evidence(self.with_incidents(evidence))
                    .notes(vec![message])
                    .by_omission();
            }
            notes.push(format!("worker errors since {since}: {}; the first: {}", errors.len(), first.text));
        } else {
            evidence.extend(self.workers.iter().filter_map(|worker| worker.active_at));
            evidence.extend(self.incidents.last().map(|incident| incident.at));
        }

        // Distinguish an unfinished job from a finished one that `done` fails to report.
        match self.find_defect() {
            _ if self.scenario.goal < Goal::Done => {}
            Some(defect) => notes.push(defect.message),
            None => message += ", although the output contains every key",
        }
        JOB_NEVER_ENDS.finding(message).evidence(self.with_incidents(evidence)).notes(notes).by_omission()
    }

    pub(crate) fn explain_endless_worker(&self, stopped_at: Duration) -> Finding {
        let number = self.workers.iter().position(Worker::is_alive).expect("the director waits for a worker");
        let message =
            format!("W{number} was still running {} s after the coordinator was stopped", PROGRESS_TIMEOUT.as_secs());
        let evidence = self.with_incidents(
            self.done_at.into_iter().chain(self.workers[number].active_at).chain([stopped_at, labsim::elapsed()]),
        );
        WORKER_NEVER_RETURNS.finding(message).evidence(evidence).waited_since(stopped_at)
    }
}
