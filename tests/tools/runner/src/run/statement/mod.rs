//! Finds the statement that gave a field of a server's view its wrong value.
//!
//! The checks see a server's state only when its lock is released, so a finding points at the line that took the lock.
//! Locating the exact statement takes three runs:
//!
//! 1. The record of the failed run shows in which critical section the field changed. That is the [`Change`].
//! 2. A second run probes that section, and compares the views before and after each write. It finds the [`Statement`].
//! 3. A third run is recorded again, and its report and page mark the statement.
//!
//! In an event loop, `story` has already moved the mark from the lock call into a handler, or else `arms.rs` does.
//! `panic_caller.rs` moves the mark of a panic.
//!
//! If any step finds nothing, the report marks the lock call. The finding's own location is never changed.

mod arms;
pub(super) mod panic_caller;
mod source;

use std::any::Any;
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use grading::check::Finding;
use grading::raft_interface::View;
use grading::student::student;
use labsim::record::{Event, Record, flow, probe};
use parking_lot::Mutex;
use plumbing::place::Place;
use serde::{Deserialize, Serialize};
use story::{Mark, MarkKind, ViewField};

use self::source::Access;
use super::outline::Outline;
use super::result::Report;
use super::sources;

/// A critical section that changes the field which a finding is about.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Change {
    field: ViewField,
    /// What is missing, if the field's value is not wrong in itself.
    missing: Option<String>,
    /// The number of the event in which the section takes its lock.
    lock_event: u64,
    /// The number of the event that shows the change.
    event: u64,
    /// The time at which the section ends.
    at: Duration,
    /// The line that takes the lock.
    section: String,
    /// False if the finding is a warning that explains the run's failure.
    is_of_failure: bool,
}

/// The statement that made a [`Change`], or the call inside which the change was made.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Statement {
    /// The location as `file:line:column`.
    pub(crate) place: String,
    /// What the statement does to the field.
    pub(crate) label: String,
    /// True if the assignment itself may be further down, for example because this statement only borrows the field.
    pub(crate) is_before_assignment: bool,
    /// The line that takes the lock.
    pub(crate) section: String,
}

impl Change {
    /// Finds the change that `finding` is about in the critical section that the report marks for it. `finding` is the
    /// run's failure or one of its warnings.
    pub(crate) fn of(finding: &Finding, report: &Report, record: &Record) -> Option<Self> {
        let (field, missing) = ViewField::of(finding)?;
        let is_of_failure = report.run.finding() == Some(finding);
        let mark = report.mark.as_ref().filter(|_| is_of_failure);
        let dispatcher = mark.and_then(|mark| mark.dispatcher.as_ref()).map(|dispatcher| &*dispatcher.place);
        let section = dispatcher.or(mark.map_or(&finding.place, |mark| &mark.place).as_deref())?;
        let is_there = |event: &Event| event.text_of("place") == Some(section);
        let is_lock = |event: &Event| event.kind == flow::KIND && event.text_of("action") == Some("lock");

        // Many critical sections start at that line. The marked one is the last that the thread entered before
        // `anchor`.
        let anchor = match mark {
            Some(mark) => record.event(mark.event?)?,
            None => record.events.iter().find(|event| is_warning_of(event, finding))?,
        };
        let in_thread = || record.events.iter().filter(|event| event.thread == anchor.thread && is_there(event));
        let lock = in_thread().rfind(|event| event.number <= anchor.number && is_lock(event))?;
        let in_section = in_thread().skip_while(|event| event.number <= lock.number);
        let change = in_section.take_while(|event| !is_lock(event)).find(|event| event.kind == field.event_kind())?;
        Some(Self {
            field,
            missing: missing.map(str::to_owned),
            lock_event: lock.number,
            event: change.number,
            at: change.at,
            section: section.to_owned(),
            is_of_failure,
        })
    }

    pub(crate) fn missing(&self) -> Option<&str> {
        self.missing.as_deref()
    }

    /// Moves the mark of `report` from the critical section of this change to `statement`. The story keeps the lines
    /// that take the lock, because it describes the net effect of a section, to which other statements may contribute.
    pub(crate) fn mark(&self, statement: &Statement, report: &mut Report) {
        // If the mark is in a handler, a statement in another function only calls that handler.
        if self.is_of_failure && report.marked_statement().is_some_and(|marked| !marked.is_in_function_of(statement)) {
            return;
        }
        report.statement = Some(statement.clone());
        if self.is_of_failure {
            let place = Some(statement.place.clone());
            let label = statement.label.clone();
            report.mark =
                Some(Mark { kind: MarkKind::Statement, event: Some(self.event), place, label, dispatcher: None });
        }
    }
}

