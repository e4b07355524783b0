//! Uses Raft's rules to decide which messages are overdue, which repetitions are normal, and which side is at fault.

use std::collections::{BTreeMap, BTreeSet};

use grading::check::Code;
use labsim::shared_sort;
use raft_interface::{EntryId, Index, RoleName};

use super::repeating::Exchange;
use super::threads::Thread;
use super::{Clue, Rank, Stall};
use crate::events::Action::{Put, Spawn};
use crate::events::What::{Append, Applied, Apply, Commit, Deadline, Flow, Installed, Return, Role, Send, Sync};
use crate::events::descriptions::joined;
use crate::events::{Body, Event, Key, Message, Wait};
use crate::time::SILENCE_MIN;
use crate::{Mark, Step};

/// Returns true if a leader made progress between two requests: its term changed, or its `prev` and commit indexes did.
pub(super) fn differs(one: Message<'_>, other: Message<'_>) -> bool {
    let has_advanced = one.indexes().start != other.indexes().start && one.commit() != other.commit();
    one.is_of_leader() && (one.term != other.term || has_advanced)
}

impl<'a> Stall<'a> {
    /// Describes the silence of a server that should ask for votes, or of a leader that should send to a follower.
    pub(super) fn overdue_raft_request(&self) -> Option<Clue<'a>> {
        let server = self.run.server()?;
        let mut own = self.events_of(Some(server));
        if matches!(self.run.finding.code, Code::NoElection | Code::NoNewElection) {
            // If the election timer was reset recently, the thread that watches it is right to wait.
            let is_reset = own.clone().any(|event| matches!(event.what, Deadline(_)) && !self.is_old(event));
            let last = own.rfind(is!(Send(Message { body: Body::VoteRequest { .. }, .. })));
            return self.silence(last.filter(|_| !is_reset)?, "");
        }
        let peer = self.run.peer()?;
        let won = self.run.latest_win(server).filter(|won| won.node == Some(server))?;
        // Skip the late request that ended the silence, if that is the event at which the finding was reported.
        let mut earlier = own.filter(|event| event.at < self.run.end.at);
        let last = earlier.rfind(is!(Send(request) if request.is_request && request.to == peer))?;
        let receiver = format!(" to {}", self.trace.name(peer));
        self.silence(last, &receiver).filter(|_| self.is_old(last) && last.number >= won.number)
    }

    /// Describes the first candidate, if no server has sent any request, not even an RPC of its own design.
    pub(super) fn silent_candidate(&self) -> Option<Clue<'a>> {
        let mut events = self.events.iter().copied();
        let is_silent = self.trace.is_complete() && !events.clone().any(|event| event.sent_request().is_some());
        let candidacy = events.find(is!(Role { role: RoleName::Candidate, .. })).filter(|it| self.is_old(it))?;
        let has_peers = self.run.group_of(candidacy)?.servers > 1;
        let text = format!("{}, but sends no request", self.trace.sentence(candidacy)?);
        (is_silent && has_peers).then(|| self.clue(Rank::Silence, candidacy, text, "this starts an election"))
    }

    /// Describes a leader that has sent nothing since its election, and the threads that are still waiting.
    pub(super) fn unwoken_senders(&self) -> Option<Clue<'a>> {
        let won = self.events.iter().copied().rfind(|event| event.won_term().is_some() && self.is_old(event))?;
        let later = self.events_of(won.node).filter(|event| event.number >= won.number);
        let deposed = later.clone().skip(1).find(is!(Role { .. })).unwrap_or(self.run.end);
        let mut in_office = later.take_while(|event| event.number < deposed.number);
        if in_office.any(is!(Send(request) if request.is_of_leader())) || deposed.at < self.since {
            return None;
        }
        let is_recorded = won.number >= self.trace.complete_from();
        let has_peers = self.run.group_of(won).is_some_and(|group| group.servers > 1);
        if !has_peers || !is_recorded || !self.awaited.is_expected(won) || deposed.at < won.at + SILENCE_MIN {
            return None;
        }

        let appliers = self.applier_names();
        let waits = self.threads.values().filter_map(|thread| thread.iter().rfind(|it| it.number < deposed.number));
        let is_unwoken = |wait: &Event<'a>| {
            let is_idle = wait.wait() == Some(Wait::Condvar) && wait.wait_end().is_none_or(|end| end >= deposed.at);
            // A thread that is woken again and again also ends the term in a wait.
            let is_idle = is_idle && wait.at + SILENCE_MIN <= deposed.at;
            is_idle && wait.node == won.node && wait.is_in_raft() && !appliers.contains(self.trace.thread_name(wait))
        };
        let mut waits = Vec::from_iter(waits.copied().filter(is_unwoken));
        // Until something is applied, the applier looks like a sender. A single waiting thread may then be the applier.
        waits.get(usize::from(appliers.is_empty()))?;
        shared_sort::by_key(&mut waits, |wait| wait.place());

        let text = format!("{}, but sends no request as the leader", self.trace.sentence(won)?);
        let name = |wait: &Event<'a>| format!("`{}`", self.trace.thread_name(wait));
        let names = |waits: &[Event<'a>]| BTreeSet::from_iter(waits.iter().map(name));
        let label = format!("this critical section elects the leader, and leaves {} waiting", joined(names(&waits)));
        let mut clue = self.clue(Rank::PendingWork, won, text, &label);
        for alike in waits.chunk_by(|one, other| one.place() == other.place()) {
            let verb = if names(alike).len() == 1 { "waits" } else { "wait" };
            let who = format!("{} of {}", joined(names(alike)), self.trace.actor(won));
            let text = format!("{who} {verb} on a Condvar for the rest of that term");
            let since = alike.iter().copied().chain([won]).max_by_key(|event| event.number)?;
            clue.lines.push(Step { event: since.number, at: since.at, ..self.run.line(alike[0], text) });
        }
        Some(clue)
    }

    /// Returns the names of the threads that have passed an entry to a service.
    fn applier_names(&self) -> BTreeSet<&'a str> {
        let puts = self.events.iter().filter(|event| event.does(Put) && event.is_apply_message());
        puts.map(|event| self.trace.thread_name(event)).collect()
    }

    /// Completes the clue for a repeated Raft request by marking the code that should have ended the repetition.
    /// Returns `None` for ordinary heartbeats and elections, and for requests that the network has lost.
    pub(super) fn repeated_raft_request(&self, all: &[Exchange<'a>], mut clue: Clue<'a>) -> Option<Clue<'a>> {
        let Some(last) = all.iter().rfind(|exchange| exchange.answer.is_some()) else {
            return self.abandoned_request(all, clue);
        };
        let first = all.iter().find(|exchange| exchange.outcome == last.outcome)?;
        let request = last.request;
        let sender = self.mark(self.step_choosing(first.send), "this leads to the repeated request");
        let handler = self.show_answering(first, &mut clue);
        let section = self.run.section_handling(first.answer?);
        clue.lines.extend(section.map(|it| self.run.line(it, format!("{} handles the reply", self.who(it)))));
        let receiver = section.and_then(|it| self.mark(it, "this handles the repeated reply"));

        let mut own = self.events_of(Some(request.from)).chain(self.events_of(None)).filter(|it| self.is_old(it));
        let reply = last.answer?.arrived()?;
        let is_rejected = reply.is_rejection();
        clue.rank = Rank::RaftExchange;
        if request.asks_for_vote() {
            // Each election has a new term, so the labels do not speak of a repeated request.
            let (mark, label) = if self.run.finding.actual.is_some() {
                (sender, "this starts the elections") // The check has measured equal timeouts.
            } else if self.run.latest_win(request.to).is_some_and(|won| !self.is_old(won)) {
                return None; // Elections succeed, so their messages do not explain the stall.
            } else if is_rejected || reply.term < request.term {
                (handler, "this answers the vote requests")
            } else {
                (receiver, "this handles the granted votes")
            };
            return Some(Clue { mark: mark.map(|mark| Mark { label: label.to_owned(), ..mark }), ..clue });
        }
        let mark = match request.body {
            // A follower that has accepted a snapshot must then accept the entries that follow it.
            Body::AppendRequest { prev, .. } if is_rejected && let Some(section) = self.install_of(request, prev) => {
                clue.lines.truncate(1);
                let text = format!("{} handles a snapshot up to entry {}", self.who(section), prev.index);
                clue.lines.push(self.run.line(section, text));
                self.mark(section, "this handles the InstallSnapshot that ends with the rejected entry")
            }
            // Blame the follower if its retry hint does not move the leader to an earlier index.
            Body::AppendRequest { prev, .. } if is_rejected && last.answer?.retry_hint() > Some(prev.index) => handler,
            Body::AppendRequest { prev, terms: [], commit } if !is_rejected => {
                clue.rank = Rank::Heartbeat;
                let is_outdated = own.clone().any(is!(Commit { index, .. } if index > commit));
                if is_outdated || own.any(|event| self.appends_beyond(event, request)) {
                    clue.lines.truncate(1);
                    sender
                } else if commit < prev.index && prev.term == request.term {
                    receiver
                } else {
                    let is_behind = self.run.now(request.to)?.commit < commit.min(prev.index);
                    Some(handler.filter(|_| is_behind && self.run.has_views())?)
                }
            }
            _ => receiver,
        };
        Some(Clue { mark: mark.or(clue.mark), ..clue })
    }

    /// Returns the section in which the receiver of `request` has handled a snapshot up to `last` from the same leader.
    fn install_of(&self, request: Message<'a>, last: EntryId) -> Option<Event<'a>> {
        let is_install = |it: Message<'_>| {
            it.term == request.term && matches!(it.body, Body::SnapshotRequest { last: end } if end == last)
        };
        let arrival = self.events_of(Some(request.to)).find(|event| event.arrived().is_some_and(is_install))?;
        let is_uninstalled = self.run.has_views() && !self.run.now(request.to)?.log.contains(last);
        self.run.section_handling(arrival).filter(|_| is_uninstalled)
    }

    /// Completes the clue for requests that get no reply, if their server has passed one on and then dropped it.
    fn abandoned_request(&self, all: &[Exchange<'a>], mut clue: Clue<'a>) -> Option<Clue<'a>> {
        let is_abandoned = |call: &u64| self.trace.of_call(*call).any(|event| event.is_abandoned());
        let call = all.iter().map(|exchange| exchange.request.call).find(is_abandoned)?;
        let section = self.run.section_handling(self.trace.arrivals_of(call).next()?)?;
        clue.lines.push(self.run.line(section, format!("{} handles the request", self.who(section))));
        let mark = self.mark(section, "this handles the request, but its `Responder` is dropped without a reply");
        Some(Clue { rank: Rank::RaftExchange, mark, ..clue })
    }

    /// Returns true if `event` gives the leader an entry that it should have sent in place of `heartbeat`.
    fn appends_beyond(&self, event: Event<'_>, heartbeat: Message<'_>) -> bool {
        let end = heartbeat.end().index;
        match &event.what {
            Append { from, entries } => *from > end && entries.iter().any(|entry| entry.term == heartbeat.term),
            Return { entry: Some(entry), .. } => entry.index > end && entry.term == heartbeat.term,
            _ => false,
        }
    }

    /// Completes the clue for a repeated client request by marking the client's or the service's code, whichever should
    /// have ended the repetition. Only the leader's replies are considered.
    pub(super) fn repeated_service_request(&self, all: &[Exchange<'a>], mut clue: Clue<'a>) -> Option<Clue<'a>> {
        let won = self.run.latest_win(all[0].request.to)?;
        clue.lines[0].text += &format!("; the latest leader is {}", self.trace.actor(won));
        // The client is right to retry if the check has proved that the refusal is wrong, or blames the server.
        let is_refusal_wrong = self.run.finding.code == Code::OwnShardRefused || self.run.finding.last_act.is_some();
        let of_client = |mark: Option<Mark>| mark.filter(|_| !is_refusal_wrong);
        let (served, others): (Vec<_>, Vec<_>) = all.iter().partition(|it| Some(it.request.to) == won.node);
        let Some(served) = served.iter().find(|it| it.answer.is_some() && it.send.at >= won.at.max(self.since)) else {
            // If the client has tried the leader too, mark its retry loop, since it may be asking the wrong group.
            let is_rotating = all.iter().any(|exchange| Some(exchange.request.to) == won.node);
            let mark = of_client(self.retry_loop(all[0].send).filter(|_| is_rotating).or(clue.mark));
            return Some(Clue { mark, ..clue });
        };
        let reply = self.trace.cause(served.answer?)?;
        let timeout = self.run.timeout_before(reply);
        let mut server = self.show_answering(served, &mut clue);

        // If the service received the entry while the handler waited, the code that handled it should end the wait.
        let index = self.trace.request_for(reply)?.get(Key::ENTRY);
        let receipt = self.events_of(won.node).find(|event| index.is_some() && event.received_index() == index);
        let section = receipt.and_then(|receipt| self.trace.linked(receipt, Key::HANDLED_IN));
        if let Some(section) = section.filter(|section| section.number < timeout.unwrap_or(reply).number) {
            clue.lines.push(self.run.line(section, format!("{} handles entry {}", self.who(section), index?)));
            server = self.mark(section, "this handles the entry of the repeated request").or(server);
        }
        let is_refused = timeout.is_some() || others.iter().any(|other| other.outcome == served.outcome);
        let client = of_client(self.retry_loop(all[0].send).or(clue.mark));
        clue.mark = server.filter(|_| is_refused || is_refusal_wrong).or(client);
        Some(clue)
    }

    /// Describes the threads that should have passed a committed entry to the service.
    pub(super) fn late_appliers(&self) -> Vec<Clue<'a>> {
        let mut applied = BTreeMap::new();
        let appliers = self.applier_names();
        for event in &self.events {
            if let Apply { index, .. } | Installed { index } = event.what {
                applied.insert(event.node, index);
            }
            if event.is_receipt() {
                applied.insert(event.node, event.received_index().unwrap_or(Index::MAX)); // Assume it is up to date.
            }
        }
        let mut overdue = BTreeMap::new();
        for &event in self.events.iter().filter(|event| self.is_old(event) && self.trace.is_complete()) {
            if self.known_commit(event) > Some(applied.get(&event.node).copied().unwrap_or(0)) {
                overdue.entry(event.node).or_insert(event);
            }
        }
        let other_work = self.events.iter().filter(is!(Send(_) | Flow(Spawn) | Sync { .. }));
        let otherwise_busy = BTreeSet::from_iter(other_work.map(|event| self.trace.thread_name(event)));
        let clues = self.permanent_threads().into_iter().filter_map(|thread| {
            let due = *overdue.get(&thread[0].node).filter(|due| self.awaited.is_expected(due))?;
            // If no thread has applied anything yet, any thread that has done no other work may be the applier.
            let last = thread.last().filter(|last| last.is_in_raft() && last.wait() != Some(Wait::Send))?;
            let name = self.trace.thread_name(last);
            let is_applier = appliers.contains(name) || appliers.is_empty() && !otherwise_busy.contains(name);
            let stopped = || is_applier.then(|| self.stopped(Rank::PendingWork, thread, Some(due)))?;
            let mut clue = self.unsent_entries(thread).or_else(stopped)?;
            let text = format!("{} knows that entry {} is committed", self.trace.actor(due), self.known_commit(due)?);
            clue.lines.push(self.run.line(due, text));
            Some(clue)
        });
        clues.collect()
    }

    /// Describes a `thread` that has advanced its server's applied index, if no thread of that server has tried to send
    /// anything to the service since. The thread's later waits are then not the problem.
    fn unsent_entries(&self, thread: Thread<'_, 'a>) -> Option<Clue<'a>> {
        let offer = self.events_of(thread[0].node).rfind(|event| event.does(Put) && event.is_apply_message());
        let unsent = thread.iter().filter(|event| offer.is_none_or(|offer| offer.number < event.number));
        let mut advances = unsent.filter_map(|event| match event.what {
            Applied { index, before } if index > before => Some((*event, index)),
            _ => None,
        });
        let (first, index) = advances.next().filter(|(first, _)| self.is_old(first))?;
        // The thread may have left the sending to another one, which may be waiting for the service.
        let is_handed_over = self.trace.in_thread_after(first).any(is!(Flow(Put | Spawn)));
        let last_of_sender = offer.and_then(|offer| self.thread_of(offer)?.last());
        if is_handed_over || last_of_sender.is_some_and(|last| last.wait() == Some(Wait::Send)) {
            return None;
        }
        let later = advances.next_back().map_or(String::new(), |(_, last)| format!(" and later to {last}"));
        let deed = format!("{} sets the last applied index to {index}{later}", self.who(first));
        let label = "the applied index advances here, but the service receives nothing";
        Some(self.clue(Rank::PendingWork, first, format!("{deed}, but sends nothing to the service"), label))
    }

    /// Returns the commit index that a server publishes or sends in `event`.
    fn known_commit(&self, event: Event<'_>) -> Option<Index> {
        match event.what {
            Commit { index, .. } => Some(index),
            _ => Some(event.sent()?.commit()),
        }
    }
}
