//! Shows on a terminal that a slow step is still running.

use std::io::{self, IsTerminal, Write};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// How long a step runs before it is shown, and how often its line is updated.
const DELAY: Duration = Duration::from_secs(2);
const INTERVAL: Duration = Duration::from_secs(1);

/// A step that runs until this value is dropped.
pub(crate) struct Progress(Option<(Sender<()>, JoinHandle<()>)>);

impl Progress {
    pub(crate) fn begin(step: &'static str) -> Self {
        Self::shown_on(io::stderr().is_terminal().then(io::stderr), step, DELAY)
    }

    fn shown_on(terminal: Option<impl Write + Send + 'static>, step: &'static str, delay: Duration) -> Self {
        let Some(mut terminal) = terminal else { return Self(None) };
        let (running, ended) = mpsc::channel();
        let began = Instant::now();
        let show = move || {
            let mut line = String::new();
            while ended.recv_timeout(if line.is_empty() { delay } else { INTERVAL }) == Err(RecvTimeoutError::Timeout) {
                line = format!("{step} ({} s)", began.elapsed().as_secs());
                let _ = write!(terminal, "\r{line}");
            }
            if !line.is_empty() {
                let _ = write!(terminal, "\r{}\r", " ".repeat(line.len()));
            }
        };
        Self(Some((running, thread::spawn(show))))
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some((running, thread)) = self.0.take() {
            drop(running);
            let _ = thread.join();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn a_slow_step_is_shown_and_then_erased() {
        let (mut screen, terminal) = io::pipe().unwrap();
        let progress = Progress::shown_on(Some(terminal), "work", Duration::ZERO);
        let mut start = [0; "\rwork (".len()];
        screen.read_exact(&mut start).unwrap();
        drop(progress);
        assert_eq!(&start, b"\rwork (");
        assert!(io::read_to_string(screen).unwrap().ends_with("    \r"));
    }

    #[test]
    fn a_quick_step_prints_nothing() {
        let (screen, terminal) = io::pipe().unwrap();
        drop(Progress::shown_on(Some(terminal), "work", Duration::from_secs(3600)));
        assert_eq!(io::read_to_string(screen).unwrap(), "");
    }
}
