//! Finds the origins of a turn's values, and the few lines of each origin that are shown.
//!
//! | File | Purpose |
//! |---|---|
//! | `steps.rs` | Finds the inputs of one hit |
//! | `slice.rs` | Follows them through a turn, to the values that come from outside it |
//! | `wanted.rs` | Ranks those values |
//! | `senders.rs` | Follows one of them through messages, channels and spawns, to the line that has built it |
//! | `reads.rs` | Explains every value of a turn, for the run page |

pub(crate) mod reads;
mod senders;
pub(crate) mod slice;
pub(crate) mod steps;
pub(crate) mod wanted;

use std::collections::BTreeSet;

use plumbing::listing_request::Carrier;
use probed::protocol::{Part, Point};

use self::slice::{From, Slice, conditions_behind};
use self::steps::{Spot, Steps};
use self::wanted::Wanted;
use crate::layout::seconds;
use crate::recorded::Recorded;
use crate::source::Sources;

/// The most values that are said to come from one turn, and the most other lines that are said to write one.
const CLAIMS_MAX: usize = 2;
const OTHER_WRITERS_MAX: usize = 3;
/// What is added to the distance of a value that an origin's own line reads.
const SECOND_HAND: u32 = 30;
/// The greatest distance of such a value from that line.
const SECOND_HAND_DISTANCE: u32 = 10;
const NEAR: u32 = 16;
/// The greatest distance of a line that is shown with a write.
const CONTEXT_DISTANCE: u32 = 24;
/// The greatest distance of a value whose origin is shown, unless there is no other.
const DISTANCE_MAX: u32 = 60;

/// A turn that has written or sent some values.
pub(crate) struct Origin<'r> {
    pub(crate) steps: Steps<'r>,
    /// The distance of the first of those values.
    distance: u32,
    /// True if those values are read by another origin.
    is_second_hand: bool,
    claims: Vec<Claim>,
    /// The writes or sends of those values.
    pub(crate) targets: Vec<Spot>,
    /// What they depend on in their turn, the nearest first.
    pub(crate) context: Vec<Spot>,
    /// What has happened to the values since.
    pub(crate) remarks: Vec<String>,
}

/// What a turn has to do with a value.
struct Claim {
    subject: String,
    /// The predicate, in the singular and in the plural.
    predicate: [String; 2],
}

/// Returns at most `most` origins of the values that the turn of `steps` has `wanted`, the most important first. In a
/// stall, they also say which other lines write a value.
pub(crate) fn of<'r>(
    recorded: &Recorded<'r>,
    steps: &Steps<'r>,
    mut due: Vec<Wanted>,
    most: usize,
    is_stall: bool,
) -> Vec<Origin<'r>> {
    let mut origins: Vec<Origin<'r>> = Vec::new();
    let mut known = BTreeSet::new();
    let mut unrecorded = 0;
    while let Some(position) = (0..due.len()).min_by_key(|position| due[*position].inflow.distance) {
        let wanted = due.remove(position);
        let turn = wanted.inflow.from.turn();
        let has_room = origins.len() + unrecorded < most;
        if wanted.inflow.distance > DISTANCE_MAX && !origins.is_empty() && !recorded.request.is_verbose {
            break;
        }
        let is_in_known_turn = origins.iter().any(|origin| origin.steps.turn() == turn);
        // In one sentence with a value of the decisive turn, another turn's value would seem to be read there too.
        let is_welcome = if is_in_known_turn { !wanted.is_second_hand } else { has_room };
        if !is_welcome || !known.insert((turn, wanted.label.clone())) {
            continue;
        }
        let lacking = recorded.lacking();
        let Some((source, target)) = senders::writer_of(recorded, &wanted) else {
            unrecorded += usize::from(recorded.lacking() > lacking);
            continue;
        };
        // A service need not know how Raft has passed on an entry.
        let is_from_below =
            matches!(wanted.inflow.from, From::Arrival(_)) && source.crate_of(target.hit) != steps.crate_of(0);
        let is_alike = |origin: &Origin<'_>| origin.is_second_hand == wanted.is_second_hand;
        let position = origins.iter().position(|origin| origin.steps.turn() == source.turn() && is_alike(origin));
        if is_from_below || source.turn() == steps.turn() || position.is_none() && !has_room {
            continue;
        }

        let roots = [vec![(target, 0)], conditions_behind(&source, target.hit, 0)].concat();
        let slice = Slice::of(recorded, &source, &roots);
        due.extend(second_hand(recorded, &source, &slice, &wanted));
        let position = position.unwrap_or_else(|| {
            origins.push(Origin::new(source, &wanted));
            origins.len() - 1
        });
        origins[position].add(&wanted, target, &slice, steps, is_stall);
    }
    origins
}

