//! Arranges the hits of a turn so that the inputs of any of them can be found.

use std::collections::BTreeSet;
use std::ops::Range;

use plumbing::listing_request::Turn;
use probed::protocol::{Hit, Point, Trace, Writer};

use crate::forms::{Forms, Variable, encloses};
use crate::probe::{Kind, Named, Outcome, Probe, Role};
use crate::source::{Source, Sources};

/// The most hits before a value that are searched for its inputs.
pub(super) const SEARCHED_MAX: usize = 2_000;

/// The hits of a turn, or of consecutive turns of one thread, each with the call that it belongs to.
pub(crate) struct Steps<'r> {
    pub(crate) sources: &'r Sources,
    /// The last turn.
    pub(crate) trace: &'r Trace,
    pub(crate) hits: Vec<&'r Hit>,
    /// Each turn, with the position of its first hit.
    turns: Vec<(usize, Turn)>,
    /// For each hit, its position in `calls`.
    call_of: Vec<usize>,
    calls: Vec<Frame>,
}

/// One execution of a function or a closure.
struct Frame {
    /// Its first hit, which enters it unless the hits begin inside it.
    first: usize,
    caller: Option<usize>,
}

/// A hit, or one of its values.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Spot {
    pub(crate) hit: usize,
    pub(crate) value: usize,
}

impl Spot {
    pub(crate) fn of(hit: usize) -> Self {
        Self { hit, value: 0 }
    }
}

