//! Utilities that the tools share for starting and stopping programs and reading their output. Start with `cargo.rs`.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`cargo`] | Lists the workspace's binaries, and builds or runs them through cargo |
//! | [`build_output`] | Locates the files that cargo has built, and defines the types of its JSON messages |
//! | [`build_progress`] | Shows a build's progress on a single line |
//! | [`compiler_inputs`] | Lists the files from which cargo has compiled a program |
//! | [`commands`] | Lists the subcommands of `lab` and the binary that implements each one |
//! | [`launch`] | Starts the program that implements a command, even if the student's code does not compile |
//! | [`listing_request`] | Defines what `lab why` asks of the program that lists lines |
//! | [`file_digest`] | Computes the digest of a file that was handed out |
//! | [`output_file`] | Replaces a file atomically, and checks a path that the user has named |
//! | [`place`] | Parses and formats a location in a source file |
//! | [`signals`] | Catches termination signals |
//! | [`process_status`] | Reads a process's status on Linux |
//! | [`run_json`] | Defines the types for deserializing the output of `lab run --json` |
//!
//! Boundary: this crate does not depend on any lab or on any other workspace crate. It is internal to the tools, and
//! its API is not stable.

pub mod build_output;
pub mod build_progress;
pub mod cargo;
pub mod commands;
pub mod compiler_inputs;
pub mod file_digest;
pub mod launch;
pub mod listing_request;
pub mod output_file;
pub mod place;
pub mod process_status;
pub mod run_json;
pub mod signals;
pub mod test_arguments;

/// Makes cargo rebuild this crate for each workspace that shares a build folder; see `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");
