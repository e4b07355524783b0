//! Defines and encodes the messages exchanged between a pool and its worker processes.
//!
//! The pool first writes a random token to the worker's standard input, followed by requests that are prefixed with
//! their lengths. Replies come back through a single pipe that serves as both the worker's standard output and its
//! standard error, so they are mixed with anything that the code under test prints. Both are encoded with bincode,
//! because this crate is not optimized, and JSON would be a large part of a short run.
//!
//! To separate replies from that output, the worker splits each reply into *frames*. A frame is a line that starts with
//! the token, which only the pool and the worker know. Frames are small enough to be written to a pipe atomically, so
//! another thread's output can appear between two frames but never inside one. Each frame is preceded by a newline, in
//! case the code under test has printed an incomplete line.

use std::hash::{BuildHasher, RandomState};
use std::io::{Read, Write};
use std::time::Duration;

use grading::suites::Registry;
use grading::watch::Strictness;
use labsim::shrink::Trial;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::finished::Finished;
use crate::run::statement::{Change, Statement};
use crate::run::{FailureSignature, Job, Mode, Outcome, Saved, ScenarioFile, TestCase, as_json};

/// The largest size of a frame (one piece of a worker's reply), in bytes. POSIX guarantees that a pipe write of this
/// size is atomic, so other output cannot land inside a frame.
const FRAME_BYTES_MAX: usize = 512;
/// The byte that marks the last frame of a reply.
const LAST: u8 = b'.';
/// The byte that marks a frame after which the reply has a newline, which no frame can contain.
const NEWLINE: u8 = b'/';
/// The byte that marks all other frames.
const MORE: u8 = b'+';

/// Generates the random token that marks one worker's reply lines among the test's output. It cannot be guessed, since
/// std seeds its hash maps from the OS's entropy.
pub(crate) fn draw_token() -> String {
    let half = || RandomState::new().hash_one(0_u8);
    format!("{:016x}{:016x}", half(), half())
}

/// A request from the pool to a worker process to run a test.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct WorkerRequest {
    /// The name of the test without a scenario number, or the path and the lines of a scenario file.
    test: String,
    scenario: Option<u64>,
    seed: u64,
    #[serde(with = "as_json")]
    strictness: Strictness,
    pub(crate) mode: Mode,
    pub(crate) task: Task,
}

impl WorkerRequest {
    pub(super) fn new(Job { case, seed, strictness }: Job, mode: Mode, task: Task) -> Self {
        let test = case.file.map_or_else(|| case.test.name.to_owned(), ScenarioFile::stored);
        Self { test, scenario: case.scenario, seed, strictness, mode, task }
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let message = encode(self);
        [&message.len().to_ne_bytes(), &message[..]].concat()
    }

    /// Returns `None` at the end of the input.
    pub(crate) fn read(from: &mut impl Read) -> Option<Self> {
        let mut length = [0; size_of::<usize>()];
        from.read_exact(&mut length).ok()?;
        let mut message = vec![0; usize::from_ne_bytes(length)];
        from.read_exact(&mut message).ok()?;
        Some(decode(&message))
    }

    /// Rebuilds the requested job by looking up its test in the worker's registry.
    pub(crate) fn job(&self, registry: &Registry) -> Option<Job> {
        let case = match registry.find(&self.test) {
            Some(test) => TestCase { scenario: self.scenario, ..TestCase::whole(test) },
            None => TestCase::of_file(ScenarioFile::of_stored(registry, &self.test)?.ok()?),
        };
        Some(Job { case, seed: self.seed, strictness: self.strictness })
    }
}

