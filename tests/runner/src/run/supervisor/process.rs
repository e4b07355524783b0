//! One worker process: its start, its runs, its limits, its end.
//!
//! A thread reads the pipe, so that the worker never waits for a reader, and turns the data into [`Event`]s. It counts
//! the output itself: a flood stops here, and fills no queue.
//!
//! Which jobs it gets is decided in `mod.rs`.

use std::collections::BTreeSet;
use std::io::{PipeReader, Read, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::{Duration, Instant};

use grading::watch::Strictness;
use labsim::load::{self, Load};

use super::death::{self, Killed};
use super::quiet::{Quiet, Time};
use super::{News, Setting, is_over, limits};
use crate::run::output::Output;
use crate::run::result::{Died, Run};
use crate::run::sweep::Job;
use crate::run::wire::{Heard, Listener, Order, Said, Task, draw_token};

/// The hidden verb of the command that makes a process a worker.
pub const VERB: &str = "worker";

/// The variable that makes a `#[test]` a worker.
pub(crate) const AS_WORKER: &str = "LAB_WORKER";

/// How much is read from a pipe at once: the capacity of a pipe on Linux.
const READ_BYTES: usize = 64 * 1024;

/// How often the memory and wall time of a worker are checked.
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// If more time than this passes between two checks, this process was stopped.
const LOOK_GAP_MAX: Duration = Duration::from_secs(1);

/// How much time may pass between the end of a process and the end of its pipe, whichever comes
/// first: a child of its own may hold the pipe open.
const END_PATIENCE: Duration = Duration::from_millis(500);
/// How long the supervisor sleeps at a time until then.
const MOMENT: Duration = Duration::from_millis(2);

/// An event from the pipe of a process.
enum Event {
    /// It has sent this message. The output is that of the run that is over, if the message reports one.
    Said(Said, Output),
    /// The output of the current run has passed the limit.
    Flooded,
    /// Its pipe is closed. The output is that of the current run.
    Closed(Output),
}

/// A worker process.
pub(super) struct Process<'a> {
    setting: &'a Setting,
    /// The sweep is over: see [`is_over`].
    is_over: &'a AtomicBool,
    child: Child,
    orders: ChildStdin,
    events: Receiver<Event>,
    /// When it began the current run.
    began: Option<Instant>,
    /// How many runs it has made.
    runs_before: u64,
    /// The tests that it has rehearsed.
    pub(super) rehearsed: BTreeSet<&'static str>,
    /// When it was last checked.
    looked: Instant,
    /// How long it has sent nothing. Time in which this process was stopped, suspended with its
    /// terminal, is not counted.
    quiet: Quiet,
    /// The most memory that it had at a check, in KiB.
    resident_kib: u64,
    /// The number of processes that the system had ended for lack of memory when this one was started.
    oom_kills: u64,
    killed: Option<Killed>,
    ended: Option<ExitStatus>,
    /// Whether the machine lets it run.
    load: Load,
}

impl<'a> Process<'a> {
    /// Starts a process, and waits until it is ready. An error says how it has ended instead. If the program is one
    /// of `cargo test`, the worker is its `#[test]` with the name `as_test`.
    pub(super) fn start(
        setting: &'a Setting,
        as_test: Option<&str>,
        is_over: &'a AtomicBool,
        news: Sender<News>,
    ) -> Result<Self, String> {
        let mut process = Self::spawn(setting, as_test, is_over, news).map_err(|error| error.to_string())?;
        match process.hear() {
            Ok(_) | Err(None) => Ok(process),
            Err(Some((status, output))) => {
                let lines = output.first.iter().chain(&output.last).map(|line| format!("\n  | {line}"));
                Err(death::describe(status) + &lines.collect::<String>())
            }
        }
    }

