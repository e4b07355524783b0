//! The program of a plain `cargo run`. It says where to begin, and with arguments it is the `lab` command.
//!
//! This package is a default member of the workspace, and depends on all crates that students write. So a plain
//! `cargo check`, `build` or `clippy` compiles those crates. If they were default members themselves, `cargo test 2a`
//! would also build and start their unit tests.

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
