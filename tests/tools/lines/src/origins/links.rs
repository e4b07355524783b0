//! Finds what a value of a turn depends on directly, and follows those links through the turn.

use std::collections::BTreeSet;

use probed::protocol::{Part, Writer};

use super::steps::{SEARCHED_MAX, Spot, Steps};
use crate::forms::{Binding, Code, Form, Member, encloses};
use crate::probe::{Kind, Named, Role};
use crate::source::file_number;

/// The most values that one walk through a turn visits.
const VISITS_MAX: usize = 2_000;

impl Steps<'_> {
    /// Returns `roots` with all that they depend on, the most direct inputs first, and among those the latest. A value is
    /// followed only if `is_followed`.
    pub(crate) fn walk(&self, roots: &[Spot], mut is_followed: impl FnMut(Spot) -> bool) -> Vec<Spot> {
        let mut known = BTreeSet::from_iter(roots.iter().copied());
        let mut visited = Vec::from_iter(known.iter().rev().copied());
        let mut next = 0;
        while let Some(&spot) = visited.get(next).filter(|_| next < VISITS_MAX) {
            next += 1;
            if is_followed(spot) {
                visited.extend(self.inputs_of(spot).into_iter().filter(|input| known.insert(*input)));
            }
        }
        visited
    }

    /// Returns the values and conditions in this turn that the value, the condition or the statement at `spot` depends on.
    fn inputs_of(&self, spot: Spot) -> Vec<Spot> {
        match self.role(spot.hit) {
            Some(Role::Inputs) => Vec::from_iter(match self.writer(spot) {
                Writer::Known { last, since } => self.spot_of(since).or(self.spot_of(last)),
                writer => writer.point().and_then(|write| self.spot_of(write)),
            }),
            Some(Role::Parameters) => {
                let Some((statement, entry)) = self.calling_statement(spot.hit) else { return Vec::new() };
                let argument = self.variable(spot).zip(self.call_behind(entry)).and_then(|(variable, call)| {
                    if let Binding::Parameter(position) = variable.source { call.arguments.get(position) } else { None }
                });
                self.computation(statement, argument.unwrap_or(&self.probe(statement).code), entry)
            }
            // A statement stands for all that it does before the next one begins.
            None if self.statement_of(spot.hit) == Some(spot.hit) => {
                self.computation(spot.hit, &self.code(spot), self.end_of_statement(spot.hit))
            }
            _ => {
                let mut inputs = self.computation(spot.hit, &self.code(spot), spot.hit);
                // Each variable of a struct pattern has its own field.
                if let Some(Member::Field(own)) = self.variable(spot).and_then(|variable| variable.path.first()) {
                    inputs.retain(|input| self.field_of_pattern(*input).is_none_or(|field| field == own));
                }
                inputs
            }
        }
    }

    /// Returns what the bytes `code` in the function of the hit `own` have used before `end`: the values that they read,
    /// and the results of the functions that they call, with the conditions that have chosen those results.
    fn computation(&self, own: usize, code: &Code, end: usize) -> Vec<Spot> {
        let call = self.call_of(own);
        let first = self.statement_around(own, code).unwrap_or(self.first_of(call));
        let calls = self.forms(own).calls_in(code);
        let (mut inputs, mut known, mut receivers) = (Vec::new(), Vec::new(), Vec::new());
        let mut with_result = BTreeSet::new();
        for hit in (first.max(end.saturating_sub(SEARCHED_MAX))..end).rev() {
            let is_own = self.call_of(hit) == call;
            if !is_own && matches!(self.callable(hit).kind, Kind::Function { .. }) {
                let is_direct = self.caller_of(hit).is_some_and(|it| self.is_in_function_of(self.first_of(it), own));
                let Some(made) = calls.clone().find(|it| is_direct && it.may_enter(self.callable(hit))) else {
                    continue;
                };
                if self.crate_of(hit) == self.crate_of(own) {
                    receivers.extend(made.arguments.first());
                    let is_result = self.role(hit) == Some(Role::Result);
                    with_result.extend((is_result || self.is_returned(hit)).then_some(self.call_of(hit)));
                    let decides = self.is_condition(hit) && with_result.contains(&self.call_of(hit));
                    inputs.extend((is_result || decides).then_some(Spot::of(hit)));
                }
            } else if self.role(hit) == Some(Role::Inputs) && self.is_in_function_of(hit, own) {
                // Earlier iterations of a loop have computed other values, but all calls of a closure count.
                if !is_own || !known.contains(&self.hits[hit].probe) {
                    known.push(self.hits[hit].probe);
                    let is_inside =
                        |it: &Named| it.place.part == Part::Whole && it.codes.iter().any(|at| code.contains(&at.start));
                    inputs.extend(self.spots(hit).filter(|spot| self.named(*spot).is_some_and(is_inside)));
                }
            }
        }
        // A traced method reads the parts of its receiver that it needs.
        let is_receiver = |named: &Named| named.codes.iter().all(|code| receivers.contains(&code));
        let is_struct = |spot: Spot| self.text(spot).is_some_and(|text| text.contains(" { "));
        inputs.retain(|it| {
            self.role(it.hit) != Some(Role::Inputs) || !is_struct(*it) || !self.named(*it).is_some_and(is_receiver)
        });
        inputs
    }

    /// Returns true if `hit` is in the expression that its function returns.
    pub(super) fn is_returned(&self, hit: usize) -> bool {
        let Some(Form::Callable(results)) = self.forms(hit).get(&self.callable(hit).code) else { return false };
        results.iter().any(|result| encloses(result, &self.probe(hit).code))
    }

    /// Returns true if `hit` is in the same named function as `other`, or in one of that function's closures.
    fn is_in_function_of(&self, hit: usize, other: usize) -> bool {
        file_number(self.hits[hit].probe) == file_number(self.hits[other].probe)
            && self.probe(hit).function == self.probe(other).function
    }
}
