//! How a test ends a run that has failed.

use std::sync::atomic::Ordering;

use labsim::time::Duration;

use super::Testbed;
use crate::check::{Code, Finding, ResourceUsage, Rule, Violation};
use crate::watch;

impl Testbed {
    /// Ends the run with a violation that the test has found.
    pub fn fail(&self, violation: Violation) -> ! {
        self.end(Finding::from(&violation))
    }

    /// Ends the run with `message` unless `holds`. For a claim that is no rule of Raft.
    pub fn check(&self, holds: bool, message: impl FnOnce() -> String) {
        self.require(holds, Code::ExpectationMissed, message);
    }

    /// Names the group through which the test gives a verdict.
    fn in_scope(&self, finding: Finding) -> Finding {
        Finding { group: finding.group.or_else(|| self.scope.clone()), ..finding }
    }

    /// Ends the run with a verdict of the test.
    pub(crate) fn end(&self, finding: Finding) -> ! {
        if self.artifacts().is_off_script.load(Ordering::Relaxed) {
            self.artifacts().is_excused.store(true, Ordering::Relaxed);
            watch::end_run_quietly(
                self.in_scope(finding),
                "the test ends here: what it expects needs a fault that this run leaves out",
            );
            unreachable!("the run is over")
        }
        self.end_in_any_case(finding)
    }

    /// Ends the run for a reason that holds whichever faults it had.
    pub(crate) fn end_in_any_case(&self, finding: Finding) -> ! {
        watch::end_run(self.in_scope(finding));
        unreachable!("the run is over")
    }

    /// Gives a warning of the test, which ends the run only if that is strict.
    pub(crate) fn report(&self, warning: Finding) {
        if let Err(denied) = self.findings().admit(self.in_scope(warning)) {
            self.end(denied);
        }
    }

    /// Ends the run if it used more of something than is allowed; the report card shows the most
    /// that any run used. `what` continues the sentence after a number.
    pub fn economy(&self, most: u64, allowed: u64, what: &str) {
        self.limit(Code::LimitExceeded, None, most, allowed, what);
    }

    /// Ends the run if more messages were sent since `begun` than are allowed: the report lists them. `what`
    /// continues the sentence after a number.
    pub fn economy_since(&self, begun: Duration, most: u64, allowed: u64, what: &str) {
        self.limit(Code::LimitExceeded, Some(begun), most, allowed, what);
    }

    /// Warns if a run exceeds a limit that the Go course's test does not have.
    pub(crate) fn soft_limit(&self, begun: Option<Duration>, most: u64, allowed: u64, what: &str) {
        self.limit(Code::SoftLimitExceeded, begun, most, allowed, what);
    }

    fn limit(&self, code: Code, begun: Option<Duration>, most: u64, allowed: u64, what: &str) {
        let spent = ResourceUsage { most, allowed, is_usual: false };
        self.artifacts().spent.lock().entry(what.to_owned()).or_insert(spent).merge(spent);
        if most > allowed {
            self.report(Finding {
                sent_since: begun,
                ..Finding::new(code).figure(what).actual(most).expected(allowed)
            });
        }
    }

    /// Ends the run unless `holds`. `message` is the condition that does not hold, and `rule` the
    /// id of the rule that is violated. For something that is only late, a Raft group has `fail_waiting`.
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
