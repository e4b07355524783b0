//! Follows a value backward along the forms of the source: through variables, patterns, calls and captures, and across
//! messages, channels and spawns. It never compares two values, so equal numbers cannot mislead it.
//!
//! At each point, the value is the part of one expression that a *path* names. Reading a field or matching a pattern makes
//! that path longer, and a literal makes it shorter. The source is the earliest expression with the shortest path.

use std::rc::Rc;

use plumbing::listing_request::{Carrier, Source, Turn};

use super::reads::Execution;
use super::site::Site;
use super::steps::{Spot, Steps};
use crate::forms::{Binding, Call, Form, Member, Variable};
use crate::recorded::Recorded;

/// The most expressions through which a value is followed.
const STEPS_MAX: usize = 200;
/// The untraced calls that return their first argument, a copy of it, or its elements in their order.
#[rustfmt::skip]
const COPYING: [&str; 14] = [
    "as_mut", "as_ref", "clone", "cloned", "collect", "copied", "decode", "expect", "into_iter", "iter", "iter_mut", "ok",
    "to_vec", "unwrap",
];
/// The untraced calls that return some elements of their first argument.
#[rustfmt::skip]
const SELECTING: [&str; 13] = [
    "filter", "find", "first", "get", "get_mut", "last", "last_mut", "range", "rev", "skip", "take", "values", "values_mut",
];
/// The untraced methods that pass the elements of their receiver to a closure.
#[rustfmt::skip]
const VISITING: [&str; 12] = [
    "all", "and_then", "any", "filter", "filter_map", "find", "for_each", "is_none_or", "is_some_and", "map", "map_or",
    "position",
];
/// The calls that receive a message from a channel, and those that receive a reply.
const RECEIVING: [&str; 4] = ["recv", "recv_deadline", "recv_timeout", "try_recv"];
const CALLING: [&str; 2] = ["call", "call_timeout"];

/// Where a trail ends.
pub(super) enum End<'r> {
    /// This line has computed the value, or a message that contains it, and the value has traveled since.
    Sent(Option<Execution>, Carrier),
    /// The value is a part of the one that is read at the spot `whole`.
    Within { steps: Rc<Steps<'r>>, whole: Spot, is_in_element: bool },
}

/// The state of the search for one value. It asks `recorded` for the turn of each sender.
pub(super) struct Trail<'t, 'r> {
    recorded: &'t Recorded<'r>,
    /// The members that lead to the current value, innermost first.
    path: Vec<Member>,
    /// The RPC or the disk through which the value has come, or else the latest channel or spawn.
    carrier: Option<Carrier>,
    steps_left: usize,
}

impl<'t, 'r> Trail<'t, 'r> {
    pub(super) fn new(recorded: &'t Recorded<'r>) -> Self {
        Self { recorded, path: Vec::new(), carrier: None, steps_left: STEPS_MAX }
    }

