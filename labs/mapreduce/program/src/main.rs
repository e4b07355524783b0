//! Counts the words in real files by running this workspace's coordinator and workers as separate processes that
//! communicate over TCP.
//!
//! | File | Purpose |
//! |---|---|
//! | `folder.rs` | stores the shared files in a real folder |
//! | `word_count.rs` | defines map and reduce, and merges the outputs |
//! | `splits.rs` | splits the user's files into map inputs |
//! | `workers.rs` | manages the worker processes |
//! | `job.rs` | runs the coordinator process |
//!
//! Boundary: uses the student's crate only through the same API as the tests.

/// Prints a line to standard error. Unlike `eprintln!`, this does not panic if the reader has closed the pipe.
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
