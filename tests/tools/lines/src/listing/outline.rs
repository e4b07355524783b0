//! Gives the run page what a listing would show: its decisive line and its origins, and the rows of any turn.

use std::collections::BTreeSet;

use plumbing::listing_request::Turn;

use super::folding::{Focus, Folding, Helpers, Path};
use super::rows::{Content, Folder, GAP, Row};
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
    /// The rows that a listing shows of that turn.
    pub(crate) rows: Vec<Row>,
    /// The sentence about each value that has an origin, and the line that it is about.
    pub(crate) origins: Vec<(String, Execution)>,
    /// The turns that the report is about, and those of the origins.
    pub(crate) turns: BTreeSet<Turn>,
}

impl Lister<'_, '_> {
    /// Returns `None` if none of the student's code runs at the events in question.
    pub(crate) fn outline(&self) -> Option<Outline> {
        let (mut listed, others) = self.turns();
        let cited = Vec::from_iter(listed.iter().chain(&others).map(|turn| turn.steps.turn()));
        // The page calls these the reaction's values, but a listing may add a turn of another reaction.
        let decisive = listed.first()?.steps.turn();
        let reaction = Vec::from_iter(self.choice.reaction.iter().map(|moment| moment.turn).chain([decisive]));
        listed.retain(|turn| reaction.contains(&turn.steps.turn()));
        let values = self.used(&listed).into_iter().filter(is_worth_a_row).take(VALUE_ROWS.1).filter_map(|read| {
            let subject = table::subject(&format!("`{}`", read.label), read.text, Length::Brief);
            Some((format!("{subject} {}:", read.provenance.predicate), read.provenance.target?))
        });
        let origins = Vec::from_iter(values);
        listed.truncate(1);
        let Examined { section, steps, .. } = listed.pop()?;

        let rows = section.rows;
        let marked = section.mark.map(|mark| &rows[mark]);
        let start = marked.or_else(|| rows.iter().find(|row| row.place().is_some()))?;
        let (file, line) = start.place()?;
        Some(Outline {
            start: Execution { turn: steps.turn(), file, line, order: start.orders[0], at: start.at },
            is_marked: marked.is_some(),
            turns: cited.into_iter().chain(origins.iter().map(|(_, origin)| origin.turn)).collect(),
            origins,
            rows,
        })
    }
}

/// Returns a row for each line that a turn executes. A listing shows the rows `listed` of the decisive turn.
pub(crate) fn all_rows(steps: &Steps<'_>, listed: &[Row]) -> Vec<Row> {
    let focus = Focus::default();
    let folding = Folding { sources: steps.sources, focus: &focus, helpers: Helpers::All, shown: Path::new() };
    let mut rows = Folder::fold(steps.sources, folding, Length::Brief, &nodes_of(steps, None));
    rows.retain(|row| row.place().is_some());

    // The decisive turn has further notes, such as what the report misses, and a remark about how it ends.
    for own in listed {
        let is_same = |row: &&mut Row| (row.orders[0], row.place()) == (own.orders[0], own.place());
        match &own.content {
            Content::Code { .. } if let Some(row) = rows.iter_mut().find(is_same) => row.content = own.content.clone(),
            Content::Panic(_) => add_remark(rows.last_mut(), own.content.remark()),
            _ => {}
        }
    }
    let after_gap = steps.trace.hits.last.front().filter(|_| steps.trace.hits.omitted > 0);
    let before_gap = after_gap.and_then(|next| rows.iter_mut().rfind(|row| row.orders[0] < next.order));
    add_remark(before_gap, Some(GAP.to_owned()));
    rows
}

fn add_remark(row: Option<&mut Row>, remark: Option<String>) {
    if let Some((Row { content: Content::Code { notes, .. }, .. }, remark)) = row.zip(remark) {
        notes.add_remark(remark);
    }
}

/// Says when and where some `rows` of the turn of `steps` run, and why it runs at `event`.
pub(crate) fn heading_of(recorded: &Recorded<'_>, steps: &Steps<'_>, rows: &[Row], event: u64) -> String {
    heading(steps, rows, recorded.cause(steps.turn(), event))
}
