//! A stub sandbox for systems other than Linux. On those systems, the grader refuses to run submissions.

use std::io;
use std::path::Path;
use std::process::{Command, ExitCode, ExitStatus};
use std::time::Instant;

use super::{CONTAINER_ADVICE, Finished, Mechanisms, Policy};

const UNSUPPORTED: &str = "the grader's sandbox requires Linux";

pub(super) fn mechanisms() -> Result<Mechanisms, String> {
    Err(format!("{UNSUPPORTED}; use a Linux machine, WSL or a virtual machine, or {CONTAINER_ADVICE}"))
}

pub(super) fn was_killed_by_filter(_: ExitStatus) -> bool {
    false
}

pub(super) fn is_closed_to_others(_: &Path) -> bool {
    false
}

pub(super) fn set_mode(_: &Path, _: u32) -> io::Result<()> {
    Err(io::Error::other(UNSUPPORTED))
}

pub(super) fn give(_: &Path, _: u32) -> io::Result<()> {
    Err(io::Error::other(UNSUPPORTED))
}

pub(super) fn run(_: Command, _: Option<u32>, _: u64, _: Instant) -> Result<Finished, String> {
    Err(UNSUPPORTED.to_owned())
}

pub(super) fn become_confined(_: Mechanisms, _: &Policy, _: &[std::ffi::OsString]) -> ExitCode {
    ExitCode::FAILURE
}
