//! Implements the first half of a listing of the student's code: it records the ordinary run, and asks the package
//! `lines`, which is built on demand, to do the rest.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Duration;

use grading::suites::{LabTest, Registry};
use labsim::moments::Moment;
use labsim::record::Record;
use plumbing::build_output::build_options;
use plumbing::cargo::{self, Program};
use plumbing::listing_request::{self as request, Choice, Identity, Repetition, Request, Turn};
use plumbing::output_file::OutputFile;
use story::Turns;

use super::run_selector::{RunSelector, SelectedRun};
use super::{outputs, registry_with, workspace};
use crate::debug::moments::{self, Visit};
use crate::report::write_run_page;
use crate::run::own_test::OwnTest;
use crate::run::paths::lab_folder;
use crate::run::printed_lines::with_printed_lines;
use crate::run::record_budget::RecordSize;
use crate::run::sources::quoted_path;
use crate::run::{Report, Run, once, provided_code, submission};
use crate::worker::locate_change;

/// The number of events between two points at which a replay may stop.
const CHECKPOINT_EVENTS: u64 = 512;

/// What to list.
pub(super) enum Question {
    Failure,
    Call(u64),
    At(u64),
    Line { place: String, server: Option<String> },
    Field { name: String, server: Option<String> },
}

/// The options that ask for the run page with its code.
pub(super) struct PageOptions {
    pub(super) html: Option<PathBuf>,
    pub(super) open: bool,
}

pub(super) fn list(
    registry: &Registry,
    selector: &RunSelector,
    question: Question,
    is_verbose: bool,
    page: Option<PageOptions>,
) -> Result<ExitCode, String> {
    let root = workspace()?;
    if submission::is_graded() {
        return Err("your code cannot be listed while it is graded; run this command in your workspace".to_owned());
    }
    if !Program::LINES.is_in(&root) {
        return Err(format!("{} is missing; restore it with `lab starter . --update`", Program::LINES.folder));
    }
    let selected = selector.choose(registry)?;
    // The name differs from that of the ordinary page, which the next failure replaces.
    let name = format!("{}-code", selected.page_name());
    let is_opened = page.as_ref().is_some_and(|page| page.open);
    let page = outputs::page(page.and_then(|page| page.html), is_opened, &name, &[Path::new(&selector.what)])?;
    let tried = selected.try_out();
    let prints = tried.as_ref().is_some_and(|tried| !tried.run.output.is_empty());
    let stall = tried.as_ref().filter(|_| page.is_none()).and_then(long_stall);
    let (report, record, visits) = match tried.filter(|tried| !tried.run.can_be_recorded() || tried.run.loops_forever())
    {
        Some(tried) if tried.run.loops_forever() => (tried, Record::default(), Vec::new()),
        Some(_) => {
            return Err(
                "this run blocks, crashes its process or exceeds a limit, so it cannot be repeated exactly; its \
                        report says where, and `cargo lab debug` can stop it there"
                    .to_owned(),
            );
        }
        None => capturing(prints, || record_with_mark(&selected, &question, stall)),
    };

    let turn_of = turns_of_events(&visits);
    let turns = Turns::new(&record, &turn_of);
    let arguments = selector.arguments(&selected);
    let options = build_options(&std::env::current_exe().unwrap_or_default()).unwrap_or_default();
    let own_test = OwnTest::current().map(|test| request::OwnTest {
        name: test.name.clone(),
        selection: test.selection.to_vec(),
        arguments: test.prefix(),
    });
    let page = page.map(|file| page_without_code(&file, is_opened, &report, &record, &turns)).transpose()?;
    let question = match question {
        // The page of a run that passes has code too, but no decisive turn.
        Question::Failure if page.is_some() && report.run.finding().is_none() => request::Question::default(),
        _ => resolved(question, &report, &record, &turns)?,
    };
    // The turns of a call take no value from a later event.
    let last_event = match &question {
        request::Question::Call(choice) if page.is_none() => choice.turns.iter().map(|it| it.moment.event).max(),
        _ => None,
    };
    hand_over(&Request {
        question,
        page,
        inputs: turns.inputs_until(last_event.map_or(u64::MAX, |event| event + CHECKPOINT_EVENTS)),
        folder: root.join(lab_folder()).join("lines"),
        root,
        build_options: options.iter().map(|option| option.to_string_lossy().into_owned()).collect(),
        files: own_files(&report.run, &record),
        command: command(&arguments),
        run: Repetition {
            arguments,
            own_test,
            prints,
            identity: identity(&report.run),
            hangs: report.run.loops_forever(),
            checkpoints: visits.iter().filter_map(checkpoint).collect(),
        },
        nodes: record.nodes.clone(),
        exit_code: report.run.kind().map_or(0, |kind| kind.exit_code()),
        is_verbose,
    })
}

