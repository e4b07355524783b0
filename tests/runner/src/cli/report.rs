//! `lab report`: one card of several sweeps.
//!
//! `record` reads them.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;

use super::exit_code;
use super::record::{self, Found, Made, Runs, Shelf};
use crate::report::{Style, sweep_summary};
use grading::suites::{Registry, Scoring};

/// Make one report card of the records of several sweeps.
#[derive(Args)]
pub(super) struct Report {
    /// Records, which are target/lab/1.ndjson and so on, by number or as files; or what `run --json` has printed
    #[arg(value_name = "FILE", required = true)]
    files: Vec<String>,
    /// The summary as a JSON object
    #[arg(long)]
    json: bool,
    /// The card with times, traffic and figures
    #[arg(short, long)]
    verbose: bool,
}

impl Report {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let scoring = Scoring::of_workspace()?;
        let mut made = Made::default();
        let mut asked = Runs::default();
        let mut first: Option<(&str, Found)> = None;
        for word in &self.files {
            let path = Shelf::here().map_or_else(|_| Ok(PathBuf::from(word)), |shelf| shelf.find(word))?;
            let found = record::read(&path, registry, &mut made)?;
            if let Some((count, line)) = found.damaged {
                eprintln!("note: {word}: {count} damaged lines are left out, the first of them is line {line}");
            }
            match (&found.asked, found.summed) {
                (Some(theirs), _) => asked = asked.and(&theirs.runs),
                (None, None) => {
                    eprintln!("note: {word} has no summary at its end: the sweep was stopped, or the file was cut off");
                }
                (None, Some(runs)) if runs > found.runs => {
                    eprintln!("note: {word} has {} runs, and its summary counts {runs}", found.runs);
                }
                _ => {}
            }
            match &first {
                Some((name, first)) => first.may_be_joined(&found).map_err(|why| format!("{name} and {word} {why}"))?,
                None => first = Some((word, found)),
            }
        }
        for test in made.runs.unknown(registry) {
            eprintln!("note: there is no test {test} in this workspace, so it is in no line but the total");
        }
        if made.repeated > 0 {
            eprintln!("note: {} runs are there more than once, and are counted once", made.repeated);
        }
        if !made.contradicted.is_empty() {
            eprintln!(
                "note: {} of them passed in one place and failed in another, and count as failed: run them again",
                made.contradicted.len()
            );
        }
        let missing = asked.without(&made.runs).len();
        if missing > 0 {
            eprintln!("note: {missing} runs were to be made, and are not there: the sweep was stopped, or still runs");
        }
        record::print(&if self.json {
            let found = first.map(|(_, found)| found).unwrap_or_default();
            sweep_summary(&made.card, registry, scoring, found.strictness, found.sources.as_deref()) + "\n"
        } else if self.verbose {
            made.card.long(registry, scoring, made.wall)
        } else {
            made.card.short(registry, scoring, made.wall) + &made.mistakes.render("", None, Style::for_stdout(false))
        });
        Ok(exit_code(made.card.worst()))
    }
}
