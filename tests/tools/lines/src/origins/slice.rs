//! Finds the hits of one turn that some of its hits depend on, and the values that they take from outside the turn.
//!
//! Each dependency has a *distance*, which grows with every computation and branch on the way. It only decides what is
//! shown first. The listener and the record decide what may be claimed about a value.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use plumbing::listing_request::{Source, Turn};
use probed::protocol::{Point, Writer};

use super::steps::{Computation, Spot, Steps};
use crate::probe::Role;
use crate::recorded::Recorded;

/// The distance from a value to one that it is a copy of, is computed from, or gets from a function.
const COPY: u32 = 1;
const OPERAND: u32 = 8;
const RESULT: u32 = 6;
/// The distance from a statement to a condition around it or just before it, to an earlier one, and from that to the next.
const ENCLOSING: u32 = 12;
const PRECEDING: u32 = 26;
const FURTHER: u32 = 3;
/// Dependencies at a greater distance are ignored.
const DISTANCE_MAX: u32 = 100;

#[derive(Default)]
pub(crate) struct Slice {
    /// The distance of each dependency.
    pub(crate) spots: BTreeMap<Spot, u32>,
    /// The values from outside the turn.
    pub(crate) inflows: Vec<Inflow>,
    /// The reads of fields that have no known writer, each with its distance, the nearest first.
    pub(crate) unexplained: Vec<(Spot, u32)>,
}

/// A value that comes from outside the turn.
#[derive(Clone)]
pub(crate) struct Inflow {
    pub(crate) distance: u32,
    /// Where the turn reads the value. Between here and its source, the value is only passed on.
    pub(crate) spot: Spot,
    /// The root that depends on the value.
    pub(crate) root: Spot,
    pub(crate) from: From,
}

#[derive(Clone)]
pub(crate) enum From {
    /// See `Writer::Known`.
    Write {
        last: Point,
        since: Point,
    },
    Collection(Point),
    Arrival(Source),
}

impl From {
    /// Returns the turn that the value has left last.
    pub(crate) fn turn(&self) -> Turn {
        match self {
            Self::Write { since: point, .. } | Self::Collection(point) => point.turn,
            Self::Arrival(source) => source.moment.turn,
        }
    }
}

struct Search<'s, 'r> {
    recorded: &'s Recorded<'r>,
    steps: &'s Steps<'r>,
    /// Each spot that is due has its distance, the read whose value it only passes on, and its root.
    due: BinaryHeap<(Reverse<u32>, Spot, Option<Spot>, Spot)>,
    /// The root of the spot that is being followed.
    root: Spot,
    slice: Slice,
}

/// Returns true if the value with the text `whole` is, or seems to contain, the one with the text `part`.
pub(crate) fn carries(whole: Option<&str>, part: Option<&str>) -> bool {
    let Some((whole, part)) = whole.zip(part) else { return false };
    let is_word = |letter: Option<char>| letter.is_some_and(char::is_alphanumeric);
    whole.match_indices(part).any(|(start, _)| {
        !is_word(whole[..start].chars().next_back()) && !is_word(whole[start + part.len()..].chars().next())
    })
}

impl Slice {
    /// Follows the dependencies of `roots`, which each have a distance.
    pub(crate) fn of<'r>(recorded: &Recorded<'r>, steps: &Steps<'r>, roots: &[(Spot, u32)]) -> Self {
        let due = roots.iter().map(|(spot, distance)| (Reverse(*distance), *spot, None, *spot)).collect();
        let mut search = Search { recorded, steps, due, root: Spot::of(0), slice: Self::default() };
        while let Some((Reverse(distance), spot, read, root)) = search.due.pop() {
            search.root = root;
            let is_new = !search.slice.spots.contains_key(&spot);
            search.slice.spots.entry(spot).or_insert(distance);
            // Several fields of one message all lead through the same variables.
            let is_passed_on = read.is_some() && steps.role(spot.hit) != Some(Role::Inputs) && search.due.len() < 1_000;
            if is_new || is_passed_on {
                search.follow(spot, distance, read);
            }
        }
        search.slice
    }

    /// Follows the value at `spot` only as far as it is a copy of another.
    pub(crate) fn of_copies<'r>(recorded: &Recorded<'r>, steps: &Steps<'r>, spot: Spot) -> Self {
        Self::of(recorded, steps, &[(spot, DISTANCE_MAX + COPY - OPERAND)])
    }

    /// Returns the dependencies, the nearest first. The results of helpers come last, because their callers show them too.
    pub(crate) fn nearest_lines(&self, steps: &Steps<'_>) -> Vec<Spot> {
        let is_echo = |spot: &Spot| steps.role(spot.hit) == Some(Role::Result) && !steps.is_near_top(spot.hit);
        let mut spots = Vec::from_iter(self.spots.keys().copied());
        spots.sort_by_key(|spot| (is_echo(spot), self.spots[spot], Reverse(*spot)));
        // A read has the line of its statement, which is not always the one that computes the value.
        spots.retain(|spot| steps.role(spot.hit) != Some(Role::Inputs));
        spots
    }
}

