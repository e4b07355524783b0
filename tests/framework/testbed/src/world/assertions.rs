//! Provides the assertions and resource limits that tests use to fail a run.

use std::panic::Location;
use std::sync::atomic::Ordering;

use labsim::time::Duration;

use super::Testbed;
use crate::check::{Code, Finding, ResourceUsage, RuleId, Violation};
use crate::finding_log;

impl Testbed {
    /// Ends the run with a violation that the test has found.
    pub fn fail(&self, violation: Violation) -> ! {
        self.end(violation.into())
    }

    /// Ends the run with `message` unless `holds` is true. Use it for a condition that is not a rule.
    #[track_caller]
    pub fn check(&self, holds: bool, message: impl FnOnce() -> String) {
        if !holds {
            self.end(unmet_expectation(message()));
        }
    }

    /// Attributes the finding to this handle's server group, unless the finding already names a group.
    fn in_scope(&self, mut finding: Finding) -> Finding {
        finding.group = finding.group.or_else(|| self.scope.clone());
        finding
    }

    /// Ends the run because an assertion of the test has failed. If shrinking has left out a fault that the test's
    /// assertions rely on, the run ends without counting as failed.
    pub fn end(&self, finding: Finding) -> ! {
        if self.log().is_off_script.load(Ordering::Relaxed) {
            self.log().is_excused.store(true, Ordering::Relaxed);
            finding_log::end_run_quietly(
                self.in_scope(finding),
                "the test stopped early, because its next check depends on a fault that this run omits",
            );
            unreachable!("the run is over")
        }
        self.end_in_any_case(finding)
    }

    /// Fails the run with `finding`, even if shrinking has left out some of the test's faults. Use it for a violation
    /// that is wrong with or without those faults, such as a history that is not linearizable.
    pub fn end_in_any_case(&self, finding: Finding) -> ! {
        finding_log::end_run(self.in_scope(finding));
        unreachable!("the run is over")
    }

    /// Handles a finding that the test itself has produced. A warning is stored and the run continues, unless strict
    /// mode makes it fatal. Any other finding ends the run.
    pub fn report(&self, warning: Finding) {
        if let Err(denied) = self.findings().admit(self.in_scope(warning)) {
            self.end(denied);
        }
    }

    /// Ends the run with a safety violation that the test has found, unless the run is set to continue until it finds
    /// harm.
    #[doc(hidden)]
    pub fn report_violation(&self, violation: Finding) {
        if self.log().is_off_script.load(Ordering::Relaxed) {
            self.end(violation);
        }
        self.report(violation);
    }

    /// Fails the run if `most`, the measured use of a resource, exceeds `allowed`. `what` is the label that follows the
    /// number in the message, such as `bytes in a snapshot`. The report card shows the peak over all runs.
    pub fn economy(&self, most: u64, allowed: u64, what: &str) {
        self.limit(Code::LimitExceeded, None, most, allowed, what);
    }

    /// Fails the run if `most`, the network traffic measured since the time `begun`, exceeds the limit `allowed`.
    /// `what` is its label, such as `calls in an idle second`, which the message prints after the number. The failure
    /// report lists the messages sent since `begun`.
    pub fn economy_since(&self, begun: Duration, most: u64, allowed: u64, what: &str) {
        self.limit(Code::LimitExceeded, Some(begun), most, allowed, what);
    }

    /// Warns if `most`, the measured use of a resource, exceeds `allowed`. Use it for limits that MIT's tests do
    /// not enforce. `what` labels the number in the warning. For a message count, `begun` is when counting started.
    #[doc(hidden)]
    pub fn soft_limit(&self, begun: Option<Duration>, most: u64, allowed: u64, what: &str) {
        self.limit(Code::SoftLimitExceeded, begun, most, allowed, what);
    }

    fn limit(&self, code: Code, begun: Option<Duration>, most: u64, allowed: u64, what: &str) {
        let usage = ResourceUsage { most, allowed, is_usual: false };
        self.log().usage.lock().entry(what.to_owned()).or_insert(usage).merge(usage);
        if most > allowed {
            let mut finding = Finding::new(code).figure(what).actual(most).expected(allowed);
            finding.sent_since = begun;
            self.report(finding);
        }
    }

    /// Asserts a rule: unless `holds` is true, it ends the run as a violation of the rule with the id `rule`.
    /// `message` says what is wrong.
    #[track_caller]
    pub fn expect(&self, holds: bool, rule: &'static str, message: impl FnOnce() -> String) {
        if !holds {
            let rule = RuleId::find(rule).unwrap_or_else(|| panic!("{rule} is not a known rule id"));
            let mut finding = unmet_expectation(message());
            finding.set_rule(Some(rule));
            self.end(finding);
        }
    }

    /// Asserts that `holds` is true, and otherwise ends the run with this code and message.
    #[doc(hidden)]
    pub fn require(&self, holds: bool, code: Code, message: impl FnOnce() -> String) {
        if !holds {
            self.end(Finding::quoting(code, message()));
        }
    }
}

/// Returns the finding for a failed assertion. It points to the assertion's line, unless the course provides the test.
#[track_caller]
fn unmet_expectation(message: String) -> Finding {
    Finding::quoting(Code::ExpectationMissed, message).place(Some(Location::caller()))
}
