//! Has what several tools need to start, stop and read other programs.
//!
//! | module | job |
//! |---|---|
//! | [`cargo`] | lists the programs of a workspace, and has cargo build or run them |
//! | [`build_output`] | locates the files that cargo has built |
//! | [`build_progress`] | summarizes a running build in one line |
//! | [`commands`] | lists the subcommands of `lab`, and the program that implements each |
//! | [`signals`] | notes the signals that ask a process to end |
//! | [`process_status`] | reads what Linux says about a process |
//! | [`run_json`] | has the types into which a line of `lab run --json` is read |
//!
//! Boundary: knows no lab and no other crate of the workspace. It serves only the tools, and its names may change.

pub mod build_output;
pub mod build_progress;
pub mod cargo;
pub mod commands;
pub mod process_status;
pub mod run_json;
pub mod signals;
