//! Manages a single worker process: starts it, sends it requests, enforces its limits and detects when it exits.
//!
//! A dedicated thread drains the worker's output pipe, so that the worker does not block on a full pipe, and converts
//! the data to [`PipeEvent`]s. The same thread enforces the output limit, so excessive output never accumulates in a
//! queue.

use std::collections::{BTreeSet, VecDeque};
use std::io::{PipeReader, Read, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::{Duration, Instant};

use labsim::load::{self, Load};
use plumbing::process_status::ProcessStatus;

use super::exit_status::{self, KillReason};
use super::protocol::{Decoded, Decoder, Task, WorkerReply, WorkerRequest, draw_token};
use super::stopwatch::{Stopwatch, TimeLeft};
use super::worker_slot::{Launcher, WorkerKind};
use super::{POLL_INTERVAL, Setting, WorkerEvent, batch, limits};
use crate::run::{Job, Mode, Outcome, Output, ProcessState, Report, Run, own_test};

/// The hidden subcommand of `lab` that turns the process into a worker.
pub const VERB: &str = "worker";

/// The environment variable that tells a `#[test]` to act as a worker process for the lab test that it names.
pub(crate) const AS_WORKER: &str = "LAB_WORKER";

/// How much is read from a pipe at once: the capacity of a pipe on Linux.
const READ_BYTES: usize = 64 * 1024;

/// The most time that counts towards a worker's time limit between two checks of its limits. A longer gap means that
/// this process was suspended, which is not the worker's fault.
const CHECK_GAP_MAX: Duration = Duration::from_secs(1);

/// How often the limits of a submission's worker are checked. A grader's container has little memory to spare, and a
/// program can fill several gigabytes in a second.
const GRADED_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How long to wait for a process's pipe to close after the process exits, or vice versa. A child of the process may
/// hold the pipe open.
const EXIT_TIMEOUT: Duration = Duration::from_millis(500);
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// A message from the thread that reads a worker's output pipe.
enum PipeEvent {
    /// The worker has sent a reply. The `Output` is what it printed before that.
    Reply(WorkerReply, Output),
    /// The current run has printed more than the limit on output allows.
    Flooded,
    /// The worker's output pipe was closed. The `Output` is what the worker printed since its last reply.
    Closed(Output),
}

enum Received {
    Reply(WorkerReply, Output),
    Exit(ExitStatus, Output),
    Cancelled,
}

/// A worker process, which is killed when this value is dropped.
pub(super) struct Process {
    setting: Setting,
    child: Child,
    requests: ChildStdin,
    /// The requests that the process has received ahead, after the one whose result is awaited.
    ahead: VecDeque<Vec<u8>>,
    /// The number of requests whose results are still to be read from the pipe.
    unanswered: Arc<AtomicUsize>,
    events: Receiver<PipeEvent>,
    began: Option<Instant>,
    runs_before: u64,
    /// The tests for which this process has done a warm-up run. `--check-determinism` uses such a run, whose result is
    /// discarded, to expose state that outlives a run.
    pub(super) rehearsed: BTreeSet<String>,
    checked: Instant,
    /// Times the worker since the last request or reply, to enforce its wall-clock limit.
    stopwatch: Stopwatch,
    /// The peak resident memory seen by any check, in KiB.
    resident_kib: u64,
    /// The system's count of OOM kills when this worker started. If the count has risen when the worker dies, the OOM
    /// killer may have ended it.
    oom_kills: u64,
    killed: Option<KillReason>,
    exit_status: Option<ExitStatus>,
    /// Measures how long the worker process waits for a CPU on a busy machine. That time does not count towards its
    /// time limit.
    load: Load,
}

impl Process {
    pub(super) fn spawn(launcher: &Launcher) -> std::io::Result<Self> {
        let setting = launcher.setting.clone();
        // On macOS, a new pipe is inheritable for a moment. A worker that inherits another's pipe keeps it open.
        static SPAWNING: parking_lot::Mutex<()> = parking_lot::Mutex::new(());
        let spawning = SPAWNING.lock();
        let (pipe, write_end) = std::io::pipe()?;
        let mut command = command_for(setting.program.as_deref())?;
        match &launcher.kind {
            WorkerKind::Test { function, name } => {
                command.arg(function).args(own_test::HARNESS_FLAGS).env(AS_WORKER, name)
            }
            _ => command.args(own_test::prefix()).arg(VERB),
        };
        command.stdin(Stdio::piped()).stdout(write_end.try_clone()?).stderr(write_end);
        let mut child = command.spawn()?;
        drop(command); // This closes our copies of the pipe's write end.
        drop(spawning);
        let token = draw_token();
        let mut requests = child.stdin.take().expect("standard input is piped");
        // If the token cannot be sent, the process is dead, and its pipe will show it.
        let _ = writeln!(requests, "{token}");
        let (sender, events) = mpsc::channel();
        let (bytes_max, shown) =
            (setting.limits.output_kib << 10, setting.shows_output.then(|| launcher.events.clone()));
        let unanswered = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&unanswered);
        std::thread::spawn(move || read_pipe(pipe, Decoder::new(token), bytes_max, &count, &sender, shown));
        Ok(Self {
            setting,
            load: Load::of(child.id()),
            child,
            requests,
            ahead: VecDeque::new(),
            unanswered,
            events,
            began: None,
            runs_before: 0,
            rehearsed: BTreeSet::new(),
            checked: Instant::now(),
            stopwatch: Stopwatch::default(),
            resident_kib: 0,
            oom_kills: limits::oom_kills(),
            killed: None,
            exit_status: None,
        })
    }

    /// True if the process has been sent requests ahead, and the first of them is not this one.
    pub(super) fn is_busy_with_other(&self, job: Job, task: &Task) -> bool {
        self.ahead.front().is_some_and(|next| *next != self.request_for(job, task))
    }

    fn request_for(&self, job: Job, task: &Task) -> Vec<u8> {
        WorkerRequest::new(job, self.setting.mode, task.clone()).to_bytes()
    }

    /// Requests `task` for `job`, and then for each of the `later` jobs.
    fn request(&mut self, job: Job, task: &Task, later: &[Job]) {
        let mut bytes = self.request_for(job, task);
        self.ahead = later.iter().map(|job| self.request_for(*job, task)).collect();
        self.ahead.iter().for_each(|request| bytes.extend_from_slice(request));
        self.unanswered.store(1 + later.len(), Ordering::Relaxed);
        let _ = self.requests.write_all(&bytes); // If the process is dead, its pipe will show it.
    }

    /// Sends a job to this worker process and waits for the result. The process is returned too if it can run another
    /// job. The error is empty if the run was cancelled, and otherwise says how the process died before it began the
    /// run.
    ///
    /// The `later` jobs are sent ahead with the same task, so that the calls for them only have to wait.
    pub(super) fn run(
        mut self,
        job: Job,
        task: &Task,
        later: &[Job],
        is_cancelled: &dyn Fn() -> bool,
    ) -> Result<(Report, Option<Self>), String> {
        let mut is_sent = self.ahead.pop_front().is_some();
        (self.checked, self.stopwatch) = (Instant::now(), Stopwatch::default());
        let mut is_ready = self.runs_before > 0;
        let mut fatal = None;
        let (mut report, output, is_fit) = loop {
            // A request may exceed the pipe's capacity, so send it only once the worker is ready to read.
            if is_ready && !std::mem::replace(&mut is_sent, true) {
                self.request(job, task, later);
            }
            let (status, output) = match self.receive(is_cancelled) {
                Received::Cancelled => return Err(String::new()),
                Received::Reply(reply @ (WorkerReply::Ready | WorkerReply::Begin), _) => {
                    // If the process was already killed, treat the run as not started, so another process retries it.
                    let begins = matches!(reply, WorkerReply::Begin) && self.killed.is_none();
                    (is_ready, self.began, self.stopwatch) = (true, begins.then(Instant::now), Stopwatch::default());
                    continue;
                }
                Received::Reply(WorkerReply::Fatal(outcome), _) => {
                    fatal = Some(outcome);
                    continue;
                }
                // A run that printed too much fails, even if it has finished before the kill.
                Received::Reply(WorkerReply::Done { exits, result }, output)
                    if self.began.is_some() && self.killed != Some(KillReason::Output) =>
                {
                    (self.began, self.runs_before) = (None, self.runs_before + 1);
                    break (result.into_report(job), output, !exits && self.killed.is_none());
                }
                Received::Reply(_, output) => (ExitStatus::default(), output),
                Received::Exit(status, output) => (status, output),
            };
            let Some(began) = self.began else {
                let lines = output.first.iter().chain(&output.last).map(|line| format!("\n  | {line}"));
                return Err(exit_status::describe(status) + &lines.collect::<String>());
            };
            let outcome = fatal.filter(|_| self.killed != Some(KillReason::Output));
            let outcome = outcome.unwrap_or_else(|| self.outcome_of_death(status, &output));
            break (self.dead_run(job, outcome, began).into(), output, false);
        };
        // A process that prints too much spends its time blocked on the pipe, which should not count as a hang.
        if self.killed != Some(KillReason::Output) {
            report.run.stats.usable = self.stopwatch.usable;
        }
        if !self.setting.shows_output {
            report.run.output = output;
        }
        Ok((report, is_fit.then_some(self)))
    }

    /// Infers why the worker process has died, or says why it was killed.
    fn outcome_of_death(&self, status: ExitStatus, output: &Output) -> Outcome {
        let memory_at_oom_kill = (limits::oom_kills() != self.oom_kills).then_some(self.resident_kib);
        match exit_status::machine_fault(status, self.killed, memory_at_oom_kill, &self.setting) {
            Some(reason) => Outcome::Unknown(reason),
            None => exit_status::finding(status, self.killed, output, &self.setting).into(),
        }
    }

    /// Builds the result of a run whose worker process died or was killed.
    fn dead_run(&self, job: Job, outcome: Outcome, began: Instant) -> Run {
        let mut run = Run::new(job, outcome);
        run.process = ProcessState::Died { runs_before: self.runs_before };
        (run.stats.wall, run.stats.is_real) = (began.elapsed(), self.setting.mode == Mode::Real);
        run
    }

    /// Waits for the next reply, and kills the process if it exceeds a limit meanwhile.
    fn receive(&mut self, is_cancelled: &dyn Fn() -> bool) -> Received {
        let interval = if crate::run::submission::is_graded() { GRADED_POLL_INTERVAL } else { POLL_INTERVAL };
        loop {
            let event = match self.exit_status {
                None => self.events.recv_timeout(interval.saturating_sub(self.checked.elapsed())),
                Some(_) => load::receive(&self.events, EXIT_TIMEOUT),
            };
            match (event, self.exit_status) {
                (Ok(PipeEvent::Reply(reply, output)), _) => return Received::Reply(reply, output),
                (Ok(PipeEvent::Flooded), _) => self.kill(KillReason::Output),
                (Ok(PipeEvent::Closed(output)), _) => return Received::Exit(self.wait_for_exit(), output),
                // Another process holds the pipe open, such as a child of the worker.
                (Err(_), Some(status)) => return Received::Exit(status, Output::default()),
                (Err(_), None) => {}
            }
            if is_cancelled() {
                return Received::Cancelled;
            }
            if self.checked.elapsed() >= interval {
                self.check_limits();
            }
        }
    }

    /// Polls the process for its exit, and kills it if it exceeds its time or memory limit.
    fn check_limits(&mut self) {
        let passed = self.checked.elapsed().min(CHECK_GAP_MAX);
        self.checked = Instant::now();
        self.exit_status = self.child.try_wait().unwrap_or_default();
        let status = ProcessStatus::of(self.child.id());
        self.resident_kib = status.resident_kib.max(self.resident_kib);
        let usable = if self.stopwatch.needs_load() { self.load.work(passed) } else { passed };
        let time = self.stopwatch.advance(passed, usable, self.setting.limits.wall_of(self.setting.mode));
        // A user may examine the worker, or this process, in a debugger for any time.
        let is_debugged = || status.is_traced || ProcessStatus::own().is_traced;
        if status.resident_kib > self.setting.limits.memory_kib {
            self.kill(KillReason::Memory);
        } else if time != TimeLeft::Some && !is_debugged() {
            self.kill(match (time, self.began) {
                (TimeLeft::Starved, _) => KillReason::Starved,
                (_, Some(_)) => KillReason::Timeout,
                (_, None) => KillReason::Silent,
            });
        }
    }

    /// Kills the process. If it is killed twice, the first reason counts.
    fn kill(&mut self, reason: KillReason) {
        self.killed.get_or_insert(reason);
        let _ = self.child.kill();
    }

    /// Waits for a process that has closed its pipe, and kills it if it does not end soon.
    fn wait_for_exit(&mut self) -> ExitStatus {
        let mut left = EXIT_TIMEOUT;
        while !left.is_zero() {
            if let Ok(Some(status)) = self.child.try_wait() {
                return status;
            }
            std::thread::sleep(EXIT_POLL_INTERVAL);
            left = left.saturating_sub(self.load.work(EXIT_POLL_INTERVAL));
        }
        self.kill(KillReason::Silent);
        self.child.wait().unwrap_or_default()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns a command that starts `program`, or else this process's executable. If the host cannot run it natively,
/// `LAB_EMULATOR` names an emulator, such as `qemu-aarch64`, through which to start it.
fn command_for(program: Option<&Path>) -> std::io::Result<Command> {
    if let Some(command) = crate::run::submission::command() {
        return command;
    }
    let emulator = crate::run::variable("LAB_EMULATOR");
    // `/proc/self/exe` works even if a rebuild has replaced the file. Under an emulator, it would name the emulator.
    let link = Some(Path::new("/proc/self/exe")).filter(|link| emulator.is_none() && cfg!(unix) && link.exists());
    let program = program.or(link).map_or_else(std::env::current_exe, |program| Ok(program.to_owned()))?;
    let Some(emulator) = emulator else { return Ok(Command::new(program)) };
    let mut command = Command::new(emulator);
    command.arg(program);
    Ok(command)
}

/// Reads a worker's output pipe until it closes, and sends the worker's replies to `events`. Text that the test prints
/// goes to the channel `shown`, if there is one. A run that prints more than `bytes_max` bytes is announced as
/// `Flooded`.
fn read_pipe(
    mut pipe: PipeReader,
    mut decoder: Decoder,
    bytes_max: u64,
    unanswered: &AtomicUsize,
    events: &Sender<PipeEvent>,
    shown: Option<Sender<WorkerEvent>>,
) {
    let (mut output, mut bytes) = (Output::default(), vec![0; READ_BYTES]);
    let send = |event| _ = events.send(event); // The receiver is gone when the process has been dropped.
    let show = |lines: &[Vec<u8>]| {
        if let Some(shown) = &shown {
            let _ = shown.send(WorkerEvent::Printed([&lines.join(&b'\n'), &b"\n"[..]].concat()));
        }
    };
    loop {
        let count = match pipe.read(&mut bytes) {
            Err(error) if error.kind() == std::io::ErrorKind::Interrupted => continue,
            Ok(0) | Err(_) => break,
            Ok(count) => count,
        };
        let mut pause = Duration::ZERO;
        decoder.feed(&bytes[..count], |decoded| match decoded {
            // The run's output belongs to its final reply.
            Decoded::Reply(reply @ WorkerReply::Fatal(_)) => send(PipeEvent::Reply(reply, Output::default())),
            Decoded::Reply(reply) => {
                if let WorkerReply::Done { result, .. } = &reply {
                    let queued = unanswered.fetch_sub(1, Ordering::Relaxed).saturating_sub(1);
                    pause = batch::reading_pause(result.stats().wall, queued);
                }
                send(PipeEvent::Reply(reply, std::mem::take(&mut output)));
            }
            Decoded::Printed(lines) => {
                let before = output.bytes;
                lines.iter().for_each(|line| output.add(line));
                if output.bytes <= bytes_max {
                    show(&lines);
                } else if before <= bytes_max {
                    send(PipeEvent::Flooded);
                }
            }
        });
        std::thread::sleep(pause);
    }
    if let Some(half_line) = decoder.rest() {
        output.add(&half_line);
        show(&[half_line]);
    }
    send(PipeEvent::Closed(output));
}
