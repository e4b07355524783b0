//! Manages one worker in a pool. This module starts the worker's process, replaces the process if it dies, and retries
//! runs that could not finish because of a problem with the host machine.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender};
use std::time::Duration;

use super::process::Process;
use super::protocol::Task;
use super::{Assignment, Executor, Setting, WorkerEvent};
use crate::run::{Continuation, Hangs, Job, Mode, Report, Run, interrupted, once};

/// A worker gives up after this many consecutive processes die before starting a run.
const FALSE_STARTS_MAX: u32 = 3;
/// How long to wait before another try after a worker process has failed to start. Other processes may end meanwhile
/// and free resources.
const FALSE_START_PAUSE: Duration = Duration::from_millis(200);

/// The kind of worker that executes the jobs of a pool.
#[derive(Clone)]
pub(super) enum WorkerKind {
    /// A process of the `lab` command.
    Command,
    /// A process of a test program, in which the `#[test]` called `function` runs the lab test called `name`.
    Test { function: String, name: &'static str },
    /// Each worker is a thread of this process, which runs a job by calling the given function.
    InProcess(Executor),
}

/// The settings that all workers of a pool share.
#[derive(Clone)]
pub(super) struct Launcher {
    pub(super) setting: Setting,
    pub(super) kind: WorkerKind,
    /// True if each worker process makes a warm-up run of each test, and discards its result. `--check-determinism`
    /// uses this to expose state that outlives a run, such as a static.
    pub(super) rehearses: bool,
    /// The hangs at which the runs of seeds are cut short, or `None` if every run gets the full limits.
    pub(super) hangs: Option<Hangs>,
    pub(super) events: Sender<WorkerEvent>,
}

/// A worker, which holds its process while that process is alive and usable.
#[derive(Default)]
pub(super) struct WorkerSlot(Option<Process>);

impl WorkerSlot {
    /// Executes batches of assignments until their channel is closed. `worker` is the index of this slot.
    pub(super) fn serve(
        &mut self,
        worker: usize,
        launcher: &Launcher,
        batches: Receiver<Vec<Assignment>>,
        cancel: &AtomicBool,
    ) {
        let is_cancelled = || cancel.load(Ordering::Relaxed) || interrupted().is_some();
        for mut batch in batches {
            let jobs = Vec::from_iter(batch.iter().map(|assignment| assignment.job));
            for (index, Assignment { number, job, task }) in batch.iter().enumerate() {
                let later = &jobs[index + 1..];
                match self.carry_out(launcher, *job, task, later, &is_cancelled) {
                    Ok(report) => {
                        let (report, next) = (Box::new(report), later.first().copied());
                        let _ = launcher.events.send(WorkerEvent::Finished { worker, number: *number, report, next });
                    }
                    Err(reason) => {
                        self.0 = None; // Otherwise, it would perform the rest of the batch without any limit.
                        if !is_cancelled() {
                            let _ = launcher.events.send(WorkerEvent::Lost(batch.split_off(index), reason));
                        }
                        break;
                    }
                }
            }
        }
    }

    /// Executes an assignment's run, followed by its continuation if it needs one. `later` is the rest of its batch.
    fn carry_out(
        &mut self,
        launcher: &Launcher,
        job: Job,
        task: &Task,
        later: &[Job],
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Report, String> {
        let mut attempt = |task: &Task| once::until_known(|| self.attempt(launcher, job, task, later, is_cancelled));
        let mut report = match (&launcher.hangs, task) {
            (Some(hangs), Task::Seed | Task::Graded) => hangs.run(job, attempt)?,
            _ => attempt(task)?,
        };
        if matches!(task, Task::Graded) {
            self.add_continuation(launcher, &mut report.run, is_cancelled)?;
        }
        Ok(report)
    }

    /// If `failing` violated a Raft safety rule, reruns it without stopping at the violation and attaches the result.
    fn add_continuation(
        &mut self,
        launcher: &Launcher,
        failing: &mut Run,
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<(), String> {
        let Some(job) = Continuation::job_after(failing) else { return Ok(()) };
        // A run on OS threads is not reproducible, and under a debugger a rerun would hit each breakpoint again.
        if launcher.setting.mode == Mode::Real || matches!(launcher.kind, WorkerKind::InProcess(_)) {
            failing.continuation = Some(Continuation::default());
            return Ok(());
        }
        let continued = if launcher.setting.shows_output {
            // The student should see only the failing run's output, not the continuation's.
            let mut silent = launcher.clone();
            silent.setting.shows_output = false;
            let mut slot = Self::default();
            once::until_known(|| slot.attempt(&silent, job, &Task::Seed, &[], is_cancelled))?
        } else {
            once::until_known(|| self.attempt(launcher, job, &Task::Seed, &[], is_cancelled))?
        };
        Continuation::attach(failing, continued.run);
        Ok(())
    }

    /// Runs a job in this worker's process. If that process dies before the run begins, a new one is started. Returns
    /// an error if the run was cancelled, or if several new processes in a row die that way.
    fn attempt(
        &mut self,
        launcher: &Launcher,
        job: Job,
        task: &Task,
        later: &[Job],
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<Report, String> {
        if let WorkerKind::InProcess(execute) = launcher.kind {
            return Ok(execute(job, launcher.setting.mode, task));
        }
        let (mut false_starts, mut ending) = (0, String::new());
        while false_starts < FALSE_STARTS_MAX && !is_cancelled() {
            // The process cannot skip the runs that it was sent ahead.
            self.0.take_if(|process| process.is_busy_with_other(job, task));
            let is_new = self.0.is_none();
            let process = self.0.take().map_or_else(|| Process::spawn(launcher).map_err(|error| error.to_string()), Ok);
            match process.and_then(|process| process.run(job, task, later, is_cancelled)) {
                Ok((report, process)) => {
                    self.0 = process;
                    let is_first = |process: &mut Process| process.rehearsed.insert(job.case.to_string());
                    if !(launcher.rehearses && self.0.as_mut().is_some_and(is_first)) {
                        return Ok(report);
                    }
                }
                Err(how) if is_new && !is_cancelled() => {
                    (false_starts, ending) = (false_starts + 1, how);
                    std::thread::sleep(FALSE_START_PAUSE);
                }
                Err(_) => {}
            }
        }
        Err(format!(
            "{FALSE_STARTS_MAX} worker processes in a row died before starting a run; the last one ended with {ending}"
        ))
    }
}
