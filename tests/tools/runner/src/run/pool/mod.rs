//! Runs tests in a pool of worker processes, so that a run that crashes, hangs or prints endlessly cannot affect other
//! runs.
//!
//! Each worker is another instance of this program. It performs one request at a time and notifies the pool when it
//! starts the run. If the worker dies after that point, the run is considered the cause. A worker that exceeds its
//! [`Limits`] is killed, and its run fails.
//!
//! The calling thread distributes the requests and delivers the results in request order. Each worker process is
//! monitored by a dedicated thread. Sweeps, shrinking and reruns all go through [`Pool::execute`].

mod batch;
mod exit_status;
mod fail_fast;
pub(crate) mod finished;
mod limits;
mod process;
pub(crate) mod protocol;
mod stopwatch;
mod worker_slot;

use std::collections::{BTreeMap, VecDeque};
use std::io::Write;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use self::batch::Streak;
pub use self::fail_fast::FailFast;
pub use self::limits::Limits;
pub(crate) use self::process::AS_WORKER;
pub use self::process::VERB;
use self::protocol::Task;
use self::worker_slot::{Launcher, WorkerKind, WorkerSlot};
use super::hang::Hangs;
use super::interrupt::interrupted;
use super::job::{Job, Jobs, Mode};
use super::record_budget::RecordSize;
use super::result::Report;
use super::saved::Saved;
use super::{determinism, submission};

/// How many results may be buffered, to keep their order, while an earlier run is still in progress.
const AHEAD_MAX: usize = 10_000;
/// How often the pool checks for a signal while no worker reports.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The configuration of a worker pool.
#[derive(Clone, Debug)]
pub struct Setting {
    /// How many processes run at a time.
    pub workers: usize,
    /// How each test is run.
    pub mode: Mode,
    /// The resources that each run may use.
    pub limits: Limits,
    /// True if the output of runs is passed to standard error immediately instead of being kept for their reports.
    pub shows_output: bool,
    /// The path of another build of this program to start as the workers, in place of this one.
    pub program: Option<PathBuf>,
}

impl Setting {
    /// Creates the configuration for simulated runs of this program, with the default limits.
    pub fn of(workers: usize) -> Self {
        Self { workers, mode: Mode::Simulated, limits: Limits::default(), shows_output: false, program: None }
    }
}

/// The function that runs a job in a pool whose workers are threads rather than child processes.
pub(crate) type Executor = fn(Job, Mode, &Task) -> Report;

/// A set of workers that run tests. Each worker process is started on demand, and killed when the pool is dropped.
pub struct Pool {
    launcher: Launcher,
    slots: Vec<WorkerSlot>,
    events: Receiver<WorkerEvent>,
    /// True once the output of a run has been passed to standard error.
    has_shown_output: bool,
}

/// A job that is handed to a worker, with its position in the order of the results.
struct Assignment {
    number: usize,
    job: Job,
    task: Task,
}

/// A message from a worker's monitoring thread to the thread that called the pool.
enum WorkerEvent {
    /// Text that a run has printed. It is sent only if output is shown live, and the pool then writes it to standard
    /// error.
    Printed(Vec<u8>),
    /// The worker has finished the assignment with this number, and continues with the `next` job of its batch.
    Finished { worker: usize, number: usize, report: Box<Report>, next: Option<Job> },
    /// A worker cannot start its child process, for the reason in the string. It returns its jobs for another worker to
    /// run, and takes no more.
    Lost(Vec<Assignment>, String),
}

impl Pool {
    /// Creates a pool whose workers are processes of the `lab` command.
    pub fn new(setting: &Setting) -> Self {
        Self::of_kind(setting, WorkerKind::Command)
    }

    /// Creates a pool whose workers are processes of this test program, in which the `#[test]` called `function` runs the
    /// lab test called `name`.
    pub(crate) fn of_test(setting: &Setting, function: &str, name: &'static str) -> Self {
        Self::of_kind(setting, WorkerKind::Test { function: function.to_owned(), name })
    }

    /// Creates a pool whose workers are threads of this process. No limits apply, and a run that dies ends the process.
    pub(crate) fn in_process(setting: &Setting, executor: Executor) -> Self {
        Self::of_kind(setting, WorkerKind::InProcess(executor))
    }

    fn of_kind(setting: &Setting, kind: WorkerKind) -> Self {
        let (sender, events) = mpsc::channel();
        let launcher = Launcher { setting: setting.clone(), kind, rehearses: false, hangs: None, events: sender };
        let slots = (0..setting.workers.max(1)).map(|_| WorkerSlot::default()).collect();
        Self { launcher, slots, events, has_shown_output: false }
    }

