//! Implements `lab report`, which merges the results of several sweeps (runs over many seeds) into one report card.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;

use super::part_searches::{SearchLimits, search_parts};
use super::run::digest;
use super::shards::ShardList;
use super::sweep_record::{self, RunSet, SweepFile, SweepResults, SweepStore};
use super::{exit_code, print, processors};
use crate::report::{Card, Style, sweep_summary};
use crate::run::sources::quoted;
use crate::run::{Setting, note_signals};
use grading::suites::{Registry, Scoring};

/// Make one report card from the saved results of several `cargo lab run` commands.
#[derive(Args)]
pub(super) struct ReportCommand {
    /// The results to merge, each the number of an earlier `cargo lab run` (1 for target/lab/1.ndjson), the path of
    /// such a file, or a file with the output of `run --json`
    #[arg(value_name = "FILE", required = true)]
    files: Vec<String>,
    /// Print the summary as a JSON object
    #[arg(long)]
    json: bool,
    /// Print the long report card, with times, network traffic and resource use
    #[arg(short, long)]
    verbose: bool,
    /// Make the searches for harm that the results lack, as those of shards do. The workspace must have the sources that
    /// the results are from
    #[arg(long)]
    search_harm: bool,
}

impl ReportCommand {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let scoring = Scoring::of_workspace()?;
        let mut results = SweepResults::default();
        let (mut plan, mut shards) = (RunSet::default(), ShardList::default());
        let mut first: Option<(&str, SweepFile)> = None;
        for word in &self.files {
            let path = SweepStore::here().map_or_else(|_| Ok(PathBuf::from(word)), |store| store.find(word))?;
            let file = sweep_record::read(&path, registry, &mut results)?;
            file.note_other_points(word);
            file.shards.iter().for_each(|(label, runs)| shards.add(word, *label, *runs));
            if let Some((count, line)) = file.damaged {
                eprintln!("note: {word}: {count} damaged lines are left out, the first of them is line {line}");
            }
            match (&file.plan, file.summed) {
                (Some(theirs), _) => plan = plan.and(&theirs.runs),
                (None, None) => {
                    eprintln!("note: {word} has no summary at its end: the sweep was stopped, or the file was cut off");
                }
                (None, Some(runs)) if runs > file.runs => {
                    eprintln!("note: {word} has {} runs, and its summary counts {runs}", file.runs);
                }
                _ => {}
            }
            match &first {
                Some((name, first)) => first.may_be_joined(&file).map_err(|why| format!("{name} and {word} {why}"))?,
                None => first = Some((word, file)),
            }
        }
        for test in results.runs.unknown(registry) {
            eprintln!("note: there is no test {test} in this workspace, so it is in no line but the total");
        }
        if results.repeated > 0 {
            eprintln!("note: {} runs are there more than once, and are counted once", results.repeated);
        }
        if !results.contradicted.is_empty() {
            eprintln!(
                "note: {} of them passed in one place and failed in another, and count as failed: run them again",
                results.contradicted.len()
            );
        }
        let missing = plan.without(&results.runs).len();
        if missing > 0 {
            eprintln!("note: {missing} runs were to be made, and are not there: the sweep was stopped, or still runs");
        }
        let file = first.map(|(_, file)| file).unwrap_or_default();
        let files = Vec::from_iter(self.files.iter().map(|file| quoted(file))).join(" ");
        results.card.settled_by = Some(format!("cargo lab report {files} --search-harm"));
        let are_shards_whole = shards.check();
        if self.search_harm && are_shards_whole.is_ok() {
            self.search(&mut results.card, &file, registry, scoring)?;
        }
        print(&if self.json {
            sweep_summary(&results.card, registry, scoring, file.strictness, file.sources.as_deref(), None) + "\n"
        } else if self.verbose {
            results.card.long(registry, scoring, results.wall)
        } else {
            results.card.short(registry, scoring, results.wall)
                + &results.mistakes.render("", None, Style::for_stdout(false))
        });
        are_shards_whole.map(|()| exit_code(results.card.worst()))
    }

    /// Makes the searches for harm that `card` lacks. `file` is the first of the files that the card is made from.
    fn search(&self, card: &mut Card, file: &SweepFile, registry: &Registry, scoring: Scoring) -> Result<(), String> {
        if card.due_searches(registry).is_empty() {
            return Ok(());
        }
        if file.sources.as_deref() != Some(&digest(registry)) {
            return Err("these results are from other sources, so this program cannot search for their harm; run the \
                        command in the workspace that has made them, or leave out --search-harm"
                .to_owned());
        }
        let _ = note_signals(); // Without it, Ctrl-C ends the search with no card.
        search_parts(card, registry, scoring, &Setting::of(processors()), SearchLimits::default(), self.json, |_| {})
    }
}
