//! Defines `Note`: a log line that a thread has written with `note!`.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// A line that a thread has printed with [`note!`](crate::note!), with its time, node and thread.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// When the note was written, measured from the start of the run. This is virtual time, except in a run on OS
    /// threads.
    pub at: Duration,
    /// The node of the thread that wrote the note.
    pub node: Option<String>,
    /// The name of the thread that wrote the note.
    pub thread: String,
    /// The topic of the note, which is the first argument of `note!`.
    pub topic: String,
    /// The text of the note.
    pub text: String,
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let micros = self.at.as_micros();
        let node = self.node.as_deref().unwrap_or("-");
        write!(f, "{:>4}.{:06} {node:<4} {:<14} ", micros / 1_000_000, micros % 1_000_000, self.thread)?;
        write!(f, "{}: {}", self.topic, self.text)
    }
}
