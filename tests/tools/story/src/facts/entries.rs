//! Finds out where a server got a log entry, and whether it may have the entries that its requests report.

use std::collections::{BTreeMap, BTreeSet};

use raft_interface::{EntryId, Index, ServerId, Shown, Term};

use super::logs::Holding;
use super::{Intake, Run, Verdict};
use crate::events::What::{Append, Apply, Call, Crash, Deliver, Invoke, Restart, Return};
use crate::events::{Body, Event, Message};

impl<'a> Run<'a> {
    /// Returns the last events before `until` that gave `server` an entry at `index`: first a change of its view, and
    /// then a request that it did not reject or a call of its `start`. Either may be missing. If `digest` is given, the
    /// entry must have that digest.
    pub(crate) fn sources_of(
        &self,
        server: ServerId,
        index: Index,
        digest: Option<u64>,
        until: Event<'a>,
    ) -> impl Iterator<Item = Event<'a>> + use<'a> {
        let is_earlier = |it: &&Holding<'a>| it.since.max(it.event.number) < until.number;
        let is_it = |it: &&Holding<'a>| it.digest.is_some() && digest.is_none_or(|_| it.digest == digest);
        let [shown, inferred] = [&self.logs.shown, &self.logs.inferred].map(|history| {
            let last = history.at(server, index).iter().filter(is_earlier).rfind(is_it)?;
            // A digest identifies the entry, so its source may be of any age.
            (digest.is_some() || self.logs.lasts(server, index, last, until)).then_some(last.event)
        });
        shown.into_iter().chain(inferred.filter(|source| source.sent().is_none()))
    }

    /// Returns the AppendEntries requests that the server of `event` had begun to handle and did not reject, the latest
    /// first. A server may apply an entry before it replies.
    pub(crate) fn accepted_before(&self, event: Event<'a>) -> Vec<(Event<'a>, Message<'a>)> {
        let arrivals = self.trace.on_node_before(event).filter(|arrival| self.is_taken_in(arrival, event));
        arrivals.filter_map(|arrival| Some((arrival, arrival.arrived()?))).collect()
    }

    /// Returns the first request that told the server of `event` that `index` is committed. InstallSnapshot counts too.
    pub(crate) fn announcement_before(&self, event: Event<'a>, index: Index) -> Option<Message<'a>> {
        let announces = |arrival: &Event<'a>| match arrival.what {
            Deliver(Message { body: Body::SnapshotRequest { last }, .. }) => last.index >= index,
            Deliver(request) => request.commit() >= index && self.is_taken_in(arrival, event),
            _ => false,
        };
        self.trace.on_node_before(event).rfind(announces)?.arrived()
    }

    fn is_taken_in(&self, arrival: Event<'a>, until: Event<'a>) -> bool {
        let intake = Intake::of(self.trace, arrival).filter(|it| matches!(it.request.body, Body::AppendRequest { .. }));
        intake.and_then(|intake| intake.begin).is_some_and(|begin| begin.number < until.number)
    }

    /// Returns the entry at `index` in the request that `event` sends or delivers.
    pub(crate) fn entry_in(&self, event: Event<'a>, index: Index) -> Option<Shown> {
        let request = event.message().filter(|request| request.indexes().contains(&index))?;
        let mut entries = self.trace.sending_of(request)?.sent_entries();
        entries.find(|(own, _)| *own == index).map(|(_, entry)| entry)
    }

