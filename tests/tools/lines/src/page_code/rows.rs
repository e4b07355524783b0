//! Numbers the rows of all turns on the page, and finds the row that belongs to a hit or to an event.

use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use crate::listing::outline::{Outline, all_rows};
use crate::listing::rows::Row;
use crate::origins::reads::Execution;
use crate::origins::steps::{Spot, Steps};
use crate::recorded::Recorded;

/// A turn with its rows. It has none if it only returns from a function.
pub(super) struct Listed<'r> {
    pub(super) steps: Rc<Steps<'r>>,
    pub(super) rows: Vec<Row>,
    /// The number of its first row.
    pub(super) first_row: usize,
}

pub(super) struct Rows<'r> {
    /// The turns, in the order in which they begin.
    pub(super) turns: Vec<Listed<'r>>,
    /// The number of the row of each hit.
    numbers: BTreeMap<Execution, usize>,
}

impl<'r> Rows<'r> {
    pub(super) fn new(recorded: &Recorded<'r>, outline: Option<&Outline>) -> Self {
        let mut traces = Vec::from_iter(&recorded.recording.traces);
        traces.sort_by_key(|trace| trace.hits.first[0].order);
        let mut all = Self { turns: Vec::new(), numbers: BTreeMap::new() };
        let mut first_row = 0;
        for trace in traces {
            let (turn, steps) = (trace.turn, recorded.steps(trace));
            let decisive = outline.filter(|outline| outline.start.turn == turn);
            let rows = all_rows(&steps, decisive.map_or(&[], |outline| &outline.rows));
            for (number, row) in (first_row..).zip(&rows) {
                let (file, line) = row.place().unwrap_or_default();
                let execution = |order| Execution { turn, file, line, order, at: Duration::ZERO };
                all.numbers.extend(row.orders.iter().map(|order| (execution(*order), number)));
            }
            let count = rows.len();
            all.turns.push(Listed { steps, rows, first_row });
            first_row += count;
        }
        all
    }

    /// Returns the row of `execution`. Some hits, as in a closure of one line, belong to the latest row of their line.
    pub(super) fn of(&self, execution: Execution) -> Option<usize> {
        let earliest = Execution { order: 0, at: Duration::ZERO, ..execution };
        self.numbers.range(earliest..=execution).next_back().map(|(_, row)| *row)
    }

    pub(super) fn of_spot(&self, steps: &Steps<'_>, spot: Spot) -> Option<usize> {
        self.of(Execution::of(steps, spot))
    }

    /// Returns the row of `listed` that is running at `event`.
    pub(super) fn at(&self, listed: &Listed<'_>, event: u64) -> usize {
        let statement = listed.steps.statement_before(event);
        statement.and_then(|(hit, _)| self.of_spot(&listed.steps, Spot::of(hit))).unwrap_or(listed.first_row)
    }
}

impl Listed<'_> {
    pub(super) fn numbers(&self) -> Range<usize> {
        self.first_row..self.first_row + self.rows.len()
    }

    /// Refers to `row`. The turn's own rows count from -1 downward, so that equal turns have equal data.
    pub(super) fn link(&self, row: usize) -> i64 {
        if self.numbers().contains(&row) { self.first_row as i64 - row as i64 - 1 } else { row as i64 }
    }
}
