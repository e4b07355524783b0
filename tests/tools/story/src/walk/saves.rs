//! Traces a Raft server's incorrect state back to the update, save or restart that produced it.

use grading::check::{Class, Code};
use raft_interface::ServerId;

use super::{Hop, Walk, Weight, back};
use crate::events::What::{Boot, Compact, Flow, LogMismatch, Probe, Restart, Sync, ThreadEnd, Vote, Write};
use crate::events::descriptions::seconds;
use crate::events::{Action, Event, Key, Promise};
use crate::facts::incoming_snapshot;

impl<'a> Walk<'a> {
    /// Traces a failed disk probe to the reply or sync that triggered it.
    pub(super) fn behind_disk(&mut self, probe: Event<'a>) -> Option<Hop<'a>> {
        let step = self.trace.cause(probe)?;
        let (vote, loss) = match probe.what {
            // The vote shows only that the restored log is less up to date. The entry itself may be on the disk.
            Probe { lacks: Some(Promise::Entry(index)) } => (
                format!("to a candidate that lacks entry {index}"),
                format!("the restored log ends before index {index} or in an earlier term than that entry"),
            ),
            _ => (
                "that contradicts its earlier vote".to_owned(),
                "the disk or the restored state lacks its earlier vote".to_owned(),
            ),
        };
        if step.sent().is_none() || self.run.finding.code == Code::RestartVotesForShorterLog {
            self.guess(format!("{loss}, or the server grants votes that it must deny"));
        }
        if step.sent().is_some() {
            // A probe requests a vote, so it also fails if the disk is correct but the server's voting logic is not.
            let is_voting_wrong = matches!(self.run.finding.code, Code::SecondVote | Code::VoteForShorterLog)
                && !self.trace.on_node_after(step).any(is!(Restart));
            return if is_voting_wrong { Some(Hop::AsReported) } else { back(Self::behind_reply, step) };
        }
        let sync = self.trace.sentence(step)?;
        self.tell(Weight::Path, step, format!("{sync}; a copy started from that disk grants a vote {vote}"));
        let Some(request) = self.trace.linked(step, Key::REQUEST) else {
            return self.mark(self.run.section_before(step)?, "the disk fails its check after this critical section");
        };
        self.mark_handler(request, &format!("the disk fails its check after this {}", request.arrived()?.method))
    }

    /// Examines the request in `send`, which names the finding's entry with a term that it cannot have.
    pub(super) fn behind_impossible_entry(&mut self, send: Event<'a>) -> Option<Hop<'a>> {
        let index = self.run.finding.index?;
        // The entry's term may have come from a snapshot or a request since the restart, instead of from the disk.
        let is_source = |event: &Event<'a>| match event.what {
            Compact { index: last } => last == index,
            _ => incoming_snapshot(event) == Some(index) || self.run.entry_in(event, index).is_some(),
        };
        let source = self.trace.since_restart(send).find(is_source);
        let restart = self.trace.on_node_before(send).find(is!(Restart));
        let Some(restart) = restart.filter(|_| source.is_none()) else {
            self.show(Weight::Evidence, source);
            return back(Self::behind_request, send);
        };
        self.show(Weight::Path, self.trace.on_node_after(restart).find(is!(Boot(_))).unwrap_or(restart));
        self.suspect("the code that saves or restores the log and the snapshot, or in the code that builds requests")
    }

    /// Examines a state that was already wrong when its server restarted.
    pub(super) fn behind_restart(&mut self, restart: Event<'a>) -> Option<Hop<'a>> {
        let finding = self.run.finding;
        if finding.code == Code::ApplyOutOfOrder {
            let load = self.trace.on_node_after(restart).find(is!(Flow(Action::Load)))?;
            self.pass(load, " reads its state from its disk");
            self.guess("the server restores an applied index for which it delivers no snapshot");
            return self
                .mark(load, format!("the server restarts here, and then first delivers entry {}", finding.index?));
        }
        if finding.code == Code::RestartWithOtherLog
            && let Some(write) = self.save_of_removal(restart)
        {
            self.show(Weight::Path, write);
            let label = format!("despite this write, entry {} is back after the restart", finding.index?);
            return self.mark(write, label);
        }
        let boot = self.trace.on_node_after(restart).find(is!(Boot(_)));
        self.show(Weight::Path, boot.or(Some(restart)));
        let published_vote = |event: Event<'_>| match &event.what {
            Boot(whole) => whole.state.vote.zip(Some(whole.state.term)),
            Vote { candidate, term } => candidate.zip(Some(*term)),
            _ => None,
        };
        if let Some((vote, term)) = boot.and_then(published_vote)
            && !self.trace.on_node_before(restart).any(|event| published_vote(event) == Some((vote, term)))
        {
            self.guess("the term and the vote are saved separately, and the crash came between the two saves");
        }
        let stop = self.suspect("the code that saves the state, or in how `Raft::new` restores it");
        // If the finding already points to one of the server's saves, keep that location.
        let mut saves = self.trace.on_node_before(restart).filter(is!(Write { .. } | Sync { .. }));
        if saves.any(|save| save.place() == finding.place.as_deref()) { Some(Hop::AsReported) } else { stop }
    }

    /// Returns the last write of the save that should have removed the finding's entry from the disk before `restart`.
    fn save_of_removal(&self, restart: Event<'a>) -> Option<Event<'a>> {
        let removal = self.run.removal_of(restart.node?, self.run.finding.index?, self.run.finding.term?)?;
        self.run.disk_events_for(removal).take_while(|event| !matches!(event.what, Sync { .. })).last()
    }

    /// Returns the change that the finding is about, if its handler has finished and nothing has been written since.
    pub(super) fn unsaved_change(&self, server: ServerId) -> Option<Event<'a>> {
        let change = self.run.promised_change(server, self.run.end)?;
        let input = self.trace.trigger(change).filter(|_| change.thread != self.run.end.thread)?;
        let is_written = self.trace.on_node_after(input).any(is!(Write { .. } | Sync { .. }));
        let mut later = self.trace.on_node_after(change).filter(|event| event.thread == change.thread);
        let is_finished = match input.arrived()?.is_request {
            true => self.trace.reply_to(input).is_some(),
            false => later.any(|event| event.is_input() || matches!(event.what, ThreadEnd)),
        };
        (is_finished && !is_written).then_some(change)
    }

    /// Returns the first view in which a server that the finding involves misreported the length of its log. From then
    /// on, the checks work with a wrong copy of that log.
    pub(super) fn view_mismatch(&self) -> Option<Event<'a>> {
        let run = self.run;
        run.finding.index.filter(|_| run.finding.class() == Class::Safety)?;
        let involved = [run.server(), run.peer()];
        run.before.iter().find(|event| matches!(event.what, LogMismatch { .. }) && involved.contains(&event.node))
    }

    /// Ends the walk at the critical section that published the incorrect or unsaved state in `change`.
    pub(super) fn behind_view(&mut self, change: Event<'a>) -> Option<Hop<'a>> {
        let LogMismatch { last, expected } = change.what else {
            return self.mark(change, "nothing is written after this critical section's change");
        };
        self.story.beside.push(format!(
            "at {}s, {}'s `View` said that its log ended at index {last}, but `base` and `changed` implied index \
             {expected}. Fix that first, because the entries in this report are derived from those fields",
            seconds(change.at),
            self.trace.actor(change)
        ));
        self.mark(change, "the log has an unexpected length after this critical section")
    }
}
