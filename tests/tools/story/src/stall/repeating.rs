//! Finds exchanges that repeat without effect, even if they get no reply, and even if a counter in them changes.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use labsim::shared_sort;
use plumbing::place::Place;

use super::{Clue, Rank, Stall};
use crate::events::What::{self, Invoke};
use crate::events::descriptions::without_numbers;
use crate::events::sentences::gist;
use crate::events::{Event, Message, Wait};
use crate::facts::ClientCall;
use crate::{Mark, grouped};

/// How often a request must be sent to one server to count as repeated.
const REPEATS_MIN: usize = 3;
/// The maximum number of distinct replies that a line lists.
const OUTCOMES_SHOWN: usize = 2;

pub(super) struct Exchange<'a> {
    pub(super) send: Event<'a>,
    pub(super) request: Message<'a>,
    /// The event in which the reply reaches the caller.
    pub(super) answer: Option<Event<'a>>,
    /// The reply's text with its digits removed, so that replies which differ only in a counter are equal.
    pub(super) outcome: Option<String>,
}

impl<'a> Stall<'a> {
    pub(super) fn repetitions(&self) -> Vec<Clue<'a>> {
        // Calls may be nested (a lock's acquire makes reads). Only the outer return is progress.
        let mut outer_calls = BTreeMap::<_, &ClientCall<'_>>::new();
        for call in self.run.calls.iter().filter(|call| call.invoke.number < self.run.end.number) {
            let last = outer_calls.entry(call.invoke.node).or_insert(call);
            *last = if last.end < call.invoke.number { call } else { last };
        }
        let mut series = BTreeMap::<_, Vec<_>>::new();
        for &send in &self.events {
            let Some(request) = send.sent_request() else { continue };
            let is_in_stall = match outer_calls.get(&send.node) {
                Some(call) if call.end >= self.run.end.number => send.number > call.invoke.number,
                call => send.at >= self.since && call.is_none_or(|call| send.number > call.end),
            };
            let group = self.run.group_with(request.to).map(|group| group.first);
            let receivers = if request.is_of_leader() { Some(request.to.0) } else { group };
            series.entry((send.node, receivers, request.method)).or_default().extend(is_in_stall.then_some(send));
        }
        series.values().filter_map(|sends| self.repetition(sends)).collect()
    }

    fn exchange(&self, send: Event<'a>) -> Option<Exchange<'a>> {
        let request = send.sent()?;
        let answer = self.run.answer_to(request);
        Some(Exchange { send, request, answer, outcome: answer.map(|answer| without_numbers(&gist(answer))) })
    }

    /// Returns a clue if `sends` ends with a series of requests that make no progress.
    fn repetition(&self, sends: &[Event<'a>]) -> Option<Clue<'a>> {
        self.run.own_line(sends.first()?).filter(|_| self.awaited.is_expected(sends[0]))?;
        let all = Vec::from_iter(sends.iter().filter_map(|send| self.exchange(send)));
        let last = all.last().filter(|last| !self.is_old(last.send) || last.answer.is_none())?;
        let usual = BTreeSet::from_iter(all[all.len() / 2..].iter().map(|it| &it.outcome).chain([&None]));
        let is_new = |it: &Exchange<'_>| !usual.contains(&it.outcome) || super::raft::differs(it.request, last.request);
        let repeated = all.rsplit(is_new).next().filter(|it| it.first().is_some_and(|it| self.is_old(it.send)))?;
        repeated.iter().filter(|exchange| exchange.request.to == last.request.to).nth(REPEATS_MIN - 1)?;

        let first = repeated[0].send;
        let may_be_routine = self.run.group_of(first).is_some() || self.run.own_place(first).is_none();
        let rank = if may_be_routine { Rank::Doubtful } else { Rank::ClientExchange };
        let mut clue = self.clue(rank, first, self.summary(repeated), "this request is repeated");
        clue.repetitions = repeated.iter().map(|exchange| exchange.send).collect();
        if last.request.is_of_raft() {
            return self.repeated_raft_request(repeated, clue);
        }
        if self.run.latest_win(last.request.to).is_some() {
            return self.repeated_service_request(repeated, clue);
        }
        // Blame a client's retry loop, because a client decides when its call ends. A machine that makes no client
        // calls, such as a worker, follows the server's instructions and polls even in a healthy run.
        let Some(answered) = repeated.iter().find(|exchange| exchange.answer.is_some()) else { return Some(clue) };
        let section = self.show_answering(answered, &mut clue);
        let is_client = self.events_of(first.node).any(is!(Invoke { .. }));
        clue.rank = if is_client { rank } else { Rank::Doubtful };
        clue.mark = section.filter(|_| !is_client).or_else(|| self.retry_loop(first)).or(clue.mark);
        Some(clue)
    }

    /// Quotes a repeated request once, with its most frequent outcomes.
    fn summary(&self, all: &[Exchange<'a>]) -> String {
        let receivers = |exchanges: &[&Exchange<'_>]| {
            Vec::from_iter(BTreeSet::from_iter(exchanges.iter().map(|it| self.trace.name(it.request.to)))).join(", ")
        };
        let complete_from = self.trace.complete_from();
        let at_least = if all[0].send.number < complete_from { "at least " } else { "" };
        let everyone = receivers(&Vec::from_iter(all));
        // Before the complete part of the record, a missing reply may only have been dropped from it.
        let known = all.iter().filter(|exchange| exchange.answer.is_some() || exchange.send.number >= complete_from);
        let outcomes = grouped(known.map(|exchange| (&exchange.outcome, exchange)));
        let mut outcomes = Vec::from_iter(outcomes.into_values().filter(|alike| alike.len() > 1));
        shared_sort::by_key(&mut outcomes, |alike| Reverse(alike.len()));
        let outcomes = outcomes.iter().take(OUTCOMES_SHOWN).map(|alike| {
            let reply = quoted("replies", alike.iter().filter_map(|it| it.answer)).unwrap_or("no reply".to_owned());
            if alike.len() == all.len() {
                return format!(", and gets {reply}");
            }
            let senders = if receivers(alike) == everyone { "" } else { &format!(" from {}", receivers(alike)) };
            format!(", and gets {reply} {at_least}{} times{senders}", alike.len())
        });
        let sender = self.trace.actor(all[0].send);
        let request = quoted("requests", all.iter().map(|it| it.send)).unwrap_or_default();
        format!("{sender} sends {request} {at_least}{} times to {everyone}{}", all.len(), String::from_iter(outcomes))
    }

    /// Adds a line to `clue` for the server's code that answered `exchange`, and returns a mark for that code.
    pub(super) fn show_answering(&self, exchange: &Exchange<'a>, clue: &mut Clue<'a>) -> Option<Mark> {
        let reply = self.trace.cause(exchange.answer?)?;
        let arrival = self.trace.request_for(reply)?;
        let timeout = self.run.timeout_before(reply);
        let result = self.run.step_producing(reply).filter(|step| step.number > arrival.number);
        let step = timeout.or(result).or_else(|| self.run.section_handling(arrival))?;
        let deed = match timeout.map(|timer| &timer.what) {
            Some(What::Timer { waited }) => &format!("wakes after {} ms, and answers", waited.as_millis()),
            _ if step.thread != arrival.thread
                && self.trace.input_behind(step).is_some_and(|it| it.number != arrival.number) =>
            {
                "answers the request"
            }
            _ => "handles the request",
        };
        let mark = self.mark(step, "this answers the repeated request")?;
        clue.lines.push(self.run.line(step, format!("{} {deed}", self.who(step))));
        Some(mark)
    }

    /// Marks a request's retry loop: the line in its stack that most closely precedes the line of the next sleep.
    pub(super) fn retry_loop(&self, send: Event<'a>) -> Option<Mark> {
        let sleep = self.trace.on_node_after(send).find(|event| event.wait() == Some(Wait::Time))?;
        let (file, sleep_line) = Place::parse(sleep.place()?).file_and_line()?;
        let nearby = self.run.stack_of(send).into_iter().filter_map(|(event, place)| {
            let (_, line) = Place::parse(place).file_and_line().filter(|(other, _)| *other == file)?;
            Some((sleep_line.wrapping_sub(line), event.number, place))
        });
        let (_, event, place) = nearby.min()?;
        Some(Mark::at(place, "this line leads to the repeated request", event))
    }
}

/// Quotes the first of `messages`. If the others differ from it, the result has the form "requests like ...".
fn quoted<'a>(plural: &str, mut messages: impl Iterator<Item = Event<'a>>) -> Option<String> {
    let first = gist(messages.next()?);
    Some(if messages.all(|other| gist(other) == first) { first } else { format!("{plural} like {first}") })
}
