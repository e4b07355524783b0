//! Lists the main lines of a failure's other turns. They are needed if no line is known to decide, if no value leads to
//! another turn, and if clients have got wrong results, which only several turns explain together.

use std::collections::BTreeSet;

use plumbing::listing_request::Relevance;

use super::Examined;
use super::decisive::changes_of;
use super::folding::Path;
use super::rows::Row;
use super::sections::Section;
use super::text::{Part, Printer};
use crate::origins::steps::{Spot, Steps};
use crate::probe::Kind;
use crate::source::{Sources, file_number};

/// The most rows of one turn.
const ROWS_MAX: usize = 10;

/// Returns excerpts of `turns` that take at most `room` lines. Each has the effect of its turn, and other lines only if no
/// earlier excerpt has them, nor one of the parts that are `listed`. The first of those is the decisive turn.
pub(super) fn of<'r>(
    printer: &Printer<'_, 'r>,
    listed: &[&Part<'r>],
    turns: impl Iterator<Item = Examined<'r>>,
    mut room: usize,
) -> Vec<Part<'r>> {
    let own_crate = printer.recorded.sources.file_of(listed[0].trace.hits.first[0].probe).crate_folder();
    let mut shown = Path::from_iter(listed.iter().flat_map(|part| lines_in(printer.recorded.sources, part)));
    let mut excerpts = Vec::new();
    let new_lines = |turn: &Examined<'r>, shown: &BTreeSet<_>| {
        let Examined { steps, slice, own_work, .. } = turn;
        let statements = (0..steps.hits.len()).rev().filter(|hit| matches!(steps.probe(*hit).kind, Kind::Step { .. }));
        let mut spots = slice.nearest_lines(steps);
        spots.extend(statements.map(Spot::of));
        spots.retain(|spot| own_work[spot.hit] && steps.crate_of(spot.hit) == own_crate);
        spots.retain(|spot| !shown.contains(&line_of(steps, *spot)));
        spots
    };
    // A turn that only takes another branch of the same code says less than one with code of its own.
    let mut turns = Vec::from_iter(turns.map(|turn| (effect_of(&turn, own_crate), turn)));
    turns.sort_by_cached_key(|(effect, turn)| {
        let lines = BTreeSet::from_iter(new_lines(turn, &shown).into_iter().map(|spot| line_of(&turn.steps, spot)));
        (effect.is_empty(), effect.is_empty() && lines.len() < ROWS_MAX / 2)
    });
    for (effect, turn) in turns {
        let spots = new_lines(&turn, &shown);
        let Examined { part, steps, .. } = turn;
        if effect.is_empty() && spots.is_empty() {
            continue;
        }
        let excerpt = Part { section: Section::of_spots(&steps, &effect, &spots, ROWS_MAX, printer.length), ..part };
        let lines = printer.merged(std::slice::from_ref(&excerpt)).lines().count();
        if (1..=room).contains(&lines) {
            room -= lines;
            shown.extend(lines_in(printer.recorded.sources, &excerpt));
            excerpts.push(excerpt);
        }
    }
    excerpts.sort_by_key(|excerpt| excerpt.section.rows[0].orders[0]);
    excerpts
}

/// Returns the last change of a turn that the story cites, and the condition that has led to it. If the same lines run
/// twice, the second time may be the fault.
fn effect_of(turn: &Examined<'_>, own_crate: Option<&str>) -> Vec<Spot> {
    let Examined { steps, own_work, relevance, .. } = turn;
    let is_own = |hit: &usize| steps.crate_of(*hit) == own_crate;
    let change = changes_of(steps, own_work).rfind(is_own).filter(|_| *relevance >= Relevance::Cited);
    let condition = change.and_then(|change| {
        let (condition, _) = *steps.conditions_before(change).first()?;
        (steps.call_of(condition) == steps.call_of(change)).then_some(condition)
    });
    change.into_iter().chain(condition).map(Spot::of).collect()
}

/// Returns the lines that `part` shows. A condition counts once for each of its results.
fn lines_in(sources: &Sources, part: &Part<'_>) -> Path {
    let rows = &part.section.rows;
    let orders = BTreeSet::from_iter(rows.iter().flat_map(|row| &row.orders));
    let hits = part.trace.hits.iter().filter(|hit| orders.contains(&hit.order));
    let results = hits.map(|hit| (file_number(hit.probe), sources.probe(hit.probe).line, hit.holds));
    rows.iter().filter_map(Row::place).map(|(file, line)| (file, line, None)).chain(results).collect()
}

fn line_of(steps: &Steps<'_>, spot: Spot) -> (usize, usize, Option<bool>) {
    let hit = steps.hits[spot.hit];
    (file_number(hit.probe), steps.line(spot), hit.holds)
}
