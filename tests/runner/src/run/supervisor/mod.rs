//! Many runs in worker processes, so that a run that dies, hangs or floods harms no other.
//!
//! A worker is this program again (`worker.rs`). It receives a run at a time, and reports when it begins: if it dies
//! after that, the run killed it. [`Limits`] has the resources that a run may use; a process that uses more is killed,
//! and the report gives that reason.
//!
//! Each worker process has a thread here, which gives it one job after the other. The caller's thread receives the
//! results, and delivers them in order.

mod death;
mod limits;
mod patience;
mod pool;
mod process;
mod quiet;

use std::collections::BTreeMap;
use std::io::Write;
use std::ops::ControlFlow;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

use grading::watch::Strictness;
use parking_lot::Mutex;

pub use self::limits::Limits;
pub use self::patience::{FailFast, had_to_be_stopped};
pub use self::pool::Pool;
pub(super) use self::process::AS_WORKER;
pub use self::process::VERB;

use self::process::Process;
use super::interrupt::interrupted;
use super::output::Output;
use super::result::{Mode, Run, TRIES_MAX};
use super::sweep::{Job, Jobs};
use super::twice;
use super::wire::Task;

/// How many runs may be made ahead of the one whose result is due next, so that results do not pile up behind a slow
/// run.
const AHEAD_MAX: u64 = 10_000;
/// How long a worker without a job waits, before it looks for one again.
const IDLE_PAUSE: Duration = Duration::from_millis(1);
/// How often a signal is looked for while there is no news.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// After this number of processes in a row that die before they can begin a run, no other is started in their place.
const FALSE_STARTS_MAX: u32 = 3;
/// The pause after that: if the system refuses to start a process, another one may end meanwhile.
const REFUSED_PAUSE: Duration = Duration::from_millis(200);

/// How a sweep is made in worker processes.
#[derive(Clone, Debug)]
pub struct Setting {
    /// How many processes run at a time.
    pub workers: usize,
    /// How each test is run.
    pub mode: Mode,
    /// The resources that each run may use.
    pub limits: Limits,
    /// The output of runs goes to standard error as it comes, and not into reports.
    pub shows_output: bool,
    /// The program that makes the runs, if it is not this one: another build of it.
    pub program: Option<PathBuf>,
}

impl Setting {
    /// For simulated runs of this program, with the usual limits.
    pub fn of(workers: usize) -> Self {
        Self { workers, mode: Mode::Simulated, limits: Limits::default(), shows_output: false, program: None }
    }
}

/// Makes all runs in worker processes and gives `each` the results in the order of `jobs`. `begins`
/// is called before each run, with the number of the worker's place. Ends early if `each` breaks.
///
/// A run whose process dies or is killed fails, and the others go on. A run that could not finish because of the
/// machine is made again, up to three times in all, and is unknown after that. If a test has cost too much time for
/// nothing, its other runs are not made, and fail. In [`Mode::Twice`] a job is two runs in two processes, and has one
/// result.
///
/// # Errors
///
/// If no worker can be kept alive until it begins a run. Runs that `each` has not received by then
/// were not made.
pub fn supervise_runs(
    jobs: &Jobs,
    setting: &Setting,
    strictness: Strictness,
    begins: impl FnMut(usize, Job),
    each: impl FnMut(Run) -> ControlFlow<()>,
) -> Result<(), String> {
    supervise_rest(&mut FailFast::default(), jobs, setting, strictness, begins, each)
}

/// As [`supervise_runs`], if earlier runs of the same sweep have used up some of the patience.
pub(crate) fn supervise_rest(
    patience: &mut FailFast,
    jobs: &Jobs,
    setting: &Setting,
    strictness: Strictness,
    begins: impl FnMut(usize, Job),
    each: impl FnMut(Run) -> ControlFlow<()>,
) -> Result<(), String> {
    match setting.mode {
        Mode::Twice => twice::supervise(patience, jobs, setting, strictness, begins, each),
        _ => make_each(&Pass::of(strictness), patience, jobs, setting, begins, each),
    }
}

