//! Lets a check specify which fact it found to be wrong.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The fact from which a report works backward to the origin of a failure. See [`Finding::wrong`](super::Finding::wrong).
///
/// Each variant contains a time: the [`moment`](crate::Operation::moment) of a call, or the time that
/// [`narrate`](crate::narrate) returned.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum WrongFact {
    /// A server's reply, which a call returned or a watcher narrated. It contradicts the finding's other evidence.
    Reply(Duration),
    /// The result of a call, which does not follow from the replies that its caller received.
    Result(Duration),
    /// A call that has not returned. It has the effect of [`waited_since`](super::Finding::waited_since) on a story.
    StuckCall(Duration),
    /// A file that is incomplete or has the wrong name. The time is that of its last narrated change.
    File(Duration),
}