/// Returns the conditions that have led to `hit` as roots, beyond this `distance`.
pub(crate) fn conditions_behind(steps: &Steps<'_>, hit: usize, distance: u32) -> Vec<(Spot, u32)> {
    let conditions = (0..).zip(steps.conditions_before(hit));
    let further = |rank: u32, encloses| if encloses || rank == 0 { ENCLOSING } else { PRECEDING } + rank * FURTHER;
    let conditions = conditions.map(|(rank, (hit, encloses))| (Spot::of(hit), distance + further(rank, encloses)));
    conditions.chain(steps.outer_statements(hit).map(|outer| (Spot::of(outer), distance + ENCLOSING))).collect()
}

impl Search<'_, '_> {
    fn push(&mut self, spot: Spot, distance: u32, read: Option<Spot>) {
        if distance <= DISTANCE_MAX {
            self.due.push((Reverse(distance), spot, read, self.root));
        }
    }

    fn follow(&mut self, spot: Spot, distance: u32, read: Option<Spot>) {
        let steps = self.steps;
        let hit = steps.hits[spot.hit];
        match steps.role(spot.hit) {
            Some(Role::Inputs) => {
                // The name of a message's field says more than that of a variable which copies it.
                let is_field = |it: &Spot| steps.named(*it).is_some_and(|named| !named.place.fields.is_empty());
                let named = read.into_iter().chain([spot]).find(is_field);
                self.follow_read(spot, distance, named.or(read).unwrap_or(spot));
            }
            Some(Role::Parameters) => match steps.calling_statement(spot.hit) {
                Some((statement, entry)) => {
                    let computation = steps.computation(statement, &steps.probe(statement).code, entry);
                    self.follow_computation(spot, computation, distance, read);
                }
                None if steps.is_called_from_outside(spot.hit) => {
                    self.add_arrival(None, hit.event, distance, read.unwrap_or(spot))
                }
                None => {}
            },
            role => {
                // A statement stands for all that it does before the next one begins.
                let end = match role {
                    None if steps.statement_of(spot.hit) == Some(spot.hit) => steps.end_of_statement(spot.hit),
                    _ => spot.hit,
                };
                let computation = steps.computation(spot.hit, &steps.code(spot), end);
                if matches!(role, Some(Role::Locals | Role::Variable | Role::State | Role::Result)) {
                    self.follow_receipt(spot, &computation, distance, read.unwrap_or(spot));
                }
                self.follow_computation(spot, computation, distance, read);
            }
        }
    }

    fn follow_read(&mut self, spot: Spot, distance: u32, read: Spot) {
        let steps = self.steps;
        let Some(value) = steps.hits[spot.hit].values.get(spot.value) else { return };
        let root = self.root;
        let inflow = |spot, from| Inflow { distance, spot, root, from };
        let point = match value.writer {
            Writer::Known { last, since } if since.turn != steps.turn() => {
                self.slice.inflows.push(inflow(spot, From::Write { last, since }));
                last
            }
            Writer::Collection(point) if point.turn != steps.turn() => {
                return self.slice.inflows.push(inflow(spot, From::Collection(point)));
            }
            Writer::Unchecked(point) => {
                self.recorded.trace(point.turn); // The next replay keeps that turn.
                return;
            }
            Writer::Known { since: point, .. } | Writer::Variable(point) | Writer::Collection(point) => point,
            Writer::Unknown => {
                let is_field = steps.named(spot).is_some_and(|it| !it.place.fields.is_empty() && !it.is_captured);
                self.slice.unexplained.extend((is_field && value.text.is_some()).then_some((spot, distance)));
                let is_captured = value.text.is_some()
                    && steps.named(spot).is_some_and(|it| it.is_captured && it.place.fields.is_empty());
                let spawn =
                    self.recorded.spawn(steps.turn()).filter(|_| is_captured && self.is_in_first_closure(spot.hit));
                return self.slice.inflows.extend(spawn.map(|spawn| inflow(read, From::Arrival(spawn.clone()))));
            }
        };
        if let Some(write) = steps.spot_of(point) {
            self.push(write, distance + COPY, Some(read));
        }
    }

