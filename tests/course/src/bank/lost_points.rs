//! Measures how many points a planted bug loses in grading, and checks that the loss matches its severity.
//!
//! A bug with a safety violation has to lose half of its part's points. The tests treat any other bug as harmless, so
//! the randomized adversary tests get many more runs to refute that.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::ControlFlow;
use std::path::Path;

use serde::Serialize;

use super::detection_trial::{in_order, setting};
use ::tests::check::{Class, Code};
use ::tests::report::{Card, RunSummary};
use ::tests::run::{Job, Jobs, Run, supervise_runs};
use ::tests::suites::{self, LabTest, Registry, Scoring, Weights};
use ::tests::watch::Strictness;

/// How many extra runs of the random-fault tests search for a safety violation, if grading a planted bug found none.
const ADVERSARY_RUNS: u64 = 500;

/// The result of grading the solution with one bug planted in it: the points earned, and the most severe failures or
/// warnings. It also says whether extra runs found a safety violation that grading missed.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Harm {
    /// The highest severity, such as safety violation or warning, among the findings from grading the solution with the
    /// planted bug. `None` if there were no findings.
    class: Option<Class>,
    /// The codes of the most severe findings (failures or warnings) from grading the solution with the planted bug.
    codes: BTreeSet<Code>,
    points: f64,
    of: u64,
    /// The number of extra runs of the random-fault tests that searched for a safety violation after grading.
    adversary_runs: u64,
    /// The safety violation that an extra run found although grading had found none, with its test and seed.
    refuted_by: Option<String>,
}

impl Harm {
    /// Grades the `lab` binary `program`, which has a planted bug, with `tests` and the seeds from `first_seed` on. If
    /// grading finds no safety violation, extra runs of the random-fault (adversary) tests search for one.
    pub fn of(program: &Path, tests: &[&'static LabTest], first_seed: u64, workers: usize) -> Result<Self, String> {
        let run_all = |jobs: Jobs, each: &mut dyn FnMut(Run) -> ControlFlow<()>| {
            supervise_runs(&jobs, &setting(program, workers), Strictness::Lenient, |_, _| {}, each)
        };
        let (mut card, mut codes) = (Card::default(), BTreeSet::new());
        run_all(in_order(tests, first_seed).collect(), &mut |run| {
            card.count(&RunSummary::of(&run));
            codes.extend(run.finding.iter().chain(&run.warnings).map(|finding| finding.code));
            ControlFlow::Continue(())
        })?;
        let class = codes.iter().map(|code| code.class()).min();
        codes.retain(|code| Some(code.class()) == class);
        let part =
            card.points(&Registry::labs(), Scoring::ByHarm(Weights::default())).pop().ok_or("no run was made")?;
        let mut harm = Self { class, codes, points: part.tenths as f64 / 10.0, of: part.of, ..Self::default() };
        if class != Some(Class::Safety) {
            run_all(adversary_jobs(part.part.name, first_seed + super::block_seeds(tests)), &mut |run| {
                harm.adversary_runs += 1;
                let violation = run.finding.as_ref().filter(|finding| finding.class() == Class::Safety);
                harm.refuted_by = violation.map(|finding| format!("{} in {}", finding.code, run.result.arguments()));
                if violation.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
        }
        Ok(harm)
    }

    /// Returns whether grading treated the planted bug as severely as it deserves. If grading found a safety violation,
    /// the points must not exceed the cap for such violations. If it found none, the extra adversary runs made
    /// afterwards must have found none either.
    pub fn holds(&self) -> bool {
        match self.class {
            Some(Class::Safety) => 100.0 * self.points <= Weights::default().safety_cap_percent * self.of as f64,
            _ => self.refuted_by.is_none(),
        }
    }
}

/// Lists the extra adversary runs (test and seed) that search for a safety violation caused by a planted bug of the lab
/// part `part`. For parts before 2D, every second run uses the adversary of 2D, since the bug may do harm only with
/// logs, crashes and snapshots.
fn adversary_jobs(part: &str, first_seed: u64) -> Jobs {
    let tests =
        [part, part.max("2d")].map(|part| suites::find(&format!("adversary_{part}")).expect("each part has one"));
    (0..ADVERSARY_RUNS).map(|nth| Job { test: tests[nth as usize % 2], seed: first_seed + nth }).collect()
}

impl fmt::Display for Harm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let codes: Vec<_> = self.codes.iter().map(|code| code.name()).collect();
        let class = self.class.map_or("nothing", Class::name);
        write!(f, "{:.1} of {} points; {class}: {}", self.points, self.of, codes.join(", "))?;
        match &self.refuted_by {
            Some(violation) => write!(f, "; BUT FURTHER RUNS FIND {violation}"),
            None if self.adversary_runs > 0 => {
                write!(f, "; no safety violation in {} further runs", self.adversary_runs)
            }
            None if self.holds() => Ok(()),
            None => f.write_str("; MORE THAN HALF"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_class_holds_by_its_points_or_by_further_runs() {
        let unsafe_with = |points| Harm { class: Some(Class::Safety), points, of: 30, ..Harm::default() };
        assert!(unsafe_with(15.0).holds() && !unsafe_with(15.1).holds());
        let harmless = Harm { class: Some(Class::Warning), points: 29.4, of: 30, ..Harm::default() };
        assert!(harmless.holds() && !Harm { refuted_by: Some("two-leaders".into()), ..harmless }.holds());
    }

    #[test]
    fn a_mistake_of_an_early_part_also_meets_crashes_and_snapshots() {
        let tests = |part| BTreeSet::from_iter(adversary_jobs(part, 40).iter().map(|job| job.test.name));
        assert_eq!(Vec::from_iter(tests("2a")), ["adversary_2a", "adversary_2d"]);
        assert_eq!(Vec::from_iter(tests("3a")), ["adversary_3a"]);
        assert_eq!(adversary_jobs("2e", 40).len(), ADVERSARY_RUNS);
    }
}