    /// Sets whether each worker process makes a warm-up run of each test, and discards its result.
    /// `--check-determinism` uses this to expose state that outlives a run, such as a static.
    pub(super) fn rehearsing(mut self, rehearses: bool) -> Self {
        self.launcher.rehearses = rehearses;
        self
    }

    /// Makes this pool add to `hangs`, and cut short the runs of seeds that are stuck at one of them. This has an effect
    /// only on plain simulated runs in worker processes.
    pub(crate) fn cutting_short(mut self, hangs: Option<Hangs>) -> Self {
        let is_possible = self.launcher.setting.mode == Mode::Simulated && !self.is_in_process();
        self.launcher.hangs = hangs.filter(|_| is_possible);
        self
    }

    pub(super) fn is_in_process(&self) -> bool {
        matches!(self.launcher.kind, WorkerKind::InProcess(_))
    }

    /// True if nothing depends on when a run starts or ends, so that a worker may run ahead of the pool.
    fn allows_batches(&self) -> bool {
        let Launcher { setting, rehearses, .. } = &self.launcher;
        let is_observed = setting.shows_output || *rehearses || submission::is_graded();
        setting.mode == Mode::Simulated && !self.is_in_process() && !is_observed
    }

    pub(super) fn width(&self) -> usize {
        self.slots.len()
    }

    /// Runs all jobs on the workers, and passes the results to `each` in job order. It stops early if `each` returns
    /// `Break`, or on Ctrl-C. `begins` is called before each run, with the number of its worker.
    ///
    /// A run whose process dies or is killed fails, and the other runs continue. A run that the host machine prevents
    /// from finishing is retried. Once `fail_fast` has given up on a test, its other jobs fail without being run.
    ///
    /// # Errors
    ///
    /// If no worker stays alive until it begins a run. The jobs whose results `each` has not received by then were not
    /// run.
    pub fn sweep(
        &mut self,
        jobs: &Jobs,
        fail_fast: &mut FailFast,
        mut begins: impl FnMut(usize, Job),
        mut each: impl FnMut(Report) -> ControlFlow<()>,
    ) -> Result<(), String> {
        if self.launcher.setting.mode == Mode::Twice && !self.is_in_process() {
            return determinism::sweep(&self.launcher.setting, jobs, fail_fast, &mut begins, &mut each);
        }
        self.execute(&mut jobs.requests(), fail_fast, &mut begins, &mut each)
    }

    /// Replays a `.run` file in a new process. The report has the steps to the failure and an HTML page. Returns `None`
    /// after a signal, or if the host machine does not let the run finish.
    pub fn replay(&mut self, job: Job, saved: &Saved) -> Option<Report> {
        let report = self.run_isolated(job, Task::Replay(saved.clone()))?;
        Some(Report { saved: Some(saved.clone()), ..report })
    }

    /// Runs a job in a new worker process, so that no state of an earlier run can affect it. `task` says how to run it.
    /// Returns `None` after a signal such as Ctrl-C, or if the run gets no verdict.
    pub(super) fn run_isolated(&mut self, job: Job, task: Task) -> Option<Report> {
        self.slots.fill_with(WorkerSlot::default);
        let mut report = self.run_one(job, task.clone())?;
        // Annotating repeats the run, which is safe only after it has ended cleanly within the output limit.
        let has_printed = self.has_shown_output || !report.run.output.is_empty();
        let is_affordable = RecordSize::for_report(&report.run.stats) == Some(RecordSize::Full);
        if report.page.is_some() && report.run.has_ended_cleanly() && is_affordable && !self.is_in_process() {
            let shows_output = std::mem::take(&mut self.launcher.setting.shows_output);
            if let Some(annotated) = self.annotated(&report, task, has_printed) {
                report = Report { run: report.run, ..annotated };
            }
            self.launcher.setting.shows_output = shows_output;
        }
        if let Some(transcript) = &mut report.transcript {
            transcript.includes_prints |= !has_printed && !self.is_in_process();
        }
        Some(report)
    }

