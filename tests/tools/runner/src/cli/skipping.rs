//! Decides whether a student may skip a failing step or test in `lab watch`, and which other runs the skip applies to.
//!
//! Raft safety violations are inferred, often from the state that the student's own code publishes (its *view*), so
//! they can be false alarms. The student may therefore skip a violation if a search finds no harm. The same violation
//! usually occurs in most runs, so a skip applies to its finding code in all of the part's steps, or in all of its
//! graded tests. Those runs continue after the violation, and any other failure is still reported.
//!
//! A failed expectation in a handout step can also be skipped, but only if it depends solely on the view.

use grading::suites::Registry;
use guide::memory::{Scope, SkippedViolation};
use guide::message::RunName;

use crate::run::{Continuation, HarmSearch, HarmSearcher, Job, Pool, Report, Run};

/// A harm search for a handout step gets the part's budget divided by this number, because it tries only that step.
const STEP_BUDGET_DIVISOR: u64 = 10;

/// The response to a student's request to skip a failing run.
pub(super) enum Answer {
    /// No harm was found in this many runs.
    Granted(SkippedViolation, u64),
    /// The failure cannot be skipped. The string explains why.
    Rejected(String),
}

fn scope_of(job: Job) -> Scope {
    if job.case.test.handout_step().is_some() { Scope::Steps } else { Scope::Tests }
}

/// Returns the skipped violation that matches the failure of `run`. `list` holds the skips for the run's part.
pub(super) fn covering<'a>(list: &'a [SkippedViolation], run: &Run) -> Option<&'a SkippedViolation> {
    let finding = run.finding().filter(|finding| Continuation::can_follow(finding))?;
    list.iter().find(|entry| entry.code == finding.definition().name() && entry.scope == scope_of(run.job))
}

/// Returns the name of the run, if the student may ask to skip its failure.
pub(super) fn offer(list: &[SkippedViolation], report: &Report) -> Option<RunName> {
    let Report { run, saved, .. } = report;
    let is_skippable = run.finding().is_some_and(Continuation::can_follow) && covering(list, run).is_none();
    (is_skippable && saved.is_none()).then(|| name_of(run.job))
}

pub(super) fn name_of(job: Job) -> RunName {
    RunName { test: job.case.to_string(), seed: job.seed }
}

/// Searches for harm caused by the violation in `failing`. `budget` is the search budget for a whole part, and
/// `on_progress` receives a percentage.
///
/// # Errors
///
/// If no worker process starts.
pub(super) fn examine(
    failing: &Run,
    pool: &mut Pool,
    registry: &Registry,
    budget: u64,
    on_progress: &dyn Fn(u64),
) -> Result<Answer, String> {
    let Some(finding) = failing.finding().filter(|finding| Continuation::can_follow(finding)) else {
        return Ok(Answer::Rejected("Nothing was skipped: that run no longer violates a safety rule.".to_owned()));
    };
    let scope = scope_of(failing.job);
    let budget = if scope == Scope::Steps { budget / STEP_BUDGET_DIVISOR } else { budget };
    let on_progress = |search: &HarmSearch| on_progress((search.steps / (budget / 100).max(1)).min(100));
    let search = HarmSearcher::new(pool, registry, budget, &on_progress).search_part(failing.job, None)?;
    let code = finding.definition().name().to_owned();
    Ok(match search.harm {
        Some(harm) => Answer::Rejected(format!(
            "Cannot skip `{code}` because it causes harm: {}. Run `cargo lab run {} --harm` to see how.",
            harm.clause(),
            search.harmful.unwrap_or(search.from)
        )),
        None => Answer::Granted(SkippedViolation { code, scope, run: name_of(failing.job) }, search.runs),
    })
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, Finding};

    use super::*;

    fn failing(test: &str, code: Code) -> Report {
        Run::sample(test, 7, Some(Finding::new(code))).into()
    }

    #[test]
    fn only_a_broken_rule_without_harm_is_offered_and_only_once() {
        let run =
            offer(&[], &failing("backup_2b", Code::GapAccepted)).expect("a violation without harm can be skipped");
        assert_eq!((&*run.test, run.seed), ("backup_2b", 7));
        for code in [Code::CommandsAppliedDiffer, Code::Panic, Code::NoProgress, Code::TwoHolders] {
            assert_eq!(offer(&[], &failing("backup_2b", code)), None, "{code}");
        }
        let list = [SkippedViolation { code: Code::GapAccepted.name().to_owned(), scope: Scope::Tests, run }];
        assert!(covering(&list, &failing("rejoin_2b", Code::GapAccepted).run).is_some());
        assert_eq!(offer(&list, &failing("rejoin_2b", Code::GapAccepted)), None);
        assert!(offer(&list, &failing("rejoin_2b", Code::ConflictKept)).is_some());
        assert!(offer(&list, &failing("step_old_term_2b", Code::GapAccepted)).is_some());
    }

    #[test]
    fn a_missed_expectation_can_be_skipped_only_if_it_depends_on_a_view() {
        let step = "step_asks_for_votes_2a";
        let mut finding = Finding::new(Code::ExpectationMissed);
        finding.rests_on_view = true;
        let in_view = Report::from(Run::sample(step, 7, Some(finding)));
        let in_messages = failing(step, Code::ExpectationMissed);
        assert_eq!(offer(&[], &in_messages), None);
        assert!(Continuation::job_after(&in_view.run).is_some());

        let run = offer(&[], &in_view).expect("the bug may be in the view");
        let list = [SkippedViolation { code: Code::ExpectationMissed.name().to_owned(), scope: Scope::Steps, run }];
        assert!(covering(&list, &in_view.run).is_some());
        assert!(covering(&list, &in_messages.run).is_none());
    }
}
