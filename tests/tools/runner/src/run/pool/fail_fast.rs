//! Skips the remaining seeds of a test that keeps hanging.
//!
//! It takes several seconds to confirm that a run is spinning or blocked, and a test that hangs with one seed usually
//! hangs with all of them. After three consecutive runs have been aborted, the test's remaining seeds are therefore
//! skipped and counted as failures. If `lab grade` has set a deadline, any runs that have not finished by then also
//! count as failures.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use grading::check::{Code, Finding, Kind};

use crate::run::{Job, Mode, Run};

/// The number of aborted runs in a row after which the remaining seeds of a test are skipped.
const STOPPED_MAX: u32 = 3;

/// How long an aborted run must have lasted to count as a hang. Time spent waiting for a CPU is not included, so that a
/// busy machine does not cause seeds to be skipped.
const WASTED_TIME_MIN: Duration = Duration::from_secs(1);

/// Counts the runs that had to be stopped, to skip a test that keeps hanging.
#[derive(Debug, Default)]
pub struct FailFast {
    is_disabled: bool,
    /// For each test, the number of consecutive runs that were aborted, ending with its latest run.
    streaks: BTreeMap<String, u32>,
    /// The tests that hung so often that their remaining seeds are skipped. Each has the kind of its last failure, and
    /// whether the user has been told of the skipping.
    given_up: BTreeMap<String, (Kind, bool)>,
    /// When the sweep has to end.
    pub(crate) deadline: Option<Instant>,
}

impl FailFast {
    pub(in crate::run) fn disabled() -> Self {
        Self { is_disabled: true, ..Self::default() }
    }

    /// Updates the count of consecutive hangs with a run's result. A run without a verdict is ignored.
    pub(super) fn learn(&mut self, run: &Run) {
        if !self.is_disabled && !run.is_unknown() {
            self.learn_of(&run.job.case.to_string(), run.kind().filter(|_| run.had_to_be_stopped()));
        }
    }

    /// Updates the count of consecutive hangs for `test`. `stopped` is the kind of failure if the run hung. Otherwise
    /// it is `None`, which resets the count.
    pub(crate) fn learn_of(&mut self, test: &str, stopped: Option<Kind>) {
        let before = self.streaks.remove(test).unwrap_or(0);
        match stopped {
            Some(kind) if before + 1 == STOPPED_MAX => _ = self.given_up.insert(test.to_owned(), (kind, false)),
            Some(_) => _ = self.streaks.insert(test.to_owned(), before + 1),
            None => {}
        }
    }

    pub(super) fn has_given_up(&self, job: Job) -> bool {
        self.given_up.contains_key(&job.case.to_string()) || self.is_past_deadline()
    }

    fn is_past_deadline(&self) -> bool {
        self.deadline.is_some_and(|deadline| deadline <= Instant::now())
    }

    /// Returns a failed result in place of running `job`, if its test is being skipped.
    pub(super) fn skipped_run(&mut self, job: Job, mode: Mode) -> Option<Run> {
        if self.is_past_deadline() {
            let mut finding =
                Finding::quoting(Code::NotTried, "not tried: the grader had already reached its time limit");
            finding.figure = Some("deadline".to_owned());
            return Some(Run::new(job, finding.into()));
        }
        let (kind, is_announced) = self.given_up.get_mut(&job.case.to_string())?;
        let message = format!("not tried: the previous {STOPPED_MAX} seeds had to be stopped");
        let remark = format!("{message}; the remaining seeds are also skipped and count as failed");
        let mut finding = Finding::quoting(Code::NotTried, message);
        finding.kind = *kind;
        let mut run = Run::new(job, finding.into());
        run.stats.is_real = mode == Mode::Real;
        run.remarks.extend((!std::mem::replace(is_announced, true)).then_some(remark));
        Some(run)
    }
}

impl Run {
    /// True if the run or its continuation had to be aborted, and had used at least `WASTED_TIME_MIN` by then, or
    /// if the run was cut short.
    pub(crate) fn had_to_be_stopped(&self) -> bool {
        let was_stopped = self.process.is_thread_abandoned() || self.process.has_died() || self.depends_on_machine();
        let was_stopped_later = self.continuation.as_ref().is_some_and(|continuation| continuation.was_stopped);
        was_stopped && self.stats.usable >= WASTED_TIME_MIN || was_stopped_later || self.was_stopped_early()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::ProcessState;

    /// Builds a run result that passes (`.`), fails (`f`), is aborted (`s`), or is aborted quickly (`q`).
    fn run(letter: char) -> Run {
        let mut run = Run::sample("reelection_2a", 0, (letter != '.').then(|| Finding::new(Code::ThreadStuck)));
        run.process = ProcessState::new(matches!(letter, 's' | 'q'), false);
        run.stats.usable = if letter == 'q' { WASTED_TIME_MIN / 2 } else { WASTED_TIME_MIN };
        run
    }

    #[test]
    fn a_test_is_given_up_after_three_stopped_runs_in_a_row() {
        for (runs, expected) in [("ssss", 3), ("..sss...", 5), ("ss.ss.ss.", 9), ("ffffff", 6), ("qqqqqq", 6)] {
            let mut fail_fast = FailFast::default();
            let is_tried = |run: &Run| (!fail_fast.has_given_up(run.job)).then(|| fail_fast.learn(run)).is_some();
            assert_eq!(runs.chars().map(run).take_while(is_tried).count(), expected, "{runs}");
        }
    }

    #[test]
    fn runs_of_other_tests_do_not_break_a_row() {
        let mut fail_fast = FailFast::default();
        for _ in 0..STOPPED_MAX {
            fail_fast.learn(&run('s'));
            fail_fast.learn_of("backup_2b", None);
        }
        assert!(fail_fast.has_given_up(run('.').job));
    }

    #[test]
    fn skipped_runs_fail_and_are_announced_once() {
        let mut fail_fast = FailFast::default();
        (0..3).for_each(|_| fail_fast.learn_of("reelection_2a", Some(Kind::Limit)));
        let mut skipped = |test| fail_fast.skipped_run(Run::sample(test, 3, None).job, Mode::Simulated);
        let runs = ["reelection_2a", "reelection_2a", "backup_2b"].map(&mut skipped);
        let results = runs.map(|run| run.map(|run| (run.kind(), run.remarks.len())));
        assert_eq!(results, [Some((Some(Kind::Limit), 1)), Some((Some(Kind::Limit), 0)), None]);
    }
}
