//! Builds a mutant in the scratch copy, and runs the graded tests on it until one fails.

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::time::Duration;

use grading::suites::{self, LabTest};
use grading::watch::Strictness;
use runner::run::{FailFast, Jobs, Limits, Outcome, Pool, Report, SeedRange, Setting, TestCase};
use starter::Files;

use super::diagnosis::Diagnosis;
use super::list::{Mutant, Verdict};
use super::listing::{Drawn, Listing};
use crate::catalog::{Edit, MeasuredReport, ScratchCopy, make_edits, substitute};
use crate::habits::Program;

/// The wall time after which a run counts as hanging. The longest run of an unchanged solution takes a few seconds.
const WALL_LIMIT: Duration = Duration::from_secs(20);
/// Cargo settings that speed up the rebuild for each mutant by omitting debug information.
const QUICK_BUILD: &[&str] = &[
    "profile.dev.package.raft.debug=false",
    "profile.dev.package.tests.debug=false",
    "profile.dev.package.tests.strip='debuginfo'",
];

/// Returns the tests that grade the mutants of `solution`. The swarm tests come last, so that few recorded results name
/// them and become outdated when the swarm generator changes.
fn graded_tests(solution: &Program) -> Vec<&'static LabTest> {
    let mut tests = Vec::from_iter(suites::all().filter(|test| solution.parts.contains(&test.part.name)));
    tests.sort_by_key(|test| test.generated_script(0).is_some());
    tests
}

/// Builds and grades mutants, one after the other.
#[derive(Debug)]
pub struct Grader {
    copy: ScratchCopy,
    seeds: u64,
    workers: usize,
    measures_reports: bool,
}

impl Grader {
    /// Creates a grader with `workers` processes. Each test uses as many seeds as in grading, but at most `seeds`.
    pub fn new(copy: ScratchCopy, seeds: Option<u64>, workers: usize) -> Self {
        Self {
            copy: copy.with_cargo_config(QUICK_BUILD),
            seeds: seeds.unwrap_or(u64::MAX),
            workers,
            measures_reports: true,
        }
    }

    /// Builds the mutants with debug information, as a student's code is built. A report needs it to read stacks.
    #[must_use]
    pub fn with_debug_information(self) -> Self {
        Self { copy: self.copy.with_cargo_config(&[]), ..self }
    }

    /// Sets whether the report of each failure is measured. That often takes longer than finding the failure.
    #[must_use]
    pub fn with_reports(self, measures_reports: bool) -> Self {
        Self { measures_reports, ..self }
    }

    /// Returns the verdict on `mutant` and a description of the result. The description names the run with the first
    /// failure, or with the first warning if none failed. For a survivor, it gives the number of runs. For a failure,
    /// this also returns the measured report, unless reports are turned off.
    pub fn grade(
        &self,
        solution: &Program,
        mutant: &Mutant,
    ) -> Result<(Verdict, String, Option<MeasuredReport>), String> {
        match self.build(solution, &mutant.edits)? {
            Some(lab) => self.run(&lab, solution, &mutant.edits),
            None => Ok((Verdict::DoesNotCompile, Verdict::DoesNotCompile.words().to_owned(), None)),
        }
    }

    /// Builds `solution` with `edits`, and returns its `lab` program. Returns `None` if the edits do not compile.
    fn build(&self, solution: &Program, edits: &[Edit]) -> Result<Option<PathBuf>, String> {
        match self.copy.build_changed(|files| stand_in(solution, edits, files)) {
            Err(error) if error.contains(&format!("--> {}/", solution.replaces)) => Ok(None),
            built => built.map(Some),
        }
    }

    /// Returns the report and the listing of a mutant's first failure, or else the description of its result.
    pub fn diagnose(
        &self,
        workspace: &Path,
        solution: &Program,
        edits: &[Edit],
    ) -> Result<Result<Diagnosis, String>, String> {
        let Some(lab) = self.build(solution, edits)? else {
            return Ok(Err(Verdict::DoesNotCompile.words().to_owned()));
        };
        let (verdict, result, _) = self.run(&lab, solution, edits)?;
        match result.split_once(" in ").filter(|_| verdict == Verdict::Fails) {
            Some((_, run)) => Diagnosis::of(&lab, run, (&self.copy.root(), workspace), (solution, &edits[0])).map(Ok),
            None => Ok(Err(result)),
        }
    }

    /// Lists the lines behind the failure of a mutant of `workspace`. Returns `None` if it no longer fails.
    pub fn list_lines(&self, workspace: &Path, drawn: Drawn<'_>) -> Result<Option<Listing>, String> {
        let solution = &drawn.list.solution;
        let lab = self.copy.build_changed(|files| stand_in(solution, &drawn.edits(), files))?;
        let list = |result: &str| match result.split_once(" in ") {
            Some((_, run)) => drawn.list(&lab, run, &self.copy.root(), workspace),
            None => Ok(None),
        };
        // Without a view, the recorded run may pass.
        match list(&drawn.list.result(drawn.mutant.number)?)? {
            None => list(&self.run(&lab, solution, &drawn.mutant.edits)?.1),
            listing => Ok(listing),
        }
    }

