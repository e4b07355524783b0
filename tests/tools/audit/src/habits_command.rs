//! Implements `lab habits`, which measures how many points students lose for harmless quirks in their code.

use std::process::ExitCode;

use clap::Args;

use runner::cli::{print, processors, workspace};
use tests::check::Kind;

use course::catalog::ScratchCopy;
use course::habits::{self, Case, Grader, Program};

/// Grade sample student programs with harmless coding habits, and check the penalty for each habit
#[derive(Args)]
pub(crate) struct Habits {
    /// The habits and bugs to test, selected by a substring of the name; `together` tests all compatible habits at
    /// once [default: all]
    #[arg(value_name = "NAME")]
    words: Vec<String>,
    /// Grade each test with this many seeds; extra seeds, which earn no points, are tried if an expected warning or
    /// failure has not appeared [default: as many as grading uses]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: Option<u64>,
    /// Run only the swarm tests for every part, to look for false positives
    #[arg(long)]
    swarm: bool,
    /// Run only the handout steps, which programs with harmless habits must pass
    #[arg(long, conflicts_with = "swarm")]
    steps: bool,
    /// How many test runs to execute in parallel [default: one per CPU]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
}

impl Habits {
    pub(crate) fn execute(self) -> Result<ExitCode, String> {
        let root = workspace()?;
        let habits = habits::load(&root)?;
        let mut programs =
            Vec::from_iter(habits::programs().iter().map(|program| (*program, Case::all(*program, &habits))));
        let names: Vec<&str> = programs.iter().flat_map(|(_, cases)| cases).map(|case| case.name.as_str()).collect();
        if let Some(word) = self.words.iter().find(|word| !names.iter().any(|name| name.contains(*word))) {
            return Err(format!("no habit matches `{word}`; available habits: {}", names.join(", ")));
        }
        for (program, cases) in &mut programs {
            let has_swarm = program.parts.iter().all(|part| ::tests::suites::find(&format!("swarm_{part}")).is_some());
            cases.retain(|_| has_swarm || !self.swarm);
            cases.iter_mut().filter(|_| self.swarm).for_each(|case| case.restrict_to_swarm(*program));
            cases.retain(|case| self.words.is_empty() || self.words.iter().any(|word| case.name.contains(word)));
            cases.retain(|case| !self.steps || !case.steps(*program).is_empty());
        }

        let copy = ScratchCopy::open(&root)?;
        let (mut tried, mut held) = (0, 0);
        for (program, cases) in programs.iter().filter(|(_, cases)| !cases.is_empty()) {
            let lab = copy.build_changed(|files| program.stand_in(files, &habits))?;
            let grader = Grader { lab, root: copy.root(), workers: self.jobs.map_or_else(processors, usize::from) };
            for case in cases {
                tried += 1;
                held += usize::from(self.try_case(*program, case, &grader)?);
            }
        }
        print(&format!("{held} of {tried} cases gave the expected result\n"));
        Ok(if held == tried { ExitCode::SUCCESS } else { ExitCode::from(Kind::Harness.exit_code()) })
    }

    /// Grades one case and prints the result. Returns whether the points and findings are as expected.
    fn try_case(&self, program: Program, case: &Case<'_>, grader: &Grader) -> Result<bool, String> {
        let mut objections = case.step_objections(program, grader, self.seeds)?;
        if self.steps {
            print(&format!("{:<34}{} steps\n", case.name, case.steps(program).len()));
        } else {
            let grade = case.grade(grader, self.seeds)?;
            let reports: Vec<String> = grade.reports.keys().map(ToString::to_string).collect();
            let row = format!("{:<34}{:>5.1}/{:<3}  {}", case.name, grade.points, grade.of, reports.join(", "));
            print(&format!("{}\n", row.trim_end()));
            objections.extend(case.objections(&grade));
        }
        objections.iter().for_each(|objection| print(&format!("  error: {objection}\n")));
        if !objections.is_empty() {
            print(&format!("  to replay a run: {}\n", grader.command_line(&case.habits)));
        }
        Ok(objections.is_empty())
    }
}
