//! Continues a failing run after its safety violation to determine the penalty.
//!
//! A run normally ends as soon as it violates a Raft safety rule, and that violation is what the report shows. For
//! scoring, the run is repeated and allowed to continue until harm occurs or the test ends. The two runs are identical
//! up to the violation.

use grading::check::{Class, Code, CodeDefinition, Finding, Harm};
use grading::watch::Strictness;
use serde::{Deserialize, Serialize};

use super::harm_search::harm_of;
use super::job::Job;
use super::result::Run;

/// How a run ends when it continues after violating a Raft safety rule.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Continuation {
    /// True if the continued run passes, in which case the run keeps its share of the test's points.
    pub passed: bool,
    /// The code of the finding that fails the continued run.
    pub code: Option<String>,
    /// The harm that occurs in the continued run.
    pub harm: Option<Harm>,
    /// The code of a later violation that came close to the harm, if the first violation did not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) harm_from: Option<String>,
    /// True if the part's score must be capped, because the continued run causes harm or violates a safety rule that is
    /// not one of Raft's, such as a lab 4 rule.
    pub limits_part: bool,
    /// True if the continued run hangs or crashes, and has to be aborted.
    #[serde(skip)]
    pub(crate) was_stopped: bool,
}

impl Continuation {
    /// Returns true if a run can continue after `finding`, which may turn out to be harmless. It is either a violation
    /// of a safety rule of Raft that is not itself harm, or a step's expectation that depends only on a view.
    pub(crate) fn can_follow(finding: &Finding) -> bool {
        Harm::is_needed_for(finding) || finding.code == Code::ExpectationMissed && finding.rests_on_view
    }

    /// Returns the job that continues where `run` ended, if its finding [allows that](Self::can_follow).
    pub(crate) fn job_after(run: &Run) -> Option<Job> {
        run.finding().is_some_and(Self::can_follow).then_some(Job { strictness: Strictness::UntilHarm, ..run.job })
    }

    /// Adds the result of `continued` to the failing run that it continues. The score depends on both runs, so if
    /// `continued` has no verdict, `failing` loses its verdict too.
    pub(crate) fn attach(failing: &mut Run, continued: Run) {
        failing.stats.cpu += continued.stats.cpu;
        if continued.is_unknown() {
            *failing = Run { job: failing.job, ..continued };
        } else {
            failing.continuation = Some(Self::of(failing, &continued));
        }
    }

