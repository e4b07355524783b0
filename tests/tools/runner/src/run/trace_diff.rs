//! Finds the first difference between the traces of two runs with the same seed.
//!
//! A trace is stored in memory or in a file as a sequence of JSON values, one for each thread switch, terminated by
//! `null`. Traces are compared as streams, so they do not have to fit in memory.

use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::PathBuf;
use std::time::Duration;

use labsim::Trace;
use serde::{Deserialize, Serialize};

use crate::units::seconds;

/// Whether two runs of one seed took place in one process or in two. This decides which causes of nondeterminism the
/// report suggests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Processes {
    One,
    Two,
}

/// One entry of a run's trace, which records that the scheduler switched to a thread.
#[derive(PartialEq, Serialize, Deserialize)]
struct ThreadSwitch {
    hash: u64,
    nanos: u64,
    thread: u32,
    /// The thread's name, and the source location at which it resumes.
    who: String,
}

/// Returns the path of the trace file `name` in the system's temporary folder.
pub(crate) fn path(name: &str) -> PathBuf {
    std::env::temp_dir().join(name)
}

pub(crate) fn write(trace: &Trace, to: impl Write) -> io::Result<()> {
    let mut to = BufWriter::new(to);
    for step in &trace.steps {
        let who = format!("`{}` at {}", trace.name(step.thread), step.place);
        serde_json::to_writer(&mut to, &ThreadSwitch { hash: step.hash, nanos: step.nanos, thread: step.thread, who })?;
    }
    to.write_all(b"null")?;
    to.flush()
}

/// Reads a trace from JSON, one thread switch at a time. `Ok(None)` marks its proper end, and a trace that was cut off
/// ends with an error.
fn steps(from: &mut dyn Read) -> impl Iterator<Item = io::Result<Option<ThreadSwitch>>> {
    let steps = serde_json::Deserializer::from_reader(BufReader::new(from)).into_iter();
    steps.map(|step| step.map_err(io::Error::from)).chain([Err(io::ErrorKind::UnexpectedEof.into())])
}

/// Describes the first difference between two traces, and where to look for its cause. Fails if a trace is truncated,
/// because its run ended abruptly.
pub(super) fn first_difference(mut one: impl Read, mut other: impl Read, processes: Processes) -> io::Result<String> {
    let mut before = "no thread had run yet".to_owned();
    for (switch, (a, b)) in steps(&mut one).zip(steps(&mut other)).enumerate() {
        let (a, b) = match (a?, b?) {
            (Some(a), Some(b)) => (a, b),
            (None, None) => break,
            _ => {
                return Ok(format!(
                    "after context switch {switch}, one run continues and the other ends; {before}, so check that code"
                ));
            }
        };
        if a == b {
            before = format!("{} ran just before", a.who);
            continue;
        }
        let what = if (a.thread, &a.who) != (b.thread, &b.who) {
            format!("{} runs next in one run, but {} in the other", a.who, b.who)
        } else if a.nanos != b.nanos {
            format!("{} resumes {} ns later in one run", a.who, a.nanos.abs_diff(b.nanos))
        } else {
            format!("{} runs next in both runs, but earlier random values differ", a.who)
        };
        return Ok(format!(
            "the runs diverge at context switch {switch}, at {}: {what}\n{before}; check that code for {}",
            seconds(Duration::from_nanos(a.nanos.min(b.nanos))),
            usual_causes(processes)
        ));
    }
    Ok("the runs were identical when traced; something outside labsim occasionally affects them".to_owned())
}

/// Returns the usual causes of nondeterminism in a program that bypasses labsim, as text for a report.
fn usual_causes(processes: Processes) -> &'static str {
    // On Linux with glibc, `labsim::interpose!` makes std's clocks and random numbers deterministic too.
    let std_obeys = cfg!(all(target_os = "linux", target_env = "gnu"));
    match (processes, std_obeys) {
        (Processes::One, true) => {
            "a static that outlives the run, ordering by address, file access, or std atomics shared between runs"
        }
        (Processes::Two, true) => {
            "a static that outlives the run or is initialized once per process, ordering by address, the process \
             ID, file access, or std atomics shared between runs"
        }
        (Processes::One, false) => {
            "std HashMap iteration, std's clocks, rand::rng(), or a static that outlives the run"
        }
        (Processes::Two, false) => {
            "std HashMap iteration, std's clocks, rand::rng(), a static, ordering by address, or the process ID"
        }
    }
}

#[cfg(test)]
mod tests {
    use std::panic::Location;

    use labsim::TraceStep;

    use super::*;

    /// Builds a serialized trace from thread switches, each given as its thread, source location, time and hash.
    fn recorded(steps: &[(u32, &'static Location<'static>, u64, u64)]) -> Vec<u8> {
        let step = |&(thread, place, nanos, hash): &(u32, _, u64, u64)| TraceStep {
            hash,
            nanos,
            thread,
            place,
            node: None,
            events: 0,
            end: None,
        };
        let threads = vec!["main".into(), "other".into()];
        let mut bytes = Vec::new();
        write(&Trace { steps: steps.iter().map(step).collect(), threads, ..Trace::default() }, &mut bytes)
            .expect("memory takes it");
        bytes
    }

    #[test]
    fn the_first_thread_switch_that_differs_is_named() {
        let (here, there) = (Location::caller(), Location::caller());
        let start = (1, here, 1_000_000, 7);
        let rows = [
            ((1, here, 2_000_000, 8), "the runs were identical when traced".to_owned()),
            (
                (2, here, 2_000_000, 8),
                format!("`main` at {here} runs next in one run, but `other` at {here} in the other"),
            ),
            (
                (1, there, 2_000_000, 8),
                format!("`main` at {here} runs next in one run, but `main` at {there} in the other"),
            ),
            ((1, here, 2_000_300, 8), format!("at 0.002s: `main` at {here} resumes 300 ns later in one run")),
            ((1, here, 2_000_000, 9), "runs next in both runs, but earlier random values differ".to_owned()),
        ];
        let one = recorded(&[start, (1, here, 2_000_000, 8)]);
        for (second, expected) in rows {
            let other = recorded(&[start, second]);
            let text = first_difference(&one[..], &other[..], Processes::Two).expect("they are whole");
            assert!(text.contains(&expected), "{expected}:\n{text}");
            let is_parting = text.starts_with("the runs diverge at context switch 1, ");
            assert_eq!(is_parting, text.contains(&format!("\n`main` at {here} ran just before; check that code for ")));
        }
        let text = first_difference(&one[..], &recorded(&[start])[..], Processes::One).expect("they are whole");
        assert!(text.starts_with("after context switch 1, one run continues and the other ends; `main` at "), "{text}");
    }

    #[test]
    fn half_a_recording_is_an_error() {
        let whole = recorded(&[(1, Location::caller(), 0, 0)]);
        for length in [0, 5, whole.len() - 1] {
            first_difference(&whole[..], &whole[..length], Processes::One).expect_err("it is cut");
        }
    }
}