/// Returns the page that the package `lines` completes and writes to `file`.
fn page_without_code(
    file: &OutputFile,
    is_opened: bool,
    report: &Report,
    record: &Record,
    turns: &Turns<'_>,
) -> Result<request::Page, String> {
    if report.run.loops_forever() {
        return Err("this run never ends, so it has no page; omit --html and --open".to_owned());
    }
    let mut html = Vec::new();
    write_run_page(report, record, &mut html).map_err(|error| format!("cannot write the page: {error}"))?;
    let steps = report.story.iter().flat_map(|story| &story.steps).map(|step| step.event);
    let warnings = record.events.iter().filter(|event| event.kind == "warning").map(|event| event.number);
    let cited = BTreeSet::from_iter(steps.chain(warnings));
    let moments = turns.moments();
    Ok(request::Page {
        cited: moments.iter().filter(|moment| cited.contains(&moment.event)).map(|moment| moment.turn).collect(),
        html: String::from_utf8_lossy(&html).into_owned(),
        path: file.path().to_owned(),
        is_opened,
        moments,
        handovers: turns.handovers(),
        shares: turns.shares(),
    })
}

/// Returns the start of the stall with which a seed's run fails, if its report has only an abridged record.
fn long_stall(tried: &Report) -> Option<Duration> {
    let is_long = RecordSize::for_report(&tried.run.stats) != Some(RecordSize::Full);
    tried.run.finding()?.waited_since.filter(|_| is_long && tried.saved.is_none())
}

/// Records the run with its moments. For a failure, its report marks the same statement as that of `lab run`. Like that
/// report, it keeps only the events around the start of a long `stall`, unless it is asked about another call.
fn record_with_mark(
    selected: &SelectedRun,
    question: &Question,
    stall: Option<Duration>,
) -> (Report, Record, Vec<Visit>) {
    let abridged = stall.map(|since| {
        moments::collect(None, || once::record_at_most(selected.job, None, RecordSize::Abridged, Some(since)))
    });
    let has_answer = |record: &Record| match question {
        Question::Call(call) => record.events.iter().any(|it| it.kind == "send" && it.number_of("call") == Some(*call)),
        _ => true,
    };
    let abridged = abridged.filter(|((_, record), _)| has_answer(record));
    let ((mut report, record), visits) = abridged.unwrap_or_else(|| moments::collect(None, || selected.record_here()));
    locate_change(&mut report, &record, None);
    if let Some(change) = report.change.as_ref().filter(|_| matches!(question, Question::Failure)) {
        let (_, statement) = once::probe(selected.job, selected.trial().as_ref(), change);
        locate_change(&mut report, &record, statement.as_ref());
    }
    (report, record, visits)
}

fn turns_of_events(visits: &[Visit]) -> impl Fn(u64) -> Option<Turn> {
    let mut turns = Vec::new();
    for visit in visits {
        if let (Moment::Event(number), Some((turn, _))) = (visit.moment, visit.position) {
            let node = turn.node.map(|node| node.0);
            turns.resize(turns.len().max(number as usize + 1), None);
            turns[number as usize] = Some(Turn { copy: 0, thread: turn.thread, waits: turn.waits, node });
        }
    }
    move |event| *turns.get(event as usize)?
}

fn checkpoint(visit: &Visit) -> Option<(u64, u64)> {
    let Moment::Event(event) = visit.moment else { return None };
    event.is_multiple_of(CHECKPOINT_EVENTS).then_some((event, visit.position?.1))
}

/// Answers the part of `question` that needs the record.
fn resolved(
    question: Question,
    report: &Report,
    record: &Record,
    turns: &Turns<'_>,
) -> Result<request::Question, String> {
    if report.run.loops_forever()
        && matches!(
            question,
            Question::Call(_) | Question::Line { server: Some(_), .. } | Question::Field { server: Some(_), .. }
        )
    {
        return Err(
            "this run never ends, so it has no record of its calls and servers; omit --call and --server".to_owned()
        );
    }
    let node = |server: Option<String>| {
        let Some(name) = server else { return Ok(None) };
        let server = story::events::find_server(record, report.run.stats.servers, &name).map(|node| node as u64);
        story::events::find_node(record, &name).or_else(|error| server.or(Err(error))).map(|node| Some(node as u32))
    };
    Ok(match question {
        Question::Failure => request::Question::Failure(choice_for_failure(report, turns)?),
        Question::Call(call) => {
            request::Question::Call(story::explain_call(record, call).map(|_| turns.of_call(call))?)
        }
        Question::At(order) => request::Question::At(order),
        Question::Line { place, server } => request::Question::Line(place, node(server)?),
        Question::Field { name, server } => request::Question::Field(name, node(server)?),
    })
}