impl Statement {
    /// Returns the line of `mark` as a statement, if it is more specific than its dispatcher. If the record has found
    /// no handler, the source may show one, and the mark then moves there.
    pub(super) fn of_dispatched(mark: &mut Mark) -> Option<Self> {
        let dispatcher = mark.dispatcher.as_ref()?;
        if let Some((type_name, variant)) = &dispatcher.message {
            let sources = crate_sources(Place::parse(&dispatcher.place).file);
            mark.place = arms::handler(&sources, type_name, *variant as usize).or(mark.place.take());
        }
        let section = dispatcher.place.clone();
        let place = mark.place.clone().filter(|place| *place != section)?;
        Some(Self { place, label: mark.label.clone(), is_before_assignment: true, section })
    }

    fn is_in_function_of(&self, other: &Self) -> bool {
        let function = |statement: &Self| {
            let (file, line) = Place::parse(&statement.place).file_and_line()?;
            let outline = Outline::of(&String::from_utf8_lossy(&sources::compiled_file(file)?));
            Some((file.to_owned(), outline.function_start(line.checked_sub(1)?)))
        };
        function(self) == function(other)
    }
}

/// Returns a word in the usual names of the field that the failure of `report` is about, if the marked work may change it.
pub(crate) fn field_word(report: &Report) -> Option<&'static str> {
    let is_in_section = report.change.as_ref().is_some_and(|change| change.is_of_failure);
    // An event loop may have no critical sections.
    let is_dispatched = report.mark.as_ref().is_some_and(|mark| mark.dispatcher.is_some());
    ViewField::of(report.run.finding()?)?.0.word().filter(|_| is_in_section || is_dispatched)
}

/// Returns the path and the text of each Rust file in the crate that contains `file`.
fn crate_sources(file: &str) -> Vec<(&'static str, String)> {
    let folder = file.split_inclusive("/src/").next().unwrap_or(file);
    let files = sources::listed_files().filter(|path| path.starts_with(folder) && path.ends_with(".rs"));
    files
        .filter_map(|path| Some((path, labsim::text::decode_lossy(&sources::compiled_file(path)?).to_string())))
        .collect()
}

fn is_warning_of(event: &Event, warning: &Finding) -> bool {
    event.kind == "warning" && event.at == warning.at && event.text_of("code") == Some(warning.definition().name())
}

/// Collects the views between the writes of one critical section, while a run is repeated.
#[derive(Clone)]
pub(super) struct Probe {
    change: Change,
    samples: Arc<Mutex<Samples>>,
}

#[derive(Default)]
struct Samples {
    last_view: Option<View>,
    last_at: Duration,
    /// For each change of the field, the lines that accessed the state just before it.
    changes: Vec<Vec<&'static Location<'static>>>,
}

impl Probe {
    pub(super) fn new(change: &Change) -> Self {
        Self { change: change.clone(), samples: Arc::default() }
    }

    pub(super) fn install(&self) {
        let field = self.change.field;
        let samples = Arc::clone(&self.samples);
        probe::start(self.change.lock_event, move |accesses, published: &dyn Any| {
            let Some(view) = student().view(published) else { return };
            let mut samples = samples.lock();
            if samples.last_view.as_ref().is_some_and(|before| field.differs(before, &view)) {
                samples.changes.push(accesses.to_vec());
            }
            samples.last_view = Some(view);
            samples.last_at = labsim::elapsed();
        });
    }

    /// Returns the statement that the probe found, or `None` if it is no more informative than the lock call.
    pub(super) fn statement(&self) -> Option<Statement> {
        let Change { field, missing, at, section, .. } = &self.change;
        let samples = self.samples.lock();
        let has_diverged = samples.last_at != *at;
        let writers = samples.changes.last().filter(|_| !has_diverged)?;
        let writer = writers.first()?;
        // If several statements change the field, any of them may be the wrong one.
        if samples.changes.iter().any(|other| other.first() != Some(writer)) {
            return None;
        }
        let file = writer.file().replace('\\', "/");
        let place = format!("{file}:{}:{}", writer.line(), writer.column());
        // A helper with `#[track_caller]` attributes its accesses to the line that calls it.
        let is_in_lock_line = Place::parse(&place).without_column() == Place::parse(section).without_column();
        if course_config::layout::is_given(&file) || is_in_lock_line {
            return None;
        }

        let text = sources::compiled_file(&file)?;
        let access = Access::at(&String::from_utf8_lossy(&text), writer.line() as usize)?;
        let is_exact = writers.iter().all(|other| other.line() == writer.line());
        let words = match access {
            Access::WholeState => return None,
            _ if !is_exact => "here or soon after",
            Access::WriteOrBorrow => "here or soon after",
            Access::Borrow => "through this borrow",
            Access::Write => "here",
        };
        let remark = missing.as_ref().map(|missing| format!(", but {missing}")).unwrap_or_default();
        Some(Statement {
            place,
            label: format!("{} {words}{remark}", field.change_in_words()),
            is_before_assignment: access != Access::Write || !is_exact,
            section: section.clone(),
        })
    }
}
