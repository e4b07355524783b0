//! Traces an incorrect reply back to the code that produced it, or to the state from which it was computed.
//!
//! A reply is reported as incorrect when it contradicts earlier replies, which the finding lists. The bug could just as
//! well be in one of those earlier replies, so they are examined first.

use grading::check::Rule;

use super::service_state::ServiceState;
use super::{Fact, Hop, Walk, back, unknown};
use crate::client_calls::says;
use crate::events::RaftEvent::{Crash, Sync, Timer, Write};
use crate::events::{Body, ClientCall};
use crate::failed_run::Event;

const BEFORE_REPLY: &str = "the last critical section before the wrong reply";

/// A reply, with the arrivals of all attempts of its call.
struct Answer<'a> {
    reply: Event<'a>,
    arrivals: Vec<Event<'a>>,
    /// True if the call is known to change the state.
    is_write: bool,
}

impl<'a> Walk<'a> {
    pub(super) fn behind_answer(&mut self, invoke: Event<'a>) -> Option<Hop<'a>> {
        let call = ClientCall::of(self.trace, invoke);
        let mut others =
            Vec::from_iter(self.finding.moments.iter().filter_map(|at| ClientCall::cited(self.trace, *at)));
        others.retain(|other| other.invoke.number != invoke.number);
        let reply = *call.replies.last()?;
        if self.group_of(reply)?.is_raft {
            // The write is cited last.
            let earlier = others.pop().and_then(Answer::of);
            return self.behind_replicated_reply(&Answer::of(call)?, earlier.as_ref());
        }

        let earlier = Vec::from_iter(others.iter().flat_map(|other| other.replies.iter().copied()));
        // A clerk that has several replies, or has retried, may have drawn the wrong conclusion.
        let is_passed_on = others.iter().chain([&call]).all(|call| call.attempts.len() == 1);
        self.lost_in_crash(reply, &earlier).or_else(|| self.behind_plain_reply(reply).filter(|_| is_passed_on))
    }

    pub(super) fn behind_reply(&mut self, reply: Event<'a>) -> Option<Hop<'a>> {
        let request = self.trace.request_for(reply)?;
        if !matches!(reply.sent()?.body, Body::Other(_)) {
            if let Some(outdated) = self.outdated_request_before(reply) {
                self.describe(outdated);
                return unknown("check the up-to-date check, and that an outdated AppendEntries removes no entries");
            }
            // Another section, or another thread, may have saved the state and sent the reply.
            let section = self.section_handling(request)?;
            let is_reported = section.place() == self.finding.place.as_deref();
            let label = "in the critical section that begins here";
            return if is_reported { Some(Hop::AsReported) } else { self.blame(section, label) };
        }

        let cited = self.finding.moments.iter().filter_map(|at| self.narrated_reply(*at));
        let earlier = Vec::from_iter(cited.filter(|earlier| earlier.number < reply.number));
        if !self.group_of(reply)?.is_raft {
            return self.lost_in_crash(reply, &earlier).or_else(|| self.behind_plain_reply(reply));
        }
        let in_group = earlier.into_iter().filter(|earlier| self.group_of(earlier) == self.group_of(reply));
        let earlier = in_group.max_by_key(|earlier| earlier.number).map(|reply| Answer {
            reply,
            arrivals: Vec::from_iter(self.trace.request_for(reply)),
            is_write: false,
        });
        self.behind_replicated_reply(&Answer { reply, arrivals: vec![request], is_write: false }, earlier.as_ref())
    }

    /// Examines the reply of a server without Raft.
    fn behind_plain_reply(&self, reply: Event<'a>) -> Option<Hop<'a>> {
        let section = self.step_producing(reply)?;
        // A provided server only does what it is asked to.
        let request = self.trace.cause(self.trace.request_for(reply)?)?;
        self.blame(section, BEFORE_REPLY).or(back(Fact::Request(request)))
    }

    /// Looks for one of the `earlier` replies whose server crashed before `reply`, and may have forgotten it.
    fn lost_in_crash(&self, reply: Event<'a>, earlier: &[Event<'a>]) -> Option<Hop<'a>> {
        let mut has_restarted = false;
        for promise in earlier {
            let request = self.trace.request_for(promise)?;
            let later = self.trace.after(request).take_while(|event| event.number < reply.number);
            let mut own = later.filter(|event| event.node == promise.node);
            has_restarted |= promise.node == reply.node && own.clone().any(is!(Crash));
            let write = own.find(|event| matches!(event.what, Write { .. }) && event.raw.thread == promise.raw.thread);
            if let Some(write) = write.filter(|write| write.number < promise.number)
                && own.find(is!(Sync { .. } | Crash)).is_some_and(is!(Crash))
            {
                return self
                    .blame(write, "the reply is sent before this write is synced, and a crash undoes the write");
            }
        }
        // If the check has accepted such a reply since the restart, the state went wrong only later. A rejected request
        // writes nothing, and proves little.
        let method = reply.sent()?.method;
        let mut incarnation = self.trace.on_node_before(reply).take_while(|event| !matches!(event.what, Crash));
        let is_restored = incarnation.any(|event| {
            event.sent().is_some_and(|sent| sent.method == method)
                && self.trace.in_thread_before(event).any(is!(Write { .. }))
        });
        unknown("the server restarted between the replies, so check what it saves and restores")
            .filter(|_| has_restarted && !is_restored)
    }

    /// Examines the reply of a service on Raft. Its inputs are its own log entry, and the entry of the `earlier` call.
    fn behind_replicated_reply(&mut self, wrong: &Answer<'a>, earlier: Option<&Answer<'a>>) -> Option<Hop<'a>> {
        // A service may submit or receive its commands in a way that the record cannot follow.
        let mut events = self.trace.before(wrong.reply);
        let has_entries = events.clone().any(|event| event.entry().is_some());
        if !has_entries || events.any(|event| event.is_unnumbered()) {
            return None;
        }
        if let Some(answer) = earlier.into_iter().chain([wrong]).find(|answer| self.is_premature(answer)) {
            return self.behind_premature_reply(answer);
        }

        let mut entries = earlier.map_or_else(Vec::new, |earlier| earlier.arrivals.clone());
        entries.retain(|arrival| self.is_committed(arrival));
        let Some(&first) = entries.first() else { return self.behind_unexplained_reply(wrong.reply) };
        let last = *entries.last()?;
        let repeated = (self.finding.rule == Some(Rule::ExactlyOnce) && entries.len() > 1).then_some(last);
        if repeated.is_some() && self.tell_different_attempts(first, last, earlier?) {
            return unknown("the two requests differ, so check whether they identify the same call");
        }

        let cited = self.finding.moments.iter().filter_map(|at| self.narrated_reply(*at));
        let mut later = cited.filter(|reply| (last.number..wrong.reply.number).contains(&reply.number));
        let is_in_group = |reply: &Event<'_>| self.group_of(reply) == self.group_of(last);
        if repeated.is_some() {
            // Data that has moved to another group was last seen in a reply of its former group.
            let seen = [wrong.reply].into_iter().chain(later).find(is_in_group).unwrap_or(earlier?.reply);
            return back(Fact::ServiceState(ServiceState { seen, effect: first, repeated }));
        }
        let written = earlier?.reply;
        if !is_in_group(&wrong.reply) || later.any(|reply| is_in_group(&reply) && reply.number != written.number) {
            return unknown("other commands in the story moved or replaced this data, so check how each is executed");
        }
        let effect = entries.into_iter().find(is_in_group)?;
        let applied = self.received_before(wrong.reply).find_map(|receipt| receipt.received_index());
        if applied < Some(effect.entry()?.index) {
            return self.blame(self.step_producing(wrong.reply)?, BEFORE_REPLY);
        }
        back(Fact::ServiceState(ServiceState { seen: wrong.reply, effect, repeated }))
    }

