//! A detailed error for a clerk's call. It can also report that the server is overloaded or the command is too large.
//!
//! [`ClerkError`] is part of the lab interface, and programs match on it exhaustively, so it cannot gain new variants.
//! [`CallFailure`] provides the details that `ClerkError` cannot express.

use std::fmt;

use crate::interface::{ClerkError, Why};

/// The error returned by [`Clerk::try_get`](crate::Clerk::try_get) and [`Clerk::try_write`](crate::Clerk::try_write).
/// It describes why the call failed and whether the command may have been executed anyway.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct CallFailure {
    /// The reason why the call failed.
    pub cause: Cause,
    /// True if the command may have been executed, or may still be executed. It is never executed twice.
    pub maybe_executed: bool,
}

/// The reason why a clerk's call failed, such as a timeout or a command that is too large. It is part of a
/// [`CallFailure`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Cause {
    /// The clerk's timeout expired before any server returned a result.
    OutOfPatience,
    /// The clerk's timeout expired while the leader had no room for more uncommitted commands.
    Overloaded,
    /// The store has evicted the clerk's session. The clerk's next write opens a new session.
    SessionExpired,
    /// The key and value together exceed the server's size limit.
    TooLarge {
        /// The combined size of the key and value.
        bytes: usize,
        /// The server's size limit, or `None` if the transport rejected the request before the service saw it.
        limit_bytes: Option<usize>,
    },
}

impl From<CallFailure> for ClerkError {
    fn from(failure: CallFailure) -> Self {
        let why = match failure.cause {
            Cause::SessionExpired => Why::SessionExpired,
            Cause::OutOfPatience | Cause::Overloaded | Cause::TooLarge { .. } => Why::OutOfPatience,
        };
        if failure.maybe_executed { Self::MaybeExecuted(why) } else { Self::NotExecuted(why) }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOfPatience => write!(f, "no server responded in time"),
            Self::Overloaded => write!(f, "the leader has too many uncommitted commands"),
            Self::SessionExpired => write!(f, "the session has expired"),
            Self::TooLarge { bytes, limit_bytes: Some(limit) } => {
                write!(f, "the key and value total {bytes} bytes, but the server's limit is {limit}")
            }
            Self::TooLarge { bytes, limit_bytes: None } => {
                write!(f, "the key and value total {bytes} bytes, which is more than the server accepts")
            }
        }
    }
}

impl fmt::Display for CallFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let advice = match (self.maybe_executed, self.cause) {
            (true, _) => "may have been executed, so check the value before retrying",
            (false, Cause::TooLarge { .. }) => "was not executed, so append the value in parts",
            (false, _) => "was not executed, so it is safe to retry",
        };
        write!(f, "{}; the command {advice}", self.cause)
    }
}

impl std::error::Error for CallFailure {}
