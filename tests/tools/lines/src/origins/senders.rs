//! Follows a value that is only passed on, through variables, messages, channels and spawns, to the line that built it.
//!
//! Equal numbers prove little. A field is therefore followed together with the struct that it is read from, and the
//! search ends at the last line that has certainly passed it on.

use plumbing::listing_request::{Carrier, Source};
use probed::debug_text::Group;

use super::links::{From, Link, Links, carries};
use super::steps::{Spot, Steps};
use crate::probe::Role;
use crate::recorded::Recorded;

/// The most turns through which a value is followed.
const HOPS_MAX: usize = 5;

/// A value that is followed.
#[derive(PartialEq, Eq, PartialOrd, Ord, Clone, Copy)]
pub(super) struct Wanted<'r> {
    variable: Variable<'r>,
    /// The name and the text of the variable's field, if only that is read.
    field: Option<(&'r str, &'r str)>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Clone, Copy)]
struct Variable<'r> {
    name: &'r str,
    text: Option<&'r str>,
}

impl<'r> Wanted<'r> {
    /// Describes the value that is read or received at `spot`.
    pub(super) fn at(links: Links<'_, 'r>, spot: Spot) -> Option<Self> {
        let steps = links.steps;
        let named = steps.named(spot)?;
        let name = named.label.trim_start_matches('*').split(['.', '[']).next()?;
        let Some(field) = named.place.fields.first() else {
            return Some(Self { variable: Variable { name, text: steps.text(spot) }, field: None });
        };
        let text = match links.of(spot)[..] {
            [Link::Copy(binding)] => steps.text(binding),
            [Link::Outside(From::Write(write))] => {
                let earlier = Steps::new(steps.sources, links.recorded.trace(write.turn)?);
                earlier.spot_of(write).and_then(|binding| earlier.text(binding))
            }
            _ => None,
        };
        Some(Self { variable: Variable { name, text }, field: Some((field, steps.text(spot)?)) })
    }

    /// Returns the name of the variable's struct or variant, if it can be printed.
    fn type_name(&self) -> Option<&'r str> {
        Some(Group::of(self.variable.text?)?.name).filter(|name| !name.is_empty())
    }
}

/// Returns the turn and the place at which the `wanted` value, which comes `from` there, was written, built or sent.
pub(super) fn writer_of<'r>(
    recorded: &Recorded<'r>,
    mut from: From,
    mut wanted: Wanted<'r>,
) -> Option<(Steps<'r>, Spot)> {
    let (mut steps, mut spot) = departure(recorded, &from)?;
    for _ in 0..HOPS_MAX {
        let carrier = match &from {
            From::Arrival(source) if source.carrier != Carrier::Disk => Some(source.carrier),
            From::Write(_) if steps.role(spot.hit) == Some(Role::Parameters) => None,
            _ => break,
        };
        let links = Links { recorded, steps: &steps };
        if let Some(field) = building(&steps, spot, wanted) {
            return Some((steps, field));
        }
        let binding = binding(&steps, spot, wanted.variable).filter(|_| carrier == Some(Carrier::Spawn));
        let next = if let Some(binding) = binding {
            spot = binding;
            None
        } else if let Some(field) = enclosing(&steps, spot, wanted.variable) {
            spot = field;
            passed_into(links, field).map(|(variable, from)| {
                wanted.variable = variable;
                from
            })
        } else if matches!(carrier, Some(Carrier::Reply(_))) {
            None // A handler computes its reply.
        } else if let Some(from) = carrier_behind(links, spot, wanted) {
            Some(from)
        } else if let Some(built) = forwarded(links, spot, wanted).filter(|_| carrier == Some(Carrier::Channel)) {
            return Some(built);
        } else {
            None
        };
        let Some((earlier, next)) = next.and_then(|next| Some((departure(recorded, &next)?, next))) else { break };
        ((steps, spot), from) = (earlier, next);
    }
    // The parameters of a function have no line of their own.
    if steps.role(spot.hit) == Some(Role::Parameters) {
        spot = Spot::of(steps.calling_statement(spot.hit)?.0);
    }
    Some((steps, spot))
}

