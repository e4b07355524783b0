//! Measures whether `cargo lab run PART --harm` finds the harm that a planted bug causes, and how expensive the search
//! is.

use std::fmt;
use std::path::Path;

use grading::check::{CodeDefinition, Harm};
use grading::suites::{LabTest, Registry};
use runner::run::{HarmSearch, HarmSearcher, Pool, Setting, TestCase};
use serde::Serialize;

/// The result of the search for one planted bug's harm. It prints as a row of a Markdown table.
#[derive(Clone, Debug, Serialize)]
pub struct ShownHarm {
    bug: String,
    /// The code of the first violation that the tests of the bug's part find.
    violation: Option<CodeDefinition>,
    /// The harm that the search found, if any.
    pub harm: Option<Harm>,
    /// The name of the test whose run showed the harm.
    test: Option<String>,
    runs: u64,
    /// The number of runs that panicked after their violation.
    panics: u64,
    /// The CPU time of all runs and of shrinking, in seconds.
    cpu_s: f64,
}

impl ShownHarm {
    /// The header row and the separator row of the Markdown table.
    pub const HEADING: &str =
        "| bug | violation | harm | shown by | runs | panics | CPU s |\n|---|---|---|---|---|---|---|";

    /// Searches for harm in the `lab` binary `program`, which contains the bug named `bug`. The search starts with a
    /// graded run of `tests`, and uses the default budget.
    pub fn of(bug: &str, program: &Path, tests: &[&'static LabTest], workers: usize) -> Result<Self, String> {
        let mut pool = Pool::new(&Setting { program: Some(program.to_owned()), ..Setting::of(workers) });
        let (registry, cases) = (Registry::labs(), Vec::from_iter(tests.iter().copied().map(TestCase::whole)));
        let mut searcher = HarmSearcher::new(&mut pool, &registry, HarmSearch::STEPS, &|_| {});
        searcher.find_violation(&cases, None)?;
        let search = searcher.finish(true)?;
        Ok(Self {
            bug: bug.to_owned(),
            violation: search.violation.as_ref().map(|violation| violation.definition()),
            harm: search.harm(),
            test: search.harmful.as_ref().map(|report| name_of(report.run.job.case)),
            runs: search.all_runs(),
            panics: search.panics.as_ref().map_or(0, |(_, count)| *count),
            cpu_s: search.cpu.as_secs_f64(),
        })
    }
}

fn name_of(case: TestCase) -> String {
    if case.file.is_some() { format!("{}, with targeted faults", case.test.name) } else { case.to_string() }
}

impl fmt::Display for ShownHarm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { bug, runs, panics, cpu_s, .. } = self;
        let (violation, test) =
            (self.violation.map_or("none", CodeDefinition::name), self.test.as_deref().unwrap_or(""));
        let harm = self.harm.map_or("NOT FOUND", Harm::clause);
        write!(f, "| {bug} | {violation} | {harm} | {test} | {runs} | {panics} | {cpu_s:.1} |")
    }
}