    /// Returns true if `hit` is in the closure with which its thread has begun.
    fn is_in_first_closure(&self, hit: usize) -> bool {
        self.steps.is_called_from_outside(hit) && self.steps.probe(hit).callable == self.steps.probe(0).callable
    }

    /// Follows a value that is set right after its statement has received something.
    fn follow_receipt(&mut self, spot: Spot, computation: &Computation, distance: u32, read: Spot) {
        let steps = self.steps;
        let code = steps.code(spot);
        let is_own = |hit: &usize| !steps.hits[*hit].is_return && steps.probe(*hit).code.start < code.end;
        // The receipt must be in this statement's own code, after its last probe.
        let previous = (0..spot.hit).rev().find(|hit| steps.hits[*hit].event != steps.hits[spot.hit].event);
        let is_direct =
            (previous.map_or(0, |it| it + 1)..spot.hit).all(|hit| is_own(&hit) && !steps.probe(hit).kind.is_call());
        if !is_direct || previous < computation.start {
            return;
        }
        if steps.turn().copy == 0 {
            return self.add_arrival(
                previous.map(|hit| steps.hits[hit].event),
                steps.hits[spot.hit].event,
                distance,
                read,
            );
        }
        let text = &steps.sources.file_of(steps.hits[spot.hit].probe).text[code];
        let save = self.recorded.save_behind_copy().filter(|_| text.contains(".load("));
        self.slice.inflows.extend(save.map(|save| Inflow {
            distance,
            spot: read,
            root: self.root,
            from: From::Arrival(save),
        }));
    }

    fn add_arrival(&mut self, after: Option<u64>, until: u64, distance: u32, spot: Spot) {
        let source = self.recorded.arrival(self.steps.turn(), after, until);
        self.slice.inflows.extend(source.map(|source| Inflow {
            distance,
            spot,
            root: self.root,
            from: From::Arrival(source.clone()),
        }));
    }

    /// Follows the inputs of the value at `spot`. If it is a copy of some of them, the others do not matter.
    fn follow_computation(&mut self, spot: Spot, computation: Computation, distance: u32, read: Option<Spot>) {
        let steps = self.steps;
        let results = computation.results.iter().map(|hit| (Spot::of(*hit), RESULT));
        let inputs = Vec::from_iter(computation.reads.iter().map(|it| (*it, OPERAND)).chain(results));
        let role = steps.role(spot.hit);
        let is_pattern = role == Some(Role::Locals) && steps.hits[spot.hit].values.len() > 1;
        let is_namesake = |other: Spot| {
            let [own, other] = [spot, other].map(|it| steps.named(it).and_then(|named| named.label.rsplit('.').next()));
            own == other && (is_pattern || role == Some(Role::Parameters))
        };
        // Two equal numbers prove nothing by themselves.
        let is_distinctive = steps.text(spot).is_some_and(|text| text.contains('{'));
        let is_copy = |other: Spot| {
            let is_certain =
                is_distinctive || is_namesake(other) || inputs.len() == 1 && role != Some(Role::Parameters);
            let is_transfer = matches!(role, Some(Role::Parameters | Role::Locals | Role::Result));
            is_transfer && is_certain && carries(steps.text(other), steps.text(spot))
        };
        let has_copy = inputs.iter().any(|(input, _)| is_copy(*input));
        let is_equal = |other: Spot| steps.text(other) == steps.text(spot);
        let has_equal = role == Some(Role::Parameters) && inputs.iter().any(|(input, _)| is_equal(*input));
        for (input, step) in &inputs {
            match is_copy(*input) {
                true => self.push(*input, distance + COPY, read),
                false if has_copy && (is_pattern || role == Some(Role::Parameters)) => {}
                false if has_equal && !is_equal(*input) => {}
                false => self.push(*input, distance + step, None),
            }
        }
        for (rank, condition) in (0..).zip(computation.conditions) {
            self.push(Spot::of(condition), distance + ENCLOSING + rank * FURTHER, None);
        }
    }
}
