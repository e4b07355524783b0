//! Prints which test and seed were running if the `cargo test` process dies.
//!
//! A killed process cannot print anything, so a child shell does it instead. Before each run, the test sends the
//! commands that reproduce the run to the shell through a pipe. If the pipe closes, the shell prints the last commands
//! that it received. A test that finishes, whether it passes or fails, kills the shell first, so nothing is printed.
//!
//! If no shell is available, each run is announced as it starts.

use std::ffi::OsStr;
use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::report::{self, Runs};
use crate::run::sources::quoted_path;
use crate::run::{Job, strictness};

/// A child shell that prints the name of the current run if this process dies.
pub(super) struct CrashReporter(Arc<Shell>);

type Shell = Mutex<Option<Child>>;

/// The shells of all tests in this process.
static SHELLS: Mutex<Vec<Weak<Shell>>> = Mutex::new(Vec::new());

/// Kills the shells of all running tests before a deliberate exit, so that they do not report it as a crash.
pub(super) fn dismiss_all() {
    let shells = SHELLS.lock();
    for shell in shells.iter().filter_map(Weak::upgrade) {
        let mut shell = shell.lock();
        dismiss(&mut shell);
        // The locks are never released, so that no test announces another run before the exit.
        std::mem::forget(shell);
    }
    std::mem::forget(shells);
}

/// Starts a shell that reads from a pipe, and waits until its `script` has printed something.
pub(super) fn start_shell<'a>(script: &str, arguments: impl IntoIterator<Item = &'a OsStr>) -> Option<Child> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", script, "sh"]).args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut shell = cfg!(unix).then(|| shell.spawn().ok())??;
    // Wait until the script has set its trap. Before that, a signal would kill the shell silently.
    let _ = shell.stdout.take()?.read_exact(&mut [0]);
    Some(shell)
}

/// Kills a shell before it can print anything.
pub(super) fn dismiss(shell: &mut Option<Child>) {
    if let Some(mut shell) = shell.take() {
        let _ = shell.kill();
        let _ = shell.wait();
    }
}

impl CrashReporter {
    #[cfg(unix)]
    pub(super) fn start() -> Self {
        use crate::debug::latest_failure;

        // Each run sends two lines: its `cargo test` command, and then its arguments for `cargo lab`.
        // The shell survives Ctrl-C. It then names the run in case it was hanging, but does not record a failure.
        // Each parallel test has its own shell, and none knows which run crashed, so each appends a line to `file`.
        const SCRIPT: &str = r#"process=$1 file=$2 run= interrupted=
            trap 'interrupted=yes signaled=yes' HUP INT QUIT TERM
            echo ready
            while signaled=; { read -r line && again=$run && run=$line; } || [ -n "$signaled" ]; do :; done
            [ -n "$run" ] || exit
            if [ -n "$interrupted" ]; then
                printf '\ninterrupted; this run was still in progress: %s\n' "$again" >&2
                exit
            fi
            [ -z "$file" ] || printf '\n%s\t%s' "$process" "$run" >>"$file"
            printf '\nthe process ended during this run: %s\nfor a report: cargo lab run %s\n' "$again" "$run" >&2"#;
        let file = latest_failure::prepared_file();
        let arguments =
            [latest_failure::process_tag().as_ref()].into_iter().chain(file.as_deref().map(std::path::Path::as_os_str));
        let shell = start_shell(SCRIPT, arguments);
        let shell = Arc::new(Mutex::new(shell));
        SHELLS.lock().push(Arc::downgrade(&shell));
        Self(shell)
    }

    #[cfg(not(unix))]
    pub(super) fn start() -> Self {
        Self(Arc::default())
    }

    /// Tells the shell which run is about to start. `saved` is the path of its `.run` file, if it has one.
    pub(super) fn begins(&mut self, job: Job, saved: Option<&str>) {
        let runs = saved.map_or(Runs::Seed, Runs::Saved);
        let again = report::test_command(job, runs, true);
        let arguments = saved.map_or_else(|| job.to_string(), quoted_path) + &strictness::flag(job.strictness);
        let mut shell = self.0.lock();
        let pipe = shell.as_mut().and_then(|shell| shell.stdin.as_mut());
        if pipe.is_none_or(|pipe| pipe.write_all(format!("{again}\n{arguments}\n").as_bytes()).is_err()) {
            report::to_stderr(&format!("run {}\n", report::run_name(job, runs)));
        }
    }
}

impl Drop for CrashReporter {
    fn drop(&mut self) {
        dismiss(&mut self.0.lock());
    }
}
