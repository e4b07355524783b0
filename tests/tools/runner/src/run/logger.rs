//! Installs a logger that turns records from the `log` crate into labsim notes, unless the student's code might install
//! its own logger.
//!
//! A run's behavior must not depend on `RUST_LOG`. However, `log` evaluates a record's arguments only if its level is
//! enabled, and evaluating an argument may acquire a lock or read the clock. This logger therefore enables all levels
//! and formats every record in every run. `RUST_LOG` controls only which of the formatted messages are kept as notes.

use std::fmt::{self, Write};
use std::sync::LazyLock;

use env_filter::Filter;
use log::{Level, LevelFilter, Log, Metadata, Record};

use super::captured_output::without_controls;
use super::logger_detection::{Logging, logging};
use super::variable;

const DEFAULT_FILTER: &str = "debug";

/// The length at which formatting stops, so that logging a large value, such as a whole Raft log, stays cheap.
const TEXT_BYTES_MAX: usize = 480;

/// Installs the logger if appropriate, at most once per process. Returns how the student's code uses `log`.
pub(crate) fn install() -> &'static Logging {
    static LOGGING: LazyLock<Logging> = LazyLock::new(|| {
        let logging = logging();
        if logging == Logging::WithoutLogger {
            let filter = variable("RUST_LOG").unwrap_or_else(|| DEFAULT_FILTER.to_owned());
            let logger = Box::leak(Box::new(NoteLogger(env_filter::Builder::new().parse(&filter).build())));
            if log::set_logger(logger).is_ok() {
                log::set_max_level(LevelFilter::Trace);
            }
        }
        logging
    });
    &LOGGING
}

/// True if a note with this topic came from the `log` crate.
pub(crate) fn is_topic_of_record(topic: &str) -> bool {
    topic.split_once(' ').is_some_and(|(word, _)| Level::iter().any(|level| level.as_str() == word))
}

struct NoteLogger(Filter);

impl Log for NoteLogger {
    /// Always returns true, so that code guarded by `log_enabled!` runs regardless of `RUST_LOG`.
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        let mut text = BoundedText(String::new());
        if text.write_fmt(*record.args()).is_err() {
            text.0.push_str(" ..");
        }
        let BoundedText(text) = text;
        // A filter with a pattern formats the record. Pass it the finished text, so the arguments are formatted once.
        if self.0.matches(&Record::builder().metadata(record.metadata().clone()).args(format_args!("{text}")).build()) {
            let topic = format!("{} {}", record.level(), record.target());
            let (topic, text) = (without_controls(&topic), without_controls(&text.replace('\n', " ")));
            // Use a low-priority class, so that heavy logging cannot evict RPC events from the run's record.
            labsim::note::write_as(labsim::record::Class::Detail, &topic, format_args!("{text}"));
        }
    }

    fn flush(&self) {}
}

/// A string buffer that aborts formatting with an error once it reaches `TEXT_BYTES_MAX`.
struct BoundedText(String);

impl Write for BoundedText {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        let room = TEXT_BYTES_MAX - self.0.len();
        if piece.len() <= room {
            return self.0.write_str(piece);
        }
        self.0.push_str((0..=room).rev().find_map(|end| piece.get(..end)).unwrap_or_default());
        Err(fmt::Error)
    }
}
