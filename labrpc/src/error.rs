//! The error of a call that ends without a reply.

use std::fmt;

/// Why a call has ended without a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CallError {
    /// No reply came. The request may have been executed, may yet be, or may
    /// have been executed twice. The caller cannot tell a dead server from a
    /// slow one or from a broken link.
    Lost,
    /// The server has no such method, or over TCP the arguments are unreadable or too large. The request was not
    /// executed, and will not be. [`ClientEnd::trouble`](crate::ClientEnd::trouble) has the server's reason.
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
