//! Decides whether a mark is the proven origin of a failure.
//!
//! A step is the origin if its input was right and its output was wrong. The record proves that only if the rule
//! depends on nothing but one input and the state in the server's view, and if one critical section has handled that
//! input. In any other case, the step may have been misled by state that the record does not show, such as a set of
//! votes or a cached last term. The step includes the code around the section, which may build the reply or save the
//! state.

use grading::check::Code;

use super::Walk;
use crate::Origin;
use crate::events::What::{Boot, Write};

impl Walk<'_> {
    /// Returns a proven origin at `place`, if the record proves that the critical section there is at fault.
    pub(super) fn proven(&self, place: Option<&str>) -> Option<Origin> {
        let run = self.run;
        let noticed = run.noticed().filter(|_| run.is_traceable())?;
        let (input, section) = run.sole_section(noticed)?;
        // The server must have published a view before this section, so that its earlier state has passed the checks.
        let has_view = self.trace.since_restart(section).any(is!(Boot(_)));
        let is_wrong_here = match run.finding.code {
            code if is_local(code) => true,
            // Only a request's handler qualifies, because a leader computes its commit index from state set elsewhere.
            Code::CommitPastLog => input.arrived_request().is_some(),
            // The proof holds if one handler changed the state and replied without any write to disk in between.
            Code::TermNotSaved | Code::VoteNotSaved | Code::EntryNotSaved | Code::SnapshotNotSaved => {
                let change = run.promised_change(noticed.node?, noticed)?;
                let mut since = self.trace.on_node_after(input).take_while(|event| event.number < noticed.number);
                change.thread == noticed.thread && change.number > input.number && !since.any(is!(Write { .. }))
            }
            _ => false,
        };
        let is_located = section.place() == place && !run.is_lock_helper(section);
        let is_proven = has_view && is_wrong_here && is_located && self.view_mismatch().is_none();
        let origin = Origin::start(place?, "in the code that takes this lock", Some(section.number));
        is_proven.then_some(Origin { is_proven, ..origin })
    }
}

/// Returns true if a check with this code compares a server's reply or new state only with its input and its last view.
#[rustfmt::skip]
fn is_local(code: Code) -> bool {
    use Code::*;
    matches!(
        code,
        StaleAppendAccepted | GapAccepted | ConflictKept | EntriesRemoved | EntriesNotAppended
            | StaleVoteGranted | VoteTakenBack | VoteLeftOver
            | StaleSnapshotInstalled | OldSnapshotInstalled | SuffixDropped | SuffixKept
            | AppendAcceptedInLowerTerm | LeaderRemovesEntries
            | TermFalls | CommitIndexFalls | SnapshotIndexFalls
    )
}
