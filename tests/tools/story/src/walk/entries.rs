//! Traces an incorrect log entry or commit back through a Raft group's messages. This works even if the servers do not
//! publish views of their state.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use grading::check::{Class, Code};
use raft_interface::{Index, ServerId, Term};

use super::{Fact, Hop, Walk, back, unknown};
use crate::events::RaftEvent::{Append, Call, Deliver, Flow, Restart, Send, Sync, Timer};
use crate::events::event_descriptions::{machine, seconds};
use crate::events::typed::numbers;
use crate::events::{Body, Message};
use crate::failed_run::Event;

/// The longest time from a leader's commit until its service applies the entry, unless the applier is slow.
const APPLY_DELAY: Duration = Duration::from_millis(20);
const COMMIT_ADVICE: &str = "check the code that advances the commit index, or publish a `View`";

impl<'a> Walk<'a> {
    /// Finds out which of two servers had no right to apply its command.
    pub(super) fn behind_commands(&mut self, applies: [Event<'a>; 2]) -> Option<Hop<'a>> {
        let index = self.finding.index?;
        for apply in applies {
            if let Some(stored) =
                self.accepted_before(apply).find(|arrival| self.command_in(arrival, index) == apply.digest())
            {
                self.describe(stored);
            }
        }
        if let Some(hop) = applies.into_iter().find_map(|apply| self.fault_in_applying(apply, index)) {
            return Some(hop);
        }

        // Both entries were committed properly, so a server has lost the first one.
        let mut probes = self.trace.events.iter().filter(|event| event.raw.text_of("lacks") == Some("entry"));
        probes.find(|probe| probe.raw.number_of("index") >= Some(index)).map(|probe| Hop::Back(Fact::Disk(probe)))
    }

    /// Compares an applied command with what the server's leader has sent and committed. Returns `None` if they agree.
    fn fault_in_applying(&mut self, apply: Event<'a>, index: Index) -> Option<Hop<'a>> {
        let restart = self.trace.on_node_before(apply).find(is!(Restart));
        let is_current = |event: &Event<'_>| restart.is_none_or(|restart| restart.number < event.number);
        let mut commits = self.accepted_before(apply).filter(is_current).filter(|arrival| commit_in(arrival) >= index);
        let Some(committing) = commits.clone().rfind(|arrival| end_of(arrival) >= index) else {
            let Some(arrival) = commits.next_back() else {
                return if self.last_request_as_follower(apply).is_some_and(|last| commit_in(last) >= index) {
                    back(Fact::Commit(apply, index))
                } else {
                    self.fault_of_leader(apply, index)
                };
            };
            self.describe(arrival);
            let label = format!(
                "the request confirms the log only up to entry {}, but entry {index} is then applied",
                end_of(arrival)
            );
            return self.blame_handler(arrival, label);
        };

        // All requests of that leader vouch for the same entry.
        let term = committing.arrived()?.term;
        let in_term = |arrival: &Event<'_>| arrival.arrived().is_some_and(|request| request.term == term);
        let of_leader = self.accepted_before(apply).filter(in_term);
        let send = self.trace.cause(committing)?;
        let carrier = of_leader.clone().find(|arrival| self.command_in(arrival, index).is_some());
        let theirs =
            carrier.and_then(|arrival| self.command_in(arrival, index)).or_else(|| self.command_of(send, index));
        if theirs? == apply.digest()? {
            return self.fault_of_leader(send, index);
        }
        let arrival = carrier.or_else(|| of_leader.rev().find(|arrival| end_of(arrival) >= index))?;
        self.describe(arrival);
        match restart.filter(|_| !is_current(&arrival)) {
            Some(restart) => back(Fact::Restart(restart)),
            None => self.blame_handler(
                arrival,
                format!("this request is accepted, but entry {index} then differs from the leader's"),
            ),
        }
    }

    /// Checks that a leader which treats `index` as committed in `shown` had the right to. Returns `None` if it had.
    fn fault_of_leader(&mut self, shown: Event<'a>, index: Index) -> Option<Hop<'a>> {
        if let Some(learned) = self.accepted_before(shown).rfind(|arrival| commit_in(arrival) >= index) {
            return self.fault_of_leader(self.trace.cause(learned)?, index);
        }
        // Only the copies of an entry from the leader's own term count (§5.4.2).
        let mut holders: BTreeMap<Term, BTreeSet<ServerId>> = BTreeMap::new();
        for (_, request) in self.acknowledgments_before(shown) {
            let Body::AppendRequest { prev, terms, .. } = request.body else { continue };
            if request.indexes().end > index && *terms.last().unwrap_or(&prev.term) == request.term {
                holders.entry(request.term).or_default().insert(request.to);
            }
        }
        let is_saved = self.start_of(shown, index).is_none_or(|call| {
            self.trace.on_node_before(shown).find(is!(Sync { .. })).is_some_and(|sync| sync.number > call.number)
        });
        let copies = holders.values().map(BTreeSet::len).max().unwrap_or(0) + usize::from(is_saved);
        let servers = self.group_of(shown)?.servers as usize;
        if 2 * copies > servers {
            return None;
        }
        self.found.notes.push(format!(
            "by {}s, {} treated entry {index} as committed, but knew of only {copies} of {servers} servers that had saved \
             it along with an entry of the leader's term",
            seconds(shown.at),
            self.name(shown)
        ));
        back(Fact::Commit(shown, index))
    }

    /// Stops at the section that handled the last reply before a leader revealed its commit in `shown`.
    pub(super) fn behind_commit(&mut self, shown: Event<'a>, index: Index) -> Option<Hop<'a>> {
        let mut own = self.trace.on_node_before(shown).take_while(|event| !matches!(event.what, Restart));
        let applied = own.find(|event| event.raw.kind == "apply" && event.raw.number_of("index") == Some(index));
        if let Some(apply) = applied {
            return back(Fact::Commit(apply, index));
        }
        if let Some(arrival) = self.last_request_as_follower(shown) {
            self.describe(arrival);
            let is_rejected = self
                .trace
                .after(arrival)
                .any(is!(Send(reply) if reply.delivery == Some(arrival.number) && reply.is_rejection()));
            if is_rejected && commit_in(arrival) >= index {
                return self
                    .blame_handler(arrival, format!("this request is rejected, but entry {index} is then applied"));
            }
            return unknown("check how a follower advances its commit index and its applied index");
        }

        let started = self.start_of(shown, index).map_or(0, |call| call.number);
        let recent = self.acknowledgments_before(shown).map(|(arrival, _)| arrival);
        let mut recent = recent.take_while(|arrival| arrival.number > started && shown.at <= arrival.at + APPLY_DELAY);
        let handled = recent.find_map(|arrival| {
            Some((arrival, self.section_handling(arrival).filter(|section| section.number < shown.number)?))
        });
        let Some((arrival, section)) = handled else { return unknown(COMMIT_ADVICE) };

        // A separate thread may commit instead. It then polls, or it is the one that wakes the applier.
        let mut between = self.trace.on_node_before(shown).take_while(|event| event.number > section.number);
        let waker = between.clone().find(is!(Flow("put"))).and_then(|put| self.trace.linked(put, "waker"));
        if between.any(is!(Timer { .. }))
            || waker.is_some_and(|waker| waker.number > section.number && waker.raw.thread != section.raw.thread)
        {
            return unknown(COMMIT_ADVICE);
        }
        self.describe(arrival);
        self.blame(section, format!("the leader handles a reply here, and then treats entry {index} as committed"))
    }

    /// Returns the last request from a leader before the server applied an entry, unless it led a later term itself.
    fn last_request_as_follower(&self, apply: Event<'a>) -> Option<Event<'a>> {
        let requests =
            self.trace.on_node_before(apply).filter(is!(Send(message) | Deliver(message) if message.is_of_leader()));
        let last = requests.max_by_key(|request| (request.raw.number_of("term"), request.number))?;
        (apply.sent().is_none() && last.arrived().is_some()).then_some(last)
    }

    /// Returns the first request that has a command at another index than the one that `start` gave it on that server. A
    /// follower cannot detect this, so it is noticed later as a wrong entry or a lack of progress.
    pub(super) fn misplaced_entry(&mut self) -> Option<Event<'a>> {
        let finding = self.finding;
        let is_about_entry = finding.class() == Class::Safety && finding.index.is_some();
        if self.trace.record.dropped > 0 || !(is_about_entry || finding.code == Code::NoProgress) {
            return None;
        }
        let mut started: BTreeMap<u64, Vec<(Event<'a>, Option<Index>)>> = BTreeMap::new();
        for call in self.trace.events.iter().filter(is!(Call { .. })) {
            let mut own = self.trace.in_thread_after(call);
            let inside = own.clone().take_while(|event| event.raw.kind != "return").find(is!(Append { .. }));
            let appended = inside.and_then(|append| append.raw.number_of("from"));
            let index = match own.find(|event| event.raw.kind == "return").map(|end| end.raw.number_of("index")) {
                Some(None) => continue,
                // If the view and the return value disagree, the request may be the one that is right.
                Some(returned) => returned.filter(|_| appended == returned),
                None => appended,
            };
            started.entry(call.digest()?).or_default().push((call, index));
        }
        let (send, call, index) = self.trace.before(self.end).rev().find_map(|send| {
            let sent_as = send.sent()?.entries().next()?.0;
            let calls = started.get(&send.digest()?)?;
            let (call, index) = *calls.iter().rfind(|(call, _)| call.number < send.number)?;
            let is_misplaced = calls.iter().all(|(_, index)| index.is_some_and(|index| index != sent_as));
            let is_relevant = finding.index.is_none_or(|wrong| index.min(Some(sent_as)) <= Some(wrong));
            (is_misplaced && is_relevant).then_some((send, call, index?))
        })?;

        // On another server or after a restart, the entry may already have been misplaced in the log.
        let request = send.sent()?;
        let restart = self.trace.on_node_before(send).find(is!(Restart));
        if !matches!(call.what, Call { server, .. } if server == request.from)
            || restart.is_some_and(|it| it.number > call.number)
        {
            return None;
        }
        self.found.notes.push(format!(
            "at {}s, {} sent entry {index} to {} as entry {}; `entries` must begin right after `prev`",
            seconds(send.at),
            self.name(send),
            machine(self.trace.record, request.to),
            request.indexes().start
        ));
        Some(send)
    }

    /// Stops at the section that handled a request, or names the handler if it takes no lock.
    pub(super) fn blame_handler(&self, arrival: Event<'a>, label: String) -> Option<Hop<'a>> {
        let stop = self.section_handling(arrival).and_then(|section| self.blame(section, &label));
        stop.or_else(|| unknown(&format!("check the code that handles {}: {label}", arrival.arrived()?.method)))
    }

    /// Returns the AppendEntries requests that the server of `event` had received and did not reject, the latest first.
    /// A server may apply an entry before it replies.
    pub(super) fn accepted_before(
        &self,
        event: Event<'a>,
    ) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone + use<'a> {
        let replies = self.trace.events.iter().filter_map(|event| event.sent());
        let rejected = BTreeSet::from_iter(replies.filter(Message::is_rejection).filter_map(|reply| reply.delivery));
        let trace = self.trace;
        let requests =
            trace.on_node_before(event).filter(is!(Deliver(Message { body: Body::AppendRequest { .. }, .. })));
        requests.filter(move |arrival| {
            let handled = trace.in_thread_after(arrival).find(is!(Flow(_) | Send(_)));
            !rejected.contains(&arrival.number) && handled.is_some_and(|handled| handled.number < event.number)
        })
    }

    /// Returns the arrivals of successful AppendEntries replies before `event`, with their requests, the latest first.
    fn acknowledgments_before(&self, event: Event<'a>) -> impl Iterator<Item = (Event<'a>, Message<'a>)> + use<'a> {
        let trace = self.trace;
        let replies =
            trace.on_node_before(event).filter(is!(Deliver(Message { body: Body::AppendReply { success: true }, .. })));
        replies.filter_map(move |reply| Some((reply, trace.request_for(trace.cause(reply)?)?.arrived()?)))
    }

    /// Returns the digest of the command at `index` in a request, given its sending or its arrival.
    fn command_in(&self, event: Event<'a>, index: Index) -> Option<u64> {
        let send = if event.sent().is_some() { event } else { self.trace.cause(event)? };
        let position = index.checked_sub(send.sent()?.indexes().start)?;
        numbers(send.raw, "digests").get(usize::try_from(position).ok()?).copied()
    }

    /// Returns the digest of the command at `index` that the server of `event` had last sent or accepted.
    fn command_of(&self, event: Event<'a>, index: Index) -> Option<u64> {
        let has_it = |event: &Event<'a>| self.command_in(event, index).is_some();
        let sent = self.trace.on_node_before(event).filter(is!(Send(_))).find(has_it);
        let latest = sent.into_iter().chain(self.accepted_before(event).find(has_it)).max_by_key(|it| it.number)?;
        self.command_in(latest, index)
    }

    /// Returns the last call of `start` before `event` that appended `index` on the same server.
    fn start_of(&self, event: Event<'a>, index: Index) -> Option<Event<'a>> {
        let returns = self.trace.before(event).filter(|end| end.raw.kind == "return");
        let calls = returns.filter(|end| end.raw.number_of("index") == Some(index));
        calls
            .filter_map(|end| self.trace.linked(end, "call"))
            .find(is!(Call { server, .. } if Some(server) == event.node))
    }
}

/// Returns the commit index in an AppendEntries request, or 0 for any other event.
pub(super) fn commit_in(request: Event<'_>) -> Index {
    request.raw.number_of("leader_commit").unwrap_or(0)
}

/// Returns the last index that an arriving AppendEntries request vouches for.
pub(super) fn end_of(arrival: Event<'_>) -> Index {
    arrival.arrived().map_or(0, |request| request.indexes().end.saturating_sub(1))
}
