//! The messages between the supervisor and its workers.
//!
//! Orders go to a worker's standard input, one JSON line each; the very first line is the token.
//! Answers come back on the pipe that is the worker's standard output and standard error, among the
//! output of the code under test. So an answer is cut into *frames*. A frame is a line that begins
//! with the token, which no other program knows. It is no longer than a pipe accepts in one piece,
//! so the output of another thread can come between two frames, but never into one. Each frame
//! begins with a line end of its own, because the code under test may have printed half a line.
//!
//! `worker.rs` and `supervisor` decide which are sent, and when.

use std::hash::{BuildHasher, RandomState};
use std::io::Write;

use grading::watch::Strictness;
use labsim::shrink::Trial;
use serde::{Deserialize, Serialize};

use super::result::{FailureSignature, Mode, Run};
use super::saved::Saved;

/// The number of bytes that POSIX lets any pipe accept in one piece.
const FRAME_BYTES_MAX: usize = 512;
/// After the token: the message ends here (`LAST`), or goes on in the next frame (`MORE`).
const LAST: u8 = b'.';
const MORE: u8 = b'+';

/// Draws a token: a word that begins the lines of one worker, and that no other process receives. It cannot be guessed:
/// std keys its hash maps from the operating system's entropy.
pub(super) fn draw_token() -> String {
    let half = || RandomState::new().hash_one(0_u8);
    format!("{:016x}{:016x}", half(), half())
}

/// A run that a worker is to make.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Order {
    /// The name of the test.
    pub(super) test: String,
    pub(super) seed: u64,
    pub(super) mode: Mode,
    pub(super) strictness: Strictness,
    pub(super) task: Task,
}

/// Which run of a seed that is.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub(super) enum Task {
    /// That of the plain seed.
    #[default]
    Seed,
    /// The same, with its trace in this file of the system's folder for temporary files.
    Traced(String),
    /// A smaller one. If a way to fail is `wanted`, its decisions are listed only if it fails in that way.
    Trial { trial: Trial, checks_disks: bool, wanted: Option<FailureSignature> },
    /// That of a file, which is to be completed.
    Describe(Saved),
    /// That of a file, with its page.
    Saved(Saved),
}

/// The messages of a worker.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Said {
    /// It has started, and waits for orders.
    Ready,
    /// It begins the run that was ordered.
    Begin,
    /// That run is over, and the worker `leaves` if it is not fit for another. The result lacks the test, which the
    /// supervisor knows, and its output, which is sent separately.
    Done { leaves: bool, run: Box<Run> },
}

/// Sends a message, frame by frame.
pub(super) fn say(to: &mut impl Write, token: &str, said: &Said) -> std::io::Result<()> {
    let message = serde_json::to_vec(said).expect("plain data is valid JSON");
    let around = token.len() + 3; // A line end on either side, and the mark.
    let mut pieces = message.chunks(FRAME_BYTES_MAX - around).peekable();
    while let Some(piece) = pieces.next() {
        let mut frame = Vec::with_capacity(FRAME_BYTES_MAX);
        frame.push(b'\n');
        frame.extend_from_slice(token.as_bytes());
        frame.push(if pieces.peek().is_some() { MORE } else { LAST });
        frame.extend_from_slice(piece);
        frame.push(b'\n');
        to.write_all(&frame)?; // One write each: that is what keeps it whole.
    }
    Ok(())
}

/// The meaning of a line from a worker's pipe.
#[derive(Debug)]
pub(super) enum Heard {
    /// A message is complete.
    Said(Said),
    /// The code under test has printed these lines.
    Printed(Vec<Vec<u8>>),
}

/// Separates the stream of a worker's pipe into messages and output.
#[derive(Debug)]
pub(super) struct Listener {
    token: String,
    /// A line whose end has not arrived.
    line: Vec<u8>,
    /// The line before was empty. It may be the line end that begins a frame.
    blank: bool,
    /// The part of an unfinished message that has arrived.
    message: Vec<u8>,
}

/// The code under test may print a line without an end. If it reaches this length, and is no frame,
/// it is split.
const LINE_BYTES_MAX: usize = 4096;

impl Listener {
    pub(super) fn new(token: String) -> Self {
        Self { token, line: Vec::new(), blank: false, message: Vec::new() }
    }

