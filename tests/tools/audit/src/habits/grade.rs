//! Grades a student-like program with some of its habits (harmless code variations) switched on.
//!
//! The program is tested with `lab run`, just as a student would test it, so the points match those on a report card.
//!
//! `expected_grades.rs` checks the result.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::path::PathBuf;
use std::process::Command;

use plumbing::place::Place;
use serde::Deserialize;

use ::tests::check::CodeDefinition;
use course_config::Weights;

use crate::catalog::switch::VARIABLE;

/// Grades a student-like program by running the `lab` binary that was built from it. All habits are compiled into that
/// binary, and an environment variable selects those that are switched on.
#[derive(Clone, Debug)]
pub struct Grader {
    /// The path of the `lab` binary that was built with the program to grade.
    pub lab: PathBuf,
    /// The workspace that the program was built from.
    pub root: PathBuf,
    /// The number of test runs that execute in parallel.
    pub workers: usize,
}

/// The points, warnings and failures from grading a program.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Grade {
    /// The points that were earned.
    pub points: f64,
    /// The maximum number of points for the graded lab parts.
    pub of: f64,
    /// The distinct warnings and failures, each with the test and seed of the first run that had it.
    pub reports: BTreeMap<Report, String>,
    /// The failed tests by name, each with the seed and finding code of its first failed run.
    pub failures: BTreeMap<String, String>,
    /// The parts whose score was capped because of harm.
    pub limited: Vec<String>,
}

/// A warning or failure from a test run, identified by its code and the function that it points to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Report {
    /// The code that identifies the kind of warning or failure.
    pub code: CodeDefinition,
    /// The name of the function that contains the reported source line, if there is one.
    pub function: Option<String>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Line {
    Summary {
        points: f64,
        of: f64,
        parts: Vec<PartLine>,
    },
    Run {
        test: String,
        seed: String,
        #[serde(flatten)]
        end: Finding,
        warnings: Vec<Finding>,
    },
}

#[derive(Deserialize)]
struct PartLine {
    part: String,
    limited: bool,
}

/// A warning or failure in the JSON output of `lab run`. For a run that passed, `code` is `None`.
#[derive(Deserialize)]
struct Finding {
    code: Option<CodeDefinition>,
    place: Option<String>,
}

impl Grader {
    /// Grades the program with the named `habits` switched on, by running `lab run` on the lab parts or tests in
    /// `parts`. If `seeds` is `None`, it uses the usual seeds of grading.
    pub fn grade(&self, habits: &[&str], parts: &[&str], seeds: Option<Range<u64>>) -> Result<Grade, String> {
        // Use a tenth of the harm search budget, because there are many cases and few need to find rare harm.
        self.run(habits, parts, seeds, Weights::default().harm_search_steps / 10)
    }

    /// Grades the program with the course's usual seeds and the full harm search budget.
    pub(super) fn grade_fully(&self, habits: &[&str], parts: &[&str]) -> Result<Grade, String> {
        self.run(habits, parts, None, Weights::default().harm_search_steps)
    }

    /// Runs one test with the named `habits` switched on, and returns the seeds with which it passes.
    pub fn passing_seeds(&self, habits: &[&str], test: &str, seeds: Range<u64>) -> Result<Vec<String>, String> {
        let passing = |line| match line {
            Line::Run { seed, end: Finding { code: None, .. }, .. } => Some(seed),
            _ => None,
        };
        Ok(self.output(habits, &[test], Some(seeds), 0)?.into_iter().filter_map(passing).collect())
    }

    /// Runs `lab run --json` and parses its output. Fails if the output has no summary line.
    fn output(
        &self,
        habits: &[&str],
        parts: &[&str],
        seeds: Option<Range<u64>>,
        search_steps: u64,
    ) -> Result<Vec<Line>, String> {
        let mut command = Command::new(&self.lab);
        command.current_dir(&self.root).env(VARIABLE, habits.join(",")).env_remove("LAB_STRICT");
        command.arg("run").args(parts).args(["--json", "--no-shrink", "--jobs", &self.workers.to_string()]);
        command.arg(format!("--search-steps={search_steps}"));
        command.args(seeds.map(|seeds| format!("--seeds={seeds:?}")));
        let output = command.output().map_err(|error| format!("cannot start {}: {error}", self.lab.display()))?;

        let parse =
            |line| serde_json::from_str(line).map_err(|_| format!("expected a run or a summary, found: {line}"));
        let stdout = String::from_utf8_lossy(&output.stdout);
        let lines = stdout.lines().map(parse).collect::<Result<Vec<Line>, String>>()?;
        if !lines.iter().any(|line| matches!(line, Line::Summary { .. })) {
            return Err(format!("`lab run` did not print a summary: {}", String::from_utf8_lossy(&output.stderr)));
        }
        Ok(lines)
    }

    fn run(
        &self,
        habits: &[&str],
        parts: &[&str],
        seeds: Option<Range<u64>>,
        search_steps: u64,
    ) -> Result<Grade, String> {
        let (mut reports, mut failures, mut summary) = (BTreeMap::new(), BTreeMap::new(), None);
        for line in self.output(habits, parts, seeds, search_steps)? {
            match line {
                Line::Summary { points, of, parts } => summary = Some((points, of, parts)),
                Line::Run { test, seed, end, warnings } => {
                    if let Some(code) = end.code {
                        failures.entry(test.clone()).or_insert_with(|| format!("{test} --seed {seed}, with {code}"));
                    }
                    for Finding { code, place } in warnings.into_iter().chain([end]) {
                        let Some(code) = code else { continue };
                        let report = Report { code, function: place.and_then(|place| self.function_at(&place)) };
                        reports.entry(report).or_insert_with(|| format!("{test} --seed {seed}"));
                    }
                }
            }
        }
        let (points, of, parts) = summary.expect("the output includes a summary");
        let limited = parts.into_iter().filter(|part| part.limited).map(|part| part.part).collect();
        Ok(Grade { points, of, reports, failures, limited })
    }

    /// Returns a `lab replay` shell command that has these `habits` switched on, to which the user adds a test and a
    /// seed. It works only until the next build overwrites the `lab` binary.
    pub fn command_line(&self, habits: &[&str]) -> String {
        format!("cd {} && {VARIABLE}={} {} replay", self.root.display(), habits.join(","), self.lab.display())
    }

    /// Returns the name of the function that contains the source location `place`, given as `file:line:column`.
    fn function_at(&self, place: &str) -> Option<String> {
        let (file, line) = Place::parse(place).file_and_line()?;
        let source = fs::read_to_string(self.root.join(file)).ok()?;
        function_around(&source, line).map(str::to_owned)
    }
}

/// Returns the name of the last function in `source` that begins at or before `line`, which counts from 1.
fn function_around(source: &str, line: usize) -> Option<&str> {
    let code = source.lines().take(line).filter(|line| !line.trim_start().starts_with("//"));
    code.filter_map(|line| line.split_once("fn ")?.1.split(['(', '<']).next()).last()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_belongs_to_the_function_that_began_last() {
        let source = "use x;\nfn one() {\n    // fn other()\n}\npub(crate) fn two<T>(t: T) {\n}\n";
        let functions = [1, 2, 4, 5, 6].map(|line| function_around(source, line));
        assert_eq!(functions, [None, Some("one"), Some("one"), Some("two"), Some("two")]);
    }
}
