//! Arranges the hits of a turn so that the inputs of any of them can be found.

use std::collections::BTreeSet;
use std::ops::Range;

use plumbing::listing_request::Turn;
use probed::protocol::{Hit, Point, Trace};

use crate::probe::{Kind, Named, Outcome, Probe, Role};
use crate::source::{Sources, file_number};

/// The most hits before a value that are searched for its inputs.
const SEARCHED_MAX: usize = 2_000;

/// The hits of a turn, each with the call that it belongs to.
pub(crate) struct Steps<'r> {
    pub(crate) sources: &'r Sources,
    pub(crate) trace: &'r Trace,
    pub(crate) hits: Vec<&'r Hit>,
    /// For each hit, its position in `calls`.
    call_of: Vec<usize>,
    calls: Vec<Call>,
}

struct Call {
    /// The hit that enters the call, unless the turn begins inside it.
    entry: Option<usize>,
    caller: Option<usize>,
}

/// A hit, or one of its values.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Spot {
    pub(crate) hit: usize,
    pub(crate) value: usize,
}

/// The hits that have computed something.
pub(crate) struct Computation {
    /// The hit that begins its statement, unless the turn begins inside that.
    pub(crate) start: Option<usize>,
    /// The values that it reads, the latest first.
    pub(crate) reads: Vec<Spot>,
    /// The results of the functions that it calls.
    pub(crate) results: Vec<usize>,
    /// The conditions in those functions.
    pub(crate) conditions: Vec<usize>,
}

impl Spot {
    pub(crate) fn of(hit: usize) -> Self {
        Self { hit, value: 0 }
    }
}

impl<'r> Steps<'r> {
    pub(crate) fn new(sources: &'r Sources, trace: &'r Trace) -> Self {
        let hits = Vec::from_iter(trace.hits.iter());
        let mut steps = Self { sources, trace, hits, call_of: Vec::new(), calls: Vec::new() };
        let mut current = None;
        for position in 0..steps.hits.len() {
            let is_after_gap = position == trace.hits.first.len() && trace.hits.omitted > 0;
            current = current.filter(|_| !is_after_gap);
            let is_entry = steps.probe(position).kind.is_call() && !steps.hits[position].is_return;
            if is_entry || current.is_none() {
                steps.calls.push(Call { entry: is_entry.then_some(position), caller: current });
                current = Some(steps.calls.len() - 1);
            }
            steps.call_of.extend(current);
            if steps.hits[position].is_return {
                current = current.and_then(|call| steps.calls[call].caller);
            }
        }
        steps
    }

    pub(crate) fn turn(&self) -> Turn {
        self.trace.turn
    }

