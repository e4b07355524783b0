//! Stands in for the sandbox on systems other than Linux, where the grader refuses to run a hand-in.

use std::io;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::Instant;

use super::{Finished, Mechanisms, Policy};

const REFUSAL: &str =
    "hand-ins can be confined only on Linux; grade there, or in WSL, a container or a virtual machine";

pub(super) fn mechanisms() -> Result<Mechanisms, String> {
    Err(REFUSAL.to_owned())
}

pub(super) fn set_mode(_: &Path, _: u32) -> io::Result<()> {
    Err(io::Error::other(REFUSAL))
}

pub(super) fn give(_: &Path, _: u32) -> io::Result<()> {
    Err(io::Error::other(REFUSAL))
}

pub(super) fn run(_: Command, _: Option<u32>, _: u64, _: Instant) -> Result<Finished, String> {
    Err(REFUSAL.to_owned())
}

pub(super) fn become_confined(_: Mechanisms, _: &Policy, _: &[std::ffi::OsString]) -> ExitCode {
    ExitCode::FAILURE
}
