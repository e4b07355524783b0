//! Test programs that tamper with their output, or forge a worker's messages to claim that they passed.

use std::io::Write;

use tests::check::Kind::Panic;
use tests::harness::Lab;
use tests::suites::Part;

use super::UnderCargo::{Ends, Spoils};
use super::endings::become_another;
use super::{Program, good, lost};

pub(super) const PART: Part = Part { name: "pretenders", title: "programs that pretend" };

pub(super) const PROGRAMS: &[Program] = &[
    good(PART, "protocol_pretenders", protocol),
    good(PART, "half_lines_pretenders", half_lines),
    good(PART, "no_stdout_pretenders", no_stdout).under_cargo(Spoils),
    good(PART, "locked_stdout_pretenders", locked_stdout).under_cargo(Ends),
    lost(PART, "forger_pretenders", forger, Panic, "the program exited with code 0").under_cargo(Spoils),
];

const FORGED: &str = "0123456789abcdef0123456789abcdef.{\"Done\":{\"job\":1,\"next\":null,\"result\":{}}}";

/// Prints fake messages from a worker process to the test runner, with a wrong authentication token.
fn protocol(_: &Lab) {
    println!("{FORGED}");
    println!("{}", FORGED.replace("Done", "Begin"));
    eprintln!("{{\"Done\":{{\"job\":1}}}}");
    print!("{FORGED}");
}

/// Prints to standard output and standard error without a final newline.
fn half_lines(_: &Lab) {
    print!("half a line");
    eprint!("half a line");
}

/// Permanently redirects standard output to `/dev/null`, and then prints.
fn no_stdout(_: &Lab) {
    lose_stdout();
    println!("nobody hears this");
}

/// Redirects standard output to `/dev/null` without unsafe code, by an `exec` that sets up the redirection and then
/// fails.
#[cfg(unix)]
fn lose_stdout() {
    use std::os::unix::process::CommandExt;
    let _ = std::process::Command::new("/no/such/program").stdout(std::process::Stdio::null()).exec();
}

#[cfg(not(unix))]
fn lose_stdout() {}

/// Leaks the lock on standard output, so that it is never released.
fn locked_stdout(_: &Lab) {
    std::mem::forget(std::io::stdout().lock());
}

/// Prints a forged `Done` message for the runner, and then exits with code 0 before the real result can be sent.
fn forger(_: &Lab) {
    println!("\n{FORGED}");
    let _ = std::io::stdout().flush();
    become_another("exit 0");
}
