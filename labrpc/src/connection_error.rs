//! Human-readable explanations of TCP connection failures.
//!
//! To find out whether a failed call may have been executed, use `CallError` instead.

use std::fmt;
use std::io::{self, ErrorKind};

/// A human-readable explanation of why a TCP `ClientEnd` failed to connect, lost its connection or had a request
/// rejected.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ConnectionError {
    /// The server did not respond, or the connection was lost.
    Unreachable(String),
    /// The server is reachable, but one side rejected the connection or a request. The string gives the reason.
    Refused(String),
}

impl ConnectionError {
    /// Creates a `ConnectionError::Refused` from untrusted text sent by the other side.
    pub(crate) fn refused(why: &[u8]) -> Self {
        Self::Refused(printable(&String::from_utf8_lossy(why)))
    }
}

impl From<io::Error> for ConnectionError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            ErrorKind::InvalidData if error.get_ref().is_some() => Self::Refused(error.to_string()),
            ErrorKind::InvalidData => {
                Self::Refused("received data that does not follow the labrpc protocol".to_owned())
            }
            ErrorKind::WouldBlock | ErrorKind::TimedOut => {
                Self::Unreachable("timed out waiting for a response".to_owned())
            }
            ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe => {
                Self::Unreachable("the connection was closed".to_owned())
            }
            _ => Self::Unreachable(error.to_string()),
        }
    }
}

impl fmt::Display for ConnectionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Unreachable(why) | Self::Refused(why)) = self;
        f.write_str(why)
    }
}

/// Creates an I/O error for a rejected connection or request. The error converts to [`ConnectionError::Refused`].
pub(crate) fn refusal(why: impl Into<String>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, why.into())
}

/// Truncates untrusted text and replaces its control characters, so that it prints as a single line.
pub(crate) fn printable(text: &str) -> String {
    const CHARS_MAX: usize = 600;
    text.chars().take(CHARS_MAX).map(|char| if char.is_control() { '?' } else { char }).collect()
}
