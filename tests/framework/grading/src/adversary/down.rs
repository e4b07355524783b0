//! Defines [`Down`], the two ways to take a server down.

use std::fmt;

/// How a server is taken down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Down {
    /// The server crashes, and loses the data that it has not synced.
    Crash,
    /// The server keeps running, but is cut off from all others.
    Isolate,
}

impl fmt::Display for Down {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if *self == Self::Crash { "crashed" } else { "isolated" })
    }
}