/// How the runs of one pass over the jobs are made. Runs that are to be compared need two passes.
pub(super) struct Pass {
    pub(super) strictness: Strictness,
    /// Each process makes its first run of a test twice. The first time only leaves its traces in the process.
    pub(super) rehearses: bool,
    /// The file in the system's folder for temporary files that takes the trace of the only run.
    pub(super) trace: Option<String>,
}

impl Pass {
    /// The only pass of a sweep.
    pub(super) fn of(strictness: Strictness) -> Self {
        Self { strictness, rehearses: false, trace: None }
    }
}

/// As [`supervise_rest`], with one run for each job.
fn make_each(
    pass: &Pass,
    patience: &mut FailFast,
    jobs: &Jobs,
    setting: &Setting,
    mut begins: impl FnMut(usize, Job),
    mut each: impl FnMut(Run) -> ControlFlow<()>,
) -> Result<(), String> {
    let sweep = Sweep {
        pass,
        jobs,
        setting,
        patience: Mutex::new(patience),
        next: AtomicU64::new(0),
        returned: Mutex::default(),
        due: AtomicU64::new(0),
        is_over: AtomicBool::new(false),
    };
    let (news_tx, news_rx) = mpsc::channel();
    std::thread::scope(|scope| {
        for worker in 0..jobs.len().min(setting.workers.max(1) as u64) {
            let (sweep, news) = (&sweep, news_tx.clone());
            scope.spawn(move || {
                if let Err(why) = sweep.keep_at_work(worker as usize, &news) {
                    let _ = news.send(News::Lost(why));
                }
            });
        }
        drop(news_tx);
        let _over = Over(&sweep.is_over);
        let mut early = BTreeMap::new();
        let mut fault = String::new();
        loop {
            // First the signal: the workers may have had it too, and then the news is how they ended.
            if interrupted().is_some() || sweep.deliver(&mut early, &mut each).is_break() {
                break Ok(());
            }
            match news_rx.recv_timeout(LOOK_EVERY) {
                Ok(News::Begins(worker, job)) => begins(worker, job),
                Ok(News::Printed(text)) => _ = std::io::stderr().write_all(&text),
                Ok(News::Made(number, result)) => _ = early.insert(number, *result),
                Ok(News::Lost(why)) => fault = why,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break Err(fault), // Nobody is left to make the other runs.
            }
        }
    })
}

/// Ends a sweep when it is dropped, also if `each` panics.
struct Over<'a>(&'a AtomicBool);

impl Drop for Over<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// As [`make_each`], with all results at the end.
pub(super) fn results(
    pass: &Pass,
    patience: &mut FailFast,
    jobs: &Jobs,
    setting: &Setting,
    begins: impl FnMut(usize, Job),
) -> Result<Vec<Run>, String> {
    let mut results = Vec::new();
    make_each(pass, patience, jobs, setting, begins, |result| {
        results.push(result);
        ControlFlow::Continue(())
    })?;
    Ok(results)
}

/// What the threads that have a worker process tell the caller's thread.
enum News {
    /// The worker with this number begins a job.
    Begins(usize, Job),
    /// The current run has printed this, and it is to be shown.
    Printed(Vec<u8>),
    /// The result of the job with this number.
    Made(u64, Box<Run>),
    /// No process can be started any more, for this reason.
    Lost(String),
}

/// What these threads share.
struct Sweep<'a> {
    pass: &'a Pass,
    jobs: &'a Jobs,
    setting: &'a Setting,
    patience: Mutex<&'a mut FailFast>,
    /// The first job that no worker has received.
    next: AtomicU64,
    /// Jobs of workers that could not be replaced.
    returned: Mutex<Vec<u64>>,
    /// The job whose result is delivered next.
    due: AtomicU64,
    is_over: AtomicBool,
}

