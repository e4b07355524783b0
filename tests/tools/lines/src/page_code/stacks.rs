//! Finds the call that each row runs in. A call may span many turns of its thread.

use std::collections::BTreeMap;

use probed::protocol::Hit;

use super::rows::{Listed, Rows};
use crate::origins::steps::{Spot, Steps};
use crate::probe::{Kind, Role};
use crate::source::in_same_file;

/// One execution of a function or a closure.
pub(super) struct Call<'r> {
    pub(super) name: String,
    /// The row that has made the call, if traced code on this page has.
    pub(super) caller: Option<usize>,
    /// The hit that reports the parameters.
    pub(super) parameters: Option<&'r Hit>,
    latest_row: Option<usize>,
}

#[derive(Default)]
struct Stack {
    /// The probe of each unfinished function or closure, with the position of its call.
    open: Vec<(u64, usize)>,
    /// The turn and the order of the thread's latest hit.
    waits: u32,
    order: u64,
}

#[derive(Default)]
pub(super) struct Stacks<'r> {
    pub(super) calls: Vec<Call<'r>>,
    /// For each row, the position of its call.
    pub(super) of_rows: Vec<usize>,
}

impl<'r> Stacks<'r> {
    /// The page has every hit of the run itself from the order `whole_from` on.
    pub(super) fn new(rows: &Rows<'r>, whole_from: u64) -> Self {
        let mut stacks = Self::default();
        let mut threads = BTreeMap::<_, Stack>::new();
        for listed in &rows.turns {
            let turn = listed.steps.turn();
            let stack = threads.entry((turn.copy, turn.thread)).or_default();
            // In a turn that the page lacks, the thread may have left any call.
            if turn.waits > stack.waits + 1 && (turn.copy != 0 || stack.order < whole_from) {
                stack.open.clear();
            }
            stacks.add_turn(rows, listed, stack);
        }
        stacks
    }

    fn add_turn(&mut self, rows: &Rows<'r>, listed: &Listed<'r>, stack: &mut Stack) {
        let Listed { steps, first_row, .. } = listed;
        let mut beginning = BTreeMap::<u64, Vec<usize>>::new();
        for (number, row) in (*first_row..).zip(&listed.rows) {
            beginning.entry(row.orders[0]).or_default().push(number);
        }
        self.of_rows.resize(listed.numbers().end, 0);
        for (position, hit) in steps.hits.iter().enumerate() {
            (stack.waits, stack.order) = (steps.turn().waits, hit.order);
            if position == steps.trace.hits.first.len() && steps.trace.hits.omitted > 0 {
                stack.open.clear();
            }
            if hit.is_return {
                // Calls that a caught panic has left end here too.
                stack.open.truncate(stack.open.iter().rposition(|(probe, _)| *probe == hit.probe).unwrap_or(0));
                continue;
            }
            let call = self.call_at(rows, steps, position, stack);
            let is_part = matches!(stack.open[..], [.., (_, outer), _] if outer == call);
            if steps.role(position) == Some(Role::Parameters) && !is_part {
                self.calls[call].parameters = Some(hit);
            }
            for &row in beginning.get(&hit.order).into_iter().flatten() {
                self.of_rows[row] = call;
                self.calls[call].latest_row = Some(row);
            }
        }
    }

    /// Returns the call that the hit at `position` enters or is in.
    fn call_at(&mut self, rows: &Rows<'r>, steps: &Steps<'r>, position: usize, stack: &mut Stack) -> usize {
        let probe = steps.hits[position].probe;
        let callable = if steps.enters(position) { probe } else { in_same_file(probe, steps.probe(position).callable) };
        if !steps.enters(position) {
            let known = stack.open.iter().rposition(|(probe, _)| *probe == callable);
            stack.open.truncate(known.map_or(0, |known| known + 1));
            if let Some((_, call)) = stack.open.last() {
                return *call;
            }
        }
        let own = steps.sources.probe(callable);
        let call = match (&own.kind, stack.open.last()) {
            // A closure that its own function calls, as through an iterator, is a part of that function.
            (Kind::Closure { caller, .. }, Some(&(outer, call))) if outer == in_same_file(probe, *caller) => call,
            (kind, outer) => {
                let statement = steps.calling_statement(position);
                let caller = statement.and_then(|(statement, _)| rows.of_spot(steps, Spot::of(statement)));
                let caller = caller.or_else(|| self.calls[outer?.1].latest_row);
                let name = match (kind, &steps.sources.probe(in_same_file(probe, own.function)).kind) {
                    (Kind::Function { name, .. }, _) => name.clone(),
                    (_, Kind::Function { name, .. }) => format!("closure in {name}"),
                    _ => "closure".to_owned(),
                };
                self.calls.push(Call { name, caller, parameters: None, latest_row: None });
                self.calls.len() - 1
            }
        };
        stack.open.push((callable, call));
        call
    }
}