    fn spawn(
        setting: &'a Setting,
        as_test: Option<&str>,
        is_over: &'a AtomicBool,
        news: Sender<News>,
    ) -> std::io::Result<Self> {
        let (pipe, its_end) = std::io::pipe()?;
        let program = setting.program.clone().map_or_else(own_program, Ok)?;
        let mut command = Command::new(program);
        match as_test {
            Some(test) => command.args([test, "--exact", "--nocapture", "--include-ignored"]).env(AS_WORKER, "1"),
            None => command.arg(VERB),
        };
        command.stdin(Stdio::piped()).stdout(its_end.try_clone()?).stderr(its_end);
        let mut child = command.spawn()?;
        drop(command); // And with it our copies of its end of the pipe.
        let load = Load::of(child.id());
        let token = draw_token();
        let mut orders = child.stdin.take().expect("it was asked for");
        // If the token cannot be sent, the process is dead, and its pipe will show it.
        let _ = writeln!(orders, "{token}");
        let (events_tx, events) = mpsc::channel();
        let reading = Reading {
            output_bytes_max: setting.limits.output_kib << 10,
            events: events_tx,
            shown: setting.shows_output.then_some(news),
        };
        std::thread::spawn(move || reading.read(pipe, token));
        Ok(Self {
            setting,
            is_over,
            child,
            orders,
            events,
            began: None,
            runs_before: 0,
            rehearsed: BTreeSet::new(),
            looked: Instant::now(),
            quiet: Quiet::default(),
            resident_kib: 0,
            oom_kills: limits::oom_kills(),
            killed: None,
            ended: None,
            load,
        })
    }

    /// Makes a run, and returns itself if it is fit for another. None if the process has died before it began, or the
    /// sweep is over.
    pub(super) fn run(mut self, job: Job, strictness: Strictness, task: Task) -> Option<(Run, Option<Self>)> {
        let Job { test, seed } = job;
        let order = Order { test: test.name.to_owned(), seed, mode: self.setting.mode, strictness, task };
        let order = serde_json::to_string(&order).expect("plain data is valid JSON") + "\n";
        let _ = self.orders.write_all(order.as_bytes()); // If it is dead, its pipe will show it.
        (self.looked, self.quiet) = (Instant::now(), Quiet::default());
        loop {
            match self.hear() {
                // After it was killed that does not count: another process makes the run.
                Ok((Said::Ready | Said::Begin, _)) => {
                    self.began = self.killed.is_none().then(Instant::now);
                    self.quiet = Quiet::default();
                }
                // The run printed that output, whether or not it finished.
                Ok((Said::Done { .. }, output)) if self.killed == Some(Killed::Output) => {
                    return Some((self.bury(ExitStatus::default(), output, job, strictness)?, None));
                }
                Ok((Said::Done { leaves, mut run }, output)) => {
                    self.began.take()?;
                    self.runs_before += 1;
                    (run.test, run.seed, run.usable, run.output) = (test, seed, self.quiet.free, output);
                    let is_fit = !leaves && self.killed.is_none();
                    return Some((*run, is_fit.then_some(self)));
                }
                Err(remains) => {
                    let (status, output) = remains?;
                    return Some((self.bury(status, output, job, strictness)?, None));
                }
            }
        }
    }

    /// The result of a run that did not survive its process, if it had begun.
    fn bury(&self, status: ExitStatus, output: Output, job: Job, strictness: Strictness) -> Option<Run> {
        let (setting, killed) = (self.setting, self.killed);
        let is_out_of_memory = limits::oom_kills() != self.oom_kills;
        let unknown = death::unknown(status, killed, is_out_of_memory.then_some(self.resident_kib), setting);
        let finding = unknown.is_none().then(|| death::finding(status, killed, &output, setting));
        let mut run = Run::empty(job, setting.mode, strictness).with_finding(finding);
        (run.unknown, run.output, run.wall) = (unknown, output, self.began?.elapsed());
        run.died = Some(Died { runs_before: self.runs_before });
        // A process that prints too much waits for this one to read its output.
        run.usable = if killed == Some(Killed::Output) { Duration::ZERO } else { self.quiet.free };
        Some(run)
    }