impl Sweep<'_> {
    /// Gives a worker process one job after the other, until the sweep is over, or no process can be started. Then
    /// another worker makes the job.
    fn keep_at_work(&self, worker: usize, news: &Sender<News>) -> Result<(), String> {
        // Only who has a process takes a job.
        let mut process = Some(self.start(news)?);
        while let Some((number, job)) = self.next_job() {
            let _ = news.send(News::Begins(worker, job));
            let made = self.make(job, &mut process, news).inspect_err(|_| self.returned.lock().push(number))?;
            let Some(result) = made else { break };
            if news.send(News::Made(number, Box::new(result))).is_err() {
                break;
            }
        }
        Ok(())
    }

    fn next_job(&self) -> Option<(u64, Job)> {
        while !is_over(&self.is_over) {
            let end = self.jobs.len().min(self.due.load(Ordering::Relaxed) + AHEAD_MAX);
            let returned = self.returned.lock().pop();
            let next = || (self.next.load(Ordering::Relaxed) < end).then(|| self.next.fetch_add(1, Ordering::Relaxed));
            let Some(number) = returned.or_else(next) else {
                std::thread::sleep(IDLE_PAUSE); // A job may yet be returned.
                continue;
            };
            // If its test was given up, its turn comes without a run.
            let is_tried = |job: &Job| !self.patience.lock().has_given_up(*job);
            if let Some(job) = self.jobs.get(number).filter(is_tried) {
                return Some((number, job));
            }
        }
        None
    }

    fn start(&self, news: &Sender<News>) -> Result<Process<'_>, String> {
        let mut how = String::new();
        for _ in 0..FALSE_STARTS_MAX {
            match Process::start(self.setting, None, &self.is_over, news.clone()) {
                Ok(process) => return Ok(process),
                Err(end) => how = end,
            }
            std::thread::sleep(REFUSED_PAUSE);
        }
        Err(format!(
            "{FALSE_STARTS_MAX} worker processes in a row died before they began a run, the last of them with {how}"
        ))
    }

    /// Makes a run, in another process if the given one dies of something else. If its result is unknown, it is made
    /// again. None if the sweep is over before that.
    fn make<'a>(
        &'a self,
        job: Job,
        process: &mut Option<Process<'a>>,
        news: &Sender<News>,
    ) -> Result<Option<Run>, String> {
        let mut tries = 0;
        while !is_over(&self.is_over) {
            let worker = process.take().map_or_else(|| self.start(news), Ok)?;
            let Some((mut result, worker)) =
                worker.run(job, self.pass.strictness, self.pass.trace.clone().map_or(Task::Seed, Task::Traced))
            else {
                continue;
            };
            *process = worker;
            let is_new = |worker: &mut Process| worker.rehearsed.insert(job.test.name);
            if self.pass.rehearses && process.as_mut().is_some_and(is_new) {
                continue;
            }
            if self.setting.shows_output {
                result.output = Output::default(); // It need not be in the report as well.
            }
            tries += 1;
            match result.unknown {
                None => return Ok(Some(result)),
                Some(_) if tries == TRIES_MAX => return Ok(Some(result.left_out())),
                Some(_) => {}
            }
        }
        Ok(None)
    }

    /// Delivers the results whose turn it is. Breaks if there are no others, or `each` does.
    fn deliver(
        &self,
        early: &mut BTreeMap<u64, Run>,
        each: &mut impl FnMut(Run) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        loop {
            let due = self.due.load(Ordering::Relaxed);
            let Some(job) = self.jobs.get(due) else { return ControlFlow::Break(()) };
            let made = early.remove(&due);
            let instead = self.patience.lock().instead_of(job, self.setting.mode, self.pass.strictness);
            // An unknown run is no evidence about its test.
            if let (None, Some(result)) = (&instead, made.as_ref().filter(|run| run.unknown.is_none())) {
                self.patience.lock().learn(result);
            }
            let Some(result) = instead.or(made) else { return ControlFlow::Continue(()) };
            self.due.store(due + 1, Ordering::Relaxed);
            each(result)?;
        }
    }
}

/// True if the runs that go on are of no interest any more. After a signal, the workers may have had the same one: how
/// they end says nothing of their runs.
fn is_over(sweep: &AtomicBool) -> bool {
    sweep.load(Ordering::Relaxed) || interrupted().is_some()
}
