//! The error type for failed calls.

use std::fmt;

/// The reason why a call failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CallError {
    /// No reply arrived. The request may have been executed, possibly twice, or may still be executed later. The caller
    /// cannot distinguish between a crashed server, a slow server and a broken link.
    Lost,
    /// The server has no such method or, over TCP, the arguments are malformed or too large. The request was not
    /// executed and never will be, unless a simulated duplicate arrives after the server has registered the method.
    /// Over TCP, [`ClientEnd::last_error`](crate::ClientEnd::last_error) returns the server's reason.
    Refused,
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Lost => {
                f.write_str("no reply; the request may have been executed, so retry only if it is safe to repeat")
            }
            Self::Refused => f.write_str(
                "the server has no such method, or the request is too large; check the method name on both sides",
            ),
        }
    }
}

impl std::error::Error for CallError {}
