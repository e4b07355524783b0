//! The reason why a TCP connection has failed, in words for an operator.
//!
//! What a caller may conclude about its call is in `CallError`.

use std::fmt;
use std::io::{self, ErrorKind};

/// The reason for a failure over TCP, in words for an operator: why a `ClientEnd` last failed to connect or lost its
/// connection, or why its server refused a request.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Trouble {
    /// Nothing has answered at the address, or the connection has broken.
    Unreachable(String),
    /// The address is reachable, but the connection or a request was rejected, by the server or by the caller. The text
    /// says why.
    Refused(String),
}

impl Trouble {
    /// Creates a `Trouble::Refused` from an untrusted reason that the other side has sent.
    pub(crate) fn refused(why: &[u8]) -> Self {
        Self::Refused(printable(&String::from_utf8_lossy(why)))
    }
}

impl From<io::Error> for Trouble {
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

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Unreachable(why) | Self::Refused(why)) = self;
        f.write_str(why)
    }
}

/// Creates an I/O error that means that a connection or request was rejected for the reason `why`. It converts to a
/// [`Trouble::Refused`].
pub(crate) fn refusal(why: impl Into<String>) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, why.into())
}

/// Cuts untrusted text down to one short line without control characters.
pub(crate) fn printable(text: &str) -> String {
    const CHARS_MAX: usize = 600;
    text.chars().take(CHARS_MAX).map(|char| if char.is_control() { '?' } else { char }).collect()
}