    /// Takes in new bytes, and calls `each` for the messages and lines in them, in order.
    pub(super) fn hear(&mut self, bytes: &[u8], mut each: impl FnMut(Heard)) {
        let mut printed = Vec::new();
        let mut rest = bytes;
        while !rest.is_empty() {
            // A program may print gigabytes.
            let (piece, later) = rest.split_at(memchr::memchr(b'\n', rest).map_or(rest.len(), |end| end + 1));
            rest = later;
            let ended = piece.last() == Some(&b'\n');
            self.line.extend_from_slice(&piece[..piece.len() - usize::from(ended)]);
            if !ended && self.line.len() < LINE_BYTES_MAX {
                continue;
            }
            let line = std::mem::take(&mut self.line);
            let frame = line.strip_prefix(self.token.as_bytes()).and_then(<[u8]>::split_first);
            if let Some((mark @ (&LAST | &MORE), part)) = frame {
                self.blank = false;
                if !printed.is_empty() {
                    each(Heard::Printed(std::mem::take(&mut printed)));
                }
                self.message.extend_from_slice(part);
                if *mark == LAST {
                    let message = std::mem::take(&mut self.message);
                    // No other process knows the token: the message is the worker's own.
                    each(Heard::Said(serde_json::from_slice(&message).expect("a worker of the same build said this")));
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
            each(Heard::Printed(printed));
        }
    }

    /// The stream has ended: returns the rest of it.
    pub(super) fn rest(self) -> Option<Vec<u8>> {
        (!self.line.is_empty()).then_some(self.line)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use labsim::note::Note;

    use super::super::result::{CausedBy, RunResult};
    use super::*;
    use grading::check::{Code, Finding, Kind, ResourceUsage, Violation};
    use grading::watch::Goal;

    fn result() -> Run {
        let note = |n: u64| Note {
            at: Duration::from_nanos(n),
            node: n.is_multiple_of(2).then(|| "S1".to_owned()),
            thread: "elections".to_owned(),
            topic: "a \"topic\"".to_owned(),
            text: "line\nend \u{e9}".repeat(n as usize),
        };
        let result = RunResult {
            broken: Some(Violation::new(Kind::Safety, "Figure3.ElectionSafety", "two\nlines")),
            unknown: Some("the machine was busy".to_owned()),
            caused_by: Some(CausedBy {
                node: None,
                thread: "main".to_owned(),
                at: Duration::from_nanos(1_234_567_891),
                place: Some("a.rs:1:2".to_owned()),
                backtrace: Some("0: main".to_owned()),
            }),
            abandoned: true,
            by_machine: true,
            notes: (0..100).map(note).collect(),
            warnings: vec!["careful".to_owned()],
            faults: vec!["a cut".to_owned()],
            sights: [Goal::Election, Goal::SplitVote].into(),
            spent: [("calls".to_owned(), ResourceUsage { most: 7, allowed: 8, is_usual: false })].into(),
            elapsed: Duration::from_nanos(1),
            wall: Duration::from_nanos(2),
            cpu: Duration::from_nanos(3),
            steps: 4,
            rpcs: 5,
            bytes: 6,
            hash: u64::MAX,
            seed: u64::MAX - 1,
            ..RunResult::default()
        };
        let (finding, warnings) = (Some(Finding::quoting(Code::Panic, "two\nlines")), vec![Finding::new(Code::Thrift)]);
        Run { result, finding, warnings, strictness: Strictness::Only(Code::ApplyLate) }
    }

    /// The contents of `stream` when it comes in pieces of `size` bytes: runs that are over, and
    /// lines that were printed.
    fn heard(token: &str, stream: &[u8], size: usize) -> (Vec<Run>, Vec<String>) {
        let (mut runs, mut lines) = (Vec::new(), Vec::new());
        let mut listener = Listener::new(token.to_owned());
        for piece in stream.chunks(size) {
            listener.hear(piece, |heard| match heard {
                Heard::Said(Said::Done { run: carried, .. }) => runs.push(*carried),
                Heard::Said(said) => lines.push(format!("<{said:?}>")),
                Heard::Printed(printed) => {
                    lines.extend(printed.iter().map(|line| String::from_utf8_lossy(line).into_owned()));
                }
            });
        }
        lines.extend(listener.rest().map(|line| String::from_utf8_lossy(&line).into_owned()));
        (runs, lines)
    }

    fn done(run: Run) -> Said {
        Said::Done { leaves: false, run: Box::new(run) }
    }

    #[test]
    fn a_result_crosses_without_loss() {
        let token = draw_token();
        let mut stream = Vec::new();
        say(&mut stream, &token, &done(result())).expect("memory takes it");
        for size in [1, 7, 512, 100_000] {
            let (runs, lines) = heard(&token, &stream, size);
            assert_eq!(lines, [] as [&str; 0]);
            assert_eq!(runs.len(), 1);
            assert_eq!(format!("{:?}", runs[0]), format!("{:?}", result()));
        }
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
        say(&mut stream, &token, &done(result())).expect("memory takes it");
        let (runs, lines) = heard(&token, &stream.0, 100);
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
            say(&mut stream, &token, &Said::Begin).expect("memory takes it");
            let lines = heard(&token, &stream, 3).1;
            assert_eq!(lines, [expected, &["<Begin>"]].concat(), "{printed:?}");
        }
    }

    #[test]
    fn nobody_else_can_say_anything() {
        let (token, other) = (draw_token(), draw_token());
        assert_ne!(token, other);
        let mut stream = Vec::new();
        say(&mut stream, &other, &Said::Begin).expect("memory takes it");
        stream.extend_from_slice(format!(" {token}.{{}}\n{token}\n").as_bytes());
        stream.extend_from_slice(&[b'x'; 3 * LINE_BYTES_MAX]);
        let (runs, lines) = heard(&token, &stream, 1000);
        assert!(runs.is_empty() && !lines.iter().any(|line| line.starts_with('<')), "{lines:?}");
        assert!(lines.iter().all(|line| line.len() < 2 * LINE_BYTES_MAX), "a line without end is cut");
    }
}