    /// Repeats the recorded run of `report`, to mark the statement at fault and to label its printed lines. Returns
    /// `None` if there is nothing to add, or if the repeated run differs.
    fn annotated(&mut self, report: &Report, task: Task, has_printed: bool) -> Option<Report> {
        let job = report.run.job;
        if has_printed {
            self.slots.fill_with(WorkerSlot::default); // The old worker may still be set to forward its output.
        }
        let probe = report.change.clone().map(|change| Task::Probe(change, Box::new(task.clone())));
        let statement = probe.and_then(|probe| self.run_one(job, probe)?.statement);
        let labels_prints = has_printed && cfg!(unix);
        if statement.is_none() && !labels_prints {
            return None;
        }

        let mut task = task;
        if let Some(statement) = statement {
            task = Task::Marking(statement, Box::new(task));
        }
        if labels_prints {
            self.slots.fill_with(WorkerSlot::default); // A program may print some lines only once in each process.
            task = Task::WithPrintedLines(Box::new(task));
        }
        self.run_one(job, task).filter(|annotated| annotated.run.is_same_as(&report.run))
    }

    /// Runs one job. Returns `None` after a signal such as Ctrl-C, or if the run gets no verdict.
    fn run_one(&mut self, job: Job, task: Task) -> Option<Report> {
        self.run_batch(job, vec![task])?.pop()
    }

    /// Runs one job under its seed. The run may have no verdict. Returns `None` if no worker starts.
    pub(crate) fn run_seed(&mut self, job: Job) -> Option<Report> {
        self.collect([(job, Task::Seed)].into_iter(), &mut FailFast::disabled(), |_, _| {}).ok()?.pop()
    }

    /// Runs one job several times in parallel, once for each of `tasks`, and returns the results in order. Returns
    /// `None` after a signal such as Ctrl-C, or if one of the runs gets no verdict.
    pub(super) fn run_batch(&mut self, job: Job, tasks: Vec<Task>) -> Option<Vec<Report>> {
        let (count, requests) = (tasks.len(), tasks.into_iter().map(|task| (job, task)));
        let reports = self.collect(requests, &mut FailFast::disabled(), |_, _| {}).ok()?;
        (reports.len() == count && !reports.iter().any(|report| report.run.is_unknown())).then_some(reports)
    }

    /// Executes `requests` and returns all their results. After a signal, the remaining results are missing.
    pub(super) fn collect(
        &mut self,
        mut requests: impl Iterator<Item = (Job, Task)>,
        fail_fast: &mut FailFast,
        mut begins: impl FnMut(usize, Job),
    ) -> Result<Vec<Report>, String> {
        let mut reports = Vec::new();
        self.execute(&mut requests, fail_fast, &mut begins, &mut |report| {
            reports.push(report);
            ControlFlow::Continue(())
        })?;
        Ok(reports)
    }

    /// Hands requests to idle workers, and passes their results to `each` in the order of the requests.
    ///
    /// The parameters are trait objects so that this large function is compiled only once.
    pub(super) fn execute(
        &mut self,
        requests: &mut dyn Iterator<Item = (Job, Task)>,
        fail_fast: &mut FailFast,
        begins: &mut dyn FnMut(usize, Job),
        each: &mut dyn FnMut(Report) -> ControlFlow<()>,
    ) -> Result<(), String> {
        // An in-process run may damage this process, so wait until `each` has seen its result before starting another.
        let ahead_max = if self.is_in_process() { self.width() } else { AHEAD_MAX };
        let mut queue = Queue::new(requests, ahead_max);
        let (mut streak, allows_batches, width) = (Streak::default(), self.allows_batches(), self.width());
        let (launcher, events, is_cancelled) = (&self.launcher, &self.events, &AtomicBool::new(false));
        events.try_iter().for_each(drop); // Discard events left over from an earlier call.
        std::thread::scope(|scope| {
            let _cancel = CancelOnDrop(is_cancelled);
            let mut idle = VecDeque::from_iter(0..self.slots.len());
            let (mut unstarted, mut threads, mut lost) = (self.slots.iter_mut(), Vec::new(), 0);
            // Check for a signal first. The workers may have received it too, which makes their results meaningless.
            while interrupted().is_none() {
                while let Some((worker, assignment)) = idle.front().and_then(|id| Some((*id, queue.next(fail_fast)?))) {
                    idle.pop_front();
                    if worker == threads.len() {
                        let slot = unstarted.next().expect("each worker has a slot");
                        let (sender, batches) = mpsc::channel();
                        threads
                            .push((sender, scope.spawn(move || slot.serve(worker, launcher, batches, is_cancelled))));
                    }
                    begins(worker, assignment.job);
                    let size = streak.batch_size(assignment.job, width, queue.unassigned());
                    let _ = threads[worker].0.send(queue.batch_from(assignment, size));
                }
                if let Some(report) = queue.pop_result(fail_fast, launcher.setting.mode) {
                    if allows_batches {
                        streak.learn(&report.run);
                    }
                    if each(report).is_break() {
                        break;
                    }
                    continue;
                }
                // A worker thread ends early only if it panics. The scope then propagates the panic.
                if queue.is_finished() || threads.iter().any(|(_, thread)| thread.is_finished()) {
                    break;
                }
                match events.recv_timeout(POLL_INTERVAL) {
                    Ok(WorkerEvent::Printed(text)) => {
                        self.has_shown_output = true;
                        let _ = std::io::stderr().write_all(&text);
                    }
                    Ok(WorkerEvent::Finished { worker, number, report, next }) => {
                        queue.finished.insert(number, *report);
                        match next {
                            Some(job) => begins(worker, job),
                            None => idle.push_back(worker),
                        }
                    }
                    Ok(WorkerEvent::Lost(assignments, reason)) => {
                        queue.returned.extend(assignments);
                        lost += 1;
                        if lost == launcher.setting.workers.max(1) {
                            return Err(reason);
                        }
                    }
                    Err(_) => {}
                }
            }
            Ok(())
        })
    }
}

