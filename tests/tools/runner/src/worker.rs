//! Implements the worker side of a pool, which receives requests, runs the tests and sends back the results.
//!
//! A worker shares its process with the code under test, which may misbehave in any way, so the worker relies on as
//! little shared state as possible. It sends replies through a duplicate of standard output, because the code under
//! test may close the original or hold its lock. It also keeps standard input locked, so that code that tries to read
//! input blocks and is reported instead of consuming requests. If a run leaves the process unusable, the worker
//! notifies the pool and exits.
//!
//! Boundary: This module connects `run`, which executes a test, with `report`, which writes the run's HTML page while
//! the recorded events are still in memory.

use std::fs::File;
use std::process::ExitCode;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use grading::harness::Watching;
use grading::suites::Registry;
use labsim::record::Record;

use crate::report::{explanation, store_page};
use crate::run::paths::page_name_of_run;
use crate::run::pool::finished::Finished;
use crate::run::pool::protocol::{Task, WorkerReply, WorkerRequest, send};
use crate::run::print_check::PrintCheck;
use crate::run::printed_lines::with_printed_lines;
use crate::run::record_budget::RecordSize;
use crate::run::statement::{Change, Statement};
use crate::run::{Job, Mode, Pool, Report, Run, Setting, logger, once, trace_diff};

/// The least time that a worker waits for the lock of stdout after a run, to check that it can still print. If the lock is
/// still held then, a dead or stuck thread of that run has it, and the worker exits.
const PRINT_TIMEOUT: Duration = Duration::from_millis(200);

/// Runs the main loop of a worker process, which reads requests from standard input and replies on standard output.
///
/// It does not return while the pool's process lives. When that process dies, this process ends too, even during a run.
pub fn serve(registry: &Registry) -> ExitCode {
    let (Ok(stdout), Some(Ok(token))) = (own_stdout(), std::io::stdin().lines().next()) else {
        return ExitCode::FAILURE;
    };
    let requests = read_requests();
    let reply = Arc::new(move |reply: &WorkerReply| {
        if send(&mut &stdout, &token, reply).is_err() {
            std::process::exit(0); // The pool is gone.
        }
    });
    let early_reply = Arc::clone(&reply);
    labsim::on_fatal_failure(move |failure| early_reply(&WorkerReply::Fatal(once::plain_outcome(failure))));
    logger::install(); // Do this now, so that a `RUST_LOG` warning is not taken for a run's output.
    let last_reply = Arc::clone(&reply);
    let finish = move |result: Finished| -> ! {
        last_reply(&WorkerReply::Done { exits: true, result });
        labsim::exit(0)
    };
    let print_check = PrintCheck::start(PRINT_TIMEOUT, finish.clone());
    reply(&WorkerReply::Ready);
    for request in requests {
        reply(&WorkerReply::Begin);
        let job = request.job(registry).expect("the pool has the same registry");
        let result: Finished = match (&request.task, request.mode) {
            (Task::Seed | Task::Graded, Mode::Simulated) => Run::once(job, request.mode).into(),
            (task, mode) => execute(job, mode, task).into(),
        };
        if result.has_damaged_process() {
            finish(result);
        }
        reply(&WorkerReply::Done { exits: false, result: print_check.pass(result) });
    }
    ExitCode::SUCCESS
}

/// Creates a pool of worker processes, or a pool that runs tests in this process if `setting.workers` is 0.
pub fn pool(setting: &Setting) -> Pool {
    if setting.workers == 0 { Pool::in_process(setting, execute) } else { Pool::new(setting) }
}

pub(crate) fn execute(job: Job, mode: Mode, task: &Task) -> Report {
    match task {
        Task::Seed | Task::Graded if mode != Mode::Recorded => Run::once(job, mode).into(),
        Task::Seed | Task::Graded | Task::Recorded | Task::Abridged(_) | Task::Replay(_) | Task::Examine(_) => {
            with_page(job, task, None)
        }
        Task::Brief => once::run_briefly(job, None, Watching::default()).into(),
        Task::Rehearsal(trial) => once::run_briefly(job, trial.as_ref(), Watching::Promises).into(),
        Task::Marking(statement, task) => with_page(job, task, Some(statement)),
        Task::Probe(change, task) => {
            let (run, statement) = match task.saved() {
                Some(saved) => saved.probe(job, change),
                None => once::probe(job, None, change),
            };
            Report { statement, ..run.into() }
        }
        Task::Traced(name) => {
            let (run, trace) = once::run_traced(job);
            // The pool has created the file. If the trace cannot be written, the pool finds out when it reads the file.
            let file = File::options().write(true).truncate(true).open(trace_diff::path(name));
            let _ = file.and_then(|file| trace_diff::write(&trace, file));
            run.into()
        }
        Task::Trial { trial, checks_disks, wanted } => {
            // To keep the reply small, drop the notes, and the decisions of a run that the search will discard.
            let mut run = once::run_trial(job, trial, *checks_disks);
            if let Some(failure) = run.failure_mut() {
                failure.notes.clear();
            }
            if wanted.is_some() && run.failure_signature() != *wanted {
                run.decisions.names.clear();
            }
            run.into()
        }
        Task::Variation { trial, checks_disks } => {
            let mut run = once::run_trial(job, trial, *checks_disks);
            run.decisions.names.clear();
            run.into()
        }
        Task::Describe(saved) => saved.describe(job),
        Task::WithPrintedLines(task) => with_printed_lines(|| execute(job, mode, task)),
    }
}

/// Records the run that `task` selects, and stores its page if it fails.
fn with_page(job: Job, task: &Task, statement: Option<&Statement>) -> Report {
    let (mut report, record) = match task {
        Task::Replay(saved) | Task::Examine(Some(saved)) => saved.record(job),
        Task::Abridged(focus) => once::record_at_most(job, None, RecordSize::Abridged, *focus),
        _ => once::record(job, None),
    };
    locate_change(&mut report, &record, statement);
    Report { page: store_page(&page_name_of_run(job, task.saved()), &report, &record), ..report }
}

/// Adds the field change that the report is about. If an earlier run found the `statement` responsible, marks it too.
pub(crate) fn locate_change(report: &mut Report, record: &Record, statement: Option<&Statement>) {
    let finding = explanation(&report.run).or(report.run.finding());
    let change = finding.and_then(|finding| Change::of(finding, report, record));
    if let Some((change, statement)) = change.as_ref().zip(statement) {
        change.mark(statement, report);
    }
    report.change = change;
}

/// Reads the requests on another thread. At the end of standard input, that thread exits the process, so that an
/// endless run dies with its pool.
fn read_requests() -> mpsc::Receiver<WorkerRequest> {
    let (sender, requests) = mpsc::channel();
    std::thread::spawn(move || {
        // The lock is taken before the first test begins, and is never released.
        let mut stdin = std::io::stdin().lock();
        while WorkerRequest::read(&mut stdin).is_some_and(|request| sender.send(request).is_ok()) {}
        std::process::exit(0);
    });
    requests
}

/// Returns a duplicate of standard output, which no other code can lock or close.
fn own_stdout() -> std::io::Result<File> {
    #[cfg(unix)]
    let stdout = std::os::fd::AsFd::as_fd(&std::io::stdout()).try_clone_to_owned()?;
    #[cfg(windows)]
    let stdout = std::os::windows::io::AsHandle::as_handle(&std::io::stdout()).try_clone_to_owned()?;
    Ok(File::from(stdout))
}
