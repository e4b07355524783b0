//! Implements `lab shrink`, which searches for the smallest run that fails in the same way as a given run.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use labsim::decision::{Kept, Kind, Taken};
use labsim::shrink::{RunFile, TrialResult};
use plumbing::output_file::OutputFile;
use serde_json::json;

use super::outputs::SAVED_RUN;
use super::run_selector::{RunSelector, SelectedRun};
use super::{exit_code, print, processors, progress_bar};
use crate::debug::latest_failure;
use crate::report::{self, Style};
use crate::run::paths::run_file_of;
use crate::run::pool::protocol::draw_token;
use crate::run::{
    Pool, Report, Search, Setting, ShrinkBudget, ShrinkResult, interrupted, known_failures, note_signals, sources,
};
use crate::units::{micros, seconds};
use grading::suites::Registry;

/// The most worker processes that shrinking uses by default. More do not help: once one trial finds a smaller failing
/// run, the later trials that ran in parallel are wasted.
const WORKERS_MAX: usize = 8;
/// The most lines that a shrunk run may have and still be printed. A longer one is only written to its file.
const LINES_PRINTED: usize = 60;

/// Find the smallest run that fails in the same way and save it to a file.
#[derive(Args)]
pub(super) struct Shrink {
    #[command(flatten)]
    run: RunSelector,
    /// Write the shrunk run to this .run file. Files in raft/runs are replayed first whenever you run their tests
    /// [default: a file in target/lab]
    #[arg(short, long, value_name = "FILE")]
    output: Option<String>,
    /// Stop shrinking after this many simulator operations in total. Two million take about a second
    #[arg(long, value_name = "N", default_value_t = 10 * ShrinkBudget::REPORT.steps, allow_negative_numbers = true)]
    steps: u64,
    /// The number of runs to try in parallel. This does not affect the result [default: the number of CPUs, up to 8]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// Print a JSON object with the size of the run before and after shrinking
    #[arg(long)]
    json: bool,
}

impl Shrink {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let SelectedRun { job, saved } = self.run.choose(registry)?;
        let (name, path) = match &self.output {
            Some(name) => (name.clone(), PathBuf::from(name)),
            None => {
                let name = run_file_of(job, "-shrunk");
                let path = sources::root().ok_or("no workspace to save the run in; add -o FILE")?.join(&name);
                (name, path)
            }
        };
        let output = output_file(&path)?;
        if let Err(error) = note_signals() {
            eprintln!("note: Ctrl-C will exit immediately without saving the run: {error}");
        }
        let setting = Setting::of(self.jobs.map_or(processors().min(WORKERS_MAX), usize::from));
        let (pool, budget) = (&mut Pool::new(&setting), ShrinkBudget { steps: self.steps, cpu: Duration::MAX });
        let kept = saved.as_ref().map_or_else(Kept::all, |saved| saved.file.kept.clone());
        let Some(mut search) = Search::begin(pool, job, kept, budget) else {
            return stopped_or("the machine is too busy to finish this run; try again later");
        };
        known_failures::add(&Report { saved, ..search.original.clone().into() });
        if let (None, Some(warning)) = (search.original.finding(), search.original.warnings.first()) {
            return Err(format!(
                "this run has only warnings; to treat the first one as a failure and shrink the run, add --strict={}",
                warning.definition()
            ));
        }
        if search.original.failure().is_none() {
            return Err(format!(
                "this run does not fail, so there is nothing to shrink; use `cargo lab run {}` to find a failing seed",
                job.case
            ));
        }
        if !search.original.has_ended_cleanly() {
            let report = search.original.into();
            latest_failure::record(&report);
            eprint!("{}", report::full_report(&report, Style::for_stderr(false)));
            return Err("cannot shrink a run that had to be killed; fix the problem reported above first".to_owned());
        }
        let bar = progress_bar(100);
        let show_progress = |spent: u64, best: &TrialResult| {
            bar.set_position((spent / (self.steps / 100).max(1)).min(100));
            bar.set_message(format!("of the budget used; best so far: {}, in {}", best.taken, seconds(best.elapsed)));
        };
        search.on_progress = Some(&show_progress);
        let mut shrunk = search.finish(&name);
        if let Some(shrunk) =
            shrunk.as_mut().filter(|shrunk| shrunk.signal.is_none() && job.generated_script().is_some())
        {
            pool.add_scenario_of_seed(&mut shrunk.report, budget);
        }
        bar.finish_and_clear();
        let Some((shrunk, saved)) = shrunk.as_ref().and_then(|shrunk| Some((shrunk, shrunk.report.saved.as_ref()?)))
        else {
            return stopped_or(&format!(
                "repeating the run gave a different result; to find out why: cargo lab run {} --check-determinism",
                job.case
            ));
        };
        if let Err(error) =
            output.write(|to| keep_former(&path, &saved.file).and_then(|()| write!(to, "{}", saved.file)))
        {
            print(&saved.file.to_string());
            return Err(format!("{error}; its contents are printed above"));
        }
        if !output.is_standard_output() {
            latest_failure::record(&shrunk.report);
            print(&if self.json { line(shrunk, &name) } else { self.text(shrunk, &saved.file) });
        } else if self.json {
            eprint!("{}", line(shrunk, &name));
        }
        Ok(shrunk.signal.map_or(exit_code(shrunk.report.run.kind()), ExitCode::from))
    }

    fn text(&self, ShrinkResult { report, trials, is_minimal, signal, .. }: &ShrinkResult, file: &RunFile) -> String {
        let (name, again) = (report.arguments(), report.command_arguments());
        let end = match (signal, is_minimal) {
            (Some(_), _) => {
                format!(
                    "interrupted, so this is the best result so far; to continue: cargo lab shrink {again} -o {name}"
                )
            }
            (None, true) => "every remaining line is needed".to_owned(),
            (None, false) => format!(
                "the budget ran out; to continue: cargo lab shrink {again} -o {name} --steps {}",
                self.steps.max(ShrinkBudget::REPORT.steps).saturating_mul(10)
            ),
        };
        let (run, original) = (&report.run, report.original.as_ref().expect("the run was shrunk"));
        let scenario =
            report::scenario_command(report).map_or(String::new(), |command| format!("as a scenario: {command}\n"));
        format!(
            "{}before: {}, in {}\nafter:  {}, in {}\nruns tried: {trials}; {end}\nfull report: cargo lab run \
             {again}\n{scenario}",
            if file.story.len() <= LINES_PRINTED { format!("{file}\n") } else { String::new() },
            original.decisions,
            seconds(original.elapsed),
            run.decisions,
            seconds(run.stats.elapsed),
        )
    }
}

