//! A line that a thread has printed into its world.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// One note.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Note {
    /// When: virtual time, or the machine's in a real world.
    pub at: Duration,
    /// The node of the thread that wrote it.
    pub node: Option<String>,
    /// The thread that wrote it.
    pub thread: String,
    /// What it is about.
    pub topic: String,
    /// The text itself.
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
