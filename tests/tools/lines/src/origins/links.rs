//! Finds what a value of a turn depends on directly, and follows those links through the turn.

use std::collections::BTreeSet;

use plumbing::listing_request::{Source, Turn};
use probed::protocol::{Point, Trace, Writer};

use super::steps::{Computation, Spot, Steps};
use crate::probe::{Kind, Role};
use crate::recorded::Recorded;
use crate::source::in_same_file;

/// The most values that one walk through a turn visits.
const VISITS_MAX: usize = 2_000;

/// Something that a value depends on directly.
pub(super) enum Link {
    /// The value is a copy or a part of this one.
    Copy(Spot),
    /// The value is computed from this one, or this condition has chosen how to compute it.
    Input(Spot),
    /// The value comes from another turn.
    Outside(From),
}

/// How a value has left another turn.
#[derive(Clone)]
pub(super) enum From {
    Write(Point),
    Arrival(Source),
}

/// The links between the values of one turn.
#[derive(Clone, Copy)]
pub(crate) struct Links<'l, 'r> {
    pub(crate) recorded: &'l Recorded<'r>,
    pub(crate) steps: &'l Steps<'r>,
}

/// Returns true if the value with the text `whole` is, or seems to contain, the one with the text `part`.
pub(super) fn carries(whole: Option<&str>, part: Option<&str>) -> bool {
    let Some((whole, part)) = whole.zip(part) else { return false };
    let is_word = |letter: Option<char>| letter.is_some_and(char::is_alphanumeric);
    whole.match_indices(part).any(|(start, _)| {
        !is_word(whole[..start].chars().next_back()) && !is_word(whole[start + part.len()..].chars().next())
    })
}

impl Links<'_, '_> {
    /// Returns `roots` with all that they depend on, the latest first. A value is followed only if `is_followed`.
    pub(crate) fn walk(self, roots: &[Spot], mut is_followed: impl FnMut(Spot) -> bool) -> Vec<Spot> {
        let mut known = BTreeSet::from_iter(roots.iter().copied());
        let mut due = known.clone();
        let mut visited = Vec::new();
        while let Some(spot) = due.pop_last().filter(|_| visited.len() < VISITS_MAX) {
            visited.push(spot);
            for link in if is_followed(spot) { self.of(spot) } else { Vec::new() } {
                if let Link::Copy(other) | Link::Input(other) = link {
                    due.extend(known.insert(other).then_some(other));
                }
            }
        }
        visited
    }

    /// Returns how the value at `spot` has entered the turn, if it has only been passed on since.
    pub(super) fn entrance(self, spot: Spot) -> Option<From> {
        let is_field = |spot: Spot| self.steps.named(spot).is_some_and(|named| !named.place.fields.is_empty());
        let mut current = spot;
        for _ in 0..VISITS_MAX {
            current = match self.of(current).into_iter().find(|link| !matches!(link, Link::Input(_)))? {
                Link::Outside(from) => return Some(from),
                // A variable that copies a field is explained by its own line, which names that field.
                Link::Copy(other) if is_field(spot) || !is_field(other) => other,
                _ => return None,
            };
        }
        None
    }

    /// Returns what the value, the condition or the statement at `spot` depends on directly.
    pub(super) fn of(self, spot: Spot) -> Vec<Link> {
        let steps = self.steps;
        match steps.role(spot.hit) {
            Some(Role::Inputs) => Vec::from_iter(self.of_read(spot)),
            Some(Role::Parameters) => match steps.calling_statement(spot.hit) {
                Some((statement, entry)) => {
                    self.of_computation(spot, &steps.computation(statement, &steps.probe(statement).code, entry))
                }
                None if steps.is_called_from_outside(spot.hit) => {
                    Vec::from_iter(self.arrival(None, steps.hits[spot.hit].event))
                }
                None => Vec::new(),
            },
            role => {
                // A statement stands for all that it does before the next one begins.
                let end = match role {
                    None if steps.statement_of(spot.hit) == Some(spot.hit) => steps.end_of_statement(spot.hit),
                    _ => spot.hit,
                };
                let computation = steps.computation(spot.hit, &steps.code(spot), end);
                let may_receive = matches!(role, Some(Role::Locals | Role::Variable | Role::State | Role::Result));
                let receipt = may_receive.then(|| self.receipt(spot, &computation)).flatten();
                receipt.into_iter().chain(self.of_computation(spot, &computation)).collect()
            }
        }
    }

    fn of_read(self, spot: Spot) -> Option<Link> {
        let steps = self.steps;
        let write = match steps.hits[spot.hit].values.get(spot.value)?.writer {
            Writer::Known { last, since } if since.turn != steps.turn() && last.turn != steps.turn() => {
                return Some(Link::Outside(From::Write(since)));
            }
            Writer::Known { last, since } => Some(since).filter(|since| since.turn == steps.turn()).unwrap_or(last),
            Writer::Variable(point) | Writer::Collection(point) => point,
            Writer::Unchecked(point) => {
                self.recorded.check_again(point.turn, steps.turn());
                return None;
            }
            Writer::Unknown => {
                let named = steps.named(spot).filter(|_| steps.text(spot).is_some())?;
                let is_captured = named.is_captured && named.place.fields.is_empty();
                let spawn = self.recorded.spawn(steps.turn()).filter(|_| is_captured && self.came_with_thread(spot))?;
                return Some(Link::Outside(From::Arrival(spawn.clone())));
            }
        };
        steps.spot_of(write).map(Link::Copy)
    }

