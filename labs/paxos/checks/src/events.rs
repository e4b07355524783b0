//! Formats states and proposals for reports, and records what happens to each ballot.
//!
//! A `ballot` event has the fields `key`, `ballot` (as a string), `proposer` and `action`:
//!
//! | Action | Node | Meaning |
//! |---|---|---|
//! | `prepare` | clerk | sends the first `Prepare` of a round |
//! | `propose` | clerk | sends the first `Accept` of a round |
//! | `promise`, `accept`, `refuse` | acceptor | sends the corresponding reply |
//! | `choose` | acceptor | sends the acceptance that completes a majority |
//!
//! Events about a proposal also have the fields `state` (as a string) and `version`.

use labsim::time::Duration;
use linear::quoted;
use paxos_interface::{Ballot, Proposal, State};

/// The contents of a `Prepare` or `Accept` request.
#[derive(Clone)]
pub(crate) struct Request {
    pub(crate) key: String,
    pub(crate) ballot: Ballot,
    /// The state proposed by an `Accept`, or `None` for a `Prepare`.
    pub(crate) proposed: Option<State>,
}

impl Request {
    /// Records an event about this request. Returns the event's timestamp, which findings use to refer to it.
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

    /// Formats the ballot and the key, as in `ballot 3.1 for "k"`.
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

/// Returns the proposal that a promise reports. If the acceptor has not accepted anything, returns a placeholder with
/// the lowest ballot and the state `None`.
pub(crate) fn reported(accepted: Option<&Proposal>) -> Proposal {
    accepted.cloned().unwrap_or(Proposal::new(Ballot::default(), None))
}

pub(crate) fn report_text(report: &Proposal) -> String {
    if *report == reported(None) {
        return "no proposal".to_owned();
    }
    format!("{} from ballot {}", state_text(&report.state), report.ballot)
}
