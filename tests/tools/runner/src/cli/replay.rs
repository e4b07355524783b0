//! Implements `lab replay` and `lab why`, which repeat a run with recording enabled and show its events.
//!
//! When `lab replay` is given a file of recorded events, it displays them without rerunning the test.

use std::fs::File;
use std::io::BufReader;
use std::mem::ManuallyDrop;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{ArgGroup, Args};
use guide::stub::Stub;
use labsim::Trace;
use labsim::record::Record;
use plumbing::output_file::OutputFile;

use super::event_log::{LogOptions, print_own_output};
use super::field::{self, Field};
use super::lines::{self, PageOptions, Question};
use super::outputs::{EVENTS, is_stdout_taken, page, show};
use super::run_selector::RunSelector;
use super::without::{self, Removed, Subject};
use super::{exit_code, print};
use crate::report::{self, Style};
use crate::run::logger_detection::Logging;
use crate::run::{Report, logger, once, variable};
use grading::suites::Registry;
use story::events::{Recorded, ViewField, read_ndjson};

/// Replay one run and record its events.
#[derive(Args)]
pub(super) struct Replay {
    #[command(flatten)]
    run: RunSelector,
    /// Write the run's events to this file as JSON: a header line, then one event per line. Use - for standard output
    #[arg(long, value_name = "FILE")]
    ndjson: Option<PathBuf>,
    /// Write the run page, an HTML visualization of the run, to this file. Use - for standard output
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Open the run page in a browser. It is saved in target/lab unless you pass --html
    #[arg(long)]
    open: bool,
    #[command(flatten)]
    log: LogOptions,
    /// Print a detailed report for a failure or warning
    #[arg(short, long)]
    verbose: bool,
}

/// Replay a run and list the lines of your code that ran, or explain an RPC, a thread switch, a log entry or a field.
#[derive(Args)]
#[command(group(ArgGroup::new("decided").args(["call", "switch"])))]
pub(super) struct Why {
    #[command(flatten)]
    run: RunSelector,
    /// List the lines of your code behind the failure, with their values. With --call, list the lines of that RPC
    #[arg(long, conflicts_with = "entry")]
    lines: bool,
    /// List the lines that lead to this position of the run, and the values that they use. Listings print these numbers
    #[arg(long, value_name = "NUMBER", conflicts_with_all = ["line", "call", "entry", "server", "field"], allow_negative_numbers = true)]
    at: Option<u64>,
    /// List the executions of this line of your code, with their values
    #[arg(long, value_name = "FILE:LINE", conflicts_with_all = ["lines", "call", "entry", "field"])]
    line: Option<String>,
    /// In a listing of your code, also show what would be folded
    #[arg(short, long)]
    verbose: bool,
    /// With --lines or --at, write the run page with a debugger to this file, or to standard output for -. The page contains your source files
    #[arg(long, value_name = "FILE", conflicts_with_all = ["line", "entry", "field"])]
    html: Option<PathBuf>,
    /// With --lines or --at, open the run page with a debugger. The page contains your source files, and is saved in target/lab unless you pass --html
    #[arg(long, conflicts_with_all = ["line", "entry", "field"])]
    open: bool,
    /// The number of the RPC to explain, as `replay --log calls` lists it
    #[arg(long, value_name = "NUMBER", conflicts_with_all = ["server", "field", "entry"], allow_negative_numbers = true)]
    call: Option<u64>,
    /// The number of the thread switch to explain, as `replay --log threads` lists it
    #[arg(long, value_name = "NUMBER", conflicts_with_all = ["lines", "at", "line", "server", "field", "entry"], allow_negative_numbers = true)]
    switch: Option<u64>,
    /// With --call or --switch, repeat the run without the decision behind it, compare the two runs and save the new one.
    /// A call loses the first of these that it has, unless you choose one
    #[arg(long, value_enum, value_name = "FAULT", num_args = 0..=1, requires = "decided", conflicts_with_all = ["lines", "at", "line", "server", "field", "entry"])]
    without: Option<Option<Removed>>,
    /// The index of the log entry to follow from its submission until it is applied
    #[arg(long, value_name = "INDEX", conflicts_with = "field", allow_negative_numbers = true)]
    entry: Option<u64>,
    /// The server to trace, such as 0 or S0, or g1/S0 for a server in a named group. With --entry, selects its group
    #[arg(long)]
    server: Option<String>,
    /// List the writes of a field of your code, such as `matched` or `Peer.matched`. Without --lines, a field of the view
    /// is traced from the record instead: term, role, vote, log, snapshot, commit, applied, saved, match or timer
    #[arg(long, value_name = "NAME")]
    field: Option<String>,
}

