//! A worker process: makes the runs that it receives, until no more can come.
//!
//! It shares one process with code that may do anything, so it depends on as little as it can. It
//! sends messages through a duplicate of its standard output: the code under test may hold std's
//! lock on that, or close it. A worker that is not fit for another run reports that, and ends. It
//! keeps the lock on standard input for itself, so that code which reads there waits for ever and
//! is found out, and does not take away orders.
//!
//! `supervisor` starts it, and handles its death.

use std::fs::File;
use std::io::BufRead;
use std::process::ExitCode;
use std::sync::mpsc;
use std::time::Duration;

use super::once::{printing_works, run_traced, run_trial};
use super::result::{Mode, Run};
use super::sweep::Job;
use super::trace;
use super::wire::{Order, Said, Task, say};
use crate::report;
use grading::suites::Registry;
use grading::watch::Strictness;

/// How long standard output may be locked after a run. If it is locked for longer, that is for
/// ever: a thread of that run has ended with the lock, or sleeps with it.
const PRINT_PATIENCE: Duration = Duration::from_millis(200);

/// Serves the supervisor at the other end of standard input and output.
///
/// Does not return while the supervisor lives. When the supervisor dies, it ends the process,
/// whatever a run is doing then.
pub fn serve(registry: &Registry) -> ExitCode {
    let mut lines = listen().into_iter();
    let (Ok(mut voice), Some(token)) = (own_stdout(), lines.next()) else { return ExitCode::FAILURE };
    let mut tell = |said: &Said| {
        if say(&mut voice, &token, said).is_err() {
            std::process::exit(0); // Nobody is left to be told.
        }
    };
    tell(&Said::Ready);
    for line in lines {
        let order: Order = serde_json::from_str(&line).expect("the supervisor sends orders");
        tell(&Said::Begin);
        let test = registry.find(&order.test).expect("the supervisor has the same registry");
        let run = make(Job { test, seed: order.seed }, order.mode, order.strictness, &order.task);
        // A run that could not be ended sleeps for ever with every lock that it holds.
        let leaves = run.abandoned || run.fatal || !printing_works(PRINT_PATIENCE);
        tell(&Said::Done { leaves, run: Box::new(run) });
        if leaves {
            labsim::exit(0);
        }
    }
    ExitCode::SUCCESS
}

/// Makes a run in this process.
pub(super) fn make(job: Job, mode: Mode, strictness: Strictness, task: &Task) -> Run {
    match task {
        Task::Seed => Run::once(job, mode, strictness),
        Task::Traced(name) => {
            let (run, trace) = run_traced(job, strictness);
            // The file is the supervisor's. If the trace cannot be written to it, the supervisor finds out
            // when it reads the file.
            let file = File::options().write(true).truncate(true).open(trace::path(name));
            let _ = file.and_then(|file| trace::write(&trace, file));
            run
        }
        Task::Trial { trial, checks_disks, wanted } => {
            let mut run = run_trial(job, strictness, trial, *checks_disks);
            run.notes.clear();
            if wanted.is_some() && run.failure_signature() != *wanted {
                run.taken.names.clear();
            }
            run
        }
        Task::Describe(saved) => saved.describe(job.test, strictness),
        Task::Saved(saved) => {
            let (mut run, record) = saved.replay(job.test, strictness);
            run.page = report::store_page(&run, &record);
            run
        }
    }
}

/// Reads lines on a thread of its own. It ends the process when no more can come: a run without end dies with its
/// sweep.
fn listen() -> mpsc::Receiver<String> {
    let (lines_tx, lines_rx) = mpsc::channel();
    std::thread::spawn(move || {
        // Locked before the first test begins, and never released.
        for line in std::io::stdin().lock().lines().map_while(Result::ok) {
            if lines_tx.send(line).is_err() {
                break;
            }
        }
        std::process::exit(0);
    });
    lines_rx
}

/// A standard output that no other code can lock or close.
fn own_stdout() -> std::io::Result<File> {
    #[cfg(unix)]
    let stdout = std::os::fd::AsFd::as_fd(&std::io::stdout()).try_clone_to_owned()?;
    #[cfg(windows)]
    let stdout = std::os::windows::io::AsHandle::as_handle(&std::io::stdout()).try_clone_to_owned()?;
    Ok(File::from(stdout))
}