    /// Checks that the RequestVote in `send` reports a last entry that its sender received or created in `start`.
    pub(crate) fn check_last_entry(&self, send: Event<'a>) -> Verdict {
        let Some(Message { from, body: Body::VoteRequest { last }, .. }) = send.sent() else { return Verdict::Unknown };
        let brings = |event: Event<'_>| match event.what {
            Deliver(request) if request.to == from => {
                request.end() == last || request.entries().any(|it| it == (last.index, last.term))
            }
            _ => self.trace.start_ending_in(event).is_some_and(|(_, server, entry)| server == from && entry == last),
        };
        let is_known = self.trace.is_complete() && !self.may_have_configurations() && self.records_starts();
        let is_right = is_known.then(|| last.index == 0 || self.trace.before(send).any(brings));
        let may_be_own = || self.has_unfinished_start(from, last.term, send) || self.may_be_no_op(from, last, send);
        is_right.filter(|is_right| *is_right || !may_be_own()).into()
    }

    /// Returns true if `id` is where `server` would have put a no-op, had it won an election before `until`.
    fn may_be_no_op(&self, server: ServerId, id: EntryId, until: Event<'a>) -> bool {
        let is_earlier = until.sent().is_some_and(|sent| id.term < sent.term);
        let mut requests = self.trace.before(until).filter_map(|event| event.sent());
        is_earlier
            && requests.any(|sent| {
                let is_next = matches!(sent.body, Body::VoteRequest { last } if last.index + 1 == id.index);
                sent.from == server && sent.term == id.term && is_next
            })
    }

    /// Returns true if a call of `start` on `server`, made after its candidacy in `term`, was ended by a crash or is
    /// still open at `until`. Such a call may have created an entry without returning it.
    fn has_unfinished_start(&self, server: ServerId, term: Term, until: Event<'a>) -> bool {
        let mut candidacy = None;
        let mut open = BTreeSet::new();
        for event in self.trace.before(until).rev() {
            candidacy = event.candidacy().filter(|_| event.node == Some(server)).or(candidacy);
            match event.what {
                Call { server: called, .. } if called == server && candidacy == Some(term) => {
                    open.insert(event.number);
                }
                Return { call, .. } => _ = open.remove(&call),
                Crash if event.node == Some(server) && !open.is_empty() => return true,
                _ => {}
            }
        }
        !open.is_empty()
    }

    /// Returns true if the test itself calls `start`. A service's calls are not recorded.
    pub(crate) fn records_starts(&self) -> bool {
        self.before.iter().find(is!(Call { .. } | Invoke { .. })).is_some_and(is!(Call { .. }))
    }

    /// Returns true if `start` returned `index` more than once in the run, including on this server before `event`.
    pub(crate) fn is_contested(&self, event: Event<'a>, index: Index) -> bool {
        self.accepted_commands.get(&index).is_some_and(|ends| ends.len() > 1) && self.start_of(event, index).is_some()
    }

    /// Returns the text of the command with this digest, if the test has submitted or applied it.
    pub(crate) fn command_with(&self, digest: u64) -> Option<&'a str> {
        self.before.iter().find_map(|event| match event.what {
            Call { command, .. } | Apply { command, .. } if event.digest() == Some(digest) => Some(command),
            _ => None,
        })
    }

    /// Returns the last call of `start` that returned `index` on the server of `event`, before that event.
    pub(crate) fn start_of(&self, event: Event<'a>, index: Index) -> Option<Event<'a>> {
        self.starts(event.node?, index, event).next().map(|(call, _)| call)
    }

    /// Returns the calls of `start` before `until` that returned `index` on a server, with their entries, latest first.
    pub(super) fn starts(
        &self,
        on: ServerId,
        index: Index,
        until: Event<'a>,
    ) -> impl Iterator<Item = (Event<'a>, EntryId)> + use<'a, '_> {
        let ends = self.accepted_commands.get(&index).into_iter().flatten().rev();
        let starts =
            ends.filter(move |end| end.number < until.number).filter_map(|end| self.trace.start_ending_in(end));
        starts.filter_map(move |(call, server, entry)| (server == on).then_some((call, entry)))
    }

    /// Finds the first AppendEntries that sends a command at a different index than `start` assigned to it on the
    /// sender. Returns the `send` event and the assigned index. Commands above `index_max` are ignored.
    pub(crate) fn misplaced_entry(&self, index_max: Index) -> Option<(Event<'a>, Index)> {
        let mut started: BTreeMap<u64, Vec<(Event<'a>, Option<Index>)>> = BTreeMap::new();
        for call in self.trace.events.iter().filter(is!(Call { .. })) {
            let mut appended = None;
            let end = self.trace.in_thread_after(call).find_map(|event| match event.what {
                Append { from, .. } => appended.replace(appended.unwrap_or(from)).and(None),
                Return { entry, .. } => Some(entry),
                _ => None,
            });
            let index = match end {
                Some(None) => continue,
                // If the view and the result of `start` disagree, the correct index is unknown.
                Some(Some(returned)) => appended.filter(|appended| *appended == returned.index),
                None => appended,
            };
            started.entry(call.digest()?).or_default().push((call, index));
        }
        let (send, call, index) = self.before.iter().find_map(|send| {
            // Skip configuration entries, because a new leader may append one again without a call of `start`.
            let (sent_as, _) = send.sent().filter(|_| !send.sends_configuration())?.entries().next()?;
            let calls = started.get(&send.digest()?)?;
            let &(call, index) = calls.iter().rfind(|(call, _)| call.number < send.number)?;
            let is_misplaced = calls.iter().all(|(_, index)| index.is_some_and(|index| index != sent_as));
            (is_misplaced && index?.min(sent_as) <= index_max).then_some((send, call, index?))
        })?;

        // If another server sent it, or after a restart, the bug may be in the log and not in this request.
        let has_restarted =
            self.trace.on_node_before(send).any(|event| matches!(event.what, Restart) && event.number > call.number);
        let is_sender = matches!(call.what, Call { server, .. } if Some(server) == send.node);
        (is_sender && !has_restarted && self.trace.is_complete()).then_some((send, index))
    }
}
