//! Traces an incorrect reply back to the code that produced it, or to the state from which it was computed.
//!
//! A reply is reported as incorrect when it contradicts earlier replies, which the finding lists. The bug could just as
//! well be in one of those earlier replies, so they are examined first.

use grading::check::Rule;
use labsim::shared_sort;

use super::service_state::ServiceState;
use super::{Hop, Walk, Weight, back};
use crate::events::What::{Crash, Restart, Write};
use crate::events::sentences::entry;
use crate::events::{Ending, Event};
use crate::facts::{ClientCall, Verdict};
use crate::{Mark, MarkKind};

const BEFORE_REPLY: &str = "the last recorded event before the wrong reply";

/// A reply, with the `deliver` events of all requests of the same call that may have produced its result.
pub(super) struct Answer<'a> {
    reply: Event<'a>,
    /// The arrivals of the answered request and of its identical copies.
    copies: Vec<Event<'a>>,
    /// The arrivals of the call's other requests to that method, each with whether the client got a reply to it.
    variants: Vec<(Event<'a>, bool)>,
    /// True if the call is known to change the state.
    is_write: bool,
}

impl<'a> Walk<'a> {
    pub(super) fn behind_answer(&mut self, call: &ClientCall<'a>) -> Option<Hop<'a>> {
        let mut others = self.run.cited_calls();
        others.retain(|other| other.invoke.number != call.invoke.number);
        let reply = call.reply?;
        self.show_call(call, None);
        if self.run.group_of(reply)?.is_raft {
            // The last cited call is the write that the reply contradicts.
            let earlier = others.last().copied().and_then(Answer::of);
            return self.behind_replicated_reply(&Answer::of(call)?, earlier.as_ref());
        }

        let requests = others.iter().flat_map(|other| &other.requests).filter(|request| request.is_answered);
        let earlier =
            Vec::from_iter(requests.flat_map(|it| &it.arrivals).filter_map(|arrival| self.trace.reply_to(arrival)));
        // Blame the server only if each call made one request. Otherwise, the clerk may have misread its replies.
        let is_passed_on = others.iter().chain([&call]).all(|call| call.requests.len() == 1);
        self.lost_in_crash(reply, &earlier).or_else(|| self.behind_plain_reply(reply).filter(|_| is_passed_on))
    }

    pub(super) fn behind_reply(&mut self, reply: Event<'a>) -> Option<Hop<'a>> {
        let run = self.run;
        let request = self.trace.request_for(reply)?;
        if reply.sent()?.is_of_raft() {
            if let Some(outdated) = self.outdated_request_before(reply) {
                self.show(Weight::Path, outdated);
                return self.suspect("the up-to-date check, unless the outdated AppendEntries has removed entries");
            }
            // Mark the request's handler, because the finding may point to other code that saved the state or replied.
            let section = run.section_handling(request)?;
            let is_reported = section.place() == run.finding.place.as_deref();
            if is_reported {
                return Some(Hop::AsReported);
            }
            let mark = Mark::at(section.place().filter(|place| run.is_own(place))?, Mark::SECTION, section.number);
            return Some(Hop::Stop(mark.of_kind(MarkKind::Section)));
        }

        let mut earlier = self.cited_replies();
        earlier.retain(|earlier| earlier.number < reply.number);
        if !run.group_of(reply)?.is_raft {
            return self.lost_in_crash(reply, &earlier).or_else(|| self.behind_plain_reply(reply));
        }
        let in_group = earlier.into_iter().filter(|earlier| run.group_of(earlier) == run.group_of(reply));
        let copies = |reply| Vec::from_iter(self.trace.request_for(reply));
        let answer = |reply| Answer { reply, copies: copies(reply), variants: Vec::new(), is_write: false };
        let earlier = in_group.max_by_key(|earlier| earlier.number).map(answer);
        self.behind_replicated_reply(&answer(reply), earlier.as_ref())
    }

    /// Examines the reply of a server that does not use Raft.
    fn behind_plain_reply(&self, reply: Event<'a>) -> Option<Hop<'a>> {
        let section = self.run.step_producing(reply)?;
        // If the server is provided code, it is correct, so continue from the request instead.
        let request = self.trace.sending_of(reply.sent()?)?;
        self.mark(section, BEFORE_REPLY).or(back(Self::behind_request, request))
    }

    /// Looks for one of the `earlier` replies whose server crashed before `reply`, and may have forgotten it.
    fn lost_in_crash(&mut self, reply: Event<'a>, earlier: &[Event<'a>]) -> Option<Hop<'a>> {
        let trace = self.trace;
        let mut restart = None;
        for promise in earlier {
            let mut own =
                trace.on_node_after(trace.request_for(promise)?).take_while(|event| event.number < reply.number);
            restart = restart.or(own.clone().find(is!(Crash)).filter(|_| promise.node == reply.node));
            let write = own.find(|event| matches!(event.what, Write { .. }) && event.thread == promise.thread);
            if let Some(write) = write.filter(|write| write.number < promise.number)
                && let Some(crash) =
                    self.run.crash_undoing(write, write.node?).filter(|crash| crash.number < reply.number)
            {
                self.show(Weight::Path, crash);
                return self.mark(write, "the reply is sent after this write, and the server crashes before a sync");
            }
        }
        // If the server has since written to disk and replied to this method without a violation, the restart is not to
        // blame. Replies without a write, such as rejections, prove little.
        let method = reply.sent()?.method;
        let is_restored = trace.since_restart(reply).any(|event| {
            event.sent().is_some_and(|sent| sent.method == method)
                && trace.in_thread_before(event).any(is!(Write { .. }))
        });
        self.show(Weight::Path, Some(restart.filter(|_| !is_restored)?));
        self.suspect("the code that saves or restores the state, since the server restarted between the replies")
    }

    /// Examines the reply of a service on Raft, which depends on the log entries of this and the `earlier` call.
    fn behind_replicated_reply(&mut self, wrong: &Answer<'a>, earlier: Option<&Answer<'a>>) -> Option<Hop<'a>> {
        let run = self.run;
        if !run.follows_services(wrong.reply) {
            return None;
        }
        if let Some(answer) = earlier.into_iter().chain([wrong]).find(|answer| self.is_premature(answer)) {
            return self.behind_premature_reply(answer);
        }
        let Some(earlier) = earlier else { return self.behind_unexplained_reply(wrong.reply) };

        let mut entries = Vec::from_iter(earlier.attempts().filter(|arrival| run.is_committed(arrival)));
        shared_sort::by_key(&mut entries, |arrival| arrival.number);
        let Some(&first) = entries.first() else { return self.behind_unexplained_reply(wrong.reply) };
        let last = *entries.last()?;
        let is_doubled = run.finding.rule == Some(Rule::ExactlyOnce);
        let repeated = (is_doubled && entries.len() > 1).then_some(last);
        // The requests may differ by a new ID or only by a harmless counter, so the clerk may be innocent.
        let mut variants = earlier.variants.iter().filter(|(arrival, _)| run.is_committed(arrival));
        if is_doubled && variants.any(|(_, is_answered)| !is_answered || repeated.is_none()) {
            let send = last.arrived().and_then(|request| self.trace.sending_of(request));
            self.show(Weight::Path, send);
            self.story.mistake = Some("Twice".to_owned());
            self.guess("the clerk gives a retry a new ID, or the service does not recognize a retry by its ID");
            let line = send.and_then(|send| run.stack_of(send).first().copied());
            let stop = line.and_then(|(event, line)| self.mark_line(event, line, "one call sends different requests"));
            let why = "the call's requests in the log differ from each other";
            return stop.or(Some(Hop::Stop(Mark::unknown(Some(why)))));
        }

        let is_in_group = |reply: &Event<'_>| run.group_of(reply) == run.group_of(last);
        let mut later = self.cited_replies();
        later.retain(|reply| (last.number..wrong.reply.number).contains(&reply.number) && is_in_group(reply));
        let read = wrong.copies.clone();
        if repeated.is_some() {
            // The data may have moved since, so continue from a reply of the group that repeated the call.
            let seen = [wrong.reply].into_iter().chain(later).find(is_in_group).unwrap_or(earlier.reply);
            return back(Self::behind_service_state, ServiceState { seen, effect: first, repeated, read });
        }
        // Another request has intervened, whose handler may have read the state at any time since it arrived.
        later.retain(|reply| reply.number != earlier.reply.number);
        if !is_in_group(&wrong.reply) || !later.is_empty() {
            later.iter().for_each(|reply| self.show(Weight::Path, run.trace.request_for(reply)));
            return Some(Hop::Stop(Mark::unknown(None)));
        }
        let effect = entries.into_iter().find(is_in_group)?;
        let index = effect.entry()?.index;
        if run.received_before(wrong.reply).next().and_then(|receipt| receipt.received_index()) < Some(index) {
            return self.behind_early_read(wrong, index);
        }
        if !is_doubled && let Some(stop) = self.behind_restored_retry(wrong) {
            return Some(stop);
        }
        back(Self::behind_service_state, ServiceState { seen: wrong.reply, effect, repeated, read })
    }

