//! Decides which turns are shown in full. The most important ones come first, until the listing fills a tall window.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::paths::Path;
use super::rows::{Content, Folder, Row, Shown};
use super::tree;
use crate::notes::Length;
use crate::protocol::Trace;
use crate::request::{Choice, Relevance};
use crate::source::Sources;

/// A turn is shortened or left out if the listing would otherwise have more lines than this.
const LINES_MAX: usize = 66;
/// The same for a cited turn with lines that no other turn shows.
const CITED_LINES_MAX: usize = 100;
/// The most rows of one turn. A longer turn loses its middle.
const ROWS_MAX: usize = 120;
const VERBOSE_ROWS_MAX: usize = 1000;

#[derive(Default)]
pub(super) struct Listing<'s> {
    pub(super) sections: Vec<Section<'s>>,
    pub(super) shown: Shown<'s>,
    /// The number of related turns that are left out.
    pub(super) omitted: usize,
    /// True for the turns of a call, which are all shown.
    is_of_call: bool,
    /// The lines that have a row.
    places: BTreeSet<(&'s str, usize)>,
}

/// A turn with its rows, of which there is at least one.
pub(super) struct Section<'s> {
    pub(super) trace: &'s Trace,
    pub(super) cause: &'s str,
    pub(super) is_marked: bool,
    pub(super) rows: Vec<Row<'s>>,
}

struct Candidate<'s> {
    trace: &'s Trace,
    relevance: Relevance,
    cause: &'s str,
    /// The events for which the turn is chosen.
    events: Vec<u64>,
}

impl<'s> Listing<'s> {
    pub(super) fn of(sources: &'s Sources, choice: &'s Choice, traces: &'s [Trace], length: Length) -> Self {
        let mut listing = Self { is_of_call: !choice.is_of_failure, ..Self::default() };
        let mut candidates = candidates(sources, choice, traces);
        // The first round takes the turns that have new lines. The others differ only in their values.
        candidates.retain(|candidate| !listing.add(sources, candidate, length, true));
        for candidate in &candidates {
            listing.add(sources, candidate, length, false);
        }
        listing
    }

    /// Adds a turn, or counts it as omitted. Returns false instead if it `needs_new_line` and has none.
    fn add(&mut self, sources: &'s Sources, candidate: &Candidate<'s>, length: Length, needs_new_line: bool) -> bool {
        let Candidate { trace, relevance, cause, ref events } = *candidate;
        let mut shown = self.shown.clone();
        let folder =
            Folder { sources, relevance, events, length, shown: &mut shown, in_turn: Path::new(), rows: Vec::new() };
        let mut rows = folder.fold(&tree::of(sources, trace));
        let Some(&Row { order, at, .. }) = rows.first() else { return true };

        let is_essential = length == Length::Whole || relevance == Relevance::Marked || self.is_of_call;
        let has_new_line = rows.iter().filter_map(Row::place).any(|place| !self.places.contains(&place));
        if needs_new_line && !has_new_line && !is_essential {
            return false;
        }
        let most = match (relevance, has_new_line) {
            _ if is_essential => usize::MAX,
            (Relevance::Idle | Relevance::Related, false) => 0,
            (Relevance::Cited, true) => CITED_LINES_MAX,
            _ => LINES_MAX,
        };
        let used: usize = self.sections.iter().map(|section| section.rows.len() + 1).sum();
        let count = rows.len();
        if !is_essential && used + count >= LINES_MAX {
            rows = self.without_known_lines(rows);
        }
        shorten(&mut rows, if length == Length::Whole { VERBOSE_ROWS_MAX } else { ROWS_MAX });
        if used + rows.len() < most || relevance == Relevance::Cited && count == 1 {
            self.shown = shown;
        } else if relevance == Relevance::Cited {
            rows = vec![Row { order, at, depth: 0, nesting: 0, content: Content::Lines(count) }];
        } else {
            self.omitted += 1;
            return true;
        }
        self.places.extend(rows.iter().filter_map(Row::place));
        self.sections.push(Section { trace, cause, is_marked: relevance == Relevance::Marked, rows });
        true
    }

