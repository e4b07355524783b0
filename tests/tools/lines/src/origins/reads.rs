//! Says where any single value that a line reads comes from, or why that is not known.

use std::collections::BTreeMap;
use std::time::Duration;

use plumbing::listing_request::{Carrier, Turn};
use probed::protocol::{Part, Point, Writer};

use super::links::{From, Links};
use super::senders::{self, Wanted};
use super::steps::{Spot, Steps};
use crate::layout::seconds;
use crate::probe::Role;
use crate::recorded::Recorded;
use crate::source::{Sources, file_number};

/// What is said about a value without an exact source.
const UNTRACED: &str = "has no known writer, because it has moved or untraced code has set it";
const IN_ARGUMENT: &str = "is in an argument that was passed here, and may have changed since";
const UNCHECKED: &str = "may have last changed here; the two values could not be compared";

/// One execution of a line.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Execution {
    pub(crate) turn: Turn,
    pub(crate) file: usize,
    pub(crate) line: usize,
    /// The order of one of its hits.
    pub(crate) order: u64,
    pub(crate) at: Duration,
}

/// A value that a line reads or receives.
pub(crate) struct Read<'r> {
    pub(crate) label: &'r str,
    pub(crate) text: &'r str,
    pub(crate) provenance: Provenance,
    /// The last write, if it has left the value as it was.
    pub(crate) rewrite: Option<Execution>,
}

/// What is said about a value.
#[derive(Clone)]
pub(crate) struct Provenance {
    /// The rest of the sentence that begins with the value.
    pub(crate) predicate: String,
    /// The line that has written, sent or saved the value.
    pub(crate) target: Option<Execution>,
    /// True if that line is not known to have left this very value. The predicate says why.
    pub(crate) is_inexact: bool,
}

/// Explains values. It asks `recorded` for the turn of each sender.
pub(crate) struct Explainer<'e, 'r> {
    recorded: &'e Recorded<'r>,
    /// The senders that have been found, by the event that has sent a value.
    senders: BTreeMap<(u64, Wanted<'r>), Provenance>,
}

impl Execution {
    pub(crate) fn of(steps: &Steps<'_>, spot: Spot) -> Self {
        let hit = steps.hits[spot.hit];
        Self { turn: steps.turn(), file: file_number(hit.probe), line: steps.line(spot), order: hit.order, at: hit.at }
    }

    pub(crate) fn of_write(sources: &Sources, write: Point) -> Self {
        let Point { turn, order, probe, at, .. } = write;
        Self { turn, file: file_number(probe), line: sources.line_of_write(write), order, at }
    }

    /// Returns the file and the line, as a listing shows them.
    pub(crate) fn place(&self, sources: &Sources) -> String {
        format!("{}:{}", sources.short_name(&sources.0[self.file]), self.line)
    }
}

impl Read<'_> {
    /// Returns the sentence about the last write, if it has left the value as it was.
    pub(crate) fn rewriting(&self, sources: &Sources) -> Option<String> {
        let last = self.rewrite?;
        Some(format!("{} last wrote the same value to `{}` at {}", last.place(sources), self.label, seconds(last.at)))
    }
}

impl Provenance {
    fn new(predicate: &str, target: Option<Execution>) -> Self {
        Self { predicate: predicate.to_owned(), target, is_inexact: false }
    }
}

impl<'e, 'r> Explainer<'e, 'r> {
    pub(crate) fn new(recorded: &'e Recorded<'r>) -> Self {
        Self { recorded, senders: BTreeMap::new() }
    }

    /// Returns the values that the turn of `steps` reads or receives, in order.
    pub(crate) fn reads(&mut self, steps: &Steps<'r>) -> Vec<(Spot, Read<'r>)> {
        let spots = (0..steps.hits.len()).flat_map(|hit| steps.spots(hit));
        spots.filter_map(|spot| Some((spot, self.read(steps, spot)?))).collect()
    }

