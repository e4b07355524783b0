//! Implements `lab mutants`, which grades mutants of a correct Raft and compares the results with the recorded
//! verdicts.

use std::process::ExitCode;

use clap::Args;

use grading::check::Kind;
use runner::cli::{print, processors, with_own_code, workspace};

use course::catalog::{MeasuredReport, ScratchCopy};
use course::mutants::{FILE, Grader, Mutant, MutantList, Verdict};

/// Run the 2A to 2D tests on randomly sampled mutants of a correct Raft, stopping at each mutant's first failure
#[derive(Args)]
pub(crate) struct Mutants {
    /// The mutants to grade, as numbered in tests/suites/raft/solutions/handout.mutants [default: all that compile]
    #[arg(value_name = "NUMBER")]
    numbers: Vec<usize>,
    /// Grade only the mutants that have survived so far
    #[arg(long, conflicts_with = "numbers")]
    survivors: bool,
    /// Use at most N seeds per test, for a quick check [default: as many as grading uses]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    seeds: Option<u64>,
    /// Save the results in the mutant list
    #[arg(long)]
    record: bool,
    /// How many test runs to execute in parallel [default: one per CPU]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
}

impl Mutants {
    pub(crate) fn execute(self) -> Result<ExitCode, String> {
        let root = workspace()?;
        let list = MutantList::load(&root)?;
        let count = list.mutants.len();
        if let Some(number) = self.numbers.iter().find(|number| !(1..=count).contains(*number)) {
            return Err(format!("there is no mutant {number}; {FILE} lists mutants 1 to {count}"));
        }
        with_own_code()?;
        let workers = self.jobs.map_or_else(processors, usize::from);
        let grader = Grader::new(ScratchCopy::open(&root)?, self.seeds, workers);

        let (mut verdicts, mut is_as_listed) = (Vec::new(), true);
        let mut reports = Vec::new();
        for mutant in list.mutants.iter().filter(|mutant| self.selects(mutant)) {
            let (verdict, result, report) = grader.grade(mutant)?;
            print(&format!("{:>3}  {}\n     {result}\n", mutant.number, mutant.title));
            if let Some(report) = report {
                print(&format!("     location: {}\n", report.accuracy.name()));
                reports.push(report);
            }
            if self.record {
                list.record(mutant.number, &result)?;
            }
            if let Some(objection) = self.objection(mutant, verdict) {
                print(&format!("     error: {objection}\n"));
                is_as_listed = false;
            }
            verdicts.push(verdict);
        }
        print(&format!("report locations: {}\n", MeasuredReport::summary(&Vec::from_iter(&reports))));
        for verdict in Verdict::ALL {
            let count = verdicts.iter().filter(|other| **other == verdict).count();
            print(&format!("{}: {count} of {}\n", verdict.words(), verdicts.len()));
        }
        Ok(if is_as_listed { ExitCode::SUCCESS } else { ExitCode::from(Kind::Harness.exit_code()) })
    }

    fn selects(&self, mutant: &Mutant) -> bool {
        match (self.survivors, self.numbers.is_empty()) {
            (true, _) => mutant.verdict == Verdict::Survives,
            (_, true) => mutant.verdict != Verdict::DoesNotCompile,
            _ => self.numbers.contains(&mutant.number),
        }
    }

    /// Says what is wrong if `mutant` gets this `verdict`. With `--seeds`, a mutant may escape the run that finds it in
    /// grading, so only a new failure is wrong, unless the result is recorded.
    fn objection(&self, mutant: &Mutant, verdict: Verdict) -> Option<String> {
        if self.seeds.is_some() && !self.record && verdict != Verdict::Fails {
            None
        } else if verdict == Verdict::Survives && mutant.harmless.is_none() {
            Some(format!("the mutant survived; improve the tests or add a `# Harmless: WHY` line to {FILE}"))
        } else if verdict != mutant.verdict && !self.record {
            Some(format!("the recorded verdict is `{}`; use --record to accept the new one", mutant.verdict.words()))
        } else {
            None
        }
    }
}
