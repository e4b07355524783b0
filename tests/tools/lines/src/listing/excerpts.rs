//! Lists the main lines of a failure's other turns. They are needed if the report marks no turn, and if clients have got
//! wrong results, which only several turns explain together.

use std::collections::BTreeSet;

use super::Examined;
use super::rows::Row;
use super::sections::Section;
use super::text::{Part, Printer};
use crate::origins::steps::{Spot, Steps};
use crate::probe::Kind;
use crate::source::file_number;

/// The most rows of one turn.
const ROWS_MAX: usize = 10;

/// Returns excerpts of `turns` that take at most `room` lines. Each has only lines that no earlier one has, nor `decisive`.
pub(super) fn of<'r>(
    printer: &Printer<'_, 'r>,
    decisive: &Part<'r>,
    turns: impl Iterator<Item = Examined<'r>>,
    mut room: usize,
) -> Vec<Part<'r>> {
    let own_crate = printer.recorded.sources.file_of(decisive.trace.hits.first[0].probe).crate_folder();
    let mut shown = BTreeSet::from_iter(decisive.section.rows.iter().filter_map(Row::place));
    let mut excerpts = Vec::new();
    let new_lines = |turn: &Examined<'r>, shown: &BTreeSet<_>| {
        let Examined { steps, slice, own_work, .. } = turn;
        let statements = (0..steps.hits.len()).rev().filter(|hit| matches!(steps.probe(*hit).kind, Kind::Step { .. }));
        let mut spots = slice.nearest_lines(steps);
        spots.extend(statements.map(Spot::of));
        spots.retain(|spot| own_work[spot.hit] && steps.crate_of(spot.hit) == own_crate);
        spots.retain(|spot| !shown.contains(&place_of(steps, *spot)));
        spots
    };
    // A turn that only takes another branch of the same code says less than one with code of its own.
    let mut turns = Vec::from_iter(turns);
    turns.sort_by_cached_key(|turn| {
        let lines = BTreeSet::from_iter(new_lines(turn, &shown).into_iter().map(|spot| place_of(&turn.steps, spot)));
        lines.len() < ROWS_MAX / 2
    });
    for turn in turns {
        let spots = new_lines(&turn, &shown);
        let Examined { part, steps, .. } = turn;
        if spots.is_empty() {
            continue;
        }
        let excerpt = Part { section: Section::of_spots(&steps, &[], &spots, ROWS_MAX, printer.length), ..part };
        let lines = printer.merged(std::slice::from_ref(&excerpt)).lines().count();
        if (1..=room).contains(&lines) {
            room -= lines;
            shown.extend(excerpt.section.rows.iter().filter_map(Row::place));
            excerpts.push(excerpt);
        }
    }
    excerpts.sort_by_key(|excerpt| excerpt.section.rows[0].orders[0]);
    excerpts
}

fn place_of(steps: &Steps<'_>, spot: Spot) -> (usize, usize) {
    (file_number(steps.hits[spot.hit].probe), steps.line(spot))
}