impl<'r> Steps<'r> {
    /// There must be at least one of the `traces`.
    pub(crate) fn new(sources: &'r Sources, traces: &[&'r Trace]) -> Self {
        let (hits, turns, call_of, calls) = Default::default();
        let mut steps = Self { sources, trace: traces[traces.len() - 1], hits, turns, call_of, calls };
        let mut current = None;
        for trace in traces {
            steps.turns.push((steps.hits.len(), trace.turn));
            for (position, hit) in trace.hits.iter().enumerate() {
                let is_after_gap = position == trace.hits.first.len() && trace.hits.omitted > 0;
                current = current.filter(|_| !is_after_gap);
                if current.is_none() || sources.probe(hit.probe).kind.is_call() && !hit.is_return {
                    steps.calls.push(Frame { first: steps.hits.len(), caller: current });
                    current = Some(steps.calls.len() - 1);
                }
                steps.hits.push(hit);
                steps.call_of.extend(current);
                if hit.is_return {
                    current = current.and_then(|call| steps.calls[call].caller);
                }
            }
        }
        steps
    }

    pub(crate) fn turn(&self) -> Turn {
        self.trace.turn
    }

    pub(crate) fn turn_of(&self, hit: usize) -> Turn {
        self.turns[self.turns.partition_point(|(first, _)| *first <= hit) - 1].1
    }

    pub(super) fn file_of(&self, hit: usize) -> &'r Source {
        self.sources.file_of(self.hits[hit].probe)
    }

    pub(crate) fn forms(&self, hit: usize) -> &'r Forms {
        &self.file_of(hit).forms
    }

    pub(crate) fn probe(&self, hit: usize) -> &'r Probe {
        self.sources.probe(self.hits[hit].probe)
    }

    /// Returns the folder of the crate that `hit` is in.
    pub(crate) fn crate_of(&self, hit: usize) -> Option<&'r str> {
        self.file_of(hit).crate_folder()
    }

    pub(crate) fn role(&self, hit: usize) -> Option<Role> {
        self.probe(hit).values().map(|(role, _)| role)
    }

    pub(crate) fn named(&self, spot: Spot) -> Option<&'r Named> {
        self.probe(spot.hit).values()?.1.get(spot.value)
    }

    pub(crate) fn text(&self, spot: Spot) -> Option<&'r str> {
        self.hits[spot.hit].values.get(spot.value)?.text.as_deref()
    }

    pub(crate) fn writer(&self, spot: Spot) -> Writer {
        self.hits[spot.hit].values.get(spot.value).map(|value| value.writer).unwrap_or_default()
    }

    /// Returns true if a traced line has written the value that is read at `spot`, and has not only bound it to a name.
    pub(crate) fn is_written(&self, spot: Spot) -> bool {
        let role = self.writer(spot).point().and_then(|write| self.sources.probe(write.probe).values());
        role.is_some_and(|(role, _)| !matches!(role, Role::Locals | Role::Parameters))
    }

    /// Returns the field that is read at `spot`, if a struct pattern names it and the expression does not.
    pub(crate) fn field_of_pattern(&self, spot: Spot) -> Option<&'r String> {
        let named = self.named(spot).filter(|named| named.label.len() > self.code(spot).len());
        named.filter(|_| self.role(spot.hit) == Some(Role::Inputs))?.place.fields.last()
    }

    /// Returns the variable that is bound at `spot`.
    pub(crate) fn variable(&self, spot: Spot) -> Option<&'r Variable> {
        let name = &self.named(spot)?.label;
        match self.role(spot.hit)? {
            Role::Locals => self.forms(spot.hit).variable(name, &self.code(spot), false),
            Role::Parameters => self.forms(spot.hit).variable(name, &self.callable(spot.hit).code, true),
            _ => None,
        }
    }

    /// Returns the probe of the function or closure that `hit` is in.
    pub(crate) fn callable(&self, hit: usize) -> &'r Probe {
        &self.file_of(hit).probes[self.probe(hit).callable]
    }

    pub(crate) fn line(&self, spot: Spot) -> usize {
        self.named(spot).and_then(|named| named.line).unwrap_or(self.probe(spot.hit).line)
    }

    /// Returns the values of `hit`.
    pub(crate) fn spots(&self, hit: usize) -> impl DoubleEndedIterator<Item = Spot> + use<> {
        (0..self.hits[hit].values.len()).map(move |value| Spot { hit, value })
    }

    pub(crate) fn position_of(&self, order: u64) -> Option<usize> {
        self.hits.binary_search_by_key(&order, |hit| hit.order).ok()
    }

    pub(crate) fn spot_of(&self, point: Point) -> Option<Spot> {
        Some(Spot { hit: self.position_of(point.order)?, value: point.position })
    }

    pub(crate) fn is_condition(&self, hit: usize) -> bool {
        match self.probe(hit).kind {
            Kind::Condition { .. } | Kind::Comparison { .. } => true,
            Kind::Outcome(outcome) => matches!(outcome, Outcome::Taken | Outcome::NotTaken),
            _ => false,
        }
    }

    /// Returns the bytes of the source that have computed the value at `spot`, or that its condition consists of.
    pub(crate) fn code(&self, spot: Spot) -> Range<usize> {
        let probe = self.probe(spot.hit);
        match (&probe.kind, self.named(spot)) {
            (_, Some(named)) => named.codes.first().unwrap_or(&probe.code).clone(),
            // The condition of an `if let` is the part of its statement that has run so far.
            (Kind::Outcome(_), _) => self.statement_of(spot.hit).map_or(probe, |it| self.probe(it)).code.clone(),
            _ => probe.code.clone(),
        }
    }

    /// Returns the hit that begins the innermost statement around the probe of `hit`.
    pub(crate) fn statement_of(&self, hit: usize) -> Option<usize> {
        let start = self.probe(hit).code.start;
        self.statement_around(hit, &(start..start + 1))
    }

    /// Returns the hit after those of `statement` itself. The statements inside it do not count.
    pub(crate) fn end_of_statement(&self, statement: usize) -> usize {
        let is_outside = |hit: &usize| {
            self.call_of[*hit] == self.call_of[statement] && (self.begins_work(*hit) || self.hits[*hit].is_return)
        };
        (statement + 1..self.hits.len()).find(is_outside).unwrap_or(self.hits.len())
    }

    /// Returns true if `hit` begins a statement in which the turn ends.
    pub(crate) fn is_unfinished_statement(&self, hit: usize) -> bool {
        let last = self.hits.len() - 1;
        let mut open = std::iter::successors(Some(self.call_of[last]), |call| self.calls[*call].caller);
        self.is_step(hit) && open.any(|call| call == self.call_of[hit]) && self.end_of_statement(hit) == self.hits.len()
    }

    pub(super) fn statement_around(&self, hit: usize, code: &Range<usize>) -> Option<usize> {
        self.earlier_in_call(hit).find(|earlier| self.is_step(*earlier) && encloses(&self.probe(*earlier).code, code))
    }

    /// Returns `hit` and the earlier hits of its call, the latest first.
    fn earlier_in_call(&self, hit: usize) -> impl Iterator<Item = usize> {
        self.own_hits(self.call_of[hit], hit + 1)
    }

    /// Returns the hits of `call` before `end`, the latest first. Those of the calls inside it do not count.
    pub(crate) fn own_hits(&self, call: usize, end: usize) -> impl Iterator<Item = usize> {
        let first = self.first_of(call).max(end.saturating_sub(SEARCHED_MAX));
        (first..end).rev().filter(move |hit| self.call_of[*hit] == call)
    }

    pub(crate) fn first_of(&self, call: usize) -> usize {
        self.calls[call].first
    }

    /// Returns the hit that enters `call`, unless the hits begin inside it.
    pub(crate) fn entry_of(&self, call: usize) -> Option<usize> {
        Some(self.first_of(call)).filter(|first| self.enters(*first))
    }

    pub(crate) fn enters(&self, hit: usize) -> bool {
        self.probe(hit).kind.is_call() && !self.hits[hit].is_return
    }

    /// Returns the hit that ends the call which `entry` begins.
    pub(crate) fn return_of(&self, entry: usize) -> Option<usize> {
        (entry..self.hits.len()).find(|hit| self.hits[*hit].is_return && self.call_of[*hit] == self.call_of[entry])
    }

    pub(crate) fn caller_of(&self, hit: usize) -> Option<usize> {
        self.calls[self.call_of[hit]].caller
    }

    /// Returns true if `hit` ends a call that no traced code has made, as far as these hits show.
    pub(crate) fn has_left(&self, hit: usize) -> bool {
        self.hits[hit].is_return && self.caller_of(hit).is_none()
    }

    /// Returns the statement that has called the function or closure of `hit`, with the hit that enters that call.
    pub(crate) fn calling_statement(&self, hit: usize) -> Option<(usize, usize)> {
        let entry = self.entry_of(self.call_of[hit])?;
        let mut steps = self.own_hits(self.caller_of(hit)?, entry).filter(|it| self.begins_work(*it));
        let last = steps.next()?;
        // The last statement may have been one in an argument, or one in the body of a loop whose header calls.
        let around = steps.filter(|outer| encloses(&self.probe(*outer).code, &self.probe(last).code));
        let calls = |it: &usize| self.calls_of(*it).any(|call| call.may_enter(self.probe(entry)));
        let is_function = matches!(self.probe(entry).kind, Kind::Function { .. });
        let statement = is_function.then(|| [last].into_iter().chain(around).find(calls)).flatten();
        Some((statement.unwrap_or(last), entry))
    }

    pub(crate) fn is_step(&self, hit: usize) -> bool {
        matches!(self.probe(hit).kind, Kind::Step { .. })
    }

    pub(crate) fn is_iteration(&self, hit: usize) -> bool {
        matches!(self.probe(hit).kind, Kind::Iteration { .. })
    }

    /// Returns true if `hit` begins a statement, or returns to the header of a loop.
    fn begins_work(&self, hit: usize) -> bool {
        self.is_step(hit) || self.is_iteration(hit)
    }

    /// Returns a number for the call of `hit`. A call has a greater one than its callers in the same part of the trace.
    pub(crate) fn call_of(&self, hit: usize) -> usize {
        self.call_of[hit]
    }

    /// Returns the statements around that of `hit`, such as a `match`, whose beginnings have led to it.
    fn outer_statements(&self, hit: usize) -> impl Iterator<Item = usize> {
        let mut inner = self.probe(self.statement_of(hit).unwrap_or(hit)).code.clone();
        self.earlier_in_call(hit).filter(move |earlier| {
            let Probe { kind, code, .. } = self.probe(*earlier);
            let is_outer = matches!(kind, Kind::Step { .. }) && code.start < inner.start && inner.end <= code.end;
            if is_outer {
                inner = code.clone();
            }
            is_outer
        })
    }

    /// Returns the statements and conditions that govern `hit`, in its call and in the callers. A condition governs the
    /// rest of its statement, and also what follows if that statement may exit early.
    pub(crate) fn leading_to(&self, mut hit: usize) -> Vec<usize> {
        let mut hits = Vec::new();
        loop {
            hits.extend(self.outer_statements(hit));
            let governs = |condition: &usize| {
                let code = &self.probe(self.statement_of(*condition).unwrap_or(*condition)).code;
                code.contains(&self.probe(hit).code.start) || self.forms(hit).may_exit(code)
            };
            let mut known = BTreeSet::new();
            let conditions = self.earlier_in_call(hit).skip(1).filter(|earlier| self.is_condition(*earlier));
            hits.extend(conditions.filter(|earlier| known.insert(self.hits[*earlier].probe)).filter(governs));
            match self.calling_statement(hit) {
                Some((statement, _)) => hit = statement,
                None => return hits,
            }
        }
    }

    /// Returns the last statement that begins before `event`, and the hit after those that precede that event.
    pub(crate) fn statement_before(&self, event: u64) -> Option<(usize, usize)> {
        let end = self.hits.partition_point(|hit| hit.event < event);
        let last = end.checked_sub(1)?;
        let is_step = |hit: &usize| self.begins_work(*hit);
        // After a return, the caller's statement continues.
        let caller = self.calling_statement(last).filter(|_| self.hits[last].is_return).map(|(statement, _)| statement);
        caller.or_else(|| self.earlier_in_call(last).find(is_step)).or_else(|| (0..end).rfind(is_step)).zip(Some(end))
    }
}