/// What a worker is to do with a job.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Task {
    /// Runs the test once under its seed, with no fault or preemption left out. The pool's `Mode` says how, for example
    /// simulated or on OS threads.
    Seed,
    /// Runs the test as `Seed` does. If the run violates a Raft safety rule, the pool then requests a rerun that
    /// continues after the violation.
    Graded,
    /// Simulates the test under its seed, with the short limits that `hang.rs` describes.
    Brief,
    /// Like `Brief`, but checks the disks as a recorded run does. With a trial, it keeps only those decisions.
    Rehearsal(Option<Trial>),
    /// Runs the test under its seed and records the events. Stores the HTML page if the run fails.
    Recorded,
    /// Like `Recorded`, but keeps only the most important events of a very long run, including those around the time at
    /// which the wait that timed out began.
    Abridged(Option<Duration>),
    /// Runs the test under its seed, and writes its trace (the scheduler's thread switches) to the temporary file of
    /// this name.
    Traced(String),
    /// Runs one attempt at shrinking a failed run, with only the faults and preemptions that `trial` keeps. If `wanted`
    /// is set, the result lists the run's random decisions only if the run fails in that same way.
    Trial { trial: Trial, checks_disks: bool, wanted: Option<FailureSignature> },
    /// Runs a variation of a saved run. This is like `Trial`, but the reply never lists the run's decisions.
    Variation { trial: Trial, checks_disks: bool },
    /// Replays a shrunk run, and fills in the descriptive fields of its `.run` file.
    Describe(Saved),
    /// Replays a `.run` file, and stores the HTML page if the run fails.
    Replay(Saved),
    /// Like `Recorded` or `Replay`, for a command that examines one run. The page is named after that run, so that it does
    /// not replace the page of the test's latest report.
    Examine(Option<Saved>),
    /// Performs the inner task, which stores an HTML page, and adds the run's printed lines to that page.
    WithPrintedLines(Box<Task>),
    /// Repeats the inner task's run to find the statement that makes the given change.
    Probe(Change, Box<Task>),
    /// Performs the inner task, and marks the given statement in its report and on its HTML page.
    Marking(Statement, Box<Task>),
}

impl Task {
    /// Returns the saved run that this task records, if any.
    pub(crate) fn saved(&self) -> Option<&Saved> {
        match self {
            Self::Replay(saved) | Self::Examine(Some(saved)) => Some(saved),
            _ => None,
        }
    }
}

/// A message from a worker to its pool.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum WorkerReply {
    /// The worker has started, and waits for requests.
    Ready,
    /// The worker begins the requested run.
    Begin,
    /// The run has damaged the process. This is its outcome if the worker dies before it can send `Done`.
    Fatal(Outcome),
    /// The run is over. `exits` is true if the worker is about to exit because the run left it unusable.
    Done { exits: bool, result: Finished },
}

pub(super) fn encode(message: &impl Serialize) -> Vec<u8> {
    bincode::serde::encode_to_vec(message, bincode::config::standard()).expect("a message is plain data")
}

pub(super) fn decode<T: DeserializeOwned>(message: &[u8]) -> T {
    let decoded = bincode::serde::decode_from_slice(message, bincode::config::standard());
    decoded.expect("a process of the same build has sent this").0
}

/// Sends a worker's reply to the pool, split into frames that are each small enough for an atomic pipe write.
pub(crate) fn send(to: &mut impl Write, token: &str, reply: &WorkerReply) -> std::io::Result<()> {
    let room = FRAME_BYTES_MAX - token.len() - 3; // A frame also has two newlines and its mark.
    let mut rest = &encode(reply)[..];
    loop {
        let chunk = &rest[..rest.len().min(room)];
        let (mark, chunk) = match memchr::memchr(b'\n', chunk) {
            Some(end) => (NEWLINE, &chunk[..end]),
            None if chunk.len() < rest.len() => (MORE, chunk),
            None => (LAST, chunk),
        };
        to.write_all(&[b"\n", token.as_bytes(), &[mark], chunk, b"\n"].concat())?; // A single write is atomic.
        if mark == LAST {
            return Ok(());
        }
        rest = &rest[chunk.len() + usize::from(mark == NEWLINE)..];
    }
}

/// An item decoded from a worker's pipe: a reply, or lines that the test printed.
#[derive(Debug)]
pub(super) enum Decoded {
    Reply(WorkerReply),
    Printed(Vec<Vec<u8>>),
}