    /// Returns `None` unless `spot` is a value that can be shown, and that its line reads or receives.
    pub(crate) fn read(&mut self, steps: &Steps<'r>, spot: Spot) -> Option<Read<'r>> {
        let named = steps.named(spot).filter(|named| named.place.part == Part::Whole)?;
        let text = steps.text(spot)?;
        let hit = steps.hits[spot.hit];
        let writer = hit.values[spot.value].writer;
        let provenance = match steps.role(spot.hit)? {
            Role::Inputs => self.sender(steps, spot).unwrap_or_else(|| self.writer(steps, writer)),
            // A variable that is set right after an event may be what that event has delivered.
            Role::Locals if spot.hit == 0 || steps.hits[spot.hit - 1].event != hit.event => self.sender(steps, spot)?,
            _ => return None,
        };
        let rewrite = match writer {
            Writer::Known { last, since } if last != since => Some(Execution::of_write(steps.sources, last)),
            _ => None,
        };
        Some(Read { label: &named.label, text, provenance, rewrite })
    }

    /// Follows the value at `spot` to its sender or its save, if it has only been passed on since.
    fn sender(&mut self, steps: &Steps<'r>, spot: Spot) -> Option<Provenance> {
        let recorded = self.recorded;
        let links = Links { recorded, steps };
        let from = links.entrance(spot)?;
        let wanted = Wanted::at(links, spot)?;
        let follow = || senders::writer_of(recorded, from.clone(), wanted).map(|(it, spot)| Execution::of(&it, spot));
        let source = match &from {
            From::Arrival(source) => source,
            From::Write(write) if is_parameter(steps.sources, *write) => {
                return Some(Provenance::new("was passed on from here", Some(follow()?)));
            }
            From::Write(_) => return None,
        };
        let carrier = match source.carrier {
            Carrier::Request(call) => format!("the request of call {call}"),
            Carrier::Reply(call) => format!("the reply to call {call}"),
            Carrier::Channel => "a message on a channel".to_owned(),
            Carrier::Spawn => "the thread that spawned this one".to_owned(),
            Carrier::Disk => "the disk".to_owned(),
        };
        let provenance = self.senders.entry((source.moment.event, wanted)).or_insert_with(|| {
            let target = follow();
            let remark = match target {
                Some(_) if source.carrier == Carrier::Disk => ", which was last saved here",
                None if recorded.is_kept(source.moment.turn) => ", from untraced code",
                _ => "",
            };
            Provenance::new(&format!("comes from {carrier}{remark}"), target)
        });
        Some(provenance.clone())
    }

    fn writer(&self, reader: &Steps<'r>, writer: Writer) -> Provenance {
        let sources = reader.sources;
        let here = |predicate, write| Provenance::new(predicate, Some(Execution::of_write(sources, write)));
        let inexact = |predicate, write| Provenance { is_inexact: true, ..here(predicate, write) };
        let is_of_element = |write| sources.written(write).is_some_and(|named| named.place.part == Part::Collection);
        match writer {
            Writer::Known { since: write, .. } | Writer::Variable(write) if is_parameter(sources, write) => {
                // The parameters of a function have no line of their own.
                let steps = self.recorded.trace(write.turn).map(|trace| Steps::new(sources, trace));
                let call = steps.and_then(|steps| {
                    let (statement, _) = steps.calling_statement(steps.position_of(write.order)?)?;
                    Some(Execution::of(&steps, Spot::of(statement)))
                });
                match (call, writer) {
                    (Some(_), Writer::Known { .. }) => Provenance::new("was passed here", call),
                    (Some(_), _) => Provenance { is_inexact: true, ..Provenance::new(IN_ARGUMENT, call) },
                    (None, _) => Provenance::new("comes from a parameter, whose caller is not traced", None),
                }
            }
            Writer::Known { since, .. } if is_of_element(since) => here("was last changed here", since),
            Writer::Known { last, since } if last != since => here("first got this value here", since),
            Writer::Known { since, .. } => here("was set here", since),
            Writer::Variable(write) => inexact("is in a variable that was set here, and may have changed since", write),
            Writer::Collection(write) => inexact("is in a collection that last changed as a whole here", write),
            Writer::Unchecked(write) => inexact(UNCHECKED, write),
            Writer::Unknown => Provenance::new(UNTRACED, None),
        }
    }
}

fn is_parameter(sources: &Sources, write: Point) -> bool {
    matches!(sources.probe(write.probe).values(), Some((Role::Parameters, _)))
}
