//! Decides which of the values from outside a turn are worth following, and in which order.

use plumbing::listing_request::{Carrier, Question, Relevance};
use probed::protocol::{Part, Point};

use super::slice::{From, Inflow, Slice};
use super::steps::Steps;
use crate::notes::Length;
use crate::probe::{Kind, Role};
use crate::recorded::Recorded;
use crate::source::Sources;

/// The most characters of a value in a claim.
const VALUE_CHARS_MAX: usize = 44;
/// The greatest distance of a value for which the lack of a writer is mentioned.
const UNEXPLAINED_DISTANCE: u32 = 20;
/// What is added to the distance of a value that is a struct or a collection, of one that the server has started with,
/// and of one that has changed during a stall.
const COMPOSITE: u32 = 12;
const INITIAL: u32 = 8;
const CHANGING: u32 = 60;

/// A value whose origin may be shown.
#[derive(Clone)]
pub(crate) struct Wanted {
    pub(crate) inflow: Inflow,
    pub(super) label: String,
    /// The value's text as a claim shows it, and as it is recorded.
    pub(super) text: String,
    pub(super) whole: String,
    pub(super) field: Option<String>,
    /// True if it is not the decisive turn that reads the value, but one of its origins.
    pub(super) is_second_hand: bool,
}

/// Returns the inflows of `slice` that are worth following, the most important first.
pub(crate) fn of(recorded: &Recorded<'_>, steps: &Steps<'_>, slice: &Slice) -> Vec<Wanted> {
    let wanted = slice.inflows.iter().filter_map(|inflow| {
        let named = steps.named(inflow.spot)?;
        let field = named.place.fields.last().cloned();
        let whole = steps.text(inflow.spot)?.to_owned();
        let mut distance = inflow.distance;
        if let From::Write { since, .. } | From::Collection(since) = inflow.from {
            let role = steps.sources.probe(since.probe).values().map(|(role, _)| role);
            let is_built = matches!(role, Some(Role::Literal));
            // A plain parameter, such as the number of a peer, only says what the thread is for.
            if role == Some(Role::Parameters) && field.is_none() && !whole.contains('{') {
                return None;
            }
            if is_built && field.as_ref().is_some_and(|field| is_constant(steps.sources, field)) {
                return None;
            }
            // The parts of a large struct have their own writers.
            if is_built && whole.contains(" { ") && whole.len() > VALUE_CHARS_MAX {
                return None;
            }
            distance += if is_built { INITIAL } else { 0 } + if is_long(&whole) { COMPOSITE } else { 0 };
            distance = in_stall(recorded, steps, since, distance);
        }
        let label = if steps.role(inflow.spot.hit) == Some(Role::Result) { "the result" } else { &named.label };
        let text = Length::Brief.value(&whole, VALUE_CHARS_MAX);
        let inflow = Inflow { distance, ..inflow.clone() };
        Some(Wanted { inflow, label: label.to_owned(), text, whole, field, is_second_hand: false })
    });
    let mut wanted = Vec::from_iter(wanted);
    wanted.sort_by_key(|it| it.inflow.distance);
    wanted
}

impl Wanted {
    pub(super) fn is_restored(&self) -> bool {
        matches!(&self.inflow.from, From::Arrival(source) if source.carrier == Carrier::Disk)
    }
}

/// Adjusts the `distance` of a value that was written at `since`, if `steps` are the last turn of a stalled thread. That
/// thread is probably held up by what it wrote when it last acted, and not by anything that still changes.
fn in_stall(recorded: &Recorded<'_>, steps: &Steps<'_>, since: Point, distance: u32) -> u32 {
    let Question::Failure(choice) = &recorded.request.question else { return distance };
    let turn_with = |relevance| choice.turns.iter().find(|it| it.relevance == relevance).map(|it| it.moment.turn);
    let last_act = turn_with(Relevance::Marked).filter(|_| turn_with(Relevance::Stalled) == Some(steps.turn()));
    match last_act.and_then(|turn| recorded.trace(turn)) {
        Some(trace) if trace.turn == since.turn => distance / 8,
        Some(trace) if trace.hits.first[0].order < since.order => distance + CHANGING,
        _ => distance,
    }
}

/// Says that the nearest value of `slice` with no known writer has none, if it is near enough to matter.
pub(crate) fn unexplained(steps: &Steps<'_>, slice: &Slice) -> Option<String> {
    slice.unexplained.iter().take_while(|(_, distance)| *distance <= UNEXPLAINED_DISTANCE).find_map(|(spot, _)| {
        let named = steps.named(*spot)?;
        // The parts of a struct have their own writers.
        let text = steps.text(*spot).filter(|text| !text.contains(" { "))?;
        let text = Length::Brief.value(text, VALUE_CHARS_MAX);
        writers(steps.sources, named.place.fields.last()?).next()?;
        Some(format!("`{}` = {text} has no known writer.", named.label))
    })
}

fn is_long(text: &str) -> bool {
    Length::Brief.value(text, VALUE_CHARS_MAX).len() > VALUE_CHARS_MAX / 2
}

/// Returns true if nothing but the end of the server can change a `field`.
fn is_constant(sources: &Sources, field: &str) -> bool {
    writers(sources, field).all(|(_, function)| ["kill", "drop"].contains(&function))
}

/// Returns the place and the function of each assignment or call that may change a field with this name.
pub(super) fn writers<'s>(sources: &'s Sources, field: &'s str) -> impl Iterator<Item = (String, &'s str)> {
    sources.0.iter().flat_map(move |source| {
        source.probes.iter().filter_map(move |probe| {
            let (_, values) = probe.values().filter(|(role, _)| matches!(role, Role::State | Role::Changed(_)))?;
            let named = values.iter().find(|named| named.place.fields.iter().any(|name| name == field))?;
            let line = named.line.filter(|_| named.place.part == Part::OfLiteral).unwrap_or(probe.line);
            let Kind::Function { name, .. } = &source.probes[probe.function].kind else { return None };
            Some((format!("{}:{line}", sources.short_name(source)), name.as_str()))
        })
    })
}
