//! Formats the output of the code under test for a report. This includes printed lines, log records and notes written
//! with `labsim::note!`.
//!
//! A report has room for only the last few lines of each kind, so it also states how many lines were omitted.

use std::borrow::Cow;

use labsim::note::{NOTES_KEPT, Note as Line, PRINTED};

use super::diagnostic::{MOMENT_WIDTH, Note, Style};
use super::service_failures;
use crate::run::{Output, Report, Run, logger, without_controls};
use crate::units::timestamp;

const NOTES_MAX: usize = 3;
const VERBOSE_NOTES_MAX: usize = 15;
const PRINTS_MAX: usize = 4;
/// About three lines of a report.
const RECORD_CHARS_MAX: usize = 160;

/// The part of a run's output that its report shows.
#[derive(Default)]
pub(super) struct Excerpts {
    /// The last printed lines. A verbose report also has the first ones.
    pub(super) prints: Vec<String>,
    omitted_prints: u64,
    /// The last notes and log records.
    notes: Vec<String>,
    /// True if the program uses `log` or `tracing`. Like printed lines, its records are shown even on a full screen.
    has_records: bool,
    shown_notes: usize,
    all_notes: usize,
    /// True if the run may have had more notes than were counted.
    is_lower_bound: bool,
}

impl Excerpts {
    pub(super) fn of(report: &Report, style: Style) -> Self {
        if style.follows_output {
            return Self::default();
        }
        let output = printed(report);
        let prints = if style.is_verbose { first_and_last(&output) } else { last(&output) };
        let omitted_prints = output.lines().saturating_sub(prints.len() as u64);
        let omitted_prints = if style.is_verbose { output.left_out } else { omitted_prints };

        let kept = report.run.failure().map_or(&[][..], |failure| &failure.notes);
        let (all_notes, is_lower_bound) = match &report.transcript {
            Some(transcript) => (transcript.lines.len() - transcript.prints().count(), transcript.is_truncated),
            None => (kept.len(), kept.len() == NOTES_KEPT),
        };
        let mut notes = if style.is_verbose { with_threads(kept) } else { most_relevant(&report.run, kept) };
        let shown_notes = notes.len();
        if style.is_verbose && kept.is_empty() && !report.run.process.has_died() {
            notes.push("none; add one with labsim::note!(\"topic\", \"..\")".to_owned());
        }
        let has_records = kept.iter().any(|note| logger::is_topic_of_record(&note.topic));
        Self { prints, omitted_prints, notes, has_records, shown_notes, all_notes, is_lower_bound }
    }

    /// Returns the note with the printed lines.
    pub(super) fn printed(&self, style: Style) -> Note {
        Note::of("printed", &self.prints, 2).at_most(style.limit(2 * PRINTS_MAX))
    }

    /// Returns the last notes if the report must show them, and otherwise an empty note.
    pub(super) fn required_notes(&self, style: Style) -> Note {
        let records = self.notes.iter().filter(|_| self.has_records);
        let shortened = records.map(|text| match text.char_indices().nth(style.limit(RECORD_CHARS_MAX)) {
            Some((end, _)) => format!("{} ..", &text[..end]),
            None => text.clone(),
        });
        Note::of("notes", shortened, MOMENT_WIDTH)
    }

    /// Returns the last notes if the report may omit them, and otherwise an empty note.
    pub(super) fn optional_notes(&self) -> Note {
        Note::of("notes", self.notes.iter().filter(|_| !self.has_records), MOMENT_WIDTH)
    }

    /// Says how many lines the report omits and where to see them, if it omits any. `has_notes` is false if the report
    /// has no room even for the last notes.
    pub(super) fn omitted(&self, report: &Report, has_notes: bool, style: Style) -> Option<String> {
        let notes = self.all_notes.saturating_sub(if has_notes { self.shown_notes } else { 0 });
        let counts = [(notes as u64, "note"), (self.omitted_prints, "printed line")];
        let counts = counts.into_iter().filter(|(count, _)| *count > 0);
        let counts = Vec::from_iter(counts.map(|(count, noun)| match count {
            1 => format!("1 {noun}"),
            _ => format!("{count} {noun}s"),
        }));
        let has_prints = report.transcript.as_ref().is_some_and(|transcript| transcript.includes_prints);
        let way = if style.is_cargo_test {
            "use --nocapture"
        } else if report.page.is_some() && (has_prints || self.omitted_prints == 0) {
            "see the page"
        } else {
            "use `cargo test -- --nocapture`"
        };
        let bound = if self.is_lower_bound { "at least " } else { "" };
        (!counts.is_empty()).then(|| format!("{bound}{} ({way})", counts.join(", ")))
    }
}

/// Formats the whole output of a run, with a server and a time on each line. Returns `None` if it is not known.
pub(crate) fn transcript(report: &Report) -> Option<String> {
    let transcript = report.transcript.as_ref().filter(|transcript| transcript.includes_prints)?;
    let lines = String::from_iter(transcript.lines.iter().map(|line| without_controls(&labeled(line)) + "\n"));
    if transcript.is_truncated && !lines.is_empty() {
        return Some(format!(".. the run is too long to keep its earliest lines; use --nocapture to see all\n{lines}"));
    }
    Some(lines)
}

/// Returns what the run printed, preferably with servers and times.
fn printed(report: &Report) -> Cow<'_, Output> {
    let Some(transcript) = report.transcript.as_ref().filter(|transcript| transcript.includes_prints) else {
        return Cow::Borrowed(&report.run.output);
    };
    let mut output = Output::default();
    transcript.prints().for_each(|line| output.add(labeled(line).as_bytes()));
    Cow::Owned(output)
}

fn last(output: &Output) -> Vec<String> {
    let kept = Vec::from_iter(output.first.iter().chain(&output.last).cloned());
    kept[kept.len().saturating_sub(PRINTS_MAX)..].to_vec()
}

fn first_and_last(output: &Output) -> Vec<String> {
    let gap = (output.left_out > 0).then(|| format!(".. {} lines ..", output.left_out));
    output.first.iter().cloned().chain(gap).chain(output.last.iter().cloned()).collect()
}

/// Formats the last notes that concern the failure. A step's own notes give way to the notes of the student's program.
fn most_relevant(run: &Run, notes: &[Line]) -> Vec<String> {
    let mut notes = Vec::from_iter(notes);
    if run.finding().is_some_and(story::is_above_raft) {
        notes.retain(|note| !service_failures::is_note_of_raft(note));
    }
    if run.job.case.test.handout_step().is_some() && notes.iter().any(|note| note.topic != "step") {
        notes.retain(|note| note.topic != "step");
    }
    notes[notes.len().saturating_sub(NOTES_MAX)..].iter().map(|note| labeled(note)).collect()
}

/// Formats the last notes for a verbose report.
fn with_threads(notes: &[Line]) -> Vec<String> {
    let last = &notes[notes.len().saturating_sub(VERBOSE_NOTES_MAX)..];
    last.iter().map(|note| format!("{} `{}` {}: {}", label(note), note.thread, note.topic, note.text)).collect()
}

fn labeled(line: &Line) -> String {
    if line.topic == PRINTED {
        format!("{} {}", label(line), line.text)
    } else {
        format!("{} {}: {}", label(line), line.topic, line.text)
    }
}

fn label(line: &Line) -> String {
    format!("{} {}", timestamp(line.at), line.node.as_deref().unwrap_or("-"))
}