/// Separates the stream of a worker's pipe into messages and output.
#[derive(Debug)]
pub(super) struct Decoder {
    token: String,
    /// The bytes of the current line, whose newline has not arrived yet.
    line: Vec<u8>,
    /// True if the previous line was empty and is being held back. Each frame begins with a newline, so only the next
    /// line shows whether the empty line belongs to a frame or was printed by the test.
    blank: bool,
    /// The bytes received so far of a worker's reply, which arrives in several pieces.
    message: Vec<u8>,
}

/// The length at which a line of test output is split, since the code under test may never print a newline.
const LINE_BYTES_MAX: usize = 4096;

impl Decoder {
    pub(super) fn new(token: String) -> Self {
        Self { token, line: Vec::new(), blank: false, message: Vec::new() }
    }

    /// Reads further bytes, and calls `each` for the replies and the printed lines in them, in order.
    pub(super) fn feed(&mut self, bytes: &[u8], mut each: impl FnMut(Decoded)) {
        let mut printed = Vec::new();
        let mut rest = bytes;
        while !rest.is_empty() {
            // Use `memchr` for speed, because a program may print gigabytes.
            let (chunk, later) = rest.split_at(memchr::memchr(b'\n', rest).map_or(rest.len(), |end| end + 1));
            rest = later;
            let ended = chunk.last() == Some(&b'\n');
            self.line.extend_from_slice(&chunk[..chunk.len() - usize::from(ended)]);
            if !ended && self.line.len() < LINE_BYTES_MAX {
                continue;
            }
            let line = std::mem::take(&mut self.line);
            let frame = line.strip_prefix(self.token.as_bytes()).and_then(<[u8]>::split_first);
            if let Some((mark @ (&LAST | &NEWLINE | &MORE), part)) = frame {
                self.blank = false;
                if !printed.is_empty() {
                    each(Decoded::Printed(std::mem::take(&mut printed)));
                }
                self.message.extend_from_slice(part);
                match *mark {
                    NEWLINE => self.message.push(b'\n'),
                    // No other process knows the token: the message is the worker's own.
                    LAST => each(Decoded::Reply(decode(&std::mem::take(&mut self.message)))),
                    _ => {}
                }
                continue;
            }
            if std::mem::replace(&mut self.blank, line.is_empty()) {
                printed.push(Vec::new());
            }
            if !self.blank {
                printed.push(line);
            }
        }
        if !printed.is_empty() {
            each(Decoded::Printed(printed));
        }
    }

    /// Consumes the decoder after the pipe has closed, and returns the last printed line if it had no newline.
    pub(super) fn rest(self) -> Option<Vec<u8>> {
        (!self.line.is_empty()).then_some(self.line)
    }
}

#[cfg(test)]
mod tests {
    use grading::check::{Code, CodeDefinition, Finding};

    use super::*;
    use crate::run::{Report, Run};

    /// Builds a sample result that is so large that a worker has to send it in many pieces (frames).
    fn result() -> Report<()> {
        let finding = Finding::quoting(Code::Panic, "line\nend \"\u{e9}\"".repeat(500));
        let mut run = Run::sample("reelection_2a", 0, Some(finding));
        (run.warnings, run.stats.hash) = (vec![Finding::new(Code::Thrift)], u64::MAX);
        run.remarks = vec!["\n\nthree lines".to_owned()];
        Report { story: Some(story::Story::default()), ..run.into() }.with_job(())
    }

    /// Decodes `stream` in pieces of `size` bytes, and returns the reports and the printed lines in it.
    fn decoded(token: &str, stream: &[u8], size: usize) -> (Vec<Report<()>>, Vec<String>) {
        let (mut runs, mut lines) = (Vec::new(), Vec::new());
        let mut decoder = Decoder::new(token.to_owned());
        for chunk in stream.chunks(size) {
            decoder.feed(chunk, |decoded| match decoded {
                Decoded::Reply(WorkerReply::Done { result: Finished::Reported(report), .. }) => runs.push(*report),
                Decoded::Reply(reply) => lines.push(format!("<{reply:?}>")),
                Decoded::Printed(printed) => {
                    lines.extend(printed.iter().map(|line| String::from_utf8_lossy(line).into_owned()));
                }
            });
        }
        lines.extend(decoder.rest().map(|line| String::from_utf8_lossy(&line).into_owned()));
        (runs, lines)
    }

