//! Follows a value that is only passed on, through variables, messages, channels and spawns, to the line that built it.

use plumbing::listing_request::{Carrier, Source};

use super::slice::{From, Slice, carries};
use super::steps::{Spot, Steps};
use super::wanted::Wanted;
use crate::probe::Role;
use crate::recorded::Recorded;

/// The most turns through which a value is followed.
const HOPS_MAX: usize = 5;

/// Returns the turn and the place at which the `wanted` value was written, built or sent.
pub(super) fn writer_of<'r>(recorded: &Recorded<'r>, wanted: &Wanted) -> Option<(Steps<'r>, Spot)> {
    let mut found = entrance(recorded, &wanted.inflow.from)?;
    let mut from = wanted.inflow.from.clone();
    for _ in 0..HOPS_MAX {
        let (steps, spot) = &found;
        let is_passed_on = match &from {
            From::Arrival(source) => source.carrier != Carrier::Disk,
            From::Write { .. } => steps.role(spot.hit) == Some(Role::Parameters),
            From::Collection(_) => false,
        };
        if !is_passed_on {
            break;
        }
        if let Some(field) = building(steps, *spot, wanted) {
            return Some((found.0, field));
        }
        // A handler computes its reply, and a bare number may be anywhere by chance.
        let is_reply = matches!(from, From::Arrival(Source { carrier: Carrier::Reply(_), .. }));
        if is_reply || wanted.field.is_none() && !wanted.whole.contains('{') {
            break;
        }
        let mut inflows = Slice::of(recorded, steps, &[(*spot, 0)]).inflows;
        inflows.sort_by_key(|inflow| inflow.distance);
        let carrying = inflows.into_iter().find(|inflow| {
            let is_state = steps.named(inflow.spot).is_some_and(|named| !named.place.fields.is_empty());
            let is_variable = !is_state || matches!(inflow.from, From::Arrival(_));
            is_variable && is_carrier(steps.text(inflow.spot), wanted)
        });
        let Some(next) = carrying.and_then(|inflow| Some((entrance(recorded, &inflow.from)?, inflow.from))) else {
            break;
        };
        (found, from) = next;
    }
    // The parameters of a function have no line of their own.
    let (steps, spot) = found;
    let spot = match steps.role(spot.hit) {
        Some(Role::Parameters) => Spot::of(steps.calling_statement(spot.hit)?.0),
        _ => spot,
    };
    Some((steps, spot))
}

/// Returns the turn and the place at which a value has left for another turn.
fn entrance<'r>(recorded: &Recorded<'r>, from: &From) -> Option<(Steps<'r>, Spot)> {
    match from {
        From::Write { since: point, .. } | From::Collection(point) => {
            let steps = Steps::new(recorded.sources, recorded.trace(point.turn)?);
            let spot = steps.spot_of(*point)?;
            Some((steps, spot))
        }
        From::Arrival(Source { moment, carrier }) => {
            let moment =
                if matches!(carrier, Carrier::Request(_)) { recorded.behind_sending(*moment) } else { *moment };
            let steps = Steps::new(recorded.sources, recorded.trace(moment.turn)?);
            let end = steps.hits.partition_point(|hit| hit.event < moment.event);
            let has_returned = matches!(carrier, Carrier::Reply(_)) && steps.hits[end.checked_sub(1)?].is_return;
            let result = (0..end).rfind(|hit| has_returned && steps.role(*hit) == Some(Role::Result));
            // A handler that waits in its last statement begins no statement in the turn that replies.
            let hit = result.or_else(|| Some(steps.statement_before(moment.event)?.0))?;
            Some((steps, Spot::of(hit)))
        }
    }
}

/// Returns true if a value with this `text` has the `wanted` one in it.
fn is_carrier(text: Option<&str>, wanted: &Wanted) -> bool {
    match &wanted.field {
        Some(field) if field.starts_with(char::is_alphabetic) => {
            carries(text, Some(&format!("{field}: {}", wanted.whole)))
        }
        _ => carries(text, Some(&wanted.whole)),
    }
}

/// Returns the field of a struct literal that has the `wanted` value, and is in what the turn sends at `spot`.
fn building(steps: &Steps<'_>, spot: Spot, wanted: &Wanted) -> Option<Spot> {
    let name = wanted.field.as_ref()?;
    let end = if steps.role(spot.hit).is_none() { steps.end_of_statement(spot.hit) } else { spot.hit };
    let is_wanted = |field: &Spot| {
        steps.named(*field).is_some_and(|named| named.label == *name) && steps.text(*field) == Some(&wanted.whole)
    };
    let literals = (0..end).filter(|hit| matches!(steps.role(*hit), Some(Role::Literal)));
    let fields = literals.filter_map(|hit| steps.spots(hit).find(is_wanted));

    // A turn may build several messages. The one that is sent has all fields of its literal.
    let sent = Vec::from_iter(
        (spot.hit..end.max(spot.hit + 1)).flat_map(|hit| steps.spots(hit)).filter_map(|it| steps.text(it)),
    );
    let is_sent = |field: Spot| {
        let text = steps.named(field).zip(steps.text(field)).map(|(named, text)| format!("{}: {text}", named.label));
        sent.iter().any(|sent| carries(Some(sent), text.as_deref()))
    };
    fields.max_by_key(|field| steps.spots(field.hit).filter(|other| is_sent(*other)).count())
}
