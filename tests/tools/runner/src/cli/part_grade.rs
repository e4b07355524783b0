//! Works out a part's points and warnings for `watch` and `next`, from new runs or from an earlier `lab run`.

use grading::check::CodeDefinition;
use grading::suites::{LabTest, Registry};
use grading::watch::Strictness;
use guide::memory::Grade;

use super::run::digest;
use super::sweep_record::{RunSet, SweepStore};
use crate::report::{Card, PartPoints, RunSummary, Verdict, WarningLine};
use crate::run::SeedRange;

/// The runs of one part that have been counted so far.
#[derive(Default)]
pub(super) struct Tally {
    card: Card,
    /// One warning for each code. A warning with a source location is preferred.
    warnings: Vec<WarningLine>,
}

impl Tally {
    pub(super) fn count(&mut self, run: &RunSummary) {
        self.card.count(run);
        for warning in &run.warnings {
            match self.warnings.iter_mut().find(|known| known.finding.code == warning.finding.code) {
                Some(known) if known.finding.place.is_none() && warning.finding.place.is_some() => {
                    known.clone_from(warning);
                }
                Some(_) => {}
                None => self.warnings.push(warning.clone()),
            }
        }
    }

    pub(super) fn grade(&self, registry: &Registry) -> Grade {
        let points = self.card.points(registry).first().map(PartPoints::score);
        Grade { points: points.unwrap_or_default(), warnings: self.warnings.iter().map(warning_line).collect() }
    }
}

/// Returns the result of the part that has these `tests`, if an earlier `lab run` of the same sources and strictness has
/// passed the seeds that grading uses, within the usual limits.
pub(super) fn of_earlier_sweep(tests: &[&LabTest], strictness: Strictness, registry: &Registry) -> Option<Grade> {
    tests.first()?;
    let mut wanted = RunSet::default();
    for test in tests {
        wanted.add(test.name, SeedRange { first: 0, end: test.seeds() });
    }
    let sources = digest(registry);
    let mut gradings = SweepStore::here().ok()?.results_of(&wanted, &sources, strictness);
    gradings.find_map(|runs| {
        let mut tally = Tally::default();
        runs.iter().for_each(|run| tally.count(run));
        let have_passed = runs.iter().all(|run| run.verdict == Verdict::Pass && !run.unlimited);
        let is_complete = have_passed && runs.len() as u64 == wanted.len();
        is_complete.then(|| tally.grade(registry))
    })
}

/// Formats a warning with its location and rationale. It uses the full message, whose end often suggests the fix.
pub(super) fn warning_line(warning: &WarningLine) -> String {
    let code = warning.finding.code.as_deref().unwrap_or_default();
    let reason = CodeDefinition::find(code).map_or("", |definition| definition.reason());
    let place = warning.finding.place.as_ref().map_or(String::new(), |place| format!(" at {place}"));
    let guess = warning.finding.guess.as_ref().map_or(String::new(), |guess| format!(" Guess: {guess}."));
    format!("warning[{code}]{place}: {}. {reason}{guess}", warning.message)
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, Finding};

    use super::*;

    #[test]
    fn the_line_of_a_warning_has_its_fix_and_its_reason() {
        let mut warning = Finding::quoting(Code::CommandSentLate, "S2 has sent S0 nothing");
        warning.detail = ": send at once".to_owned();
        let line = warning_line(&WarningLine::of(&warning));
        assert!(
            line.contains("S0 nothing: send at once. ") && line.ends_with(Code::CommandSentLate.reason()),
            "{line}"
        );
    }
}