    fn done(report: Report<()>) -> WorkerReply {
        WorkerReply::Done { exits: false, result: Finished::Reported(Box::new(report)) }
    }

    #[test]
    fn a_result_crosses_without_loss() {
        let token = draw_token();
        let mut stream = Vec::new();
        send(&mut stream, &token, &done(result())).expect("memory takes it");
        for size in [1, 7, 512, 100_000] {
            let (runs, lines) = decoded(&token, &stream, size);
            assert_eq!(lines, [] as [&str; 0]);
            assert_eq!(runs.len(), 1);
            assert_eq!(format!("{:?}", runs[0]), format!("{:?}", result()));
        }
    }

    #[test]
    fn requests_cross_without_loss() {
        let run = Run::sample("reelection_2a", u64::from(b'\n'), Some(Finding::new(Code::Thrift)));
        let trial = Trial { kept: Default::default(), time_limit: Duration::MAX, step_limit: 7 };
        let task = Task::Trial { trial, checks_disks: true, wanted: run.failure_signature() };
        let strictness = Strictness::OnlyRegistered(CodeDefinition::warning("late", "Counting", "it is late"));
        let job = Job { strictness, ..run.job };
        let requests = [task, Task::Seed].map(|task| WorkerRequest::new(job, Mode::Simulated, task));
        let mut stream = &requests.each_ref().map(WorkerRequest::to_bytes).concat()[..];
        let read = Vec::from_iter(std::iter::from_fn(|| WorkerRequest::read(&mut stream)));
        assert_eq!(format!("{read:?}"), format!("{requests:?}"));
    }

    #[test]
    fn what_is_printed_between_two_frames_is_found_there() {
        struct Interrupted(Vec<u8>);
        impl Write for Interrupted {
            fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
                assert!(bytes.len() <= FRAME_BYTES_MAX, "a frame of {} bytes", bytes.len());
                self.0.extend_from_slice(bytes);
                self.0.extend_from_slice(b"half a line");
                Ok(bytes.len())
            }
            fn flush(&mut self) -> std::io::Result<()> {
                Ok(())
            }
        }
        let token = draw_token();
        let mut stream = Interrupted(Vec::new());
        send(&mut stream, &token, &done(result())).expect("memory takes it");
        let (runs, lines) = decoded(&token, &stream.0, 100);
        assert_eq!(format!("{runs:?}"), format!("{:?}", [result()]));
        assert!(lines.len() > 2 && lines.iter().all(|line| line == "half a line"), "{lines:?}");
    }

    #[test]
    fn printed_lines_are_what_was_printed() {
        let token = draw_token();
        let rows: [(&str, &[&str]); 6] = [
            ("a\nb\n", &["a", "b"]),
            ("a\n\n", &["a", ""]),
            ("\n\na", &["", "", "a"]),
            ("\n", &[""]),
            ("half", &["half"]),
            ("", &[]),
        ];
        for (printed, expected) in rows {
            let mut stream = printed.as_bytes().to_vec();
            send(&mut stream, &token, &WorkerReply::Begin).expect("memory takes it");
            let lines = decoded(&token, &stream, 3).1;
            assert_eq!(lines, [expected, &["<Begin>"]].concat(), "{printed:?}");
        }
    }

    #[test]
    fn nobody_else_can_say_anything() {
        let (token, other) = (draw_token(), draw_token());
        assert_ne!(token, other);
        let mut stream = Vec::new();
        send(&mut stream, &other, &WorkerReply::Begin).expect("memory takes it");
        stream.extend_from_slice(format!(" {token}.{{}}\n{token}\n").as_bytes());
        stream.extend_from_slice(&[b'x'; 3 * LINE_BYTES_MAX]);
        let (runs, lines) = decoded(&token, &stream, 1000);
        assert!(runs.is_empty() && !lines.iter().any(|line| line.starts_with('<')), "{lines:?}");
        assert!(lines.iter().all(|line| line.len() < 2 * LINE_BYTES_MAX), "a line without end is cut");
    }
}
