//! Says where any single value comes from, for the run page. A listing says so only for the few values that it wants.

use std::collections::BTreeMap;

use plumbing::listing_request::Turn;
use probed::protocol::{Part, Point, Writer};

use super::slice::{From, Slice};
use super::steps::{Spot, Steps};
use super::{predicate, rewriting, senders, wanted};
use crate::layout::seconds;
use crate::notes::Length;
use crate::probe::Role;
use crate::recorded::Recorded;
use crate::source::file_number;

/// The most characters of a value.
const VALUE_CHARS_MAX: usize = 80;
/// What is said about a value whose source has no row, and about one whose source is not known.
pub(crate) const ELSEWHERE: &str = "comes from code that is not on this page";
const UNKNOWN: &str = "has no known writer";

/// One execution of a line.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Execution {
    pub(crate) turn: Turn,
    pub(crate) file: usize,
    pub(crate) line: usize,
    /// The order of one of its hits.
    pub(crate) order: u64,
}

/// A value that a line reads or receives.
pub(crate) struct Read {
    pub(crate) label: String,
    pub(crate) text: String,
    pub(crate) provenance: Provenance,
    /// A later write of the same value, with the sentence about it.
    pub(crate) rewrite: Option<(String, Execution)>,
}

/// What is said about a value.
#[derive(Clone)]
pub(crate) struct Provenance {
    /// The rest of the sentence that begins with the value.
    pub(crate) predicate: String,
    /// The line that has written, sent or saved the value.
    pub(crate) target: Option<Execution>,
}

/// Explains values. It asks `recorded` for the turn of each writer.
pub(crate) struct Explainer<'e, 'r> {
    recorded: &'e Recorded<'r>,
    /// The senders that have been found, by the event that has sent a value, and by the value's field and text.
    senders: BTreeMap<(u64, Option<String>, String), Provenance>,
}

impl Execution {
    pub(crate) fn of(steps: &Steps<'_>, spot: Spot) -> Self {
        let hit = steps.hits[spot.hit];
        Self { turn: steps.turn(), file: file_number(hit.probe), line: steps.line(spot), order: hit.order }
    }
}

impl Provenance {
    fn without_target(predicate: &str) -> Self {
        Self { predicate: predicate.to_owned(), target: None }
    }
}

impl<'e, 'r> Explainer<'e, 'r> {
    pub(crate) fn new(recorded: &'e Recorded<'r>) -> Self {
        Self { recorded, senders: BTreeMap::new() }
    }

    /// Returns the values that the turn of `steps` reads or receives, in order.
    pub(crate) fn reads(&mut self, steps: &Steps<'r>) -> Vec<(Spot, Read)> {
        let spots = (0..steps.hits.len()).flat_map(|hit| steps.spots(hit));
        spots.filter_map(|spot| Some((spot, self.read(steps, spot)?))).collect()
    }

    fn read(&mut self, steps: &Steps<'r>, spot: Spot) -> Option<Read> {
        let named = steps.named(spot).filter(|named| named.place.part == Part::Whole)?;
        let text = steps.text(spot)?;
        let hit = steps.hits[spot.hit];
        let mut rewrite = None;
        let provenance = match (steps.role(spot.hit)?, hit.values[spot.value].writer) {
            (Role::Inputs, Writer::Known { last, since }) => {
                if last != since && self.recorded.trace(last.turn).is_some() {
                    rewrite = Some((rewriting(steps.sources, &named.label, last), self.execution_of(last)));
                }
                self.sender(steps, spot).unwrap_or_else(|| self.writer(last, since))
            }
            (Role::Inputs, _) => self.sender(steps, spot).unwrap_or_else(|| Provenance::without_target(UNKNOWN)),
            // A variable that is set right after an event may be what that event has delivered.
            (Role::Locals, _) if spot.hit == 0 || steps.hits[spot.hit - 1].event != hit.event => {
                self.sender(steps, spot)?
            }
            _ => return None,
        };
        let text = Length::Brief.value(text, VALUE_CHARS_MAX);
        Some(Read { label: named.label.clone(), text, provenance, rewrite })
    }

    /// Follows the value at `spot` to its sender or its save, if it has only been passed on since.
    fn sender(&mut self, steps: &Steps<'r>, spot: Spot) -> Option<Provenance> {
        let mut slice = Slice::of_copies(self.recorded, steps, spot);
        slice.inflows.retain(|inflow| {
            let is_passed = match inflow.from {
                From::Arrival(_) => true,
                From::Write { since, .. } => self.is_parameter(since),
                From::Collection(_) => false,
            };
            is_passed && inflow.spot == spot
        });
        let wanted = wanted::of(self.recorded, steps, &slice).into_iter().next()?;
        let from = &wanted.inflow.from;
        let follow = || {
            let (source, target) = senders::writer_of(self.recorded, &wanted)?;
            let target = Execution::of(&source, target);
            let [predicate, _] = predicate(steps.sources, from, target.order);
            Some(Provenance { predicate, target: Some(target) })
        };
        let From::Arrival(source) = from else { return follow() };
        let key = (source.moment.event, wanted.field.clone(), wanted.whole.clone());
        let is_kept = self.recorded.trace(source.moment.turn).is_some();
        let unknown = || Provenance::without_target(if is_kept { UNKNOWN } else { ELSEWHERE });
        Some(self.senders.entry(key).or_insert_with(|| follow().unwrap_or_else(unknown)).clone())
    }

    fn writer(&self, last: Point, since: Point) -> Provenance {
        let sources = self.recorded.sources;
        let Some(trace) = self.recorded.trace(since.turn) else {
            let place = sources.place_of_write(since);
            let time = seconds(since.at);
            return Provenance::without_target(&format!(
                "was set by {place} at {time}, in a turn that this page omits"
            ));
        };
        if !self.is_parameter(since) {
            let [predicate, _] = predicate(sources, &From::Write { last, since }, since.order);
            return Provenance { predicate, target: Some(self.execution_of(since)) };
        }
        // The parameters of a function have no line of their own.
        let steps = Steps::new(sources, trace);
        match steps.position_of(since.order).and_then(|hit| steps.calling_statement(hit)) {
            Some((statement, _)) => Provenance {
                predicate: "was passed here".to_owned(),
                target: Some(Execution::of(&steps, Spot::of(statement))),
            },
            None => Provenance::without_target("is a parameter"),
        }
    }

    fn is_parameter(&self, point: Point) -> bool {
        matches!(self.recorded.sources.probe(point.probe).values(), Some((Role::Parameters, _)))
    }

    fn execution_of(&self, write: Point) -> Execution {
        let line = self.recorded.sources.line_of_write(write);
        Execution { turn: write.turn, file: file_number(write.probe), line, order: write.order }
    }
}
