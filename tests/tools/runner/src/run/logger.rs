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

/// The filter that applies if `RUST_LOG` is not set.
const DEFAULT_FILTER: &str = "debug";

/// How much of a record is formatted. So a record that shows a whole Raft log costs no more than a short record.
const TEXT_BYTES_MAX: usize = 480;

/// Installs the logger, once in a process, and returns how the program logs.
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

/// True if a note with this topic was a record of `log`.
pub(crate) fn is_topic_of_record(topic: &str) -> bool {
    topic.split_once(' ').is_some_and(|(word, _)| Level::iter().any(|level| level.as_str() == word))
}

struct NoteLogger(Filter);

impl Log for NoteLogger {
    /// The code behind `if log_enabled!(..)` is a part of the run too.
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        let mut text = BoundedText(String::new());
        if text.write_fmt(*record.args()).is_err() {
            text.0.push_str(" ..");
        }
        let BoundedText(text) = text;
        // A filter with a pattern formats the record, so it gets the finished text.
        if self.0.matches(&Record::builder().metadata(record.metadata().clone()).args(format_args!("{text}")).build()) {
            let topic = format!("{} {}", record.level(), record.target());
            let (topic, text) = (without_controls(&topic), without_controls(&text.replace('\n', " ")));
            // A flood of records must not push the run's messages out of its record.
            labsim::note::write_as(labsim::record::Class::Detail, &topic, format_args!("{text}"));
        }
    }

    fn flush(&self) {}
}

/// A text that ends the formatting with an error once it is full.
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
