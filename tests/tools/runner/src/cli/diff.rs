//! Implements `lab diff`, which shows where two runs diverge.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;
use std::process::ExitCode;

use clap::Args;
use labsim::record::Record;
use labsim::shrink::RunFile;

use super::print;
use super::run_selector::{RunSelector, SelectedRun};
use super::strict_flag::StrictFlag;
use crate::run::{Outcome, Report, ScenarioFile, parse_seed};
use grading::check::{Finding, RuleId};
use grading::suites::Registry;
use story::diff;
use story::events::read_ndjson;

const USAGE: &str = "specify two runs, as in `cargo lab diff reelection_2a 3 4`, `cargo lab diff a.run 17` or \
                     `cargo lab diff a.run b.ndjson`";

const NO_VERDICT: &str = "has no verdict";
pub(super) const IDENTICAL: &str = "the runs have identical events\n";

/// Show where two runs diverge. Exits with 0 if they are identical, or 1 if they differ.
#[derive(Args)]
#[command(override_usage = "cargo lab diff [TEST] A B\n       cargo lab diff FILE.run")]
pub(super) struct Diff {
    /// The two runs to compare. Each can be a seed, a .run file, a scenario file that specifies a seed, or a file
    /// written by --ndjson. A seed applies to TEST (a test name or a scenario file), which defaults to the other run's
    /// test. If you pass a single .run file, its failing run is compared with a passing run that omits one decision,
    /// such as a fault
    #[arg(value_name = "RUN", required = true, num_args = 1..=3)]
    words: Vec<String>,
    #[command(flatten)]
    strict: StrictFlag,
}

/// One of the two runs that `lab diff` compares.
struct Side {
    test: String,
    /// The heading that names the run and says whether it passed.
    title: String,
    record: Record,
    /// True if the run's events were read from a file that ends before the run did.
    is_cut: bool,
}

impl Diff {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let side = |word, test| Side::named(word, test, self.strict, registry);
        let [mut a, mut b] = match &self.words[..] {
            [file] => with_neighbour(file, self.strict, registry)?,
            [a, b] if parse_seed(a).is_ok() => {
                let b = side(b, None)?;
                [side(a, Some(b.test.clone()))?, b]
            }
            [a, b] => {
                let a = side(a, None)?;
                let b = side(b, Some(a.test.clone()))?;
                [a, b]
            }
            [test, a, b] if parse_seed(a).is_ok() || parse_seed(b).is_ok() => {
                [side(a, Some(test.clone()))?, side(b, Some(test.clone()))?]
            }
            _ => return Err(USAGE.to_owned()),
        };
        if let Some(known) = [&a, &b].into_iter().filter(|side| side.is_cut).map(|side| side.record.events.len()).min()
        {
            a.record.events.truncate(known);
            b.record.events.truncate(known);
        }
        let difference = difference([&a.record, &b.record]);
        print(&format!("A: {}\nB: {}\n{}", a.title, b.title, difference.as_deref().unwrap_or(IDENTICAL)));
        Ok(ExitCode::from(u8::from(difference.is_some())))
    }
}

/// Describes where two runs diverge, if they do.
pub(super) fn difference(runs: [&Record; 2]) -> Option<String> {
    if runs.iter().any(|run| run.dropped > 0) {
        eprintln!(
            "note: the run is too long to record in full, so the comparison of the early part covers only elections \
             and replies"
        );
    }
    diff(runs)
}

fn with_neighbour(file: &str, strict: StrictFlag, registry: &Registry) -> Result<[Side; 2], String> {
    if !RunFile::is_at(Path::new(file)) {
        return Err(USAGE.to_owned());
    }
    let own = RunSelector { what: file.to_owned(), seed: None, only: None, strict }.choose(registry)?;
    let found = own
        .saved
        .as_ref()
        .and_then(|saved| Some((saved.neighbour()?, saved.file.neighbour_of(saved.file.hash, &saved.file.story)?)));
    let (neighbour, decision) =
        found.ok_or_else(|| format!("there is no single decision whose removal makes {file} pass; {USAGE}"))?;
    let without = format!(" without \"{}\"", decision.text);
    Ok([Side::execute(&own, "")?, Side::execute(&SelectedRun { saved: Some(neighbour), ..own }, &without)?])
}

impl Side {
    fn named(word: &str, test: Option<String>, strict: StrictFlag, registry: &Registry) -> Result<Self, String> {
        let run = match parse_seed(word) {
            Ok(seed) => RunSelector {
                what: test.ok_or(format!("these seeds need a test name; {USAGE}"))?,
                seed: Some(seed),
                only: None,
                strict,
            },
            Err(_) => RunSelector { what: word.to_owned(), seed: None, only: None, strict },
        };
        if ScenarioFile::is_named(word) && ScenarioFile::read(registry, word)?.script.seed.is_none() {
            return Err(format!(
                "{word} does not specify a seed; add a line such as `seed 3`, or run `cargo lab diff {word} 3 4`"
            ));
        }
        if run.seed.is_some() || RunFile::is_at(Path::new(word)) || ScenarioFile::is_named(word) {
            return Self::execute(&run.choose(registry)?, "");
        }
        let file = File::open(word)
            .map_err(|error| format!("`{word}` is neither a seed nor a readable file: {error}; {USAGE}"))?;
        let recorded = read_ndjson(BufReader::new(file)).map_err(|error| format!("{word}, {error}"))?;
        if let Some(why) = &recorded.ends_at {
            eprintln!("note: {word} is compared only up to {why}");
        }
        let test = recorded.header.get("test").and_then(|test| test.as_str()).unwrap_or_default().to_owned();
        let title = match recorded.header.get("verdict") {
            Some(verdict) if verdict == "unknown" => format!("{word} {NO_VERDICT}"),
            _ => format!("{word} {}", passes_or_fails(recorded.finding().as_ref())),
        };
        let mut record = recorded.record;
        // Both sides are cut to the same length, so only the events that are missing before the end count as dropped.
        record.dropped = record.events.last().map_or(0, |last| last.number - record.events.len() as u64);
        Ok(Self { test, title, is_cut: recorded.ends_at.is_some(), record })
    }

    fn execute(run: &SelectedRun, remark: &str) -> Result<Self, String> {
        let (report, record) = run.recorded_once();
        let (name, ending) = (report.arguments(), verdict(&report));
        let record = record.ok_or_else(|| {
            format!("{name} did not terminate normally, so it was not recorded; see `cargo lab run {name}`")
        })?;
        let title = format!("{name}{remark} {ending}");
        // If the scenario file adds steps to a test, a seed given as the other run refers to the unmodified test.
        let case = report.run.job.case;
        let test = case.file.and_then(|file| file.script.test.clone()).unwrap_or_else(|| case.to_string());
        Ok(Self { test, title, record, is_cut: false })
    }
}

/// Says how a run has ended, as a verb phrase.
pub(super) fn verdict(report: &Report) -> String {
    let run = &report.run;
    match (&run.outcome, run.warnings.first()) {
        _ if report.lacks_fault_of_test() => NO_VERDICT.to_owned(),
        (Outcome::Excused(_) | Outcome::Unknown(_), _) => NO_VERDICT.to_owned(),
        (Outcome::Passed, Some(warning)) => {
            format!("passes with warnings; use --strict={} to stop at the first one", warning.definition())
        }
        _ => passes_or_fails(run.finding()),
    }
}

fn passes_or_fails(broken: Option<&Finding>) -> String {
    match broken {
        Some(broken) => format!("fails with {}", broken.rule_id().map_or(broken.kind.name(), RuleId::as_str)),
        None => "passes".to_owned(),
    }
}
