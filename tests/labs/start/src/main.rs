//! The binary that a plain `cargo run` starts. Without arguments, it explains how to get started. With arguments, it
//! behaves like the `lab` command.
//!
//! This package is a default workspace member and depends on all the student crates, so a plain `cargo check`,
//! `cargo build` or `cargo clippy` compiles those crates. If they were default members themselves, `cargo test 2a`
//! would also build and launch their unit tests.

use std::process::ExitCode;

const WELCOME: &str = "\
Your code compiles. It is a library, so you run it through the lab tests:

  cargo lab watch     shows your next task and checks your code whenever you save
  cargo lab run       runs the graded tests and prints your points
  cargo lab --help    lists all commands
";

fn main() -> ExitCode {
    if std::env::args_os().len() > 1 {
        return tests::cli::main();
    }
    print!("{WELCOME}");
    ExitCode::SUCCESS
}