impl Replay {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let is_shown = self.html.is_some() || self.open || self.log.is_requested();
        if is_shown && self.ndjson.is_none() && !self.log.needs_trace() && self.run.is_record() {
            return self.draw();
        }
        let selected = self.run.choose(registry)?;
        let input = Path::new(&self.run.what);
        let ndjson = self.ndjson.map(|path| OutputFile::new(path, EVENTS, &[input])).transpose()?;
        let other_files = Vec::from_iter(ndjson.iter().map(OutputFile::path).chain([input]));
        let html = page(self.html, self.open, &selected.page_name(), &other_files)?;
        let is_stdout_taken = is_stdout_taken(&[&ndjson, &html], self.log.is_requested())?;
        let (result, record) = selected.recorded();
        let Some(record) = record else { return Ok(without_record(&result, self.verbose, is_stdout_taken)) };
        let record = ManuallyDrop::new(record); // Freeing millions of fields would only delay the exit.
        let written = [
            ndjson.map(|file| file.write(|to| report::write_run_record(&result, &record, to))),
            html.as_ref().map(|file| file.write(|to| report::write_run_page(&result, &record, to))),
        ];
        if is_stdout_taken {
            let trace = if self.log.needs_trace() { selected.trace_of(&result.run) } else { Ok(Trace::default()) };
            let done = trace.and_then(|trace| self.log.print(&record, &trace));
            eprint!("{}", describe(&result, &record, Style::for_stderr(self.verbose)));
            done?;
        } else {
            print_own_output(&record)?;
            print(&describe(&result, &record, Style::for_stdout(self.verbose)));
        }
        note_dropped_events(&record);
        if let (Logging::OwnLogger(logger), Some(_)) = (logger::install(), variable("RUST_LOG")) {
            eprintln!("note: `log` messages are not recorded as notes because {logger} may install its own logger");
        }
        written.into_iter().flatten().collect::<Result<(), _>>()?;
        html.iter().filter(|_| self.open).for_each(show);
        Ok(exit(&result))
    }

    /// Shows the events in a file that `--ndjson` wrote, as an HTML page or a log. It does not repeat the run, because
    /// the seed may give another run in this build.
    fn draw(self) -> Result<ExitCode, String> {
        let path = Path::new(&self.run.what);
        let recorded = read_record(path);
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        // Never overwrite an existing file with an error page.
        let html = page(self.html, self.open, &name, &[path])?;
        is_stdout_taken(&[&html], self.log.is_requested())?;
        if let Some(html) = html.filter(|html| recorded.is_ok() || !html.is_standard_output() && !html.path().exists())
        {
            html.write(|to| match &recorded {
                Ok(recorded) => report::write_page_of(recorded, to),
                Err(error) => report::write_page_of_error(&name, error, to),
            })?;
            if self.open {
                show(&html);
            }
        }
        let recorded = recorded?;
        self.log.print(&recorded.record, &Trace::default())?;
        Ok(exit_code(recorded.finding().map(|broken| broken.kind)))
    }
}

impl Why {
    pub(super) fn execute(self, registry: &Registry) -> Result<ExitCode, String> {
        let page = (self.html.is_some() || self.open).then(|| PageOptions { html: self.html.clone(), open: self.open });
        if page.is_some() && !self.lines && self.at.is_none() {
            return Err("--html and --open show a listing on the run page; add --lines".to_owned());
        }
        let list = |question| lines::list(registry, &self.run, question, self.verbose, page);
        let server = self.server.clone();
        if let Some(place) = self.line.clone() {
            return list(Question::Line { place, server });
        }
        if let Some(name) = self.field.clone() {
            return match Field::named(&name, self.lines)? {
                Field::OfView(field) => self.trace_view(registry, field, name),
                Field::Own => list(Question::Field { name, server }),
            };
        }
        if self.lines && server.is_some() {
            return Err("--server narrows --line or --field; omit it, or add one of those".to_owned());
        }
        if self.lines || self.at.is_some() {
            return list(self.at.map(Question::At).or(self.call.map(Question::Call)).unwrap_or(Question::Failure));
        }
        if self.switch.is_some() || self.without.is_some() {
            return self.question_simulator(registry);
        }
        if self.call.is_none() && self.entry.is_none() {
            return Err("pass --lines to list the code behind the failure, --line FILE:LINE to list a line's values, \
                        --field NAME to list a field's writes, --call NUMBER to explain an RPC, --switch NUMBER to \
                        explain a thread switch, or --entry INDEX to follow a log entry"
                .to_owned());
        }
        // Read the events from the file. Rerunning its seed in this build might give another run.
        if self.run.is_record() {
            let recorded = read_record(Path::new(&self.run.what))?;
            print(&self.answer(&recorded.record, recorded.servers())?);
            return Ok(exit_code(recorded.finding().map(|broken| broken.kind)));
        }
        let (result, record) = self.run.choose(registry)?.recorded_once();
        let Some(record) = record.map(ManuallyDrop::new) else { return Ok(without_record(&result, false, false)) };
        print(&self.answer(&record, result.run.stats.servers)?);
        note_dropped_events(&record);
        Ok(exit(&result))
    }