    /// Waits for its next message, and ends it if it uses more than it may. The error has its remains if it has ended,
    /// and none if the sweep is over.
    fn hear(&mut self) -> Result<(Said, Output), Option<(ExitStatus, Output)>> {
        loop {
            let event = match self.ended {
                None => self.events.recv_timeout(LOOK_EVERY.saturating_sub(self.looked.elapsed())),
                Some(_) => load::receive(&self.events, END_PATIENCE),
            };
            match (event, self.ended) {
                (Ok(Event::Said(said, output)), _) => return Ok((said, output)),
                (Ok(Event::Flooded), _) => self.kill(Killed::Output),
                (Ok(Event::Closed(output)), _) => return Err(Some((self.end(), output))),
                // Another process holds its pipe open, such as a child of its own.
                (Err(_), Some(status)) => return Err(Some((status, Output::default()))),
                (Err(_), None) => {}
            }
            if is_over(self.is_over) {
                return Err(None);
            }
            if self.looked.elapsed() >= LOOK_EVERY {
                self.look();
            }
        }
    }

    /// Checks it: is it dead, too late, too big?
    fn look(&mut self) {
        let passed = self.looked.elapsed().min(LOOK_GAP_MAX);
        self.looked = Instant::now();
        self.ended = self.child.try_wait().unwrap_or_default();
        let status = limits::status(Some(self.child.id()));
        self.resident_kib = status.resident_kib.max(self.resident_kib);
        let free = if self.quiet.is_long() { self.load.work(passed) } else { passed };
        let time = self.quiet.pass(passed, free, self.setting.limits.wall_of(self.setting.mode));
        if status.resident_kib > self.setting.limits.memory_kib {
            self.kill(Killed::Memory);
        } else if time != Time::Remains
            // A user is examining it in a debugger, or is examining this process.
            && !status.is_traced
            && !limits::status(None).is_traced
        {
            self.kill(match (time, self.began) {
                (Time::WasDenied, _) => Killed::Starved,
                (_, Some(_)) => Killed::Late,
                (_, None) => Killed::Silent,
            });
        }
    }

    /// Ends it. The first reason is the one that counts.
    fn kill(&mut self, why: Killed) {
        self.killed.get_or_insert(why);
        let _ = self.child.kill();
    }

    /// Its pipe is closed: it ends in a moment, or is ended.
    fn end(&mut self) -> ExitStatus {
        let mut left = END_PATIENCE;
        while !left.is_zero() {
            if let Ok(Some(status)) = self.child.try_wait() {
                return status;
            }
            std::thread::sleep(MOMENT);
            left = left.saturating_sub(self.load.work(MOMENT));
        }
        self.kill(Killed::Silent);
        self.child.wait().unwrap_or_default()
    }
}

impl Drop for Process<'_> {
    /// A worker ends when its supervisor no longer needs it.
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// The program of this process, even if another build has replaced its file.
fn own_program() -> std::io::Result<PathBuf> {
    if cfg!(target_os = "linux") { Ok(PathBuf::from("/proc/self/exe")) } else { std::env::current_exe() }
}

/// How the pipe of a process is read.
struct Reading {
    output_bytes_max: u64,
    events: Sender<Event>,
    /// Who is to show the output line by line.
    shown: Option<Sender<News>>,
}

impl Reading {
    fn read(self, mut pipe: PipeReader, token: String) {
        let mut listener = Listener::new(token);
        let mut output = Output::default();
        let mut bytes = vec![0; READ_BYTES];
        // After the end of the sweep there is no receiver.
        let tell = |event| _ = self.events.send(event);
        let show = |lines: &[Vec<u8>]| {
            if let Some(shown) = &self.shown {
                let _ = shown.send(News::Printed([&lines.join(&b'\n'), &b"\n"[..]].concat()));
            }
        };
        loop {
            let count = match pipe.read(&mut bytes) {
                Ok(0) => break,
                Ok(count) => count,
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => continue,
                Err(_) => break,
            };
            listener.hear(&bytes[..count], |heard| match heard {
                Heard::Said(said) => tell(Event::Said(said, std::mem::take(&mut output))),
                Heard::Printed(lines) => {
                    let before = output.bytes;
                    lines.iter().for_each(|line| output.add(line));
                    if output.bytes <= self.output_bytes_max {
                        show(&lines);
                    } else if before <= self.output_bytes_max {
                        tell(Event::Flooded);
                    }
                }
            });
        }
        if let Some(half_line) = listener.rest() {
            output.add(&half_line);
            show(&[half_line]);
        }
        tell(Event::Closed(output));
    }
}
