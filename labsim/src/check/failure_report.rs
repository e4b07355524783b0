//! Builds the report that `labsim::check` prints when a seed fails.

use std::fmt::Write;
use std::io;
use std::panic::Location;
use std::path::{Path, PathBuf};

use super::shrinking::{Program, is_reproducible};
use crate::base::failure::{Failure, ThreadStack};
use crate::base::node_clock::{Seconds, nanos};
use crate::base::outcome::Outcome;
use crate::base::std_use_hints::hints_near;
use crate::base::test_command::cargo_test;
use crate::base::trace::TurnEnd;
use crate::decision::{Decision, Kept, Taken};
use crate::shrink::RunFile;
use crate::sync::is_refused_reset;

/// How many of the most recent thread switches a report shows.
const TURNS_SHOWN: usize = 12;

/// A failed run is rerun with tracing only if it has at most this many operations, because a trace uses 64 bytes per
/// thread switch.
const TRACED_STEPS_MAX: u64 = 1_000_000;

/// Returns the report for the failed run `outcome`. `first_seed` is the first seed that the check ran.
pub(super) fn for_seed(program: &Program, outcome: &Outcome<()>, failure: &Failure, first_seed: u64) -> String {
    let seed = outcome.seed;
    let mut text = details(outcome, failure);
    if is_refused_reset(failure) {
        return text; // This failure cannot be reproduced by running a single seed.
    }
    let caveat = if failure.follows_static_reset { static_reset_warning(first_seed, seed) } else { String::new() };
    let should_shrink = is_shrinking_wanted();
    let whole_run = [("LAB_SHRINK", "0".to_owned()), ("LAB_SEED", seed.to_string())];

    // Prefer to report a shrunk run, which is easier to understand. Its replay command needs a saved file.
    let shrunk = should_shrink.then(|| program.smallest(outcome)).flatten().filter(|(_, all)| !all.names.is_empty());
    let saved = shrunk.and_then(|(file, all)| Some((save(&file, "")?, file, all)));
    if let Some((path, file, all)) = saved {
        println!("-- seed {seed} fails; output of the shrunk run follows --");
        let (shrunk, taken) = traced(program, &file.kept);
        text += &if all.counts == taken.counts {
            "no smaller run was found; this run has ".to_owned()
        } else {
            format!("shrunk from {all} to ")
        };
        text += &story(&file, &shrunk, &taken);
        if let Some(shrunk_failure) = shrunk.result.as_ref().err().filter(|shrunk_failure| {
            (&shrunk_failure.message, &shrunk_failure.thread) != (&failure.message, &failure.thread)
        }) {
            let _ = writeln!(text, "the shrunk run fails in `{}`: {}", shrunk_failure.thread, shrunk_failure.message);
        }
        let whole = command(&whole_run);
        return text
            + &format!("the last turns:\n{}{caveat}the whole run: {whole}\n{}", turns(&shrunk), rerun_hint(&path));
    }

    // Otherwise, rerun the seed with tracing to show its last thread switches. This also detects nondeterminism.
    if is_reproducible(outcome) && outcome.steps <= TRACED_STEPS_MAX {
        // Separate this run's output from the output of all earlier runs.
        println!("-- seed {seed} fails; its output follows --");
        let (rerun, _) = traced(program, &Kept::all());
        if rerun.hash == outcome.hash && rerun.result.is_err() {
            let _ = write!(
                text,
                "the last turns, under the scheduler {:?}:\n{}",
                program.config.chosen_scheduler(),
                turns(&rerun)
            );
        } else if let Some(refusal) = rerun.result.as_ref().err().filter(|failure| is_refused_reset(failure)) {
            let _ = writeln!(text, "this process cannot repeat the run: {refusal}");
        } else {
            text += "a second run of this seed behaved differently: something bypasses labsim, such as a static that \
                 uses std's types, or HashMap iteration order without `labsim::interpose!();`\n";
        }
    }
    text + &caveat + "run it again: " + &command(if should_shrink { &whole_run[1..] } else { &whole_run })
}

/// Returns a warning that the failure may not reproduce when its seed is run on its own, because earlier runs used a
/// `static`.
fn static_reset_warning(first_seed: u64, seed: u64) -> String {
    let warning =
        "if resetting a static caused the failure, this run may pass when it is repeated alone (see the command below)";
    if first_seed == seed {
        return format!("{warning}; the static was used before this check, perhaps by another test\n");
    }
    let seeds = [("LAB_SEEDS", format!("{first_seed}..{}", seed.saturating_add(1)))];
    format!("{warning}\nto include the earlier runs: {}\n", command(&seeds))
}

/// Returns false if `LAB_SHRINK=0` is set.
pub(super) fn is_shrinking_wanted() -> bool {
    std::env::var_os("LAB_SHRINK").is_none_or(|value| value != "0")
}

pub(super) fn traced(program: &Program, kept: &Kept) -> (Outcome<()>, Taken) {
    program.run(kept, |config| (config.trace, config.record) = (true, true))
}

