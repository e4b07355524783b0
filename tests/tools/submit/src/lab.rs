//! Runs the workspace's `lab` binary and parses its JSON output. The keys are documented in `tests/docs/formats.md`.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use plumbing::run_json::Run;
use plumbing::signals::{STOP, Signals};
use serde::Deserialize;

const SIGNAL_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A test, as `lab list --json` prints it.
#[derive(Deserialize)]
pub(crate) struct Test {
    pub(crate) part: String,
    #[serde(rename = "test")]
    pub(crate) name: String,
    pub(crate) points: u32,
}

/// Runs the `lab` binary, which contains the student's code and the tests.
pub(crate) struct Lab {
    program: PathBuf,
    folder: PathBuf,
    /// The files that store the output of the sweeps so far.
    outputs: Vec<PathBuf>,
    signals: Signals,
}

impl Lab {
    /// Installs handlers so that Ctrl-C and SIGTERM stop only the sweeps. The sweeps' output is saved in `folder`.
    pub(crate) fn new(program: PathBuf, folder: &Path) -> Result<Self, String> {
        Ok(Self { program, folder: folder.to_owned(), outputs: Vec::new(), signals: Signals::noting(STOP)? })
    }

    /// Returns the exit code for the signal that interrupted the command, if any.
    pub(crate) fn interruption(&self) -> Option<u8> {
        self.signals.exit_code()
    }

    /// Lists the graded tests in order, or the handouts' steps if `flags` contains `--steps`.
    pub(crate) fn list(&self, flags: &[&str]) -> Result<Vec<Test>, String> {
        let mut lines = Vec::new();
        self.call(self.command("list").arg("--json").args(flags), |line| lines.push(line))?;
        let parsed = lines.iter().map(|line| serde_json::from_str(line)).collect::<Result<_, _>>();
        parsed.map_err(|error| format!("cannot read the test list: {error}; update the workspace"))
    }

    /// Runs the `tests` (if empty, the default tests of `lab run`) with seed 0. The report card omits these runs.
    pub(crate) fn probe(&self, tests: &[&str]) -> Result<Vec<Run>, String> {
        let mut runs = Vec::new();
        let each = |line: String| runs.extend(serde_json::from_str::<Run>(&line));
        let flags = ["--seeds", "0..1", "--json", "--search-steps=0"];
        self.call(self.command("run").args(tests).args(flags), each)?;
        Ok(runs)
    }

    /// Runs the `tests` with the `seeds`, and calls `each` with the result of every run.
    pub(crate) fn sweep(&mut self, tests: &[&str], seeds: Range<u64>, mut each: impl FnMut(Run)) -> Result<(), String> {
        let path = self.folder.join(format!("{}.ndjson", self.outputs.len() + 1));
        let failed = |error: std::io::Error| format!("{}: {error}", path.display());
        let (mut file, mut written, mut has_runs) = (File::create(&path).map_err(failed)?, Ok(()), false);
        // Disable the harm search, which would use up the time that is meant for fresh seeds.
        let flags = ["--seeds", &format!("{seeds:?}"), "--json", "--search-steps=0"];
        self.call(self.command("run").args(tests).args(flags), |line| {
            if let Ok(run) = serde_json::from_str(&line) {
                has_runs = true;
                each(run);
            }
            if written.is_ok() {
                written = writeln!(file, "{line}");
            }
        })?;
        written.map_err(failed)?;
        self.outputs.extend(has_runs.then_some(path));
        Ok(())
    }

    /// Prints one report card for all sweeps, and returns the exit code of their runs.
    pub(crate) fn report(&self) -> Result<u8, String> {
        if self.outputs.is_empty() {
            return Ok(0);
        }
        let status = self.command("report").args(&self.outputs).status().map_err(unstarted)?;
        status
            .code()
            .and_then(|code| u8::try_from(code).ok())
            .ok_or_else(|| format!("`lab report` was terminated ({status})"))
    }

    fn command(&self, verb: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.arg(verb).env_remove("LAB_STRICT").stdin(Stdio::null()); // A graded run is not strict.
        command
    }

    /// Runs a command until it exits or a signal stops it, and calls `each` with every line of its output.
    fn call(&self, command: &mut Command, mut each: impl FnMut(String)) -> Result<(), String> {
        if self.interruption().is_some() {
            return Ok(());
        }
        // `lab` prints the same notes to stderr for every sweep, so show them only if the command itself fails.
        let notes = self.folder.join("notes.txt");
        command.stderr(File::create(&notes).map_err(|error| format!("{}: {error}", notes.display()))?);
        // Make the terminal's Ctrl-C reach only this process, because `lab` would treat a second signal as a request to
        // exit immediately.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(command, 0);
        let mut child = command.stdout(Stdio::piped()).spawn().map_err(unstarted)?;
        let (output, (sender, lines)) = (child.stdout.take().expect("it is piped"), mpsc::channel());
        std::thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        let mut is_stopped = false;
        loop {
            match lines.recv_timeout(SIGNAL_POLL_INTERVAL) {
                Ok(line) => each(line),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => break,
            }
            if self.interruption().is_some() && !std::mem::replace(&mut is_stopped, true) {
                stop(&mut child);
            }
        }
        let status = child.wait().map_err(unstarted)?;
        if self.interruption().is_some() || is_about_runs(status) {
            return Ok(());
        }
        let notes = fs::read_to_string(notes).unwrap_or_default();
        Err(format!("the test runner failed ({status}):\n{}", notes.trim_end()))
    }
}

/// Returns true if the exit code reports test results, pass or fail, and not an error. See `tests/docs/commands.md`.
fn is_about_runs(status: ExitStatus) -> bool {
    matches!(status.code(), Some(0 | 10..=18))
}

/// Asks `lab` to stop its sweep and to print the summary.
#[cfg(unix)]
fn stop(child: &mut Child) {
    let _ = rustix::process::kill_process(rustix::process::Pid::from_child(child), rustix::process::Signal::TERM);
}

/// Does nothing, because Windows sends Ctrl-C to every process attached to the console, including `lab`.
#[cfg(not(unix))]
fn stop(_: &mut Child) {}

fn unstarted(error: std::io::Error) -> String {
    format!("cannot run the tests: {error}")
}