    /// Returns the expression of `spot`.
    pub(super) fn begin(&self, steps: &Steps<'r>, spot: Spot) -> Option<Site<'r>> {
        let history = self.recorded.history(steps.turn())?;
        let hit = history.position_of(steps.hits[spot.hit].order)?;
        Some(Site { call: history.call_of(hit), end: hit + 1, code: steps.code(spot), steps: history })
    }

    /// Follows the value that is read or bound at `spot`.
    pub(super) fn follow(mut self, steps: &Steps<'r>, spot: Spot) -> Option<End<'r>> {
        let start = self.begin(steps, spot)?;
        let named = steps.named(spot)?;
        self.path.extend(steps.field_of_pattern(spot).cloned().map(Member::Field));

        let mut next = match steps.variable(spot) {
            Some(variable) => self.source_of(start, variable),
            None => self.step(&start),
        };
        let mut best: Option<(usize, Site<'r>, Carrier)> = None;
        let (mut copy, mut is_lent) = (None, false);
        while let Some(site) = next {
            is_lent |= site.is_loan();
            match self.carrier {
                // The value may have changed between the loan and its copy.
                Some(_) if is_lent => return copy.or(best).map(|(_, site, by)| End::Sent(site.execution(), by)),
                Some(carrier) if best.as_ref().is_none_or(|(length, ..)| self.path.len() <= *length) => {
                    best = Some((self.path.len(), site.clone(), carrier));
                    copy = if site.is_copy() { best.clone() } else { copy };
                }
                None if let Some(whole) = site.written_read() => {
                    let is_in_element = self.path.iter().any(|member| matches!(member, Member::Element(_)));
                    return (!self.path.is_empty()).then_some(End::Within { steps: site.steps, whole, is_in_element });
                }
                // A variable that copies a field is explained by its own line, which names that field.
                None if named.place.fields.is_empty() && matches!(site.form(), Some(Form::Part(..))) => return None,
                _ => {}
            }
            next = self.step(&site);
        }
        match best {
            Some((_, site, carrier)) => Some(End::Sent(site.execution(), carrier)),
            None => self.carrier.filter(|it| *it != Carrier::Spawn).map(|carrier| End::Sent(None, carrier)),
        }
    }

    /// Returns the expression from which that of `site` takes the value.
    pub(super) fn step(&mut self, site: &Site<'r>) -> Option<Site<'r>> {
        self.steps_left = self.steps_left.checked_sub(1)?;
        // A sender that selects a field or calls a function does more than pass the value on.
        let is_chosen_here = self.carrier.is_some() && self.path.is_empty();
        match site.form()? {
            Form::Variable(variable) => self.source_of(site.clone(), variable),
            Form::Same(inner) => Some(site.at(inner)),
            Form::Part(whole, member) if !is_chosen_here => {
                self.path.push(member.clone());
                Some(site.at(whole))
            }
            Form::Built { fields, rest } => {
                let Member::Field(name) = self.path.last()? else { return None };
                let field = fields.iter().find(|(own, _)| own == name).map(|(_, code)| code);
                self.path.pop_if(|_| field.is_some());
                Some(site.at(field.or(rest.as_ref())?))
            }
            Form::Branches(results) => site.chosen(results),
            Form::Call(call) if site.callees(call).is_empty() => self.untraced_result(site, call),
            Form::Call(call) if !is_chosen_here => site.traced_result(call),
            Form::Part(..) | Form::Call(_) | Form::Callable(_) => None,
        }
    }

    fn untraced_result(&mut self, site: &Site<'r>, call: &Call) -> Option<Site<'r>> {
        let argument = |position: usize| Some(site.at(call.arguments.get(position)?));
        let recorded = self.recorded;
        match (&*call.name, self.path.last()) {
            (name, _) if RECEIVING.contains(&name) => {
                self.cross(&site.receipt(recorded, (call, &RECEIVING), |it| it == Carrier::Channel)?)
            }
            (name, _) if CALLING.contains(&name) => {
                self.cross(&site.receipt(recorded, (call, &CALLING), |it| matches!(it, Carrier::Reply(_)))?)
            }
            ("load", _) => self.cross(&site.arrival(recorded, site.start_of_statement()?, |it| it == Carrier::Disk)?),
            // The student's own functions and closures are traced, so this variable holds a constructor.
            ("", Some(Member::Field(position))) => argument(position.parse().ok()?).inspect(|_| _ = self.path.pop()),
            ("map", Some(&Member::Element(Some(position)))) => {
                self.path.pop();
                site.result_of(*site.calls_of_closure(call.arguments.get(1)?).get(position)?)
            }
            // A set in between may have sorted the elements.
            ("collect", Some(Member::Element(Some(_)))) => {
                argument(0).filter(|items| matches!(items.form(), Some(Form::Call(call)) if call.name == "map"))
            }
            (name, _) if COPYING.contains(&name) => argument(0),
            (name, _) if SELECTING.contains(&name) => argument(0).inspect(|_| self.path.push(Member::Element(None))),
            _ => None,
        }
    }

    /// Returns the expression that `variable` was bound to, if it is in scope at `site`.
    fn source_of(&mut self, mut site: Site<'r>, variable: &Variable) -> Option<Site<'r>> {
        while !site.callable().code.contains(&variable.declaration.start) {
            site = self.definition(&site)?;
        }
        self.path.extend(variable.path.iter().rev().cloned());
        match &variable.source {
            Binding::Parameter(position) => self.argument(&site, *position),
            Binding::Value(source) => site.binding(variable, source),
            Binding::Item(source) => {
                let site = site.binding(variable, source)?;
                if let Some(source) = site.received_item(self.recorded) {
                    return self.cross(&source);
                }
                self.path.push(Member::Element(site.position_in_loop()));
                Some(site)
            }
        }
    }

    /// Returns the argument with this `position` of the call that `site` is in.
    fn argument(&mut self, site: &Site<'r>, position: usize) -> Option<Site<'r>> {
        let entry = site.steps.entry_of(site.call)?;
        if let Some(caller) = site.caller() {
            if let Some(call) = site.steps.call_behind(entry) {
                return Some(caller.at(call.arguments.get(position)?));
            }
            let mut calls = caller.forms().calls_in(&caller.code);
            let call = calls.find(|call| call.arguments.last() == Some(&site.callable().code))?;
            self.path.push(Member::Element(None));
            return (position == 0 && VISITING.contains(&&*call.name)).then(|| caller.at(&call.arguments[0]));
        }
        // The network calls a handler with a request, and the closure of `call_then` with a request and its reply.
        let turn = site.steps.turn_of(entry);
        let mut sources = self.recorded.sources_in(Turn { waits: 0, ..turn }..=turn, 0..=site.steps.hits[entry].event);
        let source = sources.rfind(|it| entry == 0 && matches!(it.carrier, Carrier::Request(_) | Carrier::Reply(_)))?;
        match (source.carrier, position) {
            (Carrier::Request(_), 0) | (Carrier::Reply(_), 1) => self.cross(source),
            (Carrier::Reply(_), 0) => self.spawning(site)?.argument_of(&[("call_then", 3)]),
            _ => None,
        }
    }

    /// Returns the place at which the closure that `site` is in was created.
    fn definition(&mut self, site: &Site<'r>) -> Option<Site<'r>> {
        let closure = site.callable();
        let entry = site.steps.entry_of(site.call);
        // A closure that is called through a variable may have been stored, and may have captured an earlier value.
        let is_current = |entry| site.steps.is_open_closure(entry) || site.steps.calls_behind(entry).is_empty();
        let mut place = match site.caller() {
            Some(caller) if caller.defines(closure) && is_current(entry?) => return Some(caller),
            Some(caller) => caller.at(site.steps.call_behind(entry?)?.callee.as_ref()?),
            None => self.spawning(site)?.last_argument_of(&["spawn", "call_then"])?,
        };
        let path = std::mem::take(&mut self.path);
        // The function that returns a closure is not its source, so the search must not stop there.
        self.path.push(Member::Element(None));
        while !(place.defines(closure) && place.code == closure.code) {
            place = self.step(&place)?;
        }
        self.path = path;
        Some(place)
    }

    /// Returns the statement that has spawned the thread of `site`.
    fn spawning(&mut self, site: &Site<'r>) -> Option<Site<'r>> {
        let spawn = self.recorded.spawn(site.steps.turn())?;
        let spawner = Site::before(self.recorded.history(spawn.moment.turn)?, spawn.moment.event)?;
        self.carrier = self.carrier.or(Some(Carrier::Spawn));
        Some(spawner)
    }

    /// Returns the expression that `source` has sent or saved.
    fn cross(&mut self, &Source { moment, carrier }: &Source) -> Option<Site<'r>> {
        match (self.carrier, carrier) {
            (None | Some(Carrier::Channel | Carrier::Spawn), _) => self.carrier = Some(carrier),
            (_, Carrier::Channel) => {}
            _ => return None, // A server that repeats a value from one message in another has chosen to do so.
        }
        let sender = self.recorded.history(moment.turn).filter(|history| history.hits[0].event < moment.event);
        let Some(sender) = sender else {
            // With `call_then`, a new thread sends the request before it runs any of the student's code.
            let spawn = self.recorded.spawn(moment.turn).filter(|_| matches!(carrier, Carrier::Request(_)))?.moment;
            return Site::before(self.recorded.history(spawn.turn)?, spawn.event)?.argument_of(&[("call_then", 3)]);
        };
        if let Some(result) = Site::returned_before(&sender, moment.event) {
            return matches!(carrier, Carrier::Reply(_)).then_some(result);
        }
        let statement = Site::before(sender, moment.event)?;
        let sent = match carrier {
            Carrier::Request(_) => statement.argument_of(&[("call", 2), ("call_timeout", 2)]),
            Carrier::Disk => None,
            _ => statement.argument_of(&[("send", 1), ("send_deadline", 1), ("send_timeout", 1), ("try_send", 1)]),
        };
        // The trail ends at a statement whose message is not known.
        sent.or_else(|| Some(statement.at(&(statement.code.start..statement.code.start))))
    }
}
