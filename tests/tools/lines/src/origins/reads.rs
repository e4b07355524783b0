//! Says where any single value that a line reads comes from, or why that is not known.

use std::time::Duration;

use plumbing::listing_request::{Carrier, Turn};
use probed::protocol::{Part, Point, Writer};

use super::steps::{Spot, Steps};
use super::trail::{End, Trail};
use crate::forms::encloses;
use crate::layout::seconds;
use crate::probe::{Named, Probe, Role};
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
    /// The last write, if it has only kept the value that it found.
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
    /// True if the value has come in a message, with a new thread, or from the disk.
    pub(super) has_traveled: bool,
}

impl Execution {
    pub(crate) fn of(steps: &Steps<'_>, spot: Spot) -> Self {
        let hit = steps.hits[spot.hit];
        Self {
            turn: steps.turn_of(spot.hit),
            file: file_number(hit.probe),
            line: steps.line(spot),
            order: hit.order,
            at: hit.at,
        }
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
        Self { predicate: predicate.to_owned(), target, is_inexact: false, has_traveled: false }
    }
}

impl<'r> Recorded<'r> {
    /// Returns the values that the turn of `steps` reads or receives, in order.
    pub(crate) fn reads(&self, steps: &Steps<'r>) -> Vec<(Spot, Read<'r>)> {
        let spots = (0..steps.hits.len()).flat_map(|hit| steps.spots(hit));
        spots.filter_map(|spot| Some((spot, self.read(steps, spot)?))).collect()
    }

    /// Returns `None` unless `spot` is a value that can be shown, and that its line reads or receives.
    pub(crate) fn read(&self, steps: &Steps<'r>, spot: Spot) -> Option<Read<'r>> {
        let named = steps.named(spot).filter(|named| named.place.part == Part::Whole)?;
        let text = steps.text(spot)?;
        let writer = steps.writer(spot);
        let provenance = match steps.role(spot.hit)? {
            Role::Inputs if steps.is_written(spot) || steps.hits[spot.hit].values[spot.value].is_shared => {
                self.writer(steps, writer)
            }
            Role::Inputs => self.follow(steps, spot).unwrap_or_else(|| self.writer(steps, writer)),
            // A variable that is set right after an event may be what that event has delivered.
            Role::Locals if spot.hit == 0 || steps.hits[spot.hit - 1].event != steps.hits[spot.hit].event => {
                self.follow(steps, spot).filter(|provenance| provenance.has_traveled)?
            }
            _ => return None,
        };
        let rewrite = match writer {
            Writer::Known { last, since } if last != since && source_of(steps.sources, last, since) == since => {
                Some(last)
            }
            _ => None,
        };
        let rewrite = rewrite.map(|last| Execution::of_write(steps.sources, last));
        Some(Read { label: &named.label, text, provenance, rewrite })
    }

    /// Follows the value at `spot` to its sender or its save, or else to a value that contains it.
    fn follow(&self, steps: &Steps<'r>, spot: Spot) -> Option<Provenance> {
        let (target, carrier) = match Trail::new(self).follow(steps, spot)? {
            End::Sent(target, carrier) => (target, carrier),
            End::Within { .. } if matches!(steps.writer(spot), Writer::Known { .. }) => return None,
            End::Within { steps, whole, is_in_element } => {
                let of_whole = self.writer(&steps, steps.writer(whole));
                let predicate = format!("is in `{}`, which {}", steps.named(whole)?.label, of_whole.predicate);
                // A change of a collection may concern only its other elements.
                let is_inexact =
                    of_whole.is_inexact || is_in_element && !is_assigned(steps.sources, steps.writer(whole));
                return Some(Provenance { predicate, is_inexact, ..of_whole });
            }
        };
        let remark = if target.is_none() { ", but the line that sent it is not known" } else { "" };
        let predicate = match carrier {
            Carrier::Request(call) => format!("comes from the request of call {call}{remark}"),
            Carrier::Reply(call) => format!("comes from the reply to call {call}{remark}"),
            Carrier::Channel => format!("comes from a message on a channel{remark}"),
            Carrier::Spawn => "comes from the thread that spawned this one".to_owned(),
            Carrier::Disk if target.is_some() => "comes from the disk, which was last saved here".to_owned(),
            Carrier::Disk => "comes from the disk".to_owned(),
        };
        Some(Provenance { has_traveled: true, ..Provenance::new(&predicate, target) })
    }

    fn writer(&self, reader: &Steps<'r>, writer: Writer) -> Provenance {
        let sources = reader.sources;
        let here = |predicate, write| Provenance::new(predicate, Some(Execution::of_write(sources, write)));
        let inexact = |predicate, write| Provenance { is_inexact: true, ..here(predicate, write) };
        let is_of_element = |write| sources.written(write).is_some_and(|named| named.place.part == Part::Collection);
        match writer {
            Writer::Known { last: write, .. } | Writer::Variable(write) if is_parameter(sources, write) => {
                // The parameters of a function have no line of their own.
                let steps = self.trace(write.turn).map(|trace| self.steps(trace));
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
            Writer::Known { last, since } => match source_of(sources, last, since) {
                write if is_of_element(write) => here("was last changed here", write),
                write if write != last => here("first got this value here", write),
                write => here("was set here", write),
            },
            Writer::Changed(write) => inexact("was last set as a whole here, and has changed since", write),
            Writer::Variable(write) => inexact("is in a variable that was set here, and may have changed since", write),
            Writer::Collection(write) => inexact("is in a collection that last changed as a whole here", write),
            Writer::Unchecked(write) => {
                self.check_again(write.turn, reader.turn());
                inexact(UNCHECKED, write)
            }
            Writer::Unknown => Provenance::new(UNTRACED, None),
        }
    }
}

/// Returns true if `writer` has replaced all of its place.
fn is_assigned(sources: &Sources, writer: Writer) -> bool {
    writer.point().is_some_and(|write| {
        let is_call = matches!(sources.probe(write.probe).values(), Some((Role::Changed(_), _)));
        !is_call && sources.written(write).is_some_and(|named| named.place.part == Part::Whole)
    })
}

fn is_parameter(sources: &Sources, write: Point) -> bool {
    matches!(sources.probe(write.probe).values(), Some((Role::Parameters, _)))
}

/// Chooses between the `last` write of a value, and the first one `since` which it has been the same. A statement that
/// reads its own target, as `x = x.max(y)` does, has only kept the value.
fn source_of(sources: &Sources, last: Point, since: Point) -> Point {
    let Some(written) = sources.written(last).filter(|_| last != since) else { return last };
    let code = &sources.probe(last.probe).code;
    let is_target = |read: &Named| read.label == written.label && read.codes.iter().any(|it| encloses(code, it));
    let inputs = sources.file_of(last.probe).probes.iter().filter_map(Probe::values).filter(|it| it.0 == Role::Inputs);
    let keeps = written.place.part == Part::Collection || inputs.flat_map(|(_, reads)| reads).any(is_target);
    if keeps { since } else { last }
}