    /// Folds the rows whose lines already have a row, in this turn or in another, unless they enclose a new line.
    fn without_known_lines(&self, rows: Vec<Row<'s>>) -> Vec<Row<'s>> {
        let mut places = self.places.clone();
        let mut is_kept = Vec::from_iter(rows.iter().map(|row| row.place().is_some_and(|place| places.insert(place))));
        let mut inner = (0, 0);
        for (row, is_kept) in rows.iter().zip(&mut is_kept).rev() {
            *is_kept |= (row.depth, row.nesting) < inner;
            if *is_kept {
                inner = (row.depth, row.nesting);
            }
        }

        let mut kept: Vec<Row<'s>> = Vec::new();
        let mut follows_folded = false;
        for (row, is_kept) in rows.into_iter().zip(is_kept) {
            match kept.last_mut().filter(|_| !is_kept && follows_folded) {
                Some(last) => {
                    last.content = Content::Lines(if let Content::Lines(count) = last.content { count + 1 } else { 2 });
                    (last.depth, last.nesting) = (last.depth, last.nesting).min((row.depth, row.nesting));
                }
                None => kept.push(row),
            }
            follows_folded = !is_kept;
        }
        kept
    }
}

/// Returns the turns in descending order of importance.
fn candidates<'s>(sources: &Sources, choice: &'s Choice, traces: &'s [Trace]) -> Vec<Candidate<'s>> {
    let end = |trace: &Trace| trace.last.back().or(trace.first.last()).map_or(0, |hit| hit.order);
    let of_run = traces.iter().filter(|trace| !trace.is_of_copy).filter_map(|trace| {
        let chosen = choice.turns.iter().filter(|chosen| chosen.turn == trace.turn);
        let main = chosen.clone().min_by_key(|chosen| Reverse(chosen.relevance))?;
        let events = chosen.map(|chosen| chosen.event).collect();
        Some(Candidate { trace, relevance: main.relevance, cause: &main.cause, events })
    });
    let mut all = Vec::from_iter(of_run);

    // Of a server that was started from a copy, only the constructor and the thread that ran last matter.
    let mut copies = traces.iter().filter(|trace| trace.is_of_copy);
    let constructor = copies.next().map(|trace| (trace, Relevance::Marked));
    let latest = copies.max_by_key(|trace| end(trace)).map(|trace| (trace, Relevance::Cited));
    let cause = "runs when the test starts it from a copy of the disk";
    let of_copy = constructor.into_iter().chain(latest);
    all.extend(of_copy.map(|(trace, relevance)| Candidate { trace, relevance, cause, events: Vec::new() }));

    // A cause is more likely just before the marked turn than long before it, or after it.
    let marked = all.iter().find(|candidate| candidate.relevance == Relevance::Marked);
    let pivot = marked.map_or(u64::MAX, |marked| end(marked.trace));
    let crate_of = |trace: &Trace| sources.file_of(trace.first.first()?.probe).crate_folder();
    let tested_crate = marked.and_then(|marked| crate_of(marked.trace)).or(choice.tested_crate.as_deref());
    let is_in_lower_layer =
        |it: &Candidate<'_>| it.relevance != Relevance::Marked && crate_of(it.trace) != tested_crate;
    all.sort_by_key(|it| {
        (is_in_lower_layer(it), Reverse(it.relevance), end(it.trace) > pivot, end(it.trace).abs_diff(pivot))
    });
    all.iter_mut()
        .filter(|it| is_in_lower_layer(it))
        .for_each(|it| it.relevance = it.relevance.min(Relevance::Related));
    // Even without a mark, the most important turn is shown in detail.
    if let Some(first) = all.first_mut().filter(|_| choice.is_of_failure) {
        first.relevance = Relevance::Marked;
    }
    all
}

fn shorten(rows: &mut Vec<Row<'_>>, most: usize) {
    if rows.len() > most {
        let omitted = rows.drain(most / 2 + 1..rows.len() - most / 2).count() + 1;
        rows[most / 2].content = Content::Remark(format!("{omitted} lines are left out"));
    }
}