    pub(crate) fn probe(&self, hit: usize) -> &'r Probe {
        self.sources.probe(self.hits[hit].probe)
    }

    /// Returns the folder of the crate that `hit` is in.
    pub(crate) fn crate_of(&self, hit: usize) -> Option<&'r str> {
        self.sources.file_of(self.hits[hit].probe).crate_folder()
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
            let probe = self.probe(*hit);
            let is_next = matches!(probe.kind, Kind::Step { .. } | Kind::Iteration { .. }) || self.hits[*hit].is_return;
            self.call_of[*hit] == self.call_of[statement] && is_next
        };
        (statement + 1..self.hits.len()).find(is_outside).unwrap_or(self.hits.len())
    }

    /// Returns true if `hit` begins a statement in which the turn ends.
    pub(crate) fn is_unfinished_statement(&self, hit: usize) -> bool {
        let last = self.hits.len() - 1;
        let mut open = std::iter::successors(Some(self.call_of[last]), |call| self.calls[*call].caller);
        let is_step = matches!(self.probe(hit).kind, Kind::Step { .. });
        is_step && open.any(|call| call == self.call_of[hit]) && self.end_of_statement(hit) == self.hits.len()
    }

    fn statement_around(&self, hit: usize, code: &Range<usize>) -> Option<usize> {
        self.earlier_in_call(hit).find(|earlier| {
            let Probe { kind, code: own, .. } = self.probe(*earlier);
            matches!(kind, Kind::Step { .. }) && own.start <= code.start && code.end <= own.end
        })
    }

    /// Returns `hit` and the earlier hits of its call, the latest first.
    fn earlier_in_call(&self, hit: usize) -> impl Iterator<Item = usize> {
        let call = self.call_of[hit];
        let first = self.calls[call].entry.unwrap_or(0).max(hit.saturating_sub(SEARCHED_MAX));
        (first..=hit).rev().filter(move |earlier| self.call_of[*earlier] == call)
    }

    /// Returns the statement that has called the function or closure of `hit`, with the hit that enters that call.
    pub(crate) fn calling_statement(&self, hit: usize) -> Option<(usize, usize)> {
        let Call { entry, caller } = self.calls[self.call_of[hit]];
        let mut earlier = (entry?.saturating_sub(SEARCHED_MAX)..entry?).rev();
        let is_step =
            |it: &usize| Some(self.call_of[*it]) == caller && matches!(self.probe(*it).kind, Kind::Step { .. });
        earlier.find(is_step).zip(entry)
    }

    /// Returns true if the call of `hit` begins in this turn, and no traced code has made it.
    pub(crate) fn is_called_from_outside(&self, hit: usize) -> bool {
        matches!(self.calls[self.call_of[hit]], Call { entry: Some(_), caller: None })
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

    /// Returns the statements around `hit` and the conditions before it, in its call and in the callers.
    pub(crate) fn leading_to(&self, mut hit: usize) -> Vec<usize> {
        let mut hits = Vec::new();
        loop {
            hits.extend(self.outer_statements(hit));
            let mut known = BTreeSet::new();
            let conditions = self.earlier_in_call(hit).skip(1).filter(|earlier| self.is_condition(*earlier));
            hits.extend(conditions.filter(|earlier| known.insert(self.hits[*earlier].probe)));
            match self.calling_statement(hit) {
                Some((statement, _)) => hit = statement,
                None => return hits,
            }
        }
    }

    /// Finds the hits before `end` that belong to the bytes `code`, which are in the function of the hit `own`.
    pub(crate) fn computation(&self, own: usize, code: &Range<usize>, end: usize) -> Computation {
        let start = self.statement_around(own, code);
        let call = self.call_of[own];
        let first = start.or(self.calls[call].entry).unwrap_or(0).max(end.saturating_sub(SEARCHED_MAX));
        let file = file_number(self.hits[own].probe);
        let text = &self.sources.0[file].text[code.clone()];
        let mut computation = Computation { start, reads: Vec::new(), results: Vec::new(), conditions: Vec::new() };
        let mut known = Vec::new();
        let mut methods = Vec::new();
        for hit in (first..end).rev() {
            let Hit { probe, .. } = self.hits[hit];
            let Call { entry, caller } = self.calls[self.call_of[hit]];
            let callee = entry.filter(|_| self.call_of[hit] != call).map(|entry| &self.probe(entry).kind);
            match (callee, self.role(hit)) {
                (Some(Kind::Function { name, .. }), role) => {
                    let is_direct = caller.is_some_and(|caller| self.is_in_function_of(caller, own));
                    if is_direct && text.contains(name.as_str()) && self.crate_of(hit) == self.crate_of(own) {
                        methods.push(name);
                        computation.results.extend((role == Some(Role::Result)).then_some(hit));
                        computation.conditions.extend(self.is_condition(hit).then_some(hit));
                    }
                }
                // Earlier iterations of a loop have computed other values, but all calls of a closure count.
                (_, Some(Role::Inputs))
                    if file_number(*probe) == file && (callee.is_some() || !known.contains(probe)) =>
                {
                    known.push(*probe);
                    let is_inside = |spot: &Spot| {
                        let named = self.named(*spot).filter(|named| named.place.part == probed::protocol::Part::Whole);
                        named.is_some_and(|named| named.codes.iter().any(|own| code.contains(&own.start)))
                    };
                    computation.reads.extend(self.spots(hit).rev().filter(is_inside));
                }
                _ => {}
            }
        }
        // A traced method reads the parts of its receiver that it needs.
        let source = &self.sources.0[file].text;
        let is_receiver = |read: &Range<usize>| {
            let called = source[read.end..].trim_start().strip_prefix('.').and_then(|rest| rest.split_once('('));
            called.is_some_and(|(method, _)| methods.iter().any(|name| *name == method))
        };
        let is_struct = |spot: Spot| self.text(spot).is_some_and(|text| text.contains(" { "));
        computation
            .reads
            .retain(|it| !is_struct(*it) || !self.named(*it).is_some_and(|it| it.codes.iter().all(is_receiver)));
        computation
    }

    /// Returns true if `call` is that of `hit`, or of a closure which that call defines.
    fn is_in_function_of(&self, call: usize, hit: usize) -> bool {
        let is_own = |entry: usize| {
            let is_in_file = file_number(self.hits[entry].probe) == file_number(self.hits[hit].probe);
            is_in_file && self.probe(entry).function == self.probe(hit).function
        };
        call == self.call_of[hit] || self.calls[call].entry.is_some_and(is_own)
    }

    /// Returns the last statement that begins before `event`, and the hit after those that precede that event.
    pub(crate) fn statement_before(&self, event: u64) -> Option<(usize, usize)> {
        let end = self.hits.partition_point(|hit| hit.event < event);
        let last = end.checked_sub(1)?;
        let is_step = |hit: &usize| matches!(self.probe(*hit).kind, Kind::Step { .. });
        // After a return, the caller's statement continues.
        let caller = self.calling_statement(last).filter(|_| self.hits[last].is_return).map(|(statement, _)| statement);
        caller.or_else(|| self.earlier_in_call(last).find(is_step)).or_else(|| (0..end).rfind(is_step)).zip(Some(end))
    }
}