/// Returns the values that the origin of `wanted` has itself taken from elsewhere. A restored value counts as its own.
fn second_hand(recorded: &Recorded<'_>, steps: &Steps<'_>, slice: &Slice, wanted: &Wanted) -> Vec<Wanted> {
    let mut further = wanted::of(recorded, steps, slice);
    further.retain(|it| it.inflow.distance <= if it.is_restored() { DISTANCE_MAX } else { SECOND_HAND_DISTANCE });
    for it in &mut further {
        it.is_second_hand = true;
        it.inflow.distance =
            wanted.inflow.distance + if it.is_restored() { 1 } else { it.inflow.distance + SECOND_HAND };
    }
    further
}

impl<'r> Origin<'r> {
    fn new(steps: Steps<'r>, first: &Wanted) -> Self {
        Self {
            steps,
            distance: first.inflow.distance,
            is_second_hand: first.is_second_hand,
            claims: Vec::new(),
            targets: Vec::new(),
            context: Vec::new(),
            remarks: Vec::new(),
        }
    }

    /// Returns true if the last lines of the decisive turn use the origin's value almost directly.
    pub(crate) fn is_near(&self) -> bool {
        self.distance <= NEAR
    }

    /// Returns the sentence that introduces the origin.
    pub(crate) fn sentence(&self) -> String {
        let clauses = self.claims.chunk_by(|one, other| one.predicate == other.predicate).map(|alike| {
            let subjects = Vec::from_iter(alike.iter().map(|claim| &*claim.subject));
            format!("{} {}", subjects.join(" and "), alike[0].predicate[usize::from(alike.len() > 1)])
        });
        Vec::from_iter(clauses).join("; ") + ":"
    }

    /// Returns a sentence for each value, with the write or send that it is about.
    pub(crate) fn sentences(&self) -> impl Iterator<Item = (String, Spot)> {
        let sentences = self.claims.iter().map(|Claim { subject, predicate }| format!("{subject} {}:", predicate[0]));
        sentences.zip(self.targets.iter().copied())
    }

    /// Adds the write or send of `wanted` at `target`, which has this `slice`. The turn `reader` has read it.
    fn add(&mut self, wanted: &Wanted, target: Spot, slice: &Slice, reader: &Steps<'_>, is_stall: bool) {
        let subject = format!("`{}` = {}", wanted.label, wanted.text);
        let is_repeated = self.claims.iter().any(|claim| claim.subject.ends_with(&format!("` = {}", wanted.text)));
        if self.claims.len() == CLAIMS_MAX || is_repeated && self.targets.contains(&target) {
            return;
        }
        let predicate = predicate(self.steps.sources, &wanted.inflow.from, self.steps.hits[target.hit].order);
        self.claims.push(Claim { subject, predicate });
        self.targets.push(target);
        self.context
            .extend(slice.nearest_lines(&self.steps).into_iter().filter(|it| slice.spots[it] <= CONTEXT_DISTANCE));

        let From::Write { last, since } = wanted.inflow.from else { return };
        let sources = self.steps.sources;
        let label = &wanted.label;
        if last != since && last.turn != reader.turn() {
            self.remarks.push(rewriting(sources, label, last));
        } else if let Some(field) = wanted.field.as_deref().filter(|_| is_stall && self.claims.len() == 1) {
            let mut others = BTreeSet::from_iter(wanted::writers(sources, field).map(|(place, _)| place));
            others.remove(&sources.place_of_write(since));
            if (1..=OTHER_WRITERS_MAX).contains(&others.len()) {
                let places = Vec::from_iter(others).join(", ");
                self.remarks
                    .push(format!("`{field}` is also written at {places}, but no traced write has changed it since"));
            }
        }
    }
}

/// Says that the write `last` has left the value called `label` as it was.
fn rewriting(sources: &Sources, label: &str, last: Point) -> String {
    format!("{} last wrote the same value to `{label}` at {}", sources.place_of_write(last), seconds(last.at))
}

/// Says how a value has come `from` elsewhere. The hit with the order `shown` follows.
fn predicate(sources: &Sources, from: &From, shown: u64) -> [String; 2] {
    let is_of_element = |write: &Point| sources.written(*write).is_some_and(|it| it.place.part == Part::Collection);
    let ([singular, plural], rest) = match from {
        From::Write { since, .. } if is_of_element(since) => (["was", "were"], "last changed here".to_owned()),
        From::Write { since, .. } if since.order == shown => (["was", "were"], "set here".to_owned()),
        From::Write { .. } => (["was", "were"], "passed to this thread earlier".to_owned()),
        From::Collection(_) => {
            (["has", "have"], "no known writer, but the collection last changed as a whole here".to_owned())
        }
        From::Arrival(source) => (
            ["comes from", "come from"],
            match source.carrier {
                Carrier::Request(call) => format!("the request of call {call}"),
                Carrier::Reply(call) => format!("the reply to call {call}"),
                Carrier::Channel => "a message on a channel".to_owned(),
                Carrier::Spawn => "the thread that spawned this one".to_owned(),
                Carrier::Disk => "the disk, which was last saved here".to_owned(),
            },
        ),
    };
    [singular, plural].map(|verb| format!("{verb} {rest}"))
}
