//! When the remaining runs of a test are not worth their time.
//!
//! A run that spins or blocks costs some seconds until that is certain, and a test that does so
//! under one seed mostly does so under all. So after three runs in a row that had to be stopped,
//! the remaining seeds are not tried, and count as failed.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::run::{Job, Mode, Run, RunResult};
use grading::check::{Code, Finding, Kind};
use grading::watch::Strictness;

/// After this number of runs in a row that had to be stopped, a test is given up.
const STOPPED_MAX: u32 = 3;

/// A run that cost less than this does not count: perhaps it ended its process. Only time that it could use is counted,
/// or a busy machine would decide which seeds are tried.
const LOSS_MIN: Duration = Duration::from_secs(1);

/// The time that the runs so far have cost for nothing.
#[derive(Debug, Default)]
pub struct FailFast {
    /// The test whose turn it is, and how many of its latest runs in a row had to be stopped.
    in_a_row: Option<(&'static str, u32)>,
    /// Tests that were given up, with the kind of their last failure, and whether a notice was given.
    given_up: BTreeMap<&'static str, (Kind, bool)>,
}

impl FailFast {
    /// Takes in the result whose turn it is, after which its test may be given up.
    pub(super) fn learn(&mut self, result: &RunResult) {
        let kind = result.broken.as_ref().map(|broken| broken.kind);
        self.learn_of(result.test.name, kind.filter(|_| had_to_be_stopped(result)));
    }

    /// The same for a run that is only known from a record: how it failed, if it had to be stopped.
    pub fn learn_of(&mut self, test: &'static str, stopped: Option<Kind>) {
        let before = self.in_a_row.filter(|(last, _)| *last == test).map_or(0, |(_, count)| count);
        match stopped {
            Some(kind) if before + 1 == STOPPED_MAX => _ = self.given_up.insert(test, (kind, false)),
            Some(_) => self.in_a_row = Some((test, before + 1)),
            None => self.in_a_row = None,
        }
    }

    /// True if the runs of that test are not to be made.
    pub(super) fn has_given_up(&self, job: Job) -> bool {
        self.given_up.contains_key(job.test.name)
    }

    /// The result of a run that is not made, if its test was given up.
    pub(super) fn instead_of(&mut self, job: Job, mode: Mode, strictness: Strictness) -> Option<Run> {
        let (kind, is_told) = self.given_up.get_mut(job.test.name)?;
        let message = format!("not tried: {STOPPED_MAX} seeds in a row had to be stopped before");
        let notice = format!("{message}; neither are the seeds after it, which count as failed");
        let mut finding = Finding::quoting(Code::NotTried, message);
        finding.kind = *kind;
        let mut run = Run::empty(job, mode, strictness).with_finding(Some(finding));
        run.result.warnings.extend((!std::mem::replace(is_told, true)).then_some(notice));
        Some(run)
    }
}

/// The run had no end of its own, and that was not found at once.
pub fn had_to_be_stopped(result: &RunResult) -> bool {
    (result.abandoned || result.by_machine || result.died.is_some()) && result.usable >= LOSS_MIN
}

#[cfg(test)]
mod tests {
    use super::*;
    use grading::check::Violation;
    use grading::suites;

    /// The verdicts on the seeds of a test, `s` for a run that had to be stopped: how many are
    /// tried?
    fn tried(runs: &str) -> usize {
        let mut patience = FailFast::default();
        let test = suites::all().next().expect("there are tests");
        runs.bytes()
            .zip(0..)
            .take_while(|(run, seed)| {
                let job = Job { test, seed: *seed };
                if patience.instead_of(job, Mode::Simulated, Strictness::Lenient).is_some() {
                    return false;
                }
                let broken = Violation::unnamed(Kind::Stuck, "no end".to_owned());
                patience.learn(&RunResult {
                    broken: (*run != b'.').then_some(broken),
                    abandoned: matches!(run, b's' | b'q'),
                    usable: if *run == b'q' { LOSS_MIN / 2 } else { LOSS_MIN },
                    wall: 2 * LOSS_MIN,
                    ..Run::empty(job, Mode::Simulated, Strictness::Lenient).result
                });
                true
            })
            .count()
    }

    #[test]
    fn a_test_is_given_up_after_three_in_a_row() {
        assert_eq!(tried("ssss"), 3);
        assert_eq!(tried("..sss..."), 5);
        assert_eq!(tried("ss.ss.ss."), 9, "some of its seeds come to an end");
        assert_eq!(tried("ffffff"), 6, "they failed by themselves");
        assert_eq!(tried("qqqqqq"), 6, "that was cheap");
    }

    #[test]
    fn what_is_not_tried_has_failed_and_is_said_once() {
        let mut patience = FailFast::default();
        let mut tests = suites::all();
        let (test, other) = (tests.next().expect("a test"), tests.next().expect("another"));
        for seed in 0..3 {
            let broken = Some(Violation::unnamed(Kind::Limit, "too slow".to_owned()));
            let job = Job { test, seed };
            patience.learn(&RunResult {
                broken,
                by_machine: true,
                usable: LOSS_MIN,
                ..Run::empty(job, Mode::Simulated, Strictness::Lenient).result
            });
        }
        let mut instead = |test, seed| {
            patience.instead_of(Job { test, seed }, Mode::Simulated, Strictness::Lenient).map(|run| run.result)
        };
        let first = instead(test, 3).expect("it was given up");
        assert_eq!(first.broken.map(|broken| broken.kind), Some(Kind::Limit));
        assert_eq!(first.warnings.len(), 1);
        assert_eq!(instead(test, 4).map(|second| second.warnings.len()), Some(0));
        assert!(instead(other, 0).is_none(), "that is another test");
    }
}
