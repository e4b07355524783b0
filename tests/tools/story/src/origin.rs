//! Defines the origin of a failure, which is the source line that a report marks.

use serde::{Deserialize, Serialize};

/// The source location that a report marks as a place to start. The finding's own location becomes secondary.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Origin {
    /// The location as `file:line` or `file:line:column`, or `None` if it is unknown.
    pub place: Option<String>,
    /// What happened at this location. If the location is unknown, the label says so, and may say why.
    pub label: String,
    /// The number of the event that was recorded at this location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<u64>,
}

impl Origin {
    /// The label of a line that takes a lock.
    pub const SECTION: &str = "in the critical section that begins here";
    /// The label of the code after which a server has sent no further request.
    pub(crate) const LAST_REQUEST: &str = "this leads to the last request";
    /// The label of the last wait for input in a thread that has exited.
    pub(crate) const LAST_INPUT: &str = "the thread exits without coming back to this line";

    /// Creates an origin at `place`.
    pub fn start(place: &str, label: impl Into<String>, event: Option<u64>) -> Self {
        Self { place: Some(place.to_owned()), label: label.into(), event }
    }

    /// Creates an origin without a location. `why` explains why the record does not reveal one.
    pub(crate) fn unknown(why: Option<&str>) -> Self {
        let label = why.map_or("unknown".to_owned(), |why| format!("unknown; {why}"));
        Self { place: None, label, event: None }
    }
}
