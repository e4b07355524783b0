//! Extracts the printed lines, log records and notes that the code under test produced during a recorded run.

use labsim::note::{Note, PRINTED};
use labsim::record::{Event, Record};
use serde::{Deserialize, Serialize};
use story::events::node_of;

/// The output of one run, in order, with the server and the time of each line.
///
/// Unlike the output of a process, it excludes what is printed by the copies of servers that the tests start to check a
/// disk.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Transcript {
    /// A printed line is a note with the topic [`PRINTED`].
    pub(crate) lines: Vec<Note>,
    /// False if the run may have printed lines that were not captured, as on Windows.
    pub(crate) includes_prints: bool,
    /// True if the record was full, so that its earliest lines may be missing.
    pub(crate) is_truncated: bool,
}

impl Transcript {
    pub(crate) fn of(record: &Record) -> Self {
        let lines = record.events.iter().filter_map(|event| note_of(record, event)).collect();
        Self { lines, includes_prints: super::printed_lines::is_capturing(), is_truncated: record.dropped > 0 }
    }

    pub(crate) fn prints(&self) -> impl Iterator<Item = &Note> {
        self.lines.iter().filter(|line| line.topic == PRINTED)
    }
}

fn note_of(record: &Record, event: &Event) -> Option<Note> {
    if event.kind != "note" || super::provided_code::is_hidden_note(event) {
        return None;
    }
    Some(Note {
        at: event.at,
        node: node_of(event).and_then(|node| record.nodes.get(node as usize)).cloned(),
        thread: record.threads.get(event.thread as usize).map_or(String::new(), |thread| thread.name.to_string()),
        topic: event.text_of("topic")?.to_owned(),
        text: event.text_of("text")?.to_owned(),
    })
}
