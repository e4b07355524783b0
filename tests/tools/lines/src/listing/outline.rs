//! Gives the run page what a listing would show: its decisive line and its origins, and the rows of any turn.

use std::collections::BTreeSet;

use plumbing::listing_request::Turn;

use super::folding::{Focus, Folding, Helpers, Path};
use super::rows::{Content, Folder, Row};
use super::sections::nodes_of;
use super::text::heading;
use super::{Examined, Lister, VALUE_ROWS, is_worth_a_row, table};
use crate::notes::Length;
use crate::origins::reads::Execution;
use crate::origins::steps::Steps;
use crate::recorded::Recorded;

/// The main points of a listing.
pub(crate) struct Outline {
    /// The marked line of the decisive turn, or else its first line.
    pub(crate) start: Execution,
    pub(crate) is_marked: bool,
    /// The heading of that turn.
    pub(crate) heading: String,
    /// The rows that a listing shows of that turn.
    pub(crate) rows: Vec<Row>,
    /// The sentence about each value that has an origin, and the line that it is about.
    pub(crate) origins: Vec<(String, Execution)>,
    /// The turns that the report is about, and those of the origins.
    pub(crate) turns: BTreeSet<Turn>,
}

impl<'l, 'r> Lister<'l, 'r> {
    pub(crate) fn recorded(&self) -> &'l Recorded<'r> {
        self.recorded
    }

    /// Returns `None` if none of the student's code runs at the events in question.
    pub(crate) fn outline(&self) -> Option<Outline> {
        let (mut listed, others) = self.turns();
        let values = self.used(&listed).into_iter().filter(is_worth_a_row).take(VALUE_ROWS.1).filter_map(|read| {
            let subject = table::subject(&format!("`{}`", read.label), read.text, Length::Brief);
            Some((format!("{subject} {}:", read.provenance.predicate), read.provenance.target?))
        });
        let origins = Vec::from_iter(values);
        let cited = Vec::from_iter(listed.iter().chain(&others).map(|turn| turn.steps.turn()));
        listed.truncate(1);
        let Examined { part, steps, .. } = listed.pop()?;

        let rows = part.section.rows;
        let marked = part.section.mark.map(|mark| &rows[mark]);
        let start = marked.or_else(|| rows.iter().find(|row| row.place().is_some()))?;
        let (file, line) = start.place()?;
        Some(Outline {
            start: Execution { turn: steps.turn(), file, line, order: start.orders[0], at: start.at },
            is_marked: marked.is_some(),
            heading: heading(steps.sources, part.trace, &rows, &part.cause),
            turns: cited.into_iter().chain(origins.iter().map(|(_, origin)| origin.turn)).collect(),
            origins,
            rows,
        })
    }
}

/// Returns all rows of a turn, each with true if a listing shows it. For the decisive turn, those are `listed`.
pub(crate) fn all_rows(steps: &Steps<'_>, listed: Option<&[Row]>) -> Vec<(Row, bool)> {
    let nodes = nodes_of(steps, None);
    let focus = Focus::default();
    let fold = |helpers| {
        let folding = Folding { sources: steps.sources, focus: &focus, helpers, shown: Path::new() };
        Folder::fold(steps.sources, folding, Length::Brief, &nodes)
    };
    let key = |row: &Row| (row.orders[0], row.place());
    let shown = match listed {
        Some(rows) => BTreeSet::from_iter(rows.iter().map(key)),
        None => fold(Helpers::Changing).iter().map(key).collect(),
    };
    let with_flag = |row: Row| {
        let is_shown = shown.contains(&key(&row));
        (row, is_shown)
    };
    let mut rows = Vec::from_iter(fold(Helpers::All).into_iter().map(with_flag));

    // The decisive turn has further notes, such as what the report misses, and a remark about how it ends.
    for own in listed.unwrap_or_default() {
        match (&own.content, rows.iter_mut().find(|(row, _)| key(row) == key(own))) {
            (Content::Code { notes, .. }, Some((Row { content: Content::Code { notes: known, .. }, .. }, _))) => {
                known.clone_from(notes);
            }
            (Content::Panic(_), None) => rows.push((own.clone(), true)),
            _ => {}
        }
    }
    rows
}

/// Says when and where the turn of `steps` runs, and why. `rows` are all of its rows.
pub(crate) fn heading_of(recorded: &Recorded<'_>, steps: &Steps<'_>, rows: &[(Row, bool)]) -> String {
    let rows = Vec::from_iter(rows.iter().map(|(row, _)| row.clone()));
    heading(steps.sources, steps.trace, &rows, recorded.cause(steps.turn(), steps.hits[0].event))
}