    /// Examines the reply to a retry, if its service knows the call's first entry only from a snapshot. Such a service
    /// may answer from a stored result, so the reply says nothing about the writes that it seems to lack.
    fn behind_restored_retry(&mut self, retry: &Answer<'a>) -> Option<Hop<'a>> {
        let run = self.run;
        let is_in_log =
            |arrival: &Event<'a>| run.is_committed(arrival) && run.group_of(arrival) == run.group_of(retry.reply);
        let first =
            retry.copies.iter().copied().filter(is_in_log).min_by_key(|arrival| arrival.entry().map(|it| it.index))?;
        let index = first.entry()?.index;
        let restore = run.restore_before(retry.reply).filter(|restore| restore.received_index() >= Some(index))?;
        // If the first attempt got the same reply, the result was wrong before the restore.
        if self.trace.reply_message(first).map(|reply| reply.body) == retry.reply.sent().map(|reply| reply.body) {
            return None;
        }
        let label = format!("the service handles a snapshot here that covers entry {index}, the call's first entry");
        let stop = self.mark(run.handling_of(restore)?, label)?;

        self.keep_request_of(first);
        self.show_making(restore);
        self.show_restore(restore);
        let server = self.trace.actor(retry.reply);
        let note = format!(
            "the request was already executed as entry {index}; {server} restored a snapshot that covers it, and then answered a retry"
        );
        self.story.beside.push(note);
        self.guess("making or restoring a snapshot loses some of the state, such as a result that is kept for retries");
        Some(stop)
    }

    /// Examines a reply whose server had not yet received the entry at `index`, which the reply contradicts.
    fn behind_early_read(&mut self, read: &Answer<'a>, index: u64) -> Option<Hop<'a>> {
        let has_restarted = self.trace.on_node_before(read.reply).any(is!(Restart));
        let service = if has_restarted { "restarted service" } else { "service" };
        let text = format!("{}, before its {service} has received entry {index}", self.trace.sentence(read.reply)?);
        self.tell(Weight::Path, read.reply, text);
        // Guess only if there are views. Without them, a leader may have an entry that the record does not show.
        if self.run.has_views() && read.attempts().all(|arrival| arrival.entry().is_none()) {
            self.story.mistake = Some("NotInLog".to_owned());
            self.guess("reads bypass the log, and the server does not first confirm that it leads and is up to date");
        }
        self.mark(self.run.step_producing(read.reply)?, BEFORE_REPLY)
    }

    /// Returns true if a call needs a log entry, and was answered before any of its entries was applied anywhere.
    pub(super) fn is_premature(&self, answer: &Answer<'a>) -> bool {
        let has_entry = self.trace.request_for(answer.reply).is_some_and(|request| request.entry().is_some());
        let is_applied =
            |arrival| self.run.first_receipt(arrival).is_some_and(|receipt| receipt.number < answer.reply.number);
        // The only member of a cluster commits without any message, so the record may not show its entry.
        let may_be_alone = || {
            let server = answer.reply.node.into_iter().collect();
            self.run.may_have_configurations() && self.run.is_majority(answer.reply, &server) != Verdict::Wrong(())
        };
        // Without a view, the record may not show an entry that an isolated leader appended. A handler that timed out
        // was probably waiting for such an entry to commit.
        (answer.is_write || has_entry || self.run.timeout_before(answer.reply).is_some())
            && !answer.attempts().any(is_applied)
            && !answer.attempts().any(|arrival| self.run.is_command_received(arrival, answer.reply))
            && (has_entry || !may_be_alone())
    }

    fn behind_premature_reply(&mut self, answer: &Answer<'a>) -> Option<Hop<'a>> {
        let run = self.run;
        let reply = answer.reply;
        let method = reply.sent()?.method;
        let logged = answer.attempts().filter(|arrival| arrival.number < reply.number && arrival.entry().is_some());
        let fact = match logged.max_by_key(|arrival| arrival.number) {
            Some(arrival) => {
                if run.is_replaced(arrival) {
                    self.story.mistake = Some("Replaced".to_owned());
                }
                format!("no service has received the call's {}", entry(arrival.entry()?))
            }
            None => {
                // If another thread woke the handler, the call may have an entry that could not be linked to it.
                let was_woken = self.trace.cause(reply)?.thread != self.trace.request_for(reply)?.thread;
                let mut logged = self.trace.events.iter().filter(|event| event.entry().is_some());
                if was_woken || !logged.any(|arrival| arrival.arrived().is_some_and(|request| request.method == method))
                {
                    return None;
                }
                self.story.mistake = Some("NotInLog".to_owned());
                "no entry for the call has been applied".to_owned()
            }
        };
        self.show(Weight::Path, run.timeout_before(reply));
        self.tell(Weight::Path, reply, format!("{}, although {fact}", self.trace.sentence(reply)?));
        let step = run.step_producing(reply);
        let stop = step.and_then(|step| self.mark(step, "the last recorded event before the premature reply"));
        stop.or_else(|| self.suspect(&format!("the handler of `{method}`")))
    }

    /// Examines a wrong reply if no earlier call has a committed entry to compare it with. Marks the last step before
    /// the reply, unless the service had restored a snapshot.
    fn behind_unexplained_reply(&mut self, reply: Event<'a>) -> Option<Hop<'a>> {
        if let Some(restore) = self.run.restore_before(reply) {
            self.show_restore(restore);
            return None;
        }
        self.mark(self.run.step_producing(reply)?, BEFORE_REPLY)
    }
}

impl<'a> Answer<'a> {
    pub(super) fn of(call: &ClientCall<'a>) -> Option<Self> {
        let variants = call.variants().flat_map(|it| it.arrivals.iter().map(|arrival| (*arrival, it.is_answered)));
        let is_write = call.result?.1 == Ending::Done;
        Some(Self { reply: call.reply?, copies: call.copies(), variants: variants.collect(), is_write })
    }

    /// Returns the `deliver` events that may be attempts of the answered request. A different request that got its own
    /// reply, such as one that opens a session, is not an attempt.
    fn attempts(&self) -> impl Iterator<Item = Event<'a>> + Clone {
        let unsettled = self.variants.iter().filter(|(_, is_answered)| !is_answered).map(|(arrival, _)| *arrival);
        self.copies.iter().copied().chain(unsettled)
    }
}
