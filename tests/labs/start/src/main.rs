//! The API documentation for the labs.
//!
//! # Your crates
//!
#![doc = include_str!("crate_links.txt")]
//!
//! To include a crate's private items, run `cargo doc --open --document-private-items -p NAME`.
//!
//! # What they use
//!
//! - [`labsim`](../labsim/index.html): threads, locks, channels, the clock and the disk.
//! - [`labrpc`](../labrpc/index.html): RPCs.
//! - [`raft`](../raft/index.html): `Raft` and `ApplyMsg`, on which the replicated services are built.
//! - [`tests`](../tests/index.html): the API for writing your own tests.

// This package is a default workspace member and depends on all the student crates, so a plain `cargo check`, `build`,
// `clippy` or `doc` includes those crates. If they were default members themselves, `cargo test 2a` would also build
// and launch their unit tests.

use std::process::ExitCode;

const WELCOME: &str = "\
Your code compiles. It is a library, so you run it through the lab tests:

  cargo lab watch     shows your next task and checks your code whenever you save
  cargo lab run       runs the graded tests and prints your points
  cargo lab --help    lists all commands
";

/// Implements a plain `cargo run`, which explains how to get started. With arguments, it behaves like `cargo lab`.
fn main() -> ExitCode {
    if std::env::args_os().len() > 1 {
        return tests::cli::main();
    }
    print!("{WELCOME}");
    ExitCode::SUCCESS
}
