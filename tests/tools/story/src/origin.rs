//! Defines the origin of a failure, which is the source line at which a value first went wrong.

use grading::check::Finding;
use labsim::record::Record;
use serde::{Deserialize, Serialize};

use crate::events::Trace;
use crate::walk::Walk;

/// The main location of a report. It replaces the location of the finding, which becomes secondary.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Origin {
    /// The location as `file:line` or `file:line:column`, or `None` if it is unknown.
    pub place: Option<String>,
    /// What has happened there, or where to look if the location is unknown.
    pub label: String,
    /// The number of the event that has this location.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<u64>,
}

impl Origin {
    /// Traces `finding` back through the record of its run. Returns `None` if its own location is the best one.
    pub fn of(record: &Record, servers: usize, finding: &Finding) -> Option<Self> {
        Walk::run(&Trace::new(record), servers, finding).origin
    }

    pub(crate) fn unknown(advice: &str) -> Self {
        Self { place: None, label: format!("unknown; {advice}"), event: None }
    }
}