/// Cancels the workers' runs when [`Pool::execute`] returns or panics.
struct CancelOnDrop<'a>(&'a AtomicBool);

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// The requests of one `Pool::execute` call, tracked until their results are delivered in order.
struct Queue<I: Iterator> {
    requests: std::iter::Peekable<I>,
    ahead_max: usize,
    /// How many results have been passed to the caller so far.
    delivered: usize,
    /// The jobs that were taken from `requests`, and whose results are not delivered yet.
    pending: VecDeque<Job>,
    /// The jobs that need another worker, because their first worker could not start a process.
    returned: Vec<Assignment>,
    /// The results that are held back until those of all earlier jobs are delivered, keyed by the job's position in the
    /// order.
    finished: BTreeMap<usize, Report>,
}

impl<I: Iterator<Item = (Job, Task)>> Queue<I> {
    fn new(requests: I, ahead_max: usize) -> Self {
        let (pending, returned, finished) = Default::default();
        Self { requests: requests.peekable(), ahead_max, delivered: 0, pending, returned, finished }
    }

    /// Returns the next assignment for a worker, skipping the tests that `fail_fast` has given up on.
    fn next(&mut self, fail_fast: &FailFast) -> Option<Assignment> {
        while self.returned.is_empty() && self.pending.len() < self.ahead_max {
            let request = self.requests.next()?;
            let assignment = self.assign(request);
            if !fail_fast.has_given_up(assignment.job) {
                return Some(assignment);
            }
        }
        self.returned.pop()
    }

    /// Returns up to `size` assignments: `first`, and the requests that follow it and run other seeds of its test.
    fn batch_from(&mut self, first: Assignment, size: usize) -> Vec<Assignment> {
        let test = first.job.case.test.name;
        let is_alike =
            |(job, task): &(Job, Task)| job.case.test.name == test && matches!(task, Task::Seed | Task::Graded);
        let mut batch = vec![first];
        while batch.len() < size
            && let Some(request) = self.requests.next_if(is_alike)
        {
            batch.push(self.assign(request));
        }
        batch
    }

    fn assign(&mut self, (job, task): (Job, Task)) -> Assignment {
        let number = self.delivered + self.pending.len();
        self.pending.push_back(job);
        Assignment { number, job, task }
    }

    /// Returns the number of requests that have not been taken, or 0 if it is unknown.
    fn unassigned(&self) -> usize {
        self.requests.size_hint().1.unwrap_or(0)
    }

    /// Returns the result of the oldest pending job, if it is ready. It also passes the result to `fail_fast`, which
    /// skips tests that keep hanging. Doing so in job order keeps the speed of the workers from deciding which seeds
    /// are skipped.
    fn pop_result(&mut self, fail_fast: &mut FailFast, mode: Mode) -> Option<Report> {
        let job = *self.pending.front()?;
        let report = match fail_fast.skipped_run(job, mode) {
            Some(skipped) => skipped.into(),
            None => self.finished.remove(&self.delivered).inspect(|report| fail_fast.learn(&report.run))?,
        };
        self.pending.pop_front();
        self.delivered += 1;
        Some(report)
    }

    fn is_finished(&mut self) -> bool {
        self.pending.is_empty() && self.requests.peek().is_none()
    }
}
