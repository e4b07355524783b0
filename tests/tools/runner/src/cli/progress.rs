//! Shows the progress of a long-running command, using a progress bar on a terminal and periodic status lines when the
//! output is redirected.

use std::cell::Cell;
use std::time::{Duration, Instant};

use indicatif::ProgressBar;

use super::progress_bar;

/// The interval between progress lines when standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// The progress of one stage of a command, on standard error.
pub(super) struct Progress {
    /// The bar, which is hidden unless standard error is a terminal.
    pub(super) bar: ProgressBar,
    /// When the last line was printed, or `None` if no lines are printed.
    last_line: Cell<Option<Instant>>,
}

impl Progress {
    /// Starts showing the progress of `count` units of work. If `is_quiet` is true, no progress lines are printed.
    pub(super) fn new(count: u64, is_quiet: bool) -> Self {
        let bar = progress_bar(count);
        let last_line = Cell::new((bar.is_hidden() && !is_quiet).then(Instant::now));
        Self { bar, last_line }
    }

    pub(super) fn hidden() -> Self {
        Self { bar: ProgressBar::hidden(), last_line: Cell::new(None) }
    }

    /// Announces a new activity, next to the progress bar or on a line of its own.
    pub(super) fn announce(&self, text: &str) {
        self.bar.set_message(text.to_owned());
        if self.last_line.get().is_some() {
            eprintln!("{text}");
        }
    }

    /// Prints the result of `text` as a progress line, if such lines are enabled and `LINE_INTERVAL` has passed.
    pub(super) fn remind(&self, text: impl FnOnce() -> String) {
        if self.last_line.get().is_some_and(|last| last.elapsed() >= LINE_INTERVAL) {
            eprintln!("{}", text());
            self.last_line.set(Some(Instant::now()));
        }
    }
}
