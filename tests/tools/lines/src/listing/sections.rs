//! Builds the rows of a turn, and fits them into their room.

use std::collections::BTreeSet;

use plumbing::listing_request::Relevance;

use super::decisive::{Candidate, Decision};
use super::folding::{Focus, Folding, Helpers, Path};
use super::passing;
use super::rows::{Content, Folder, Row};
use super::tree::{self, Node};
use crate::notes::Length;
use crate::origins::steps::{Spot, Steps};
use crate::probe::Kind;
use crate::source::{Sources, file_number};

/// A turn with more rows than these folds the helpers that change nothing, and then those that decide nothing.
const FOLDING: [(usize, Helpers); 2] = [(14, Helpers::Changing), (19, Helpers::Deciding)];
/// The rows that fit on one screen together with the tables.
pub(super) const SCREEN_ROWS: usize = 22;
/// The most rows of one turn. A longer turn loses the rows that are furthest from its mark.
const ROWS_MAX: usize = 40;
const VERBOSE_ROWS_MAX: usize = 1000;

/// The rows of a turn, or some of them.
pub(crate) struct Section {
    pub(crate) rows: Vec<Row>,
    /// The position of the row that gets the mark.
    pub(crate) mark: Option<usize>,
    /// True if some lines are left out.
    pub(crate) is_folded: bool,
}

