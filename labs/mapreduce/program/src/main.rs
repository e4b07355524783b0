//! Counts the words of real files with the coordinator and the worker of this workspace, as processes over TCP.
//!
//! | file | has |
//! |---|---|
//! | `folder.rs` | the shared files in a real folder |
//! | `word_count.rs` | map and reduce, and the merging of the outputs |
//! | `splits.rs` | the cutting of the user's files into the inputs of map tasks |
//! | `workers.rs` | the processes of the workers |
//! | `job.rs` | the coordinator's process |
//!
//! Boundary: uses only what the tests use of a student's crate.

/// Prints a line on the standard error. Unlike `eprintln!`, it does not panic if nobody reads that stream any more.
macro_rules! log {
    ($($argument:tt)+) => {
        _ = std::io::Write::write_all(&mut std::io::stderr(), (format!($($argument)+) + "\n").as_bytes())
    };
}

mod folder;
mod job;
mod splits;
mod word_count;
mod workers;

use std::process::ExitCode;

use clap::Parser;
use workspace_features as _;

/// Count the words in text files using this workspace's MapReduce
#[derive(Parser)]
enum Command {
    /// Start a coordinator and its workers, then print each word with its count
    Coordinator(job::Options),
    /// Start an additional worker for a coordinator on this machine
    Worker(workers::Options),
}

fn main() -> ExitCode {
    let result = match Command::parse() {
        Command::Coordinator(options) => job::run(options),
        Command::Worker(options) => workers::run(&options).map(|()| ExitCode::SUCCESS),
    };
    result.unwrap_or_else(|error| {
        log!("error: {error:#}");
        ExitCode::FAILURE
    })
}
