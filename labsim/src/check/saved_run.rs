//! Replays the saved run in `LAB_RUN`. If an edit has made it pass, tries variations to see whether the bug remains.

use std::fmt::Write;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Once;

use super::failure_report::{details, is_shrinking_wanted, rerun_hint, save, story, test_name, traced, turns, warn};
use super::shrinking::{CPU_MAX, OPERATION_BUDGET, Program, is_reproducible};
use crate::base::outcome::Outcome;
use crate::decision::{Kept, Taken};
use crate::shrink::RunFile;
use crate::sim;

/// The results of a saved run's variations.
#[derive(Default)]
struct Variations {
    passed: u64,
    /// The variation that failed. A check's failures have no codes to tell bugs apart, so any failure ends the search.
    recurrence: Option<(Kept, Outcome<()>)>,
}

/// Returns the saved run in `LAB_RUN` and its path, unless it is a run of another test.
pub(super) fn of_this_test() -> Option<(RunFile, PathBuf)> {
    let path = PathBuf::from(std::env::var_os("LAB_RUN").filter(|path| !path.is_empty())?);
    let file = RunFile::read(&path).unwrap_or_else(|error| panic!("LAB_RUN: {error}"));
    if test_name().is_none_or(|test| test == file.test) {
        return Some((file, path));
    }
    static NOTED: Once = Once::new();
    NOTED.call_once(|| warn(&format!("LAB_RUN is a saved run of {}, so other tests run their seeds\n", file.test)));
    None
}

/// Returns a report if the saved run or one of its variations fails.
pub(super) fn check(program: &Program, file: &RunFile, path: &Path) -> Option<String> {
    let shown = path.display();
    let (outcome, taken) = traced(program, &file.kept);
    if let Some(report) = describe(file, path, &outcome, &taken) {
        return Some(format!("{shown} fails: {report}"));
    }

    let has_changed = file.needs_variations(outcome.hash);
    let may_vary = has_changed && is_reproducible(&outcome) && !is_watched();
    let variations = if may_vary { vary(program, file, taken.has_variants) } else { Variations::default() };
    if let Some((kept, outcome)) = variations.recurrence {
        let report = describe_recurrence(&program.with_seed(outcome.seed), kept, &outcome, path)?;
        return Some(format!("{shown} no longer shows the bug, but a variation of it fails: {report}"));
    }

    let mismatch = file.first_mismatch(&taken.story).map(|why| format!("it no longer matches the program: {why}"));
    let difference = mismatch.or(has_changed.then(|| "the run differs from the saved one".to_owned()))?;
    let mut text = format!("{shown} does not fail, but {difference}\n");
    if may_vary {
        let _ = writeln!(text, "  variations of the run that passed: {}", variations.passed);
    } else if has_changed && is_watched() {
        text += "  to try variations of the run, test without --nocapture, --show-output or a debugger\n";
    }
    warn(&(text + "  to check all seeds, test again without LAB_RUN\n"));
    None
}

/// Returns true if the user is following the run's output or stepping through it, and so expects exactly one run.
pub fn is_watched() -> bool {
    let shows_output = |word| ["--nocapture", "--no-capture", "--show-output"].iter().any(|flag| word == *flag);
    std::env::args_os().any(shows_output)
        || std::env::var_os("RUST_TEST_NOCAPTURE").is_some_and(|value| value != "0")
        || sim::is_traced()
}

fn vary(program: &Program, file: &RunFile, has_variants: bool) -> Variations {
    let mut variations = Variations::default();
    println!("-- the saved run passes; the output of its variations follows --");
    let mut cpu_left = CPU_MAX;
    file.vary(OPERATION_BUDGET, has_variants, &mut |seed, trial| {
        let (outcome, _) = program.with_seed(seed).run(&trial.kept, |config| {
            config.step_limit = config.step_limit.min(trial.step_limit);
        });
        match &outcome.result {
            Ok(()) => variations.passed += 1,
            Err(_) if outcome.steps >= trial.step_limit => {} // The budget ran out during this run.
            Err(_) => {
                variations.recurrence = Some((trial.kept, outcome));
                return ControlFlow::Break(());
            }
        }
        cpu_left = cpu_left.saturating_sub(outcome.cpu);
        if cpu_left.is_zero() || !is_reproducible(&outcome) {
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(outcome.steps)
    });
    variations
}

/// Shrinks and saves a failed variation of the run at `original`, and returns its report.
fn describe_recurrence(program: &Program, kept: Kept, outcome: &Outcome<()>, original: &Path) -> Option<String> {
    let failure = outcome.result.as_ref().err()?;
    let budget = if is_shrinking_wanted() { OPERATION_BUDGET } else { 0 };
    let of_new_file = program.shrunk(kept, outcome, budget).and_then(|(file, _)| {
        let path = save(&file, &format!("-{:04x}", outcome.hash as u16))?;
        println!("-- a variation fails; its output follows --");
        let (outcome, taken) = traced(program, &file.kept);
        describe(&file, &path, &outcome, &taken)
    });
    // The search is deterministic, so the original file leads to this failure too.
    Some(of_new_file.unwrap_or_else(|| details(outcome, failure) + &rerun_hint(original)))
}

/// Returns the report for a replay of `file`, or `None` if the replay passed.
fn describe(file: &RunFile, path: &Path, outcome: &Outcome<()>, taken: &Taken) -> Option<String> {
    let details = details(outcome, outcome.result.as_ref().err()?);
    let story = story(file, outcome, taken);
    Some(format!("{details}this run has {story}the last turns:\n{}{}", turns(outcome), rerun_hint(path)))
}
