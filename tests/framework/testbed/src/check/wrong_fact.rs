//! Lets a check specify which fact it found to be wrong.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The fact that a report traces back to the origin of a failure. See [`Finding::wrong`](super::Finding::wrong).
///
/// Each variant contains a time: the [`moment`](crate::Operation::moment) of a call, or the time that
/// [`narrate`](crate::narrate) returned.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WrongFact {
    /// A server's reply that contradicts the finding's other evidence. A call returned it, or a watcher narrated it.
    Reply(Duration),
    /// A call's result that is inconsistent with the replies that the caller received.
    Result(Duration),
    /// A call that has not returned. The report treats it like [`waited_since`](super::Finding::waited_since).
    StuckCall(Duration),
    /// A file that is incomplete or has the wrong name. The time is that of its last narrated change.
    File(Duration),
}