    /// Evaluates `continued`, the run that continued after the violation that ended `failing`.
    fn of(failing: &Run, continued: &Run) -> Self {
        let end = continued.finding();
        // If the process died, the continued run's violations were lost, so use the violation from `failing`.
        let after_violation = || {
            Harm::after(failing.finding()?, end?).filter(|_| continued.process.has_died() && !continued.is_cut_short())
        };
        let harm = harm_of(continued).or_else(after_violation);
        let mut findings = continued.warnings.iter().chain(end);
        let breaks_other_rule = findings.any(|finding| {
            finding.class() == Class::Safety && !Harm::is_needed_for(finding) && Harm::of(finding).is_none()
        });
        let is_fatal = |code: CodeDefinition| match failing.job.strictness {
            Strictness::Strict => code.class() == Class::Warning,
            other => other.fatal_code() == Some(code),
        };
        let has_fatal_warning = continued.warnings.iter().any(|warning| is_fatal(warning.definition()));
        // Find the first violation that came close to harm. A later one may follow from the first, or be a second bug.
        let mut violations = failing.finding().into_iter().chain(&continued.warnings);
        let cause = violations.find(|violation| Harm::is_near(violation)).map(Finding::definition);
        let cause = cause.filter(|cause| harm.is_some() && Some(*cause) != failing.finding().map(Finding::definition));
        Self {
            passed: end.is_none() && !breaks_other_rule && !has_fatal_warning,
            code: end.map(|end| end.definition().name().to_owned()),
            harm,
            harm_from: cause.map(|cause| cause.name().to_owned()),
            limits_part: harm.is_some() || breaks_other_rule,
            was_stopped: continued.had_to_be_stopped(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::{Outcome, ProcessState};

    /// Evaluates a continued run that has these `violations`, in order, and ends with the finding `end`.
    fn judged(violations: &[Code], end: Option<Code>) -> (bool, Option<Harm>, bool) {
        let failing = Run::sample("adversary_2b", 0, Some(Finding::new(violations[0])));
        assert!(Continuation::job_after(&failing).is_some());
        let warnings = violations.iter().copied().map(Finding::new).collect();
        let continued = Run { warnings, ..Run::sample("adversary_2b", 0, end.map(Finding::new)) };
        let Continuation { passed, harm, limits_part, .. } = Continuation::of(&failing, &continued);
        (passed, harm, limits_part)
    }

    #[test]
    fn a_run_keeps_its_share_if_it_passes_and_limits_its_part_if_it_shows_harm() {
        use Code::*;
        assert_eq!(judged(&[GapAccepted], None), (true, None, false));
        assert_eq!(judged(&[GapAccepted], Some(NoProgress)), (false, None, false));
        assert_eq!(judged(&[GapAccepted], Some(CommandsAppliedDiffer)), (false, Some(Harm::ReplacedCommand), true));
        assert_eq!(judged(&[GapAccepted], Some(MinorityAnswers)), (false, Some(Harm::WrongAnswer), true));
        assert_eq!(judged(&[GapAccepted, FrozenShardServed], None), (false, None, true));
    }

    #[test]
    fn a_panic_or_a_hang_is_harm_only_after_a_violation_that_needs_no_view() {
        use Code::*;
        let stopped = (false, Some(Harm::StoppedServer), true);
        assert_eq!(judged(&[GapAccepted], Some(Panic)), (false, None, false));
        assert_eq!(judged(&[EntriesSentDiffer], Some(Panic)), stopped);
        assert_eq!(judged(&[GapAccepted, EntriesSentDiffer], Some(Deadlock)), stopped);
        assert_eq!(judged(&[EntriesSentDiffer], Some(NoLeader)), (false, None, false));
    }

    #[test]
    fn a_panic_in_the_checks_of_any_lab_is_no_harm() {
        let harm = |place: &str| {
            let mut panic = Finding::new(Code::Panic);
            panic.place = Some(place.to_owned());
            Harm::after(&Finding::new(Code::EntriesSentDiffer), &panic)
        };
        assert_eq!(harm("tests/suites/shards/checks/src/driver.rs:7:1"), None);
        assert_eq!(harm("raft/src/tests/helpers.rs:7:1"), Some(Harm::StoppedServer));
    }

    #[test]
    fn only_a_raft_violation_is_continued() {
        for code in [Code::NoProgress, Code::NotLinearizable, Code::TwoHolders, Code::TwoConfigurations] {
            assert!(Continuation::job_after(&Run::sample("count_2b", 0, Some(Finding::new(code)))).is_none(), "{code}");
        }
    }

    #[test]
    fn a_panic_is_not_harm_after_a_violation_that_has_damaged_no_state() {
        let harm = |code| Harm::after(&Finding::new(code).seen_from_outside(true), &Finding::new(Code::Panic));
        for code in [Code::TermNotSaved, Code::VoteNotSaved, Code::SecondVote, Code::CommitOfOldTerm] {
            assert_eq!(harm(code), None, "{code}");
        }
        assert_eq!(harm(Code::TooFewVotes), Some(Harm::StoppedServer));
    }

    /// Returns a failing run whose continuation's process died with `outcome`.
    fn continued_until(outcome: Outcome) -> Run {
        let mut failing = Run::sample("adversary_2b", 0, Some(Finding::new(Code::AcceptsInPastTerm)));
        let continued = Run { outcome, process: ProcessState::Died { runs_before: 0 }, ..failing.clone() };
        Continuation::attach(&mut failing, continued);
        failing
    }

    #[test]
    fn a_machine_limit_is_never_harm() {
        assert_eq!(judged(&[Code::AcceptsInPastTerm], Some(Code::MachineLimit)), (false, None, false));
        let harm = |code| continued_until(Finding::new(code).into()).continuation.unwrap().harm;
        assert_eq!(
            [Code::MachineLimit, Code::ThreadStuck, Code::Panic].map(harm),
            [None, None, Some(Harm::StoppedServer)]
        );
    }

    #[test]
    fn a_starved_continuation_is_a_machine_fault() {
        assert!(continued_until(Outcome::Unknown("it had no processor".to_owned())).is_unknown());
    }
}