pub(super) fn details(outcome: &Outcome<()>, failure: &Failure) -> String {
    let mut text = format!("{failure}\n{}", failure.backtrace.as_deref().unwrap_or_default());
    for ThreadStack { thread, stack } in &failure.stacks {
        let _ = write!(text, "the stack of {thread}:\n{stack}");
    }
    if let Some(note) = crate::base::stack_traces::missing_lines_note() {
        let _ = writeln!(text, "note: {note}");
    }
    outcome.notes.iter().for_each(|note| _ = writeln!(text, "{note}"));
    text
}

/// Formats the events that led to a failure: the number of faults and preemptions, followed by the most recent
/// decisions, one per line.
pub(super) fn story(file: &RunFile, outcome: &Outcome<()>, taken: &Taken) -> String {
    let mut text = format!("{taken}{}\n", if taken.story.is_empty() { "" } else { ":" });
    let line = |decision: &Decision| format!("{} {}", Seconds(nanos(decision.at.as_nanos())), decision.text);
    let hidden = taken.story.len().saturating_sub(TURNS_SHOWN);
    if hidden > 0 {
        let _ = writeln!(text, "  .. see the saved run for {hidden} earlier decisions");
    }
    taken.story[hidden..].iter().for_each(|decision| _ = writeln!(text, "  {}", line(decision)));
    if let Some(decision) = file.neighbour_of(outcome.hash, &taken.story) {
        let _ = writeln!(text, "it passes without this: {}", line(decision));
    }
    text
}

/// Saves a failed run for replay and returns the file's path. Uses cargo's target folder, falling back to the temporary
/// folder. `suffix` follows the seed in the file's name.
pub(super) fn save(file: &RunFile, suffix: &str) -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    // Cargo's documentation lists these folders for each profile, and test programs are below that profile's folder.
    let is_profile = |folder: &&Path| ["build", "incremental"].iter().all(|name| folder.join(name).is_dir());
    let profile = program.ancestors().find(is_profile);
    let folder = profile.and_then(Path::parent).map_or_else(std::env::temp_dir, |target| target.join("labsim"));
    // Include the executable's name, because tests in different executables may have the same name.
    let name = format!("{}-{}", program.file_stem()?.to_str()?.split('-').next()?, file.test.replace("::", "-"));
    let path = folder.join(format!(
        "{}-{}{suffix}.run",
        name.replace(|char: char| !char.is_alphanumeric() && char != '-', "_"),
        file.seed
    ));
    file.write(&path).ok()?;
    Some(std::env::current_dir().ok().and_then(|here| Some(path.strip_prefix(here).ok()?.to_owned())).unwrap_or(path))
}

pub(super) fn rerun_hint(path: &Path) -> String {
    format!("run it again: {}", command(&[("LAB_RUN", path.to_string_lossy().into_owned())]))
}

/// Returns the name of the calling test. The test runner names each thread after its test.
pub(super) fn test_name() -> Option<String> {
    std::thread::current().name().filter(|name| *name != "main").map(str::to_owned)
}

/// Returns the shell command that runs the calling test with these environment variables.
fn command(variables: &[(&str, String)]) -> String {
    let package = std::env::var("CARGO_PKG_NAME").map_or(String::new(), |name| format!("-p {name} "));
    match test_name() {
        Some(test) => cargo_test(variables, &format!("{package}-- --exact {test}")),
        None => {
            let assignments = Vec::from_iter(variables.iter().map(|(name, value)| format!("{name}={value}")));
            format!("the same command, with the environment {}", assignments.join(" "))
        }
    }
}

/// Writes a warning directly to stderr, because the test runner hides the captured output of passing tests.
pub(super) fn warn(text: &str) {
    let _ = io::Write::write_all(&mut io::stderr(), format!("warning: {text}").as_bytes());
}

/// Warns if a check appears to test nothing because it did not use labsim's threads or locks. Code that still uses
/// std's types would pass with every seed. `last` is the outcome of the last seed.
#[track_caller]
pub(super) fn warn_if_labsim_unused(last: &Outcome<()>, has_used_objects: bool) {
    let place = Location::caller();
    let hints = hints_near(&place.to_string());
    let missing = match last.threads {
        1 if !hints.is_empty() || last.steps <= 2 => "thread",
        2.. if !has_used_objects => "lock, channel or atomic",
        _ => return,
    };
    let notes: String = hints.iter().flat_map(|hint| ["  note: ", &hint.text, "\n"]).collect();
    warn(&format!(
        "the check at {place} used no labsim {missing}; it cannot detect races in code that uses std's \
         versions\n{notes}"
    ));
}

/// Formats the last few thread switches of a run. Each line shows where the thread resumed and why it stopped.
pub(super) fn turns(Outcome { trace, .. }: &Outcome<()>) -> String {
    let mut text = String::new();
    for (at, turn) in trace.steps.iter().enumerate().skip(trace.steps.len().saturating_sub(TURNS_SHOWN)) {
        let has_begun = trace.steps[..at].iter().any(|other| other.thread == turn.thread);
        let from = if has_begun { format!("resumes at {}", turn.place) } else { "begins".to_owned() };
        let to = match turn.end {
            Some(TurnEnd::Stops(stop, place)) => format!(" and {stop} at {place}"),
            Some(TurnEnd::Ends) => " and ends".to_owned(),
            None => " (its last turn)".to_owned(),
        };
        let _ = writeln!(text, "  {} `{}` {from}{to}", Seconds(turn.nanos), trace.name(turn.thread));
    }
    text
}