    fn run(
        &self,
        lab: &Path,
        solution: &Program,
        edits: &[Edit],
    ) -> Result<(Verdict, String, Option<MeasuredReport>), String> {
        let jobs = seed_by_seed(&graded_tests(solution), self.seeds);
        let limits = Limits { wall: WALL_LIMIT, ..Limits::default() };
        let mut pool = Pool::new(&Setting { program: Some(lab.to_owned()), limits, ..Setting::of(self.workers) });
        let mut result = Ok((Verdict::Survives, format!("{} {} runs", Verdict::Survives.words(), jobs.len())));
        let mut failed = None;
        let each = |Report { run, .. }: Report| {
            failed = run.finding().map(|_| run.job);
            let found = |verdict: Verdict, code| Ok((verdict, format!("{}: {code} in {}", verdict.words(), run.job)));
            match (&run.outcome, run.warnings.first()) {
                (Outcome::Failed(failure), _) => result = found(Verdict::Fails, failure.finding.definition()),
                (Outcome::Unknown(why), _) => result = Err(format!("{} has no verdict: {why}", run.job)),
                (_, Some(warning)) if matches!(result, Ok((Verdict::Survives, _))) => {
                    result = found(Verdict::Warned, warning.definition());
                }
                _ => {}
            }
            let should_continue = matches!(result, Ok((Verdict::Survives | Verdict::Warned, _)));
            if should_continue { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        };
        pool.sweep(&jobs, &mut FailFast::default(), |_, _| {}, each)?;
        let (verdict, words) = result?;
        let failed = failed.filter(|_| self.measures_reports);
        let report = failed.map(|job| self.copy.measure_report(lab, &job.to_string(), edits)).transpose()?;
        Ok((verdict, words, report))
    }
}

/// Applies `edits` to `solution`, and replaces the reference solution in `files` with the result. Dependent crates are
/// replaced by their smaller skeletons, because they are rebuilt for every mutant but never run.
pub fn stand_in(solution: &Program, edits: &[Edit], files: &mut Files) -> Result<(), String> {
    make_edits(files, edits)?;
    let mut replacements =
        std::collections::BTreeSet::from([(solution.folder.to_owned(), solution.replaces.to_owned())]);
    for part in &grading::suites::course().parts {
        let sources = format!("{}/src", part.package);
        if sources != solution.replaces && part.needs.iter().any(|needed| solution.parts.contains(&needed.as_str())) {
            replacements.insert((format!("{}/skeleton/src", part.package), sources));
        }
    }
    for (folder, replaced) in &replacements {
        substitute(files, folder, replaced);
    }
    Ok(())
}

/// Lists the runs that grading would execute, limited to seeds below `seeds`. All tests run one seed before any test
/// runs the next, because most mutants fail some test with every seed.
fn seed_by_seed(tests: &[&'static LabTest], seeds: u64) -> Jobs {
    let seeds = tests.iter().map(|test| test.seeds()).max().unwrap_or(0).min(seeds);
    let runs = (0..seeds).flat_map(|seed| {
        let tests = tests.iter().filter(move |test| seed < test.seeds());
        tests.map(move |test| (TestCase::whole(test), SeedRange::only(seed)))
    });
    Jobs::new(runs, Strictness::Lenient)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::catalog::Edit;

    #[test]
    fn a_mutant_gets_the_runs_of_a_graded_run_seed_by_seed() {
        let tests = graded_tests(Program::named("raft").unwrap());
        let jobs = seed_by_seed(&tests, u64::MAX);
        assert_eq!(jobs.len(), tests.iter().map(|test| test.seeds()).sum::<u64>());
        assert!(jobs.iter().is_sorted_by_key(|job| job.seed));
        assert_eq!(seed_by_seed(&tests, 2).len(), 2 * tests.len() as u64);
    }

    #[test]
    fn the_mutant_takes_the_place_of_the_solution() {
        let edits = Edit::parse("in tests/suites/raft/solutions/handout/lib.rs\nreplace <\nwith >", 1).unwrap();
        let mutant = Mutant { number: 1, title: String::new(), verdict: Verdict::Fails, harmless: None, edits };
        let sources = [
            ("tests/suites/raft/solutions/handout/lib.rs", "a < b"),
            ("raft/src/lib.rs", ""),
            ("raft/src/peer.rs", ""),
        ];
        let mut files: Files = sources.into_iter().map(|(path, text)| (path.into(), text.into())).collect();
        stand_in(Program::named("raft").unwrap(), &mutant.edits, &mut files).unwrap();
        files.retain(|path, _| path.starts_with("raft"));
        assert_eq!(Vec::from_iter(files), [("raft/src/lib.rs".into(), b"a > b".to_vec())]);
    }
}
