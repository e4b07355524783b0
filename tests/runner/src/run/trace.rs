//! The traces of two runs of one seed, and their first difference.
//!
//! A trace is kept in memory or in a file, as JSON: each step, and `null` at the end. Two traces are compared step by
//! step, and may be longer than fits in memory.
//!
//! The runs are made by `twice.rs`.

use std::io::{self, BufReader, BufWriter, Read, Write};
use std::path::PathBuf;

use labsim::Trace;
use serde::{Deserialize, Serialize};

/// Where two runs of one seed were made, which limits the possible causes of a difference.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Made {
    /// One after the other in one process.
    InOneProcess,
    /// Each in its own.
    InTwoProcesses,
}

/// A switch to a thread.
#[derive(PartialEq, Serialize, Deserialize)]
struct Step {
    hash: u64,
    nanos: u64,
    thread: u32,
    /// The thread's name, and the place where it goes on.
    who: String,
}

/// The file of that name which takes a trace.
pub(super) fn path(name: &str) -> PathBuf {
    std::env::temp_dir().join(name)
}

/// Records a trace.
pub(super) fn write(trace: &Trace, to: impl Write) -> io::Result<()> {
    let mut to = BufWriter::new(to);
    for step in &trace.steps {
        let who = format!("`{}` at {}", trace.name(step.thread), step.place);
        serde_json::to_writer(&mut to, &Step { hash: step.hash, nanos: step.nanos, thread: step.thread, who })?;
    }
    to.write_all(b"null")?;
    to.flush()
}

/// The steps of a recording. One that was cut off ends with an error.
fn steps(from: impl Read) -> impl Iterator<Item = io::Result<Option<Step>>> {
    let steps = serde_json::Deserializer::from_reader(BufReader::new(from)).into_iter();
    steps.map(|step| step.map_err(io::Error::from)).chain([Err(io::ErrorKind::UnexpectedEof.into())])
}

/// Describes the first difference of two recordings, and where to look for its cause. An error means that one of them
/// ends in the middle, because its run did.
pub(super) fn first_difference(one: impl Read, other: impl Read, made: Made) -> io::Result<String> {
    let mut before = "nobody had run before".to_owned();
    for (switch, (a, b)) in steps(one).zip(steps(other)).enumerate() {
        let (a, b) = match (a?, b?) {
            (Some(a), Some(b)) => (a, b),
            (None, None) => break,
            _ => {
                return Ok(format!(
                    "after switch {switch} one of them goes on and the other ends; {before}: look there"
                ));
            }
        };
        if a == b {
            before = format!("{} had run until then", a.who);
            continue;
        }
        let what = if (a.thread, &a.who) != (b.thread, &b.who) {
            format!("{} goes on in one, and {} in the other", a.who, b.who)
        } else if a.nanos != b.nanos {
            format!("{} goes on {} ns later in one", a.who, a.nanos.abs_diff(b.nanos))
        } else {
            format!("{} goes on in both, but what was drawn before differs", a.who)
        };
        let millis = a.nanos.min(b.nanos) / 1_000_000;
        return Ok(format!(
            "they part at switch {switch}, at {}.{:03}s: {what}\n{before}: look there for {}",
            millis / 1000,
            millis % 1000,
            culprits(made)
        ));
    }
    Ok("traced, the two were the same: something outside labsim decides, and rarely".to_owned())
}

/// The usual causes of differences between two runs of a program that bypasses labsim.
fn culprits(made: Made) -> &'static str {
    // Elsewhere std obeys the seed too: `labsim::interpose!`.
    let std_obeys = cfg!(all(target_os = "linux", target_env = "gnu"));
    match (made, std_obeys) {
        (Made::InOneProcess, true) => {
            "a static that outlives the run, an order by address, a file, or std's atomics between runs"
        }
        (Made::InTwoProcesses, true) => {
            "a static that outlives the run or is filled once for each process, an order by address, the process's id, \
             a file, or std's atomics between runs"
        }
        (Made::InOneProcess, false) => {
            "the order of a std HashMap, std's clocks, rand::rng(), or a static that outlives the run"
        }
        (Made::InTwoProcesses, false) => {
            "the order of a std HashMap, std's clocks, rand::rng(), a static, an order by address, or the process's id"
        }
    }
}

#[cfg(test)]
mod tests {
    use std::panic::Location;

    use labsim::TraceStep;

    use super::*;

    /// A trace of steps, each with its thread, place, time and hash.
    fn recorded(steps: &[(u32, &'static Location<'static>, u64, u64)]) -> Vec<u8> {
        let step = |&(thread, place, nanos, hash): &(u32, _, u64, u64)| TraceStep { hash, nanos, thread, place };
        let threads = vec!["main".into(), "other".into()];
        let mut bytes = Vec::new();
        write(&Trace { steps: steps.iter().map(step).collect(), threads }, &mut bytes).expect("memory takes it");
        bytes
    }

    #[test]
    fn the_first_step_that_differs_is_named() {
        let (here, there) = (Location::caller(), Location::caller());
        let start = (1, here, 1_000_000, 7);
        let rows = [
            ((1, here, 2_000_000, 8), "traced, the two were the same".to_owned()),
            ((2, here, 2_000_000, 8), format!("`main` at {here} goes on in one, and `other` at {here} in the other")),
            ((1, there, 2_000_000, 8), format!("`main` at {here} goes on in one, and `main` at {there} in the other")),
            ((1, here, 2_000_300, 8), format!("at 0.002s: `main` at {here} goes on 300 ns later in one")),
            ((1, here, 2_000_000, 9), "goes on in both, but what was drawn before differs".to_owned()),
        ];
        let one = recorded(&[start, (1, here, 2_000_000, 8)]);
        for (second, expected) in rows {
            let other = recorded(&[start, second]);
            let said = first_difference(&one[..], &other[..], Made::InTwoProcesses).expect("they are whole");
            assert!(said.contains(&expected), "{expected}:\n{said}");
            let is_parting = said.starts_with("they part at switch 1, ");
            assert_eq!(is_parting, said.contains(&format!("\n`main` at {here} had run until then: look there for ")));
        }
        let said = first_difference(&one[..], &recorded(&[start])[..], Made::InOneProcess).expect("they are whole");
        assert!(said.starts_with("after switch 1 one of them goes on and the other ends; `main` at "), "{said}");
    }

    #[test]
    fn half_a_recording_is_an_error() {
        let whole = recorded(&[(1, Location::caller(), 0, 0)]);
        for length in [0, 5, whole.len() - 1] {
            first_difference(&whole[..], &whole[..length], Made::InOneProcess).expect_err("it is cut");
        }
    }
}