    /// Returns true if the closure around `spot` has come with its thread. That is certain for the thread's own closure,
    /// and for any other that the thread has neither defined nor received from a channel.
    fn came_with_thread(self, spot: Spot) -> bool {
        let Self { recorded, steps } = self;
        let callable = steps.probe(spot.hit).callable;
        if steps.is_called_from_outside(spot.hit) && callable == steps.probe(0).callable {
            return true;
        }
        let probe = steps.hits[spot.hit].probe;
        let Kind::Closure { caller, .. } = steps.sources.file_of(probe).probes[callable].kind else { return false };
        let may_have_made_it = |turn: Turn| {
            let defines = |trace: &Trace| trace.hits.iter().any(|hit| hit.probe == in_same_file(probe, caller));
            !recorded.is_kept(turn) || recorded.takes_from_channel(turn) || recorded.trace(turn).is_some_and(defines)
        };
        !(0..=steps.turn().waits).any(|waits| may_have_made_it(Turn { waits, ..steps.turn() }))
    }

    /// Returns the source of a value that is set right after its statement has received something.
    fn receipt(self, spot: Spot, computation: &Computation) -> Option<Link> {
        let steps = self.steps;
        let code = steps.code(spot);
        let is_own = |hit: &usize| !steps.hits[*hit].is_return && steps.probe(*hit).code.start < code.end;
        // The receipt must be in this statement's own code, after its last probe.
        let previous = (0..spot.hit).rev().find(|hit| steps.hits[*hit].event != steps.hits[spot.hit].event);
        let is_direct =
            (previous.map_or(0, |it| it + 1)..spot.hit).all(|hit| is_own(&hit) && !steps.probe(hit).kind.is_call());
        if !is_direct || previous < computation.start {
            return None;
        }
        if steps.turn().copy == 0 {
            return self.arrival(previous.map(|hit| steps.hits[hit].event), steps.hits[spot.hit].event);
        }
        let text = &steps.sources.file_of(steps.hits[spot.hit].probe).text[code];
        let save = self.recorded.save_behind_copy().filter(|_| text.contains(".load("))?;
        Some(Link::Outside(From::Arrival(save)))
    }

    fn arrival(self, after: Option<u64>, until: u64) -> Option<Link> {
        let source = self.recorded.arrival(self.steps.turn(), after, until)?;
        Some(Link::Outside(From::Arrival(source.clone())))
    }

    /// Returns the inputs of the value at `spot`. If it is a copy of some of them, the others do not matter.
    fn of_computation(self, spot: Spot, computation: &Computation) -> Vec<Link> {
        let steps = self.steps;
        let results = computation.results.iter().copied().map(Spot::of);
        let inputs = Vec::from_iter(computation.reads.iter().copied().chain(results));
        let role = steps.role(spot.hit);
        let is_parameter = role == Some(Role::Parameters);
        let is_one_of_several = is_parameter || role == Some(Role::Locals) && steps.hits[spot.hit].values.len() > 1;
        let is_namesake = |other: Spot| {
            let [own, other] = [spot, other].map(|it| steps.named(it).and_then(|named| named.label.rsplit('.').next()));
            own == other && is_one_of_several
        };
        let source = &steps.sources.file_of(steps.hits[spot.hit].probe).text[steps.code(spot)];
        let source = source.trim_start_matches("&mut ").trim_start_matches(['&', '*']);
        let is_taken_apart = |other: Spot| steps.named(other).is_some_and(|named| named.label == source);
        // Two equal numbers prove nothing by themselves.
        let is_distinctive = steps.text(spot).is_some_and(|text| text.contains('{'));
        let is_copy = |other: Spot| {
            let is_certain = is_distinctive || is_namesake(other) || inputs.len() == 1 && !is_parameter;
            let is_transfer = matches!(role, Some(Role::Parameters | Role::Locals | Role::Result));
            let lacks_text = steps.text(other).zip(steps.text(spot)).is_none();
            role == Some(Role::Locals) && is_taken_apart(other)
                || is_parameter && is_namesake(other) && lacks_text
                || is_transfer && is_certain && carries(steps.text(other), steps.text(spot))
        };
        let has_copy = inputs.iter().any(|input| is_copy(*input));
        let is_equal = |other: Spot| steps.text(other) == steps.text(spot);
        let has_equal = is_parameter && inputs.iter().any(|input| is_equal(*input));
        let link = |input: &Spot| match is_copy(*input) {
            true => Some(Link::Copy(*input)),
            false if has_copy && is_one_of_several || has_equal && !is_equal(*input) => None,
            false => Some(Link::Input(*input)),
        };
        let conditions = computation.conditions.iter().map(|hit| Link::Input(Spot::of(*hit)));
        inputs.iter().filter_map(link).chain(conditions).collect()
    }
}
