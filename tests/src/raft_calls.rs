//! Converts Raft's settings and the result of `start` between the student's types and the tests' types.

use grading::raft_interface as known;

pub(crate) fn raft_settings(settings: known::Settings) -> raft::Settings {
    raft::Settings { batch_entries: settings.batch_entries }
}

/// Converts the result of Raft's `start`. The caller makes the call itself, so that the student may declare `start`
/// with either `&self` or `self: &Arc<Self>`.
pub(crate) fn started(result: Result<raft::EntryId, raft::StartError>) -> Result<known::EntryId, known::StartError> {
    let id = |id: raft::EntryId| known::EntryId { term: id.term, index: id.index };
    result.map(id).map_err(|error| match error {
        raft::StartError::NotLeader => known::StartError::NotLeader,
        raft::StartError::Killed => known::StartError::Killed,
    })
}
