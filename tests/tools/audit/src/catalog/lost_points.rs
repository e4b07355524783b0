//! Measures how many points a planted bug loses in grading, and checks that the loss matches its severity.
//!
//! A bug that violates safety must incur the penalty for a broken rule, and must lose half of its part's points if
//! grading finds harm. Grading treats every other bug as harmless, so this module runs the randomized adversary tests
//! many more times to look for a violation that grading missed.

use std::collections::BTreeSet;
use std::fmt;
use std::ops::ControlFlow;
use std::path::Path;
use std::process::Command;

use course_config::Weights;
use serde::{Deserialize, Serialize};

use super::detection_trial::sweep;
use ::tests::check::{Class, CodeDefinition};
use ::tests::suites::{self, LabTest};
use grading::watch::Strictness;

/// The number of extra adversary runs that search for a safety violation if grading found none.
const ADVERSARY_RUNS: u64 = 500;

/// The result of grading the solution with one bug planted in it: the points earned, and the most severe failures or
/// warnings. It also says whether extra runs found a safety violation that grading missed.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Harm {
    /// The most severe class among the findings from grading, or `None` if there were no findings.
    class: Option<Class>,
    /// The codes of the findings in that class.
    codes: BTreeSet<CodeDefinition>,
    points: f64,
    of: u64,
    /// True if the part's score was capped, either for harm or for a violation that is capped even without harm.
    is_limited: bool,
    /// The number of runs that grading spent searching for harm, if it searched.
    search_runs: Option<u64>,
    /// The number of simulator operations that grading spent searching for harm.
    search_steps: Option<u64>,
    /// The number of extra adversary runs that were executed after grading.
    adversary_runs: u64,
    /// The safety violation that an extra run found although grading had found none, with its test and seed.
    refuted_by: Option<String>,
}

/// A line of `lab run --json`.
#[derive(Deserialize)]
#[serde(untagged)]
enum Line {
    Summary { parts: Vec<PartLine> },
    Run { code: Option<CodeDefinition>, warnings: Vec<WarningLine> },
}

#[derive(Deserialize)]
struct WarningLine {
    code: CodeDefinition,
}

#[derive(Deserialize)]
struct PartLine {
    points: f64,
    of: u64,
    limited: bool,
    search: Option<runner::run::PartSearch>,
}