impl Section {
    /// Lists the turn of `candidate`, whose decision depends on the `deciding` hits. A `panic` has the lines of its stack.
    pub(super) fn of_turn(
        candidate: &Candidate<'_>,
        (steps, deciding): (&Steps<'_>, &[Spot]),
        decision: &Decision,
        panic: Option<&[String]>,
        length: Length,
    ) -> Self {
        let order_of = |hit: usize| steps.hits[hit].order;
        let essential = decision.mark.iter().map(|(hit, _)| hit).chain(&decision.iterations).copied();
        let focus = Focus {
            events: candidate.events.clone(),
            share: candidate.share.clone(),
            essential: essential.map(order_of).collect(),
            deciding: deciding.iter().map(|spot| order_of(spot.hit)).collect(),
        };
        let nodes = nodes_of(steps, decision.end);
        let fold = |helpers, cut: Option<u64>| {
            let folding = Folding { sources: steps.sources, focus: &focus, helpers, shown: Path::new() };
            let rows = Folder::fold(steps.sources, folding, length, &nodes);
            let mut section = Self { rows, mark: None, is_folded: false };
            if let Some(stack) = panic {
                section.drop_unreached(steps, stack);
            }
            let is_marked = |row: &Row| decision.mark.is_some_and(|(hit, line)| has(row, order_of(hit), line));
            let last = section.rows.last().map(|row| row.orders[0]);
            let is_routine = |row: &Row| {
                matches!(row.content, Content::Code { is_routine: true, .. }) && Some(row.orders[0]) != last
            };
            section.rows.retain(|row| helpers == Helpers::All || !is_routine(row) || is_marked(row));
            // A thread that finds its next message waiting handles several inputs in one turn.
            let event_of = |order: &u64| steps.position_of(*order).map(|hit| steps.hits[hit].event);
            let is_in_share =
                |row: &Row| row.orders.iter().filter_map(event_of).any(|it| candidate.share.contains(&it));
            let is_kept = |row: &Row| is_in_share(row) || is_marked(row);
            section
                .rows
                .retain(|row| helpers == Helpers::All || candidate.relevance < Relevance::Marked || is_kept(row));
            if helpers != Helpers::All {
                passing::remove(&mut section.rows, steps, is_marked);
            }
            section.mark = section.rows.iter().position(is_marked);
            if let Some((cut, mark)) = cut.zip(section.mark).filter(|_| helpers != Helpers::All) {
                section.rows.extract_if(mark + 1.., |row| row.orders[0] >= cut).count();
            }
            section
        };

        let mut helpers = if length == Length::Whole { Helpers::All } else { Helpers::Computing };
        let mut section = fold(helpers, decision.cut);
        for (rows_max, fewer) in FOLDING {
            if length != Length::Whole && section.rows.len() > rows_max {
                helpers = fewer;
                section = fold(helpers, decision.cut);
            }
        }
        // A reader who follows a value may be looking for a line that is missing after it.
        let uncut = decision.is_asked_for.then(|| fold(helpers, None));
        section = uncut.filter(|uncut| uncut.rows.len() <= SCREEN_ROWS).unwrap_or(section);
        section.unindent();
        let shown = BTreeSet::from_iter(section.rows.iter().flat_map(|row| &row.orders));
        let is_hidden = |hit: usize| steps.is_step(hit) && !shown.contains(&order_of(hit));
        section.is_folded = length != Length::Whole && (0..steps.hits.len()).any(is_hidden);
        section.shorten(if length == Length::Whole { VERBOSE_ROWS_MAX } else { ROWS_MAX });
        section
    }

    /// Returns true if a row shows `place`.
    pub(super) fn shows(&self, sources: &Sources, place: &str) -> bool {
        sources.locate(place).is_some_and(|place| self.rows.iter().any(|row| row.place() == Some(place)))
    }

    /// Adds a row with `content` after the others.
    pub(super) fn add(&mut self, content: Content) {
        let last = self.rows.last().map(|last| Row { depth: 0, nesting: 0, content, ..last.clone() });
        self.rows.extend(last);
    }

    pub(super) fn add_remark(&mut self, remark: String) {
        self.add(Content::Remark(remark));
    }

    /// Removes the lines of unfinished statements that come after the last one known to have been reached.
    fn drop_unreached(&mut self, steps: &Steps<'_>, stack: &[String]) {
        let stack = Vec::from_iter(stack.iter().filter_map(|place| steps.sources.locate(place)));
        for statement in (0..steps.hits.len()).filter(|hit| steps.is_unfinished_statement(*hit)) {
            let Kind::Step { lines, .. } = &steps.probe(statement).kind else { continue };
            let file = file_number(steps.hits[statement].probe);
            let in_stack =
                stack.iter().filter(|(own, line)| *own == file && lines.contains(line)).map(|(_, line)| *line);
            let inside = (statement..steps.hits.len()).filter(|hit| steps.call_of(*hit) == steps.call_of(statement));
            let reached = in_stack.chain(inside.map(|hit| steps.probe(hit).line)).max().unwrap_or(0);
            let order = steps.hits[statement].order;
            self.rows.retain(|row| row.orders[0] != order || row.place().is_none_or(|(_, line)| line <= reached));
        }
    }

    /// Removes the indentation that all outermost rows share.
    fn unindent(&mut self) {
        let depth = self.rows.iter().map(|row| row.depth).min().unwrap_or(0);
        self.rows.iter_mut().for_each(|row| row.depth -= depth);
        let shared = self.rows.iter().filter(|row| row.depth == 0).map(|row| row.nesting).min().unwrap_or(0);
        self.rows.iter_mut().filter(|row| row.depth == 0).for_each(|row| row.nesting -= shared);
    }

    fn shorten(&mut self, most: usize) {
        if self.rows.len() <= most {
            return;
        }
        // The start tells why the turn runs, and the rows before the mark lead to it.
        let head = most / 3;
        let tail_end = self.mark.map_or(self.rows.len(), |mark| (mark + most / 6).clamp(most, self.rows.len()));
        for range in [tail_end..self.rows.len(), head..tail_end - (most - head)] {
            if range.len() > 1 {
                let content = Content::Remark(format!("{} lines are left out", range.len()));
                let remark = Row { content, ..self.rows[range.start].clone() };
                self.mark = self.mark.map(|mark| if mark >= range.end { mark + 1 - range.len() } else { mark });
                self.rows.splice(range, [remark]);
            }
        }
    }
}

pub(super) fn nodes_of<'r>(steps: &Steps<'r>, end: Option<usize>) -> Vec<Node<'r>> {
    let hits = &steps.trace.hits;
    tree::of(
        steps.sources,
        &steps.hits[..end.unwrap_or(steps.hits.len())],
        (hits.omitted > 0).then_some(hits.first.len()),
    )
}

fn has(row: &Row, order: u64, line: usize) -> bool {
    row.place().is_some_and(|(_, own)| own == line) && row.orders.contains(&order)
}
