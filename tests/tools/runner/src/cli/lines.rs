//! Implements the first half of `lab why --lines` and `lab why --line`: it records the ordinary run, and chooses what to
//! list. The package `lines`, which is built on demand, does the rest. Its `request.rs` defines what it is told.

use std::io::IsTerminal;
use std::path::Path;
use std::process::ExitCode;

use grading::suites::Registry;
use labsim::moments::Moment;
use labsim::record::Record;
use plumbing::build_output::build_options;
use plumbing::cargo::{self, Program};
use serde_json::{Value, json};
use story::ChosenTurns;

use super::run_selector::RunSelector;
use super::workspace;
use crate::debug::moments::{self, Visit};
use crate::run::own_test::OwnTest;
use crate::run::paths::lab_folder;
use crate::run::printed_lines::with_printed_lines;
use crate::run::{Report, Run, once, provided_code, submission};

/// What to list.
pub(super) enum Question {
    Failure,
    Call(u64),
    Line { place: String, server: Option<String> },
}

pub(super) fn list(
    registry: &Registry,
    selector: &RunSelector,
    question: Question,
    is_verbose: bool,
) -> Result<ExitCode, String> {
    let root = workspace()?;
    if OwnTest::current().is_some() || submission::is_graded() {
        return Err("--lines and --line do not support your own tests; use `cargo lab debug` instead".to_owned());
    }
    if !Program::LINES.is_in(&root) {
        return Err(format!("{} is missing; restore it with `lab starter . --update`", Program::LINES.folder));
    }
    let selected = selector.choose(registry)?;
    let tried = selected.try_out();
    if tried.as_ref().is_some_and(|tried| !tried.run.can_be_recorded()) {
        return Err("this run hangs or crashes its process, so it cannot be repeated exactly; its report says where, \
                    and `cargo lab debug` can stop it there"
            .to_owned());
    }
    let prints = tried.is_some_and(|tried| !tried.run.output.is_empty());
    let ((report, record), visits) = moments::collect(None, || capturing(prints, || selected.record_here()));

    let question = match question {
        Question::Line { place, server } => {
            let node = server.map(|name| story::events::find_node(&record, &name)).transpose()?;
            json!({ "line": { "place": place, "node": node } })
        }
        Question::Call(call) => json!({ "turns": turns(&report, &record, &visits, Some(call))? }),
        Question::Failure => json!({ "turns": turns(&report, &record, &visits, None)? }),
    };
    let program = std::env::current_exe().unwrap_or_default();
    let options = build_options(&program).unwrap_or_default();
    let folder = root.join(lab_folder()).join("lines");
    let request = json!({
        "root": root.to_string_lossy(),
        "folder": folder.to_string_lossy(),
        "build_options": Vec::from_iter(options.iter().map(|option| option.to_string_lossy())),
        "files": provided_code::own_files(selected.job.case.test.part.name, &record),
        "run": selector.arguments(&selected),
        "prints": prints,
        "identity": identity(&report.run),
        "nodes": record.nodes,
        "exit_code": report.run.kind().map_or(0, |kind| kind.exit_code()),
        "is_verbose": is_verbose,
        "question": question,
    });
    hand_over(&root, &folder, &request)
}

/// Chooses the turns of `call`, or else those behind the failure.
fn turns(report: &Report, record: &Record, visits: &[Visit], call: Option<u64>) -> Result<Value, String> {
    // Events are numbered from 1, and each is a moment.
    let of_events = Vec::from_iter(visits.iter().filter_map(|visit| match visit.moment {
        Moment::Event(number) => Some((number, visit.turn?)),
        _ => None,
    }));
    let turn_of = |event: u64| Some(of_events[of_events.binary_search_by_key(&event, |(number, _)| *number).ok()?].1);
    let id_of = |event| turn_of(event).map(|turn| u64::from(turn.thread) << 32 | u64::from(turn.waits));

    let chosen = match (call, report.run.finding().zip(report.story.as_ref())) {
        (Some(call), _) => story::explain_call(record, call).map(|_| ChosenTurns::of_call(record, call, &id_of))?,
        (None, Some((finding, story))) => {
            ChosenTurns::of_failure((record, report.run.stats.servers), finding, story, report.origin.as_ref(), &id_of)
        }
        (None, None) => {
            let warning = if report.run.warnings.is_empty() { "" } else { "add --strict to list its warning's code, " };
            return Err(format!(
                "this run passes; {warning}add --call NUMBER to list the code of an RPC, or use --line FILE:LINE"
            ));
        }
    };
    let turns = chosen.turns.iter().filter_map(|chosen| {
        let turn = turn_of(chosen.event)?;
        Some(json!({
            "turn": { "thread": turn.thread, "waits": turn.waits, "node": turn.node.map(|node| node.0) },
            "event": chosen.event,
            "relevance": format!("{:?}", chosen.relevance),
            "cause": chosen.cause,
        }))
    });
    let copy = chosen.copy.map(|(event, server)| json!({ "event": event, "server": server }));
    let finding = report.run.finding().filter(|_| call.is_none());
    Ok(json!({
        "turns": Vec::from_iter(turns),
        "copy": copy,
        "is_of_failure": call.is_none(),
        "mark": finding.and(report.marked_place()),
        "tested_crate": provided_code::crate_of(report.run.job.case.test.part.name),
    }))
}

/// Builds the package `lines`, and lets it answer `request`.
fn hand_over(root: &Path, folder: &Path, request: &Value) -> Result<ExitCode, String> {
    let file = folder.join(format!("request-{}.json", std::process::id()));
    let written = std::fs::create_dir_all(folder).and_then(|()| std::fs::write(&file, request.to_string()));
    written.map_err(|error| format!("cannot write {}: {error}", file.display()))?;
    eprintln!("note: building a copy of your code with probes; your files do not change");
    let quiet = (!std::io::stderr().is_terminal()).then_some("--quiet");
    Program::LINES.run(cargo::command().arg("run").args(quiet), root, &[file.into()]).map_err(cargo::unstarted)
}

/// Returns a text that is equal for two runs if they perform the same operations, and both pass or both fail.
fn identity(run: &Run) -> String {
    format!("{:016x} {} {}", run.stats.hash, run.stats.steps, run.failure().is_some())
}

/// Calls `run`. If the run `prints`, its output becomes events, which keeps that output out of the listing.
fn capturing<T>(prints: bool, run: impl FnOnce() -> T) -> T {
    if prints { with_printed_lines(run) } else { run() }
}

/// Repeats the run that `arguments` select in this program, which has probes. Returns the text that identifies the run.
/// `prints` says whether the run prints anything.
///
/// # Errors
///
/// If the arguments do not select a run.
pub fn repeat_with_probes(arguments: Vec<String>, prints: bool) -> Result<String, String> {
    let selected = RunSelector::parse(arguments).ok_or("the arguments name no run")?.choose(&Registry::labs())?;
    Ok(identity(&capturing(prints, || once::repeat_with_probes(selected.job, selected.trial().as_ref()))))
}
