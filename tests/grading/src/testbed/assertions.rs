//! Provides the assertions and resource limits with which a test fails a run.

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

    /// Ends the run with `message` unless `holds` is true. Use it for a condition that is not a rule of Raft.
    pub fn check(&self, holds: bool, message: impl FnOnce() -> String) {
        self.require(holds, Code::ExpectationMissed, message);
    }

    /// Sets the finding's server group to the one that this handle belongs to, unless the finding names a group
    /// already.
    fn in_scope(&self, finding: Finding) -> Finding {
        Finding { group: finding.group.or_else(|| self.scope.clone()), ..finding }
    }

    /// Ends the run because one of the test's own checks has failed. This does not count as a failure if a fault that
    /// the test relies on was removed to minimise the run.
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

    /// Fails the run, even if some of the test's faults were removed to minimise it. The finding must hold without
    /// them.
    pub(crate) fn end_in_any_case(&self, finding: Finding) -> ! {
        watch::end_run(self.in_scope(finding));
        unreachable!("the run is over")
    }

    /// Reports a problem that the test has found, and ends the run. A mere warning ends it only in strict mode.
    pub(crate) fn report(&self, warning: Finding) {
        if let Err(denied) = self.findings().admit(self.in_scope(warning)) {
            self.end(denied);
        }
    }

    /// Ends the run if the use of a resource, `most`, exceeds the limit `allowed`. `what` names the resource, and
    /// follows the number in the message. The report card shows the most that any run used.
    pub fn economy(&self, most: u64, allowed: u64, what: &str) {
        self.limit(Code::LimitExceeded, None, most, allowed, what);
    }

    /// Ends the run if the network traffic since the time `begun` exceeds the limit `allowed`. `most` is the measured
    /// amount, and `what` is the unit that follows it in the message. The report lists the messages.
    pub fn economy_since(&self, begun: Duration, most: u64, allowed: u64, what: &str) {
        self.limit(Code::LimitExceeded, Some(begun), most, allowed, what);
    }

    /// Warns if the use of a resource, `most`, exceeds `allowed`. It is for limits that the Go course's test does not
    /// have.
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

    /// Asserts a rule of Raft: unless `holds` is true, it ends the run as a violation of the rule with the id `rule`.
    /// `message` says what is wrong. For something that is only late, a Raft group has `fail_waiting`.
    pub fn expect(&self, holds: bool, rule: &'static str, message: impl FnOnce() -> String) {
        if !holds {
            let rule = Rule::from_id(rule).unwrap_or_else(|| panic!("{rule} is no id of a rule"));
            self.end(Finding::quoting(Code::ExpectationMissed, message()).rule(rule));
        }
    }

    /// Asserts that `holds` is true, and otherwise ends the run with this code and message.
    pub(crate) fn require(&self, holds: bool, code: Code, message: impl FnOnce() -> String) {
        if !holds {
            self.end(Finding::quoting(code, message()));
        }
    }
}
