//! Removes the rows that only pass control or a value on, such as those of an event loop's dispatcher.

use super::rows::{Content, Row};
use super::tree::changes_state;
use crate::origins::steps::Steps;
use crate::probe::{Kind, Role};

/// The statements that the row of their condition can state, each with the word for it.
const JUMPS: [(&str, &str); 3] = [("return;", "returns"), ("continue;", "continues"), ("break;", "breaks")];

/// Removes such `rows` of the turn of `steps`, unless they are `marked`.
pub(super) fn remove(rows: &mut Vec<Row>, steps: &Steps<'_>, marked: impl Fn(&Row) -> bool) {
    // The heading already names the input, so the rows can begin with the last call that only hands it over.
    let calls_next = |row: usize| rows.get(row + 1).is_some_and(|next| next.depth > rows[row].depth);
    let hands_over = |row: &usize| !marked(&rows[*row]) && only_uses_variables(&rows[*row], steps, calls_next(*row));
    let start = (0..rows.len()).take_while(hands_over).filter(|row| calls_next(*row)).last().unwrap_or(0);
    rows.drain(..start);

    // What that dispatcher does after every input is of no interest, unless it has an effect.
    let level = |row: &Row| (row.depth, row.nesting);
    if let Some(end) = rows.iter().position(|row| start > 0 && level(row) < level(&rows[0])) {
        let is_idle = |row: &Row| row.depth >= rows[0].depth && !marked(row) && !has_effect(row, steps);
        if rows[end..].iter().all(is_idle) {
            rows.truncate(end);
        }
    }

    // The caller's row says what a function has answered.
    let code_of = |row: &Row| row.place().and_then(|(file, line)| steps.sources.0[file].line(line));
    rows.retain(|row| row.depth == 0 || marked(row) || !matches!(code_of(row), Some("true" | "false")));

    rows.dedup_by(|jump, condition| {
        let word = JUMPS.iter().find(|(statement, _)| code_of(jump) == Some(statement));
        let is_its_branch = jump.depth == condition.depth && jump.nesting > condition.nesting && !marked(jump);
        let (Some((_, word)), Content::Code { notes, .. }, true) = (word, &mut condition.content, is_its_branch) else {
            return false;
        };
        notes.add_remark((*word).to_owned());
        true
    });
}

/// Returns true if `row` reads no field, changes nothing, and tests nothing but the result of a call that `is_shown`.
fn only_uses_variables(row: &Row, steps: &Steps<'_>, is_shown: bool) -> bool {
    let mut hits = row.orders.iter().filter_map(|order| steps.position_of(*order));
    hits.all(|hit| match &steps.probe(hit).kind {
        Kind::Values { role: Role::Inputs, values } => values.iter().all(|value| value.place.fields.is_empty()),
        Kind::Values { role: Role::State | Role::Variable | Role::Literal, .. } | Kind::Comparison { .. } => false,
        Kind::Condition { .. } => is_shown,
        _ => true,
    })
}

fn has_effect(row: &Row, steps: &Steps<'_>) -> bool {
    let mut hits = row.orders.iter().filter_map(|order| steps.position_of(*order));
    let is_before_event = |hit: usize| steps.hits.get(hit + 1).is_some_and(|next| next.event != steps.hits[hit].event);
    hits.any(|hit| changes_state(steps.sources, steps.hits[hit]) || is_before_event(hit))
}
