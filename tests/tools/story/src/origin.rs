//! Finds the source line at which a failure began, if that is not where a check noticed it.

use grading::check::{Code, Finding};
use labsim::record::Record;
use serde::{Deserialize, Serialize};

use super::blocked_calls;
use super::failed_run::{Event, FailedRun};
use crate::events::{GroupRecord, Trace};

/// The main location of a report. It replaces the location of the finding, which becomes secondary.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Origin {
    /// The location as `file:line:column`, or `None` if it is unknown.
    pub place: Option<String>,
    /// What has happened there, or where to look if the location is unknown.
    pub label: String,
}

impl Origin {
    /// Traces `finding` back through the record of its run. Returns `None` if its own location is the best one.
    pub fn of(record: &Record, servers: usize, finding: &Finding) -> Option<Self> {
        if let Some(refusal) = blocked_calls::unknown_method(&Trace::new(record), finding)
            && finding.thread.is_none()
        {
            return Self::at(refusal, "the server has no method with this name");
        }
        let group = GroupRecord::of_finding(record, servers, finding);
        let trace = Trace::new(&group.record);
        let failed = FailedRun::new(&trace, &group.layout, finding)?;
        match finding.code {
            Code::TwoLeaders | Code::TooFewVotes | Code::StaleVotesCounted if !failed.has_views() => {
                Some(Self::unknown("look at the code that makes a server the leader, or publish a `View`"))
            }
            _ => None,
        }
    }

    fn at(event: Event<'_>, label: impl Into<String>) -> Option<Self> {
        Some(Self { place: Some(event.raw.text_of("place")?.to_owned()), label: label.into() })
    }

    fn unknown(advice: &str) -> Self {
        Self { place: None, label: format!("unknown; {advice}") }
    }
}