fn stopped_or(error: &str) -> Result<ExitCode, String> {
    let code = interrupted().ok_or(error)?;
    eprintln!("interrupted; no file was written");
    Ok(ExitCode::from(code))
}

/// Checks the output path before shrinking begins. It may be the input file, because [`keep_former`] backs that up.
fn output_file(path: &Path) -> Result<OutputFile, String> {
    if path.is_dir() || path.file_name().is_none() || path.to_string_lossy().ends_with(std::path::is_separator) {
        return Err(format!("-o requires a file name, such as {}", path.join("mine.run").display()));
    }
    if path.parent().is_some_and(|folder| folder.ends_with("runs"))
        && path.extension().is_none_or(|extension| extension != "run")
    {
        return Err(format!("a saved run is replayed only if its name ends in .run; use -o {}.run", path.display()));
    }
    // If the folder cannot be created, `OutputFile::new` reports the error.
    let _ = path.parent().map(std::fs::create_dir_all);
    OutputFile::new(path.to_owned(), SAVED_RUN, &[])
}

/// Backs up the saved run at `path` to an `.oldN` file before `new` replaces it, as it may have been hard to find.
fn keep_former(path: &Path, new: &RunFile) -> std::io::Result<()> {
    let is_filled = path.metadata().is_ok_and(|file| file.is_file() && file.len() > 0);
    if is_filled && !RunFile::read(path).is_ok_and(|former| former.hash == new.hash) {
        let mut names = (1..).map(|number| path.with_extension(format!("old{number}")));
        let kept = names.find(|name| !name.exists()).expect("there is no last number");
        // The file's own folder may be read-only.
        let spare = std::env::temp_dir().join(format!("lab-{}-previous.run", draw_token()));
        let kept = std::fs::copy(path, &kept).map(|_| kept).or_else(|_| std::fs::copy(path, &spare).map(|_| spare))?;
        eprintln!("note: the previous saved run was moved to {}", kept.display());
    }
    Ok(())
}

fn line(ShrinkResult { report, trials, cpu, is_minimal, .. }: &ShrinkResult, name: &str) -> String {
    let size = |taken: &Taken, elapsed| {
        json!({
            "faults": taken.count(Kind::is_fault),
            "preemptions": taken.count(Kind::is_preemption),
            "decisions": taken.count(|_| true),
            "virtual_us": micros(elapsed),
        })
    };
    let (run, original) = (&report.run, report.original.as_ref().expect("the run was shrunk"));
    let line = json!({
        "test": run.job.case.to_string(),
        "seed": run.job.seed.to_string(),
        "file": name,
        "scenario": report.scenario.as_ref().map(|scenario| &scenario.path),
        "kind": run.kind().map(|kind| kind.name()),
        "rule": run.finding().and_then(|finding| finding.rule_id()).map(|rule| rule.as_str()),
        "code": run.finding().map(|finding| finding.definition().name()),
        "class": run.finding().map(|finding| finding.class()),
        "before": size(&original.decisions, original.elapsed),
        "after": size(&run.decisions, run.stats.elapsed),
        "neighbour": report.story.as_ref().and_then(|story| Some(&story.neighbour.as_ref()?.text)),
        "minimal": is_minimal,
        "trials": trials,
        "cpu_us": micros(*cpu),
    });
    format!("{line}\n")
}
