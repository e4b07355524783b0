//! How a test ends a run that has failed.

use std::sync::atomic::Ordering;

use labsim::time::Duration;

use super::Lab;
use crate::check::{Code, Finding, ResourceUsage, Rule, Violation};
use crate::watch;

impl Lab {
    /// Ends the run.
    pub fn fail(&self, broken: Violation) -> ! {
        self.end(Finding::from(&broken))
    }

    /// Ends the run with a verdict of the test.
    pub(crate) fn end(&self, finding: Finding) -> ! {
        if self.shared.artifacts.is_off_script.load(Ordering::Relaxed) {
            self.shared.artifacts.is_excused.store(true, Ordering::Relaxed);
            watch::end_run_quietly(
                finding,
                "the test ends here: what it expects needs a fault that this run leaves out",
            );
            unreachable!("the run is over")
        }
        self.end_in_any_case(finding)
    }

    /// Ends the run for a reason that holds whichever faults it had.
    pub(super) fn end_in_any_case(&self, finding: Finding) -> ! {
        watch::end_run(finding);
        unreachable!("the run is over")
    }

    /// Gives a warning of the test, which ends the run only if that is strict.
    pub(crate) fn report(&self, warning: Finding) {
        if let Err(denied) = self.shared.findings.admit(warning) {
            self.end(denied);
        }
    }

    /// The servers that the test has not cut off.
    pub(crate) fn connected(&self) -> Vec<usize> {
        (0..self.count()).filter(|server| self.is_connected(*server)).collect()
    }

    /// Ends the run if it used more of something than is allowed; the report card shows the most
    /// that any run used. `what` continues the sentence after a number.
    pub fn economy(&self, most: u64, allowed: u64, what: &str) {
        self.limit(Code::LimitExceeded, None, most, allowed, what);
    }

    /// As [`economy`](Self::economy), for the messages that were sent since `begun`: the report lists
    /// them.
    pub fn economy_since(&self, begun: Duration, most: u64, allowed: u64, what: &str) {
        self.limit(Code::LimitExceeded, Some(begun), most, allowed, what);
    }

    /// As [`economy`](Self::economy), for a limit that the Go course's test does not have: more is a warning.
    pub(crate) fn soft_limit(&self, begun: Option<Duration>, most: u64, allowed: u64, what: &str) {
        self.limit(Code::SoftLimitExceeded, begun, most, allowed, what);
    }

    fn limit(&self, code: Code, begun: Option<Duration>, most: u64, allowed: u64, what: &str) {
        let spent = ResourceUsage { most, allowed, is_usual: false };
        self.shared.artifacts.spent.lock().entry(what.to_owned()).or_insert(spent).merge(spent);
        if most > allowed {
            self.report(Finding {
                sent_since: begun,
                ..Finding::new(code).figure(what).actual(most).expected(allowed)
            });
        }
    }

    /// Ends the run unless `holds`. `message` is the condition that does not hold, and `rule` the
    /// broken promise. For something that is only late, use [`fail_waiting`](Self::fail_waiting).
    pub fn expect(&self, holds: bool, rule: &'static str, message: impl FnOnce() -> String) {
        if !holds {
            let rule = Rule::from_id(rule).unwrap_or_else(|| panic!("{rule} is no id of a rule"));
            self.end(Finding::quoting(Code::ExpectationMissed, message()).rule(rule));
        }
    }

    /// Ends the run with a finding of this code unless `holds`.
    pub(crate) fn require(&self, holds: bool, code: Code, message: impl FnOnce() -> String) {
        if !holds {
            self.end(Finding::quoting(code, message()));
        }
    }
}
