//! Converts the settings of a student's Raft and the result of its `start`. The adapter of a lab on Raft includes this file.

use grading::raft_interface as known;

pub(crate) fn raft_settings(settings: known::Settings) -> raft::Settings {
    raft::Settings { batch_entries: settings.batch_entries }
}

pub(crate) fn started(raft: &raft::Raft, command: known::Bytes) -> Result<known::EntryId, known::StartError> {
    let id = |id: raft::EntryId| known::EntryId { term: id.term, index: id.index };
    raft.start(command).map(id).map_err(|error| match error {
        raft::StartError::NotLeader => known::StartError::NotLeader,
        raft::StartError::Killed => known::StartError::Killed,
    })
}
