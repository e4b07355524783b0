//! Shows a build's progress on a single line, so that a long build neither looks stuck nor scrolls the terminal.
//!
//! No total is shown, because stable cargo does not report how many crates a build will compile.

use std::io::{self, BufRead, BufReader, IsTerminal, Read, Write};
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

/// How often the elapsed time is checked while cargo prints nothing.
const TICK: Duration = Duration::from_millis(200);
/// The width of the status line. A line that wraps cannot be overwritten.
const COLUMNS: usize = 60;
/// The environment variable that passes a finished build's crate count and duration to the process that builds next.
const EARLIER_BUILD: &str = "RAFTLAB_EARLIER_BUILD";

/// The progress of a build, according to cargo's status lines.
#[derive(Default, Debug)]
pub struct Progress {
    /// The latest status, such as `Compiling log`.
    status: Option<String>,
    crates: usize,
    /// The duration of the earlier build that this one continues.
    earlier: Duration,
}

impl Progress {
    /// Starts tracking a build. If the parent process called [`continue_in`], the first build of this process starts
    /// from the parent's crate count and elapsed time.
    pub fn begin() -> Self {
        static HAS_BEGUN: AtomicBool = AtomicBool::new(false);
        let earlier = std::env::var(EARLIER_BUILD).ok().filter(|_| !HAS_BEGUN.swap(true, Ordering::Relaxed));
        earlier.and_then(|earlier| Self::after(&earlier)).unwrap_or_default()
    }

    fn after(earlier: &str) -> Option<Self> {
        let (crates, seconds) = earlier.split_once(' ')?;
        Some(Self { status: None, crates: crates.parse().ok()?, earlier: Duration::from_secs(seconds.parse().ok()?) })
    }

    /// Reads a line of cargo's standard error. Returns true if it is a status line, such as `Compiling log v0.4.1`.
    pub fn read(&mut self, line: &str) -> bool {
        let verbs = [" Compiling", " Blocking", " Download", " Updating"];
        let is_status = line.starts_with(' ') && verbs.iter().any(|verb| line.contains(verb));
        if is_status {
            self.crates += usize::from(line.contains(" Compiling"));
            let words = line.split_whitespace().take_while(|word| !word.starts_with('('));
            let is_version = |word: &&str| word.starts_with('v') && word.contains('.');
            self.status = Some(Vec::from_iter(words.filter(|word| !is_version(word))).join(" "));
        }
        is_status
    }

    /// Returns a summary such as `Compiling log (crate 2, 0:07)`.
    pub fn summary(&self, elapsed: Duration) -> String {
        let status = self.status.as_deref().unwrap_or("Building");
        let count = if self.crates == 0 { String::new() } else { format!("crate {}, ", self.crates) };
        let seconds = self.earlier.saturating_add(elapsed).as_secs();
        format!("{status} ({count}{}:{:02})", seconds / 60, seconds % 60)
    }
}

/// Makes the program that `next` starts continue the crate count and the clock of a `finished` build, which took
/// `elapsed`. The user waits for both builds as if they were one.
pub fn continue_in(next: &mut Command, finished: &Output, elapsed: Duration) {
    let mut progress = Progress::default();
    for line in String::from_utf8_lossy(&finished.stderr).lines() {
        progress.read(line);
    }
    next.env(EARLIER_BUILD, format!("{} {}", progress.crates, elapsed.as_secs()));
}

/// Runs `cargo` and captures its output, like [`Command::output`]. If standard error is a terminal, it shows the
/// build's progress on one line, which is erased when the build ends.
///
/// # Errors
///
/// If cargo cannot be started.
pub fn output_with_progress(cargo: &mut Command) -> io::Result<Output> {
    if io::stderr().is_terminal() { show_progress(cargo, &mut io::stderr()) } else { cargo.output() }
}

fn show_progress(cargo: &mut Command, terminal: &mut impl Write) -> io::Result<Output> {
    cargo.env("CARGO_TERM_COLOR", "never").stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = cargo.spawn()?;
    let mut messages = child.stdout.take().expect("stdout is piped");
    let reader = thread::spawn(move || {
        let mut stdout = Vec::new();
        messages.read_to_end(&mut stdout).map(|_| stdout)
    });
    let statuses = BufReader::new(child.stderr.take().expect("stderr is piped"));
    let (sender, lines) = mpsc::channel();
    thread::spawn(move || statuses.split(b'\n').map_while(Result::ok).try_for_each(|line| sender.send(line)));

    let began = Instant::now();
    let mut progress = Progress::default();
    let mut stderr = Vec::new();
    loop {
        let _ = write!(terminal, "\r{:COLUMNS$.COLUMNS$}", progress.summary(began.elapsed()));
        match lines.recv_timeout(TICK) {
            Ok(line) => {
                progress.read(&String::from_utf8_lossy(&line));
                stderr.extend(line);
                stderr.push(b'\n');
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    let _ = write!(terminal, "\r{:COLUMNS$}\r", "");
    let status = child.wait()?;
    let stdout = reader.join().expect("reading a pipe does not panic")?;
    Ok(Output { status, stdout, stderr })
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_second_build_continues_the_count_and_the_clock() {
        let stderr = b"   Compiling log v0.4.1\n   Compiling guide v0.2.0\n    Finished `dev` profile\n".to_vec();
        let finished = Output { status: Default::default(), stdout: Vec::new(), stderr };
        let mut next = Command::new("cargo");
        continue_in(&mut next, &finished, Duration::from_secs(50));

        let (_, earlier) = next.get_envs().find(|(name, _)| *name == EARLIER_BUILD).unwrap();
        let mut progress = Progress::after(&earlier.unwrap().to_string_lossy()).unwrap();
        progress.read("   Compiling labsim v0.2.0");
        assert_eq!(progress.summary(Duration::from_secs(15)), "Compiling labsim (crate 3, 1:05)");
    }

    #[test]
    fn a_build_is_shown_on_one_line_and_its_output_is_kept() {
        let mut cargo = Command::new("sh");
        cargo.args(["-c", "echo '   Compiling log v0.4.1' >&2; echo '{}'; echo 'error: no' >&2; exit 101"]);
        let mut terminal = Vec::new();
        let output = show_progress(&mut cargo, &mut terminal).unwrap();
        assert_eq!(output.status.code(), Some(101));
        assert_eq!(output.stdout, b"{}\n");
        assert_eq!(output.stderr, b"   Compiling log v0.4.1\nerror: no\n");

        let shown = String::from_utf8(terminal).unwrap();
        assert!(shown.starts_with("\rBuilding (") && shown.contains("\rCompiling log (crate 1, "), "{shown:?}");
        assert!(!shown.contains('\n') && shown.ends_with(&format!("\r{}\r", " ".repeat(COLUMNS))), "{shown:?}");
    }
}
