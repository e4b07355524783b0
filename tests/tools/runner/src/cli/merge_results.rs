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
use crate::run::sources::quoted_path;
use crate::run::{Job, Setting, known_failures, note_signals};
use grading::suites::{Registry, check_course};

/// Combine the saved results of several `cargo lab run` commands into one report card.
///
/// Given folders that `lab grade` has written, `report` is another command: it reports on that class. Only an
/// instructor's `lab` has it.
#[derive(Args)]
pub(super) struct ReportCommand {
    /// The results to merge. Each can be the number of an earlier sweep (1 for target/lab/1.ndjson), the path to its
    /// results file, or a file containing the output of `run --json`
    #[arg(value_name = "FILE", required = true)]
    files: Vec<String>,
    /// Print the summary as a JSON object
    #[arg(long)]
    json: bool,
    /// Print a detailed report card, including times, network traffic and resource usage
    #[arg(short, long)]
    verbose: bool,
    /// Run any harm searches that are missing from the results (`--shard` skips them). The workspace must contain
    /// the source code that produced the results
    #[arg(long)]
    search_harm: bool,
}

impl ReportCommand {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        check_course()?;
        let mut results = SweepResults::for_merging();
        let (mut plan, mut shards) = (RunSet::default(), ShardList::default());
        let mut gaps = Vec::new();
        let mut first: Option<(&str, SweepFile)> = None;
        for word in &self.files {
            let path = SweepStore::here().map_or_else(|_| Ok(PathBuf::from(word)), |store| store.find(word))?;
            let file = sweep_record::read(&path, registry, &mut results)?;
            file.note_other_points(word);
            file.shards.iter().for_each(|(label, runs)| shards.add(word, *label, *runs));
            if let Some((count, line)) = file.damaged {
                eprintln!("note: {word}: skipped {count} corrupt lines, starting at line {line}");
            }
            match (&file.plan, file.summed) {
                (Some(theirs), _) => plan = plan.and(&theirs.runs),
                (None, None) => {
                    gaps.push(format!(
                        "{word} does not end with a summary; the sweep was interrupted or the file is truncated"
                    ));
                }
                (None, Some(runs)) if runs > file.runs => {
                    gaps.push(format!("{word} contains {} runs, but its summary reports {runs}", file.runs));
                }
                _ => {}
            }
            match &first {
                Some((name, first)) => first.may_be_joined(&file).map_err(|why| format!("{name} and {word} {why}"))?,
                None => first = Some((word, file)),
            }
        }
        results.finish_merging();
        for test in results.runs.unknown(registry) {
            eprintln!("note: test {test} does not exist in this workspace, so its runs appear only in the total");
        }
        if results.repeated > 0 {
            eprintln!("note: {} runs appear more than once; each is counted once", results.repeated);
        }
        if !results.contradicted.is_empty() {
            eprintln!(
                "note: {} of the duplicate runs have conflicting results and count as failed; rerun them",
                results.contradicted.len()
            );
        }
        let missing = plan.without(&results.runs).len();
        if missing > 0 {
            gaps.push(format!("{missing} planned runs are missing; they were skipped, or the sweep has not finished"));
        }
        gaps.iter().for_each(|gap| eprintln!("note: {gap}"));
        let file = first.map(|(_, file)| file).unwrap_or_default();
        if file.sources.as_deref() == Some(&digest(registry)) {
            for ((test, code), seed) in &results.first_failures {
                registry.find(test).inspect(|test| known_failures::add_seed(Job::new(test, *seed), code));
            }
        }
        let files = Vec::from_iter(self.files.iter().map(|file| quoted_path(file))).join(" ");
        results.card.settled_by = Some(format!("cargo lab report {files} --search-harm"));
        let are_shards_whole = shards.check();
        if self.search_harm && are_shards_whole.is_ok() {
            self.search(&mut results.card, &file, registry)?;
        }
        print(&if self.json {
            let sources = file.sources.as_deref();
            sweep_summary(&results.card, results.wall, registry, file.strictness, sources, None) + "\n"
        } else if self.verbose {
            results.card.long(registry, results.wall)
        } else {
            results.card.short(registry, results.wall) + &results.bugs.render(None, Style::for_stdout(false))
        });
        are_shards_whole?;
        if !gaps.is_empty() && results.card.worst().is_none() {
            return Err("the report card is incomplete, and a missing run may have failed; finish the sweep with \
                        `cargo lab run --resume`, or repeat it"
                .to_owned());
        }
        Ok(exit_code(results.card.worst()))
    }

    /// Runs the harm searches that are missing from `card`. `file` is the first of the card's results files.
    fn search(&self, card: &mut Card, file: &SweepFile, registry: &Registry) -> Result<(), String> {
        if card.due_searches(registry).is_empty() {
            return Ok(());
        }
        if file.sources.as_deref() != Some(&digest(registry)) {
            return Err(
                "cannot search for harm because these results came from different source code; run the command in \
                 the workspace that produced them, or omit --search-harm"
                    .to_owned(),
            );
        }
        let _ = note_signals(); // If this fails, Ctrl-C exits without printing the card.
        search_parts(card, registry, &Setting::of(processors()), SearchLimits::default(), self.json, |_| {})
    }
}
