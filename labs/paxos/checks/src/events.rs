//! Puts states and proposals into words, and records what happens to each ballot.
//!
//! The event `ballot` has the fields `key`, `ballot` as a text, `proposer`, and an `action`:
//!
//! | action | on the node of | means |
//! |---|---|---|
//! | `prepare` | a clerk | the first `Prepare` of a round leaves |
//! | `propose` | a clerk | the first `Accept` of a round leaves |
//! | `promise`, `accept`, `refuse` | an acceptor | such a reply leaves |
//! | `choose` | an acceptor | it accepts, and so completes a majority |
//!
//! An event about a proposal also has the `state` in words, and its `version`.

use labsim::time::Duration;
use linear::quoted;
use paxos_interface::{Ballot, Proposal, State};

/// What a request asks for.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) key: String,
    pub(crate) ballot: Ballot,
    /// The state of an `Accept`, or `None` for a `Prepare`.
    pub(crate) proposed: Option<State>,
}

impl Request {
    /// Records an event about this request, and returns the time by which a finding cites that event.
    pub(crate) fn narrate(&self, action: &'static str, text: impl FnOnce() -> String) -> Duration {
        testbed::narrate_as("ballot", text, || {
            let mut fields = vec![
                ("action", action.into()),
                ("key", self.key.clone().into()),
                ("ballot", self.ballot.to_string().into()),
                ("proposer", self.ballot.proposer.into()),
            ];
            if let Some(state) = &self.proposed {
                fields.extend([("state", state_text(state).into()), ("version", version_of(state).into())]);
            }
            fields.extend((action == "choose").then(|| ("is_highlight", true.into())));
            fields
        })
    }

    /// Names the ballot and the key, as in `ballot 3.1 for "k"`.
    pub(crate) fn ballot_text(&self) -> String {
        format!("ballot {} for {}", self.ballot, quoted(&self.key))
    }
}

pub(crate) fn version_of(state: &State) -> u64 {
    state.as_ref().map_or(0, |found| found.version)
}

pub(crate) fn state_text(state: &State) -> String {
    state
        .as_ref()
        .map_or_else(|| "None".to_owned(), |found| format!("{} at version {}", quoted(&found.value), found.version))
}

/// Returns the proposal that a promise reports. No proposal stands for the missing key under the lowest ballot.
pub(crate) fn reported(accepted: Option<&Proposal>) -> Proposal {
    accepted.cloned().unwrap_or(Proposal::new(Ballot::default(), None))
}

pub(crate) fn report_text(report: &Proposal) -> String {
    if *report == reported(None) {
        return "no proposal".to_owned();
    }
    format!("{} from ballot {}", state_text(&report.state), report.ballot)
}
