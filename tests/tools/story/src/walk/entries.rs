//! Traces an incorrect log entry or commit back through a Raft group's messages. This works even if the servers do not
//! publish views of their state.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_interface::Index;

use super::{Hop, Walk, Weight, back};
use crate::Mark;
use crate::events::What::{Apply, Deliver, Flow, Probe, Restart, Send, Timer};
use crate::events::descriptions::seconds;
use crate::events::{Action, Event, Key, Message, Promise};
use crate::facts::{Verdict, is_empty_command};

/// The longest time from a leader's commit until its service applies the entry, unless the applier is slow.
const APPLY_DELAY: Duration = Duration::from_millis(20);
const COMMITTING_CODE: &str = "the code that initializes or advances the commit index; a `View` would locate it";

impl<'a> Walk<'a> {
    /// Determines which of two servers that applied different commands at one index did so incorrectly.
    pub(super) fn behind_commands(&mut self, applies: [Event<'a>; 2]) -> Option<Hop<'a>> {
        let index = self.run.finding.index?;
        let mut is_decided = true;
        for apply in applies {
            match self.check_apply(apply, index) {
                Verdict::Wrong(hop) => return Some(hop),
                Verdict::Unknown => is_decided = false,
                Verdict::Right => {}
            }
        }
        if !is_decided {
            return Some(Hop::Stop(Mark::unknown(None)));
        }

        // Both entries were committed properly, so a leader was elected without the first one.
        for won in self.run.wins().filter(|win| win.number > applies[0].number) {
            let candidacy = self.run.election(won.node?, won.won_term()?).candidacy;
            if let Some(send) = candidacy.filter(|send| self.run.check_last_entry(send) == Verdict::Wrong(())) {
                self.tell(Weight::Path, send, self.trace.sentence(send)? + "; it was never given that entry");
                self.show(Weight::Path, won);
                return back(Self::behind_request, send);
            }
        }
        match self.run.before.iter().find(is!(Probe { lacks: Some(Promise::Entry(lacking)) } if lacking >= index)) {
            Some(probe) => back(Self::behind_disk, probe),
            // Almost any bug can lead here, so a list of suspects would mislead.
            None => Some(Hop::Stop(Mark::unknown((!self.run.has_views()).then_some("the servers have no `View`")))),
        }
    }

    /// Compares an applied command with what the server's leader has sent and committed.
    pub(super) fn check_apply(&mut self, apply: Event<'a>, index: Index) -> Verdict<Hop<'a>> {
        let run = self.run;
        let restart = self.trace.on_node_before(apply).find(is!(Restart));
        let is_current = |event: Event<'_>| restart.is_none_or(|restart| restart.number < event.number);
        let accepted = run.accepted_before(apply);
        let mut commits = accepted.iter().filter(|(arrival, request)| is_current(arrival) && request.commit() >= index);

        // A follower may apply an entry only once a single leader has confirmed and committed it, in any requests.
        let is_confirmed_in = |term| accepted.iter().any(|(_, it)| it.term == term && it.end().index >= index);
        let committing = commits.clone().rfind(|(_, request)| request.end().index >= index);
        let committing = committing.or_else(|| commits.clone().rfind(|(_, request)| is_confirmed_in(request.term)));
        let Some(&(committing, commit)) = committing else {
            // No leader's request justifies the apply, but the server may have committed the entry as a leader itself.
            let lacks_majority = || run.support(apply, index).verdict == Verdict::Wrong(());
            if let Some(&(arrival, request)) = commits.next_back().filter(|_| lacks_majority()) {
                let end = request.end().index;
                let label =
                    format!("the request confirms the log only up to entry {end}, but entry {index} is then applied");
                return wrong(self.mark_handler(arrival, &label));
            }
            let last = self.last_request_as_follower(apply).and_then(|last| last.arrived());
            let is_told = last.is_some_and(|request| request.commit() >= index);
            if is_told && lacks_majority() {
                return wrong(back(Self::behind_commit, (apply, index)));
            }
            return self.check_commit(apply, index);
        };

        // All requests from one leader agree on the entry at `index`, so any of them can be used.
        let mut of_leader = accepted.iter().filter(|(_, request)| request.term == commit.term);
        let Some(send) = self.trace.sending_of(commit) else { return Verdict::Unknown };
        let carrier =
            of_leader.clone().map(|(arrival, _)| *arrival).find(|arrival| run.entry_in(arrival, index).is_some());
        // A view may compute its digests in its own way, so that they match no command.
        let is_comparable =
            |source: &Event<'a>| source.appended(index).is_none_or(|entry| run.command_with(entry.digest).is_some());
        let source = carrier.or_else(|| run.sources_of(commit.from, index, None, send).find(is_comparable));
        let entry = source.and_then(|source| run.entry_in(source, index).or(source.appended(index)));
        let theirs = entry.map(|entry| entry.digest).or_else(|| source?.digest());
        let Some((theirs, own)) = theirs.zip(apply.digest()) else { return Verdict::Unknown };
        if theirs == own {
            return self.check_commit(send, index);
        }
        // A no-op comes from no request or call, so the leader may have replaced the entry that was found.
        if carrier.is_none() && is_empty_command(own) {
            return Verdict::Unknown;
        }
        let confirming = of_leader.rfind(|(_, request)| request.end().index >= index).map(|(arrival, _)| *arrival);
        let arrival = carrier.or(confirming).unwrap_or(committing);
        self.show(Weight::Path, arrival);
        let label = format!("the server handles its leader's request here, but then applies another entry {index}");
        wrong(match restart.filter(|_| !is_current(arrival)) {
            Some(restart) => back(Self::behind_restart, restart),
            None => self.mark_handler(arrival, &label),
        })
    }

    /// Checks that a server which treats `index` as committed in the event `shown` was entitled to do so.
    pub(super) fn check_commit(&mut self, shown: Event<'a>, index: Index) -> Verdict<Hop<'a>> {
        let run = self.run;
        // If the server learned of the commit as a follower, check the leader that announced it instead.
        if let Some(learned) = run.announcement_before(shown, index) {
            return self.trace.sending_of(learned).map_or(Verdict::Unknown, |send| self.check_commit(send, index));
        }
        let support = run.support(shown, index);
        match support.verdict {
            Verdict::Right => return Verdict::Right,
            Verdict::Unknown => return Verdict::Unknown,
            Verdict::Wrong(()) => self.show(Weight::Path, support.own_copy_lost),
        }
        let unsaved =
            if support.own_copy_lost.is_some() { "; its own copy was not synced before its crash" } else { "" };
        let claim =
            format!("by {}s, {} treated entry {index} as committed", seconds(shown.at), self.trace.actor(shown));
        let lack = "no majority had acknowledged it along with an entry of the leader's term";
        self.story.beside.push(format!("{claim}, but {lack}{unsaved}"));
        wrong(back(Self::behind_commit, (shown, index)))
    }

    /// Traces the unjustified commit in `shown` to the handler of the last request or reply before it.
    pub(super) fn behind_commit(&mut self, (shown, index): (Event<'a>, Index)) -> Option<Hop<'a>> {
        let run = self.run;
        if let Some(apply) = self.trace.since_restart(shown).find(is!(Apply { index: own, .. } if own == index)) {
            return back(Self::behind_commit, (apply, index));
        }
        if let Some(arrival) = self.last_request_as_follower(shown) {
            let is_rejected = self.trace.reply_message(arrival).is_some_and(|reply| reply.is_rejection());
            if is_rejected && arrival.arrived()?.commit() >= index {
                return self
                    .mark_handler(arrival, &format!("this request is rejected, but entry {index} is then applied"));
            }
            self.show(Weight::Path, arrival);
            return self.suspect("the code in which a follower advances its commit index or its applied index");
        }
        if let Some(stop) = self.behind_old_acknowledgments(shown, index) {
            return Some(stop);
        }

        let started = run.start_of(shown, index).map_or(0, |call| call.number);
        let is_yes = |reply: Message<'_>| reply.is_of_raft() && !reply.is_request && !reply.is_rejection();
        let replies = self.trace.on_node_before(shown).filter(is!(Deliver(reply) if is_yes(reply)));
        let recent = replies.take_while(|arrival| arrival.number > started && shown.at <= arrival.at + APPLY_DELAY);
        let mut recent = Vec::from_iter(recent);
        recent.reverse();
        let Some((arrival, section)) = self.last_handled(&recent, shown) else { return self.suspect(COMMITTING_CODE) };

        // Do not blame the reply's handler if a timer expired since, or another thread woke the applier: a separate
        // thread may have committed the entry.
        let mut between = self.trace.on_node_before(shown).take_while(|event| event.number > section.number);
        let waker = between.clone().find(is!(Flow(Action::Put))).and_then(|put| self.trace.linked(put, Key::WAKER));
        if between.any(is!(Timer { .. }))
            || waker.is_some_and(|waker| waker.number > section.number && waker.thread != section.thread)
        {
            return self.suspect(COMMITTING_CODE);
        }
        self.show(Weight::Path, arrival);
        self.mark(section, format!("the leader handles a reply here, and then treats entry {index} as committed"))
    }

    /// Examines a commit whose majority depends on replies to requests from earlier terms. Returns `None` otherwise.
    fn behind_old_acknowledgments(&mut self, shown: Event<'a>, index: Index) -> Option<Hop<'a>> {
        let run = self.run;
        let leader = shown.node?;
        let mut incarnation = self.trace.since_restart(shown);
        let won = incarnation.clone().find(|event| event.won_term().is_some())?;
        let term = won.won_term()?;
        // Ignore replies from before the last restart, which erased the match indexes.
        let first = incarnation.by_ref().last()?;
        let mut acknowledgments = run.support(shown, index).acknowledgments;
        acknowledgments.retain(|(arrival, _)| arrival.number > first.number);

        let (current, mut stale): (Vec<_>, Vec<_>) = acknowledgments.into_iter().partition(|(_, it)| it.term == term);
        let holders = BTreeSet::from_iter(current.iter().map(|(_, request)| request.to).chain([leader]));
        stale.retain(|(_, request)| !holders.contains(&request.to));
        let with = |others: &[(Event<'a>, Message<'a>)]| {
            run.is_majority(shown, &holders.iter().copied().chain(others.iter().map(|(_, it)| it.to)).collect())
        };
        let is_due_to_stale_replies = with(&[]) == Verdict::Wrong(()) && with(&stale) == Verdict::Right;
        if !is_due_to_stale_replies {
            return None;
        }

        // `stale` is sorted latest first, so the replies that arrived after the election form a prefix.
        let late = &stale[..stale.partition_point(|(arrival, _)| arrival.number > won.number)];
        if with(late) == Verdict::Right {
            return self.behind_late_acknowledgments(late, won);
        }
        let (_, section) = self.last_handled(&run.election(leader, term).replies, won)?;
        self.show(Weight::Path, stale[late.len()].0);
        self.show(Weight::Path, won);
        self.guess(
            "the leader keeps its match indexes from an earlier term, instead of resetting them when it is elected",
        );
        self.mark(section, format!("the server wins term {term} here, after an acknowledgment from an earlier term"))
    }

    /// Ends the walk at the handler of the last of `late`, the replies to requests from before the leader `won`.
    fn behind_late_acknowledgments(&mut self, late: &[(Event<'a>, Message<'a>)], won: Event<'a>) -> Option<Hop<'a>> {
        self.show(Weight::Path, won);
        let mut peers = BTreeSet::new();
        for (arrival, _) in late.iter().filter(|(_, request)| peers.insert(request.to)) {
            self.show(Weight::Path, *arrival);
        }
        self.guess("the leader counts replies to requests of an earlier term");

        let (arrival, request) = late.first()?;
        let [term, earlier] = [won.won_term()?, request.term];
        let label = format!("the leader of term {term} handles a reply to its request of term {earlier} here");
        self.mark_handler(arrival, &label)
    }

    /// Returns the last request from a leader that the server received before `apply`, unless it has led a later term.
    fn last_request_as_follower(&self, apply: Event<'a>) -> Option<Event<'a>> {
        let requests =
            self.trace.on_node_before(apply).filter(is!(Send(message) | Deliver(message) if message.is_of_leader()));
        let last = requests.max_by_key(|request| (request.message().map(|message| message.term), request.number))?;
        (apply.sent().is_none() && last.arrived().is_some()).then_some(last)
    }
}

/// Returns a `Wrong` verdict. If there is no next hop, the walk ends with an unknown origin.
fn wrong(hop: Option<Hop<'_>>) -> Verdict<Hop<'_>> {
    Verdict::Wrong(hop.unwrap_or(Hop::Stop(Mark::unknown(None))))
}
