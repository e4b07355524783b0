//! Test helpers for running a command and checking its exit code and output.
//!
//! Boundary: this module handles only processes and folders. Each test chooses which program to run.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use serde_json::Value;

/// A program, and the folder in which a test runs it.
#[derive(Clone, Debug)]
pub struct Cli {
    /// The path of the program.
    pub program: PathBuf,
    /// The working folder of each command.
    pub folder: PathBuf,
    variables: Vec<(&'static str, std::ffi::OsString)>,
}

impl Cli {
    /// Creates a `Cli` that runs `program` in a fresh dummy workspace. The workspace is a subfolder of `temporary` that
    /// is named after the calling test.
    pub fn new(program: impl Into<PathBuf>, temporary: &str) -> Self {
        let test = std::thread::current().name().expect("libtest names its threads").replace("::", "-");
        let cli = Self { program: program.into(), folder: Path::new(temporary).join(test), variables: Vec::new() };
        let _ = fs::remove_dir_all(&cli.folder);
        cli.write("raft/Cargo.toml", "");
        cli.write("tests/Cargo.toml", "");
        cli
    }

    /// Returns a copy of this `Cli` that also sets the environment variable `name` for its commands.
    #[must_use]
    pub fn with(&self, name: &'static str, value: impl AsRef<OsStr>) -> Self {
        let mut cli = self.clone();
        cli.variables.push((name, value.as_ref().to_owned()));
        cli
    }

    /// Prepares a command with these space-separated arguments. Removes inherited environment variables such as
    /// `LAB_SEED`.
    pub fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(&self.program);
        for name in ["CARGO_TARGET_DIR", "LAB_STRICT", "LAB_SEED", "LAB_SEEDS"] {
            command.env_remove(name);
        }
        command.env("RUST_BACKTRACE", "0").envs(self.variables.iter().cloned());
        command.args(arguments.split_whitespace()).current_dir(&self.folder).stdin(Stdio::null());
        command
    }

    /// Runs the program with these space-separated arguments, and returns its exit code and output.
    pub fn run(&self, arguments: &str) -> Finished {
        Finished::new(arguments, self.command(arguments).output().expect("the command starts"))
    }

    /// Reads the file at `path` in the test's working folder.
    pub fn read(&self, path: &str) -> String {
        fs::read_to_string(self.folder.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
    }

    /// Writes a file at `path` in the test's working folder, and creates missing parent folders.
    pub fn write(&self, path: &str, contents: impl AsRef<[u8]>) {
        let path = self.folder.join(path);
        let written = fs::create_dir_all(path.parent().unwrap_or(&path)).and_then(|()| fs::write(&path, contents));
        written.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    }
}

/// The exit code and output of a finished command. Its checks can be chained, and a failed one panics with all output.
#[derive(Clone)]
pub struct Finished {
    arguments: String,
    /// The exit code, or `None` if a signal terminated the command.
    pub code: Option<i32>,
    /// The text on standard output.
    pub stdout: String,
    /// The text on standard error.
    pub stderr: String,
}

impl Finished {
    /// Wraps the output of the command with these arguments.
    pub fn new(arguments: &str, output: Output) -> Self {
        let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
        // Drop a sweep's progress lines. They depend on wall time, so they would make tests flaky.
        let stderr = stderr.split_inclusive('\n').filter(|line| !line.contains(" runs finished, ")).collect();
        Self { arguments: arguments.to_owned(), code: output.status.code(), stdout, stderr }
    }

    /// Asserts that the command exited with `code`.
    #[track_caller]
    pub fn exits(self, code: i32) -> Self {
        assert_eq!(self.code, Some(code), "{self}");
        self
    }

    /// Asserts that standard output contains each of the strings in `parts`.
    #[track_caller]
    pub fn prints(self, parts: &[&str]) -> Self {
        assert_eq!(parts.iter().find(|part| !self.stdout.contains(**part)), None, "it is not printed by {self}");
        self
    }

    /// Asserts that standard error contains each of the strings in `parts`.
    #[track_caller]
    pub fn warns(self, parts: &[&str]) -> Self {
        assert_eq!(parts.iter().find(|part| !self.stderr.contains(**part)), None, "it is not on stderr of {self}");
        self
    }

    /// Checks that the command was rejected: it exits with 2, and prints nothing but an error that contains `reason`.
    #[track_caller]
    pub fn rejects(self, reason: &str) -> Self {
        assert!(self.stdout.is_empty(), "{self}");
        self.exits(2).warns(&[reason])
    }

    /// Parses each line of standard output as JSON.
    pub fn json(&self) -> Vec<Value> {
        self.stdout.lines().map(|line| serde_json::from_str(line).unwrap_or_else(|_| panic!("{self}"))).collect()
    }
}

impl std::fmt::Display for Finished {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}`:\n{}\non standard error:\n{}", self.arguments, self.stdout, self.stderr)
    }
}

/// Returns the first failure report for `test` in `output`, or an empty string. Quoted source lines and stacks are
/// removed, and whitespace is collapsed so that line wrapping does not affect comparisons.
pub fn report_of(output: &str, test: &str) -> String {
    let origin = format!("= run: {test}, seed ");
    let is_margin = |letter: char| letter == ' ' || letter.is_ascii_digit();
    let mut reports = output.match_indices("error[").map(|(start, _)| {
        let mut lines = output[start..].lines();
        let title = lines.next();
        // A report's remaining lines are indented, or begin with a source line number.
        let rest = lines.take_while(|line| line.starts_with(is_margin));
        let rest = rest.filter(|line| !line.trim_start_matches(is_margin).starts_with('|'));
        Vec::from_iter(title.into_iter().chain(rest).flat_map(str::split_whitespace)).join(" ")
    });
    reports.find(|report| report.contains(&origin)).unwrap_or_default()
}
