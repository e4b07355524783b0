//! Gives the run page what a listing would show: its decisive line and its origins, and the rows of any turn.

use std::collections::BTreeSet;

use plumbing::listing_request::Turn;

use super::folding::{Focus, Folding, Helpers, Path};
use super::rows::{Content, Folder, Row};
use super::sections::nodes_of;
use super::text::heading;
use super::{Examined, Lister, decisive};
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
        let candidates = decisive::candidates(self.recorded, self.choice);
        let decisive = self.examined(&candidates).next()?;
        let origins = self.origins(&decisive);
        let Examined { part, steps, .. } = decisive;
        let origins = Vec::from_iter(origins.iter().flat_map(|origin| {
            origin.sentences().map(|(sentence, target)| (sentence, Execution::of(&origin.steps, target)))
        }));

        let rows = part.section.rows;
        let marked = part.section.mark.map(|mark| &rows[mark]);
        let start = marked.or_else(|| rows.iter().find(|row| row.place().is_some()))?;
        let (file, line) = start.place()?;
        let cited = candidates.iter().map(|candidate| candidate.trace.turn);
        Some(Outline {
            start: Execution { turn: steps.turn(), file, line, order: start.orders[0] },
            is_marked: marked.is_some(),
            heading: heading(part.trace, steps.hits[0].at, &part.cause),
            turns: cited.chain(origins.iter().map(|(_, origin)| origin.turn)).collect(),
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
        Folder::fold(steps.sources, folding, Length::Brief, &nodes).rows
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

/// Says when and where the turn of `steps` runs, and why.
pub(crate) fn heading_of(recorded: &Recorded<'_>, steps: &Steps<'_>) -> String {
    let first = steps.hits[0];
    heading(steps.trace, first.at, recorded.cause(steps.turn(), first.event))
}
