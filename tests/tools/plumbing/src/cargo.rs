//! Lists the workspace's binaries, and builds or runs them through cargo.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

/// One of the binaries that implement the subcommands of `lab`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Program {
    /// The folder of its package, relative to the workspace root.
    pub folder: &'static str,
    /// The name of its package.
    pub package: &'static str,
    /// The name of its binary.
    pub binary: &'static str,
}

impl Program {
    /// The program that contains the student's code and the tests.
    pub const LAB: Self = Self { folder: "tests", package: "tests", binary: "lab" };
    /// The program that `cargo lab` starts. It implements `lab watch`, `lab next` and `lab hint`.
    pub const GUIDE: Self = Self { folder: "tests/tools/guide", package: "guide", binary: "lab-guide" };
    /// The program that implements `lab submit`.
    pub const SUBMIT: Self = Self { folder: "tests/tools/submit", package: "submit", binary: "lab-submit" };
    /// The program that implements `lab why --lines` and `lab why --line`.
    pub const LINES: Self = Self { folder: "tests/tools/lines", package: "lines", binary: "lab-lines" };
    /// The program that [`LINES`](Self::LINES) builds from a copy of the student's code with probes.
    pub const PROBED: Self = Self { folder: "tests", package: "tests", binary: "lab-probed" };
    /// The program that implements `lab grade`.
    pub const GRADER: Self = Self { folder: "tests/tools/grader", package: "grader", binary: "lab-grader" };
    /// The program that implements the maintainers' commands, such as `lab bugs`.
    pub const AUDIT: Self = Self { folder: "tests/tools/audit", package: "course", binary: "course" };

    /// Returns true if the workspace at `root` contains the program.
    pub fn is_in(self, root: &Path) -> bool {
        root.join(self.folder).join("Cargo.toml").is_file()
    }

    /// Returns the path that the program has once cargo has built it into `folder`, such as `target/debug`.
    pub fn executable_in(self, folder: &Path) -> PathBuf {
        folder.join(self.binary).with_extension(std::env::consts::EXE_EXTENSION)
    }

    /// Returns the arguments that select the program for `cargo build` or `cargo run`.
    pub fn selection(self) -> [&'static str; 4] {
        ["--package", self.package, "--bin", self.binary]
    }

    /// Returns the command that builds the program in the workspace at `root`.
    pub fn build(self, root: &Path) -> Command {
        let mut cargo = command();
        cargo.arg("build").args(self.selection()).arg("--manifest-path").arg(root.join("Cargo.toml"));
        cargo
    }

    /// Builds and runs the program in the workspace at `root`, with `words` as its arguments. `cargo_run` is `cargo
    /// run` with the caller's own flags. On Unix, the program replaces this process, so that it receives all signals.
    ///
    /// # Errors
    ///
    /// If cargo cannot be started.
    pub fn run(self, cargo_run: &mut Command, root: &Path, words: &[OsString]) -> io::Result<ExitCode> {
        cargo_run.arg("--manifest-path").arg(root.join("Cargo.toml")).args(self.selection());
        hand_over(cargo_run.arg("--").args(words))
    }
}

/// Returns a command for the cargo that started this process, falling back to the cargo on the `PATH`.
pub fn command() -> Command {
    Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

/// Formats the error message for a failure to start cargo.
pub fn unstarted(error: io::Error) -> String {
    format!("could not start cargo: {error}")
}

/// Replaces this process with `command`.
#[cfg(unix)]
pub fn hand_over(command: &mut Command) -> io::Result<ExitCode> {
    Err(std::os::unix::process::CommandExt::exec(command))
}

/// Runs `command`, and returns its exit code.
#[cfg(not(unix))]
pub fn hand_over(command: &mut Command) -> io::Result<ExitCode> {
    // Ctrl-C also reaches the command, which decides when to end and with which code.
    crate::signals::Signals::default().note(crate::signals::STOP)?;
    Ok(command.status()?.code().and_then(|code| u8::try_from(code).ok()).map_or(ExitCode::FAILURE, ExitCode::from))
}