    /// Returns true if a call needs a log entry, and was answered before any of its entries was applied anywhere.
    fn is_premature(&self, answer: &Answer<'a>) -> bool {
        let has_entry = self.trace.request_for(answer.reply).is_some_and(|request| request.entry().is_some());
        let mut applied = answer.arrivals.iter().filter_map(|arrival| self.first_receipt(arrival));
        // A leader without a view that is cut off may never reveal its entry, but its handler's wait shows it.
        (answer.is_write || has_entry || self.timeout_before(answer.reply).is_some())
            && applied.all(|receipt| receipt.number > answer.reply.number)
    }

    fn behind_premature_reply(&mut self, answer: &Answer<'a>) -> Option<Hop<'a>> {
        let last =
            answer.arrivals.iter().rfind(|arrival| arrival.number < answer.reply.number && arrival.entry().is_some());
        let fact = match last.and_then(|arrival| Some((arrival.entry()?, self.is_committed(arrival)))) {
            Some((entry, true)) => format!("its entry {} has not been applied yet", entry.index),
            Some((entry, false)) => format!("its entry {} of term {} was never committed", entry.index, entry.term),
            None => "no entry for it has been applied".to_owned(),
        };
        // A handler that another thread has woken may have an entry that the record does not connect with it.
        let method = answer.reply.sent()?.method;
        let mut logged = self.trace.events.iter().filter(|event| event.entry().is_some());
        let was_woken = self.trace.cause(answer.reply)?.raw.thread != self.trace.request_for(answer.reply)?.raw.thread;
        if last.is_none() && (was_woken || !logged.any(|arrival| arrival.raw.text_of("method") == Some(method))) {
            return None;
        }
        if let Some(timer) = self.timeout_before(answer.reply) {
            self.tell(timer, "'s handler stops waiting, because its wait has timed out");
        }
        let step = self.step_producing(answer.reply);
        step.and_then(|step| self.blame(step, format!("the call is answered here, although {fact}")))
            .or_else(|| unknown(&format!("check the handler of `{method}`, which answers a call although {fact}")))
    }

    /// Returns the event in which a handler's last wait before its `reply` timed out.
    fn timeout_before(&self, reply: Event<'a>) -> Option<Event<'a>> {
        let is_own = |timer: &Event<'_>| timer.raw.thread == reply.raw.thread && !timer.is_in_raft();
        self.trace.cause(reply).filter(is!(Timer { .. })).filter(is_own)
    }

    /// Examines a reply that no single entry contradicts. Without a snapshot, only the service's commands made its state.
    fn behind_unexplained_reply(&self, reply: Event<'a>) -> Option<Hop<'a>> {
        if self.received_before(reply).any(|receipt| receipt.receives_snapshot()) {
            return None;
        }
        self.blame(self.step_producing(reply)?, BEFORE_REPLY)
    }

    /// If two attempts of a call have different contents, quotes them and the last reply between them, and returns true.
    /// The difference may be a new ID or a harmless counter, so neither the clerk nor the service can be blamed.
    fn tell_different_attempts(&mut self, first: Event<'a>, last: Event<'a>, call: &Answer<'a>) -> bool {
        let trace = self.trace;
        let [Some(first), Some(last)] = [first, last].map(|arrival| trace.cause(arrival)) else { return false };
        let [one, other] = [first, last].map(|send| trace.call_of(send).and_then(|call| call.digest()));
        if one == other {
            return false;
        }
        for send in [first, last] {
            self.tell(send, format!(" sends {}", send.raw.text_of("says").unwrap_or("a request")));
        }
        let received = trace.on_node_before(last).filter(|event| event.arrived().is_some());
        let between = received.filter_map(|arrival| trace.cause(arrival)).find(|reply| {
            let request = call.arrivals.iter().find(|arrival| Some(arrival.number) == reply.raw.number_of("delivery"));
            request.is_some_and(|request| self.is_committed(request))
        });
        if let Some(reply) = between {
            self.tell(reply, format!(" answers {} to {}", says(reply), self.name(first)));
        }
        true
    }
}

impl<'a> Answer<'a> {
    fn of(call: ClientCall<'a>) -> Option<Self> {
        let is_write = call.result?.raw.text_of("ending") == Some("done");
        Some(Self { reply: call.replies.last()?, arrivals: call.arrivals, is_write })
    }
}
