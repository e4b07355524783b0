//! Summarizes the safety violations found in each test and lab part, and describes them on the report card.
//!
//! Violating a Raft safety rule deducts a percentage of the part's points, and also caps the part's score if the
//! violation is shown to cause harm. Violating another lab's safety rule always caps the score.

use grading::check::{Class, Harm, Rule};
use grading::watch::Strictness;

use super::points::PartPoints;
use super::run_json::RunSummary;
use crate::run::{Job, PartSearch, TestCase};

/// The safety violations and harm found in the runs of one test.
#[derive(Debug, Default)]
pub(super) struct TestSafety {
    /// The lowest seed whose run violated a Raft safety rule and was continued.
    first_seed: Option<u64>,
    /// The number of runs that were continued after a violation.
    continued_runs: u64,
    /// The number of continued runs that passed, and therefore keep their points.
    pub(super) kept_runs: u64,
    /// True if the part's score must be capped, because a run caused harm or violated another lab's safety rule.
    is_limited: bool,
    /// True if a stored run has a violation but no continuation, so that only a new run can tell whether it is harmful.
    lacks_continuation: bool,
    /// The lowest seed whose run caused harm, and the kind of harm.
    harm: Option<(u64, Harm)>,
}

impl TestSafety {
    pub(super) fn note(&mut self, run: &RunSummary) {
        let harm = match &run.continuation {
            Some(continuation) => {
                self.first_seed = Some(self.first_seed.map_or(run.seed, |first| first.min(run.seed)));
                self.continued_runs += 1;
                self.kept_runs += u64::from(continuation.passed);
                self.is_limited |= continuation.limits_part;
                continuation.harm
            }
            None if needs_continuation(run) => {
                self.lacks_continuation = true;
                None
            }
            None => {
                self.is_limited |= run.class() == Some(Class::Safety);
                run.harm
            }
        };
        if let Some(harm) = harm.filter(|_| self.harm.is_none_or(|(seed, _)| run.seed < seed)) {
            self.harm = Some((run.seed, harm));
        }
    }
}

/// Returns true if `run` ended with a safety violation that does not itself show whether the score must be capped. The
/// oldest sweeps store no code, so none of their violations does.
fn needs_continuation(run: &RunSummary) -> bool {
    let is_of_raft = run.rule.as_deref().and_then(Rule::from_id).is_some_and(Rule::is_of_raft);
    run.class() == Some(Class::Safety) && run.harm.is_none() && (is_of_raft || run.finding.code.is_none())
}

/// The safety violations and harm found by a lab part's runs and by its harm search.
#[derive(Clone, Debug, Default)]
pub(super) struct PartSafety {
    /// The first run, ordered by test and seed, that violated a Raft safety rule and was continued.
    pub(super) first_violation: Option<Job>,
    pub(super) continued_runs: u64,
    pub(super) is_limited: bool,
    pub(super) lacks_continuation: bool,
    /// The first harm that was found, and the command-line arguments that select the harmful run.
    pub(super) harm: Option<(Harm, String)>,
    pub(super) search: Option<PartSearch>,
}

impl PartSafety {
    /// Adds the results of one test. Tests must be added in order, because the first violation and harm are kept.
    pub(super) fn add_test(&mut self, case: TestCase, test: &TestSafety) {
        let job = |seed| Job { case, seed, strictness: Strictness::Lenient };
        self.first_violation = self.first_violation.or(test.first_seed.map(job));
        self.continued_runs += test.continued_runs;
        self.is_limited |= test.is_limited;
        self.lacks_continuation |= test.lacks_continuation;
        if self.harm.is_none() {
            self.harm = test.harm.map(|(seed, harm)| (harm, job(seed).to_string()));
        }
    }

    /// Adds the result of a harm search in this part. Harm counts whichever search found it, but a search that found no
    /// harm counts only if it started from the part's first violation.
    pub(super) fn add_search(&mut self, search: &PartSearch) {
        let Some(first) = self.first_violation.filter(|_| !self.is_limited) else { return };
        if let Some(harm) = search.harm {
            self.is_limited = true;
            self.harm = Some((harm, search.harmful.clone().unwrap_or_default()));
            self.search = Some(search.clone());
        } else if search.from == first.to_string() && self.unsettled().is_some() {
            self.search = Some(search.clone());
        }
    }

    /// Returns the run from which a harm search must start, if the part's score still depends on a search.
    pub(super) fn unsettled(&self) -> Option<Job> {
        let is_settled = self.is_limited || self.search.as_ref().is_some_and(|search| search.is_complete);
        self.first_violation.filter(|_| !is_settled)
    }

    /// Returns the number of runs in which no harm was found, if the part has a violation but its score is not capped.
    pub(super) fn runs_without_harm(&self) -> Option<u64> {
        let searched = self.search.as_ref().map_or(0, |search| search.runs);
        (self.first_violation.is_some() && !self.is_limited).then_some(self.continued_runs + searched)
    }

    /// Returns the report card's line about the part's Raft safety violations. It describes the harm that they caused,
    /// or their penalty if no harm was found.
    pub(super) fn remark(&self, points: &PartPoints) -> Option<String> {
        self.first_violation?;
        let part = points.part.name;
        if let Some((harm, arguments)) = &self.harm {
            return Some(format!("{part}: {}: cargo lab run {arguments} --harm", harm.clause()));
        }
        let runs = match self.runs_without_harm()? {
            1 => "1 run".to_owned(),
            count => format!("{count} runs"),
        };
        let lost = points.lost_to_violations;
        Some(format!(
            "{part}: {}.{} points lost for safety violations; no harm was found in {runs}",
            lost / 10,
            lost % 10
        ))
    }
}