fn choice_for_failure(report: &Report, turns: &Turns<'_>) -> Result<Choice, String> {
    let Some(finding) = report.run.finding() else {
        let warning = if report.run.warnings.is_empty() { "" } else { "add --strict to list its warning's code, " };
        return Err(format!(
            "this run passes; {warning}add --call NUMBER to list the code of an RPC, or use --line FILE:LINE or --field NAME"
        ));
    };
    let Some(story) = &report.story else { return Ok(Choice::default()) };
    Ok(Choice {
        mark: report.marked_place().map(str::to_owned),
        missing: report.marked_statement().and(report.change.as_ref()).and_then(|it| it.missing()).map(str::to_owned),
        field_word: crate::run::statement::field_word(report).map(str::to_owned),
        tested_crate: provided_code::crate_of(report.run.job.case.test.part.name).map(str::to_owned),
        ..turns.of_failure(report.run.stats.servers, finding, story, report.mark.as_ref())
    })
}

fn own_files(run: &Run, record: &Record) -> Vec<String> {
    let stack = run.caused_by().and_then(|by| by.backtrace.as_deref()).unwrap_or_default();
    let mut places = BTreeSet::from_iter(stack.lines().filter_map(|frame| Some(frame.rsplit_once(" at ")?.1)));
    places.extend(provided_code::places_in(record));
    provided_code::own_files(run.job.case.test.part.name, &places).into_iter().map(str::to_owned).collect()
}

/// Returns the command that asks about the run which `arguments` select.
fn command(arguments: &[String]) -> String {
    let flags = arguments[1..].iter().map(|flag| format!(" {}", flag.replace("--seed=", "--seed ")));
    format!("cargo lab why {}{}", quoted_path(&arguments[0]), String::from_iter(flags))
}

/// Builds the package `lines`, and lets it answer `request`.
fn hand_over(request: &Request) -> Result<ExitCode, String> {
    let file = request.folder.join(format!("request-{}.bin", std::process::id()));
    let bytes = bincode::serde::encode_to_vec(request, bincode::config::standard());
    let bytes = bytes.map_err(|error| format!("cannot pass on the page's path: {error}"))?;
    let written = std::fs::create_dir_all(&request.folder).and_then(|()| std::fs::write(&file, bytes));
    written.map_err(|error| format!("cannot write {}: {error}", file.display()))?;
    let quiet = (!std::io::stderr().is_terminal()).then_some("--quiet");
    let mut words = vec![request.root.clone().into(), file.into()];
    words.extend(request.build_options.iter().map(Into::into));
    Program::LINES.run(cargo::command().arg("run").args(quiet), &request.root, &words).map_err(cargo::unstarted)
}

fn identity(run: &Run) -> Identity {
    Identity { hash: run.stats.hash, operations: run.stats.steps, fails: run.failure().is_some() }
}

/// Calls `run`. If the run `prints`, its output becomes events, which keeps that output out of the listing.
fn capturing<T>(prints: bool, run: impl FnOnce() -> T) -> T {
    if prints { with_printed_lines(run) } else { run() }
}

/// Repeats a run in this program, which has probes, and returns its identity. It may be a run of the student's `own_test`.
///
/// # Errors
///
/// If there is no such run, or if it reaches one of the limits of this machine.
pub fn repeat_with_probes(run: &Repetition, own_test: Option<&'static LabTest>) -> Result<Identity, String> {
    let selector = RunSelector::parse(run.arguments.clone()).ok_or("the arguments name no run")?;
    let selected = selector.choose(&own_test.map_or_else(Registry::labs, registry_with))?;
    let repeated = capturing(run.prints, || once::repeat_with_probes(selected.job, selected.trial().as_ref()));
    match repeated.finding().filter(|_| !repeated.has_ended_cleanly()) {
        Some(finding) if run.hangs || identity(&repeated) != run.identity => Err(finding.sentence()),
        _ => Ok(identity(&repeated)),
    }
}