    /// Explains a thread switch, or repeats the run without a decision.
    fn question_simulator(&self, registry: &Registry) -> Result<ExitCode, String> {
        let subject = match (self.switch, self.without.flatten()) {
            (Some(_), Some(_)) => return Err("with --switch, --without takes no value".to_owned()),
            (Some(switch), None) => Subject::Switch(switch),
            (None, removed) => Subject::Call(self.call.unwrap_or_default(), removed),
        };
        let selected = self.run.choose(registry)?;
        let (result, traced) = selected.traced(self.switch, self.without.is_some());
        let Some((record, trace)) = traced else { return Ok(without_record(&result, false, false)) };
        if let (Some(switch), None) = (self.switch, self.without) {
            print(&story::explain_switch(&record, &trace, once::scheduler_of(selected.job), switch)?);
            return Ok(exit(&result));
        }
        without::compare(&selected, (&result, &record, &trace), subject)
    }

    fn answer(&self, record: &Record, servers: usize) -> Result<String, String> {
        match self.call {
            Some(call) => story::explain_call(record, call),
            None => story::explain_entry(record, servers, self.server.as_deref(), self.entry.unwrap_or_default()),
        }
    }

    /// Lists the changes of a field of the view. If the server has no view, lists the student's field of that `name`.
    fn trace_view(&self, registry: &Registry, field: ViewField, name: String) -> Result<ExitCode, String> {
        let (result, record) = self.run.choose(registry)?.recorded_once();
        let Some(record) = record else { return Ok(without_record(&result, false, false)) };
        let Some(changes) = field::changes_in_view((field, &name), self.server.as_deref(), &result.run, &record)?
        else {
            return lines::list(
                registry,
                &self.run,
                Question::Field { name, server: self.server.clone() },
                self.verbose,
                None,
            );
        };
        print(&changes);
        note_dropped_events(&record);
        Ok(exit(&result))
    }
}

/// Reads a file that `--ndjson` wrote, and prints a note if it is damaged.
fn read_record(path: &Path) -> Result<Recorded, String> {
    let shown = path.display();
    let file = File::open(path).map_err(|error| format!("{shown} cannot be read: {error}"))?;
    let recorded = read_ndjson(BufReader::new(file)).map_err(|error| format!("{shown}, {error}"))?;
    if let Some(why) = &recorded.ends_at {
        eprintln!("note: {shown} is shown only up to {why}");
    }
    note_dropped_events(&recorded.record);
    Ok(recorded)
}

fn without_record(result: &Report, is_verbose: bool, is_stdout_taken: bool) -> ExitCode {
    if is_stdout_taken {
        eprint!("{}", report::full_report(result, Style::for_stderr(is_verbose)));
    } else {
        print(&report::full_report(result, Style::for_stdout(is_verbose)));
    }
    eprintln!("note: no events were recorded because the run did not terminate normally");
    exit(result)
}

/// Prints a note if events before the last one are missing. The recorder drops minor events from a very long run.
fn note_dropped_events(record: &Record) {
    let kept = record.events.len() as u64;
    let missing = record.events.last().map_or(0, |last| last.number - kept);
    if missing > 0 {
        eprintln!("note: the record is incomplete: it has {kept} events, and lacks {missing} that were dropped");
    }
}

fn exit(result: &Report) -> ExitCode {
    exit_code(result.run.kind())
}

/// Formats the report of a failed run, or the warnings and a summary line of a run that passed.
fn describe(result: &Report, record: &Record, style: Style) -> String {
    let stub = result.run.finding().and_then(|finding| Stub::find(&finding.message(), finding.place.as_deref()));
    if let Some(stub) = stub.filter(|_| !style.is_verbose) {
        return format!("{stub}\n{}\n", stub.next_step());
    }
    if result.run.failure().is_some() {
        return report::full_report(result, style);
    }
    let count = record.events.last().map_or(0, |event| event.number);
    let verdict = match result.saved {
        Some(_) => report::file_verdict(result),
        None => {
            format!(
                "passed {}: {count} events in {:.3}s of virtual time\n",
                result.arguments(),
                result.run.stats.elapsed.as_secs_f64()
            )
        }
    };
    let is_of_file = result.run.job.case.file.is_some() && result.saved.is_none();
    let remarks = if is_of_file { report::remarks(&result.run) } else { String::new() };
    remarks + &report::warnings(result, style, |_| true) + &verdict
}