/// Grades `tests` with the `lab` binary `program`, which was built in the workspace `root`. Returns the points of their
/// part, and the codes of all findings.
fn grade(
    program: &Path,
    root: &Path,
    tests: &[&'static LabTest],
    first_seed: u64,
    workers: usize,
) -> Result<(PartLine, BTreeSet<CodeDefinition>), String> {
    let mut command = Command::new(program);
    command.current_dir(root).env_remove("LAB_STRICT").arg("run").args(tests.iter().map(|test| test.name));
    command.args(["--json", &format!("--seeds={first_seed}.."), &format!("--jobs={workers}")]);
    let output = command.output().map_err(|error| format!("cannot start {}: {error}", program.display()))?;
    let mut codes = BTreeSet::new();
    for line in String::from_utf8_lossy(&output.stdout).lines() {
        match serde_json::from_str(line).map_err(|_| format!("expected a run or a summary, found: {line}"))? {
            Line::Run { code, warnings } => codes.extend(warnings.iter().map(|warning| warning.code).chain(code)),
            Line::Summary { mut parts } => return Ok((parts.pop().ok_or("no tests were run")?, codes)),
        }
    }
    Err(format!("`lab run` did not print a summary: {}", String::from_utf8_lossy(&output.stderr)))
}

impl Harm {
    /// Grades the `lab` binary `program`, which was built with a planted bug in the workspace `root`, with `tests` and the
    /// seeds from `first_seed` on. If grading finds no safety violation, extra runs of the adversary tests search for one.
    pub fn of(
        program: &Path,
        root: &Path,
        tests: &[&'static LabTest],
        first_seed: u64,
        workers: usize,
    ) -> Result<Self, String> {
        let (part, mut codes) = grade(program, root, tests, first_seed, workers)?;
        let class = codes.iter().map(|code| code.class()).min();
        codes.retain(|code| Some(code.class()) == class);
        let mut harm = Self {
            class,
            codes,
            points: part.points,
            of: part.of,
            is_limited: part.limited,
            search_runs: part.search.as_ref().map(|search| search.runs),
            search_steps: part.search.as_ref().map(|search| search.steps),
            ..Self::default()
        };
        if class != Some(Class::Safety) {
            let runs = adversary_runs(tests[0].part.name, first_seed + super::block_seeds(tests));
            sweep(program, workers, runs, Strictness::Lenient, |run| {
                harm.adversary_runs += 1;
                let violation = run.finding().filter(|finding| finding.class() == Class::Safety);
                harm.refuted_by = violation.map(|finding| format!("{} in {}", finding.definition(), run.job));
                if violation.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            })?;
        }
        Ok(harm)
    }

    /// Returns true if grading has found a safety violation.
    pub fn has_safety_violation(&self) -> bool {
        self.class == Some(Class::Safety)
    }

    /// Returns whether the score matches the bug's severity. A safety violation must incur the penalty for violations,
    /// and a capped part must not exceed its cap. If grading found no safety violation, the extra adversary runs must
    /// not have found one either.
    pub fn holds(&self) -> bool {
        let Weights { safety_cap_percent, violations_percent, .. } = Weights::default();
        let percent_max = if self.is_limited { safety_cap_percent } else { 100.0 - violations_percent };
        match self.class {
            Some(Class::Safety) => 100.0 * self.points <= percent_max * self.of as f64,
            _ => self.refuted_by.is_none(),
        }
    }
}

/// Lists the extra adversary runs for a bug in `part`. For parts before 2D, every second run uses the 2D adversary,
/// because the bug may violate safety only once logs, crashes and snapshots are involved.
fn adversary_runs(part: &str, first_seed: u64) -> Vec<(&'static LabTest, u64)> {
    let tests =
        [part, part.max("2d")].map(|part| suites::find(&format!("adversary_{part}")).expect("each part has one"));
    (0..ADVERSARY_RUNS).map(|nth| (tests[nth as usize % 2], first_seed + nth)).collect()
}

impl fmt::Display for Harm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let codes: Vec<_> = self.codes.iter().map(|code| code.name()).collect();
        let class = self.class.map_or("nothing", Class::name);
        write!(f, "{:.1} of {} points; {class}: {}", self.points, self.of, codes.join(", "))?;
        if self.class == Some(Class::Safety) {
            f.write_str(if self.is_limited { "; score capped" } else { "; no harm" })?;
        }
        if let Some(runs) = self.search_runs {
            write!(f, " after a search of {runs} runs")?;
        }
        match &self.refuted_by {
            Some(violation) => write!(f, "; BUT ADDITIONAL RUNS FOUND {violation}"),
            None if self.adversary_runs > 0 => {
                write!(f, "; no safety violation in {} additional runs", self.adversary_runs)
            }
            None if self.holds() => Ok(()),
            None => f.write_str("; SCORE TOO HIGH"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_class_holds_by_its_points_or_by_further_runs() {
        let unsafe_with = |points| Harm { class: Some(Class::Safety), points, of: 30, ..Harm::default() };
        assert!(unsafe_with(25.5).holds() && !unsafe_with(25.6).holds());
        let harmful_with = |points| Harm { is_limited: true, ..unsafe_with(points) };
        assert!(harmful_with(15.0).holds() && !harmful_with(15.1).holds());
        let harmless = Harm { class: Some(Class::Warning), points: 29.4, of: 30, ..Harm::default() };
        assert!(harmless.holds() && !Harm { refuted_by: Some("two-leaders".into()), ..harmless }.holds());
    }

    #[test]
    fn a_bug_of_an_early_part_also_meets_crashes_and_snapshots() {
        let tests = |part| BTreeSet::from_iter(adversary_runs(part, 40).iter().map(|(test, _)| test.name));
        assert_eq!(Vec::from_iter(tests("2a")), ["adversary_2a", "adversary_2d"]);
        assert_eq!(Vec::from_iter(tests("3a")), ["adversary_3a"]);
        assert_eq!(adversary_runs("2e", 40).len() as u64, ADVERSARY_RUNS);
    }
}