/// Returns the turn and the place at which a value has left for another turn.
fn departure<'r>(recorded: &Recorded<'r>, from: &From) -> Option<(Steps<'r>, Spot)> {
    match from {
        From::Write(point) => {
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

/// Returns the `wanted` field in the struct literal that has built what the turn sends at `spot`.
fn building(steps: &Steps<'_>, spot: Spot, wanted: Wanted<'_>) -> Option<Spot> {
    let (name, text) = wanted.field?;
    let is_of_type = |hit: usize| {
        let code = &steps.sources.file_of(steps.hits[hit].probe).text[steps.probe(hit).code.clone()];
        let own = code.split('{').next().and_then(|path| path.trim_end().rsplit(':').next());
        wanted.type_name().is_none_or(|name| own == Some(name) || own == Some("Self"))
    };
    let fields =
        literal_fields(steps, spot, name).filter(|it| is_of_type(it.hit) && carries(steps.text(*it), Some(text)));

    // A turn may build several messages. The one that has arrived has all fields of its literal.
    let has_arrived = |field: Spot| {
        let text = steps.named(field).zip(steps.text(field)).map(|(named, text)| format!("{}: {text}", named.label));
        carries(wanted.variable.text, text.as_deref())
    };
    fields.max_by_key(|field| steps.spots(field.hit).filter(|other| has_arrived(*other)).count())
}

/// Returns the field of a literal, such as an enum's variant, that puts `variable` into what the turn sends at `spot`.
fn enclosing(steps: &Steps<'_>, spot: Spot, variable: Variable<'_>) -> Option<Spot> {
    literal_fields(steps, spot, variable.name)
        .rfind(|field| variable.text.is_some() && steps.text(*field) == variable.text)
}

/// Returns the fields with this `name` in the struct literals up to the statement at `spot`.
fn literal_fields(steps: &Steps<'_>, spot: Spot, name: &str) -> impl DoubleEndedIterator<Item = Spot> {
    let end = if steps.role(spot.hit).is_none() { steps.end_of_statement(spot.hit) } else { spot.hit };
    let literals = (0..end).filter(|hit| steps.role(*hit) == Some(Role::Literal));
    literals
        .filter_map(move |hit| steps.spots(hit).find(|it| steps.named(*it).is_some_and(|named| named.label == name)))
}

/// If the `field` of a literal only passes on a variable, returns that variable, and how it has entered the turn.
fn passed_into<'r>(links: Links<'_, 'r>, field: Spot) -> Option<(Variable<'r>, From)> {
    let steps = links.steps;
    let [Link::Input(read)] = links.of(field)[..] else { return None };
    let named =
        steps.named(read).filter(|named| named.place.fields.is_empty() && steps.text(read) == steps.text(field))?;
    let from = links.entrance(read).filter(|from| matches!(from, From::Arrival(_)))?;
    Some((Variable { name: &named.label, text: steps.text(read) }, from))
}

/// Returns the place that has last set `variable`, which the thread that is spawned at `spot` has captured.
fn binding(steps: &Steps<'_>, spot: Spot, variable: Variable<'_>) -> Option<Spot> {
    let sets_variable =
        |hit: &usize| matches!(steps.role(*hit), Some(Role::Locals | Role::Variable | Role::Parameters));
    let is_it = |spot: &Spot| steps.named(*spot).is_some_and(|named| named.label == variable.name);
    // The closure may be defined by any of the calls that lead to the spawn.
    let callers = std::iter::successors(Some(spot.hit), |hit| Some(steps.calling_statement(*hit)?.0));
    let calls = Vec::from_iter(callers.map(|hit| steps.call_of(hit)));
    let in_scope = (0..spot.hit).rev().filter(|hit| calls.contains(&steps.call_of(*hit)));
    let latest = in_scope.filter(sets_variable).find_map(|hit| steps.spots(hit).find(is_it))?;
    (variable.text.is_some() && steps.text(latest) == variable.text).then_some(latest)
}

/// Returns how a message or a variable that contains the `wanted` one has entered the turn that sends it on at `spot`.
fn carrier_behind(links: Links<'_, '_>, spot: Spot, wanted: Wanted<'_>) -> Option<From> {
    let steps = links.steps;
    // A bare number may be anywhere by chance, and a long text is shortened differently in each place.
    let start = format!("{} {{", wanted.type_name()?);
    let carriers = links.walk(&[spot], |_| true).into_iter().filter(|it| carries(steps.text(*it), Some(&start)));
    let mut all_links = carriers.flat_map(|carrier| links.of(carrier).into_iter().map(move |link| (carrier, link)));
    all_links.find_map(|(carrier, link)| {
        let is_state = steps.named(carrier).is_some_and(|named| !named.place.fields.is_empty());
        let Link::Outside(from) = link else { return None };
        (!is_state || matches!(from, From::Arrival(_))).then_some(from)
    })
}

/// Returns the literal that has built the `wanted` field of the RPC message which a turn has received before `spot`. A
/// generic function that passes messages on cannot print them.
fn forwarded<'r>(links: Links<'_, 'r>, spot: Spot, wanted: Wanted<'_>) -> Option<(Steps<'r>, Spot)> {
    let Links { recorded, steps } = links;
    wanted.type_name()?;
    let source = recorded.arrival(steps.turn(), None, steps.hits[spot.hit].event)?;
    let is_rpc = matches!(source.carrier, Carrier::Request(_) | Carrier::Reply(_));
    let (sender, send) = departure(recorded, &From::Arrival(source.clone())).filter(|_| is_rpc)?;
    let field = building(&sender, send, wanted)?;
    Some((sender, field))
}
