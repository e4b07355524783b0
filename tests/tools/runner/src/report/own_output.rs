//! Formats the output of the code under test for a report. This includes printed lines, log records and notes written
//! with `labsim::note!`.
//!
//! A report has room for only the last few lines of each kind, so it also says where the others are.

use std::borrow::Cow;

use labsim::note::{Note as Line, PRINTED};

use super::diagnostic::{MOMENT_WIDTH, Note, Style};
use super::service_failures;
use crate::run::{Output, Report, Run, without_controls};
use crate::units::timestamp;

const NOTES_MAX: usize = 3;
const VERBOSE_NOTES_MAX: usize = 15;
const PRINTS_MAX: usize = 4;
/// The length at which a note is truncated, which is about three lines of a report.
const NOTE_CHARS_MAX: usize = 160;

/// The topic of the notes that a handout step writes to describe its own actions.
const STEP_TOPIC: &str = "step";

/// The part of a run's output that its report shows.
#[derive(Default)]
pub(super) struct Excerpts {
    /// The last printed lines. A verbose report also has the first ones.
    prints: Vec<String>,
    /// The last notes and log records.
    notes: Vec<String>,
    is_verbose: bool,
}

impl Excerpts {
    pub(super) fn of(report: &Report, style: Style) -> Self {
        if style.follows_output {
            return Self::default();
        }
        let output = printed(report);
        let kept = report.run.failure().map_or(&[][..], |failure| &failure.notes);
        if style.is_verbose {
            let mut notes = with_threads(kept);
            if kept.is_empty() && !report.run.process.has_died() {
                notes.push("none; add one with labsim::note!(\"topic\", \"..\")".to_owned());
            }
            return Self { prints: first_and_last(&output), notes, is_verbose: true };
        }

        let mut prints = last(&output);
        let has_prints = report.transcript.as_ref().is_some_and(|transcript| transcript.includes_prints);
        prints.splice(..0, omission(output.lines() - prints.len() as u64, has_prints, report, style));

        let own = Vec::from_iter(kept.iter().filter(|note| is_relevant(&report.run, note)));
        let mut notes = Vec::from_iter(own[own.len().saturating_sub(NOTES_MAX)..].iter().map(|note| shortened(note)));
        let all = report.transcript.as_ref().map_or(kept, |transcript| &transcript.lines);
        let count = all.iter().filter(|note| is_relevant(&report.run, note)).count();
        if !notes.is_empty() {
            let omitted = count.saturating_sub(notes.len()) as u64;
            notes.splice(..0, omission(omitted, report.transcript.is_some(), report, style));
        }
        Self { prints, notes, is_verbose: false }
    }

    pub(super) fn into_notes(self) -> [Note; 2] {
        // Allow two rows for each printed line, because it may wrap.
        let rows_max = if self.is_verbose { usize::MAX } else { 2 * PRINTS_MAX + 1 };
        [Note::of("printed", self.prints, 2).at_most(rows_max), Note::of("notes", self.notes, MOMENT_WIDTH)]
    }
}

/// Tells the user how to see `count` omitted lines, if any. `is_recorded` is true if the run's record contains them.
fn omission(count: u64, is_recorded: bool, report: &Report, style: Style) -> Option<String> {
    let way = match (is_recorded, style.is_cargo_test) {
        (true, true) => "set LAB_VERBOSE=1",
        (true, false) if report.page.is_some() => "open the page",
        (_, true) => "use --nocapture",
        (_, false) => "use `cargo test -- --nocapture`",
    };
    match count {
        0 => None,
        1 => Some(format!(".. 1 earlier line; {way} to see it")),
        _ => Some(format!(".. {count} earlier lines; {way} to see them")),
    }
}

/// Formats a run's full output, labeling each line with its time and server. Returns `None` if it was not captured.
pub(crate) fn transcript(report: &Report) -> Option<String> {
    let transcript = report.transcript.as_ref().filter(|transcript| transcript.includes_prints)?;
    let lines = String::from_iter(transcript.lines.iter().map(|line| without_controls(&labeled(line)) + "\n"));
    if transcript.is_truncated && !lines.is_empty() {
        return Some(format!(".. the run is too long to keep its earliest lines; use --nocapture to see all\n{lines}"));
    }
    Some(lines)
}

/// Returns what the run printed, labeled with times and servers if the transcript includes printed lines.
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

/// Returns true for a note or log record from the student's code, except for Raft's notes when a service has failed.
fn is_relevant(run: &Run, note: &Line) -> bool {
    let is_of_other_layer = run.finding().is_some_and(story::is_above_raft) && service_failures::is_note_of_raft(note);
    ![PRINTED, STEP_TOPIC].contains(&&*note.topic) && !is_of_other_layer
}

fn shortened(note: &Line) -> String {
    let text = labeled(note);
    text.char_indices().nth(NOTE_CHARS_MAX).map_or(text.clone(), |(end, _)| format!("{} ..", &text[..end]))
}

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
