//! Shows the progress of a long-running command, using a progress bar on a terminal and periodic status lines when the
//! output is redirected.

use std::cell::Cell;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use super::progress_bar;

/// The time between two lines of progress, where there is no terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// The progress of one stage of a command, on standard error.
pub(super) struct Progress {
    /// The bar, which is hidden unless standard error is a terminal.
    pub(super) bar: ProgressBar,
    /// When the last line was printed, or `None` if no lines are printed.
    last_line: Cell<Option<Instant>>,
}

impl Progress {
    /// Begins to show the progress of `count` units of work. If `is_quiet` is true, a pipe gets no lines.
    pub(super) fn new(count: u64, is_quiet: bool) -> Self {
        let bar = progress_bar(count);
        let last_line = Cell::new((bar.is_hidden() && !is_quiet).then(Instant::now));
        Self { bar, last_line }
    }

    /// Shows nothing.
    pub(super) fn hidden() -> Self {
        Self { bar: ProgressBar::hidden(), last_line: Cell::new(None) }
    }

    /// Says what begins now: beside the bar, or in a line.
    pub(super) fn announce(&self, text: &str) {
        self.bar.set_message(text.to_owned());
        if self.last_line.get().is_some() {
            eprintln!("{text}");
        }
    }

    /// Prints the line that `text` returns, if there is no bar and the last line is some seconds old.
    pub(super) fn remind(&self, text: impl FnOnce() -> String) {
        if self.last_line.get().is_some_and(|last| last.elapsed() >= LINE_INTERVAL) {
            eprintln!("{}", text());
            self.last_line.set(Some(Instant::now()));
        }
    }
}
