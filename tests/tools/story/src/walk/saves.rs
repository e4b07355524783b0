//! Traces a Raft server's incorrect state back to the update, save or restart that produced it.

use grading::check::{Class, Code};
use raft_interface::ServerId;

use super::{Fact, Hop, Walk, back, unknown};
use crate::events::RaftEvent::{Boot, Flow, Sync, Truncate, Write};
use crate::events::event_descriptions::{machine, seconds};
use crate::failed_run::Event;
use crate::persistence_failures::{disk_words, last_change};

impl<'a> Walk<'a> {
    /// Returns the first of the probes in a row that found the disk of `server` to lack a promised `vote` or `entry`.
    pub(super) fn failed_probe(&self, server: ServerId, promise: &str) -> Option<Event<'a>> {
        let probes = self.latest(server).filter(|event| event.raw.kind == "probe");
        probes.take_while(|probe| probe.raw.text_of("lacks") == Some(promise)).last()
    }

    /// A probe runs after each reply that makes a promise and after each sync, so its cause is the step that failed.
    pub(super) fn behind_disk(&mut self, probe: Event<'a>) -> Option<Hop<'a>> {
        let step = self.trace.cause(probe)?;
        if step.sent().is_some() {
            // A probe asks for a vote, so it also fails if the disk is right and the vote is granted wrongly.
            let is_voting_wrong = matches!(self.finding.code, Code::SecondVote | Code::VoteForShorterLog)
                && !self.trace.after(step).any(|event| event.node == step.node && event.raw.kind == "restart");
            return if is_voting_wrong { Some(Hop::AsReported) } else { back(Fact::Reply(step)) };
        }
        let lost = probe.raw.number_of("index").map_or("the vote".to_owned(), |index| format!("entry {index}"));
        self.tell(step, format!(" {}; from now on, a restart would lose {lost}", disk_words(step)?));
        let Some(request) = self.trace.linked(step, "request") else {
            return self
                .blame(self.section_before(step)?, format!("the save after this critical section loses {lost}"));
        };
        self.describe(request);
        let message = request.arrived()?;
        let sender = machine(self.trace.record, message.from);
        self.blame_handler(request, format!("the save for {sender}'s {} loses {lost}", message.method))
    }

    /// Examines a state that is already wrong when a server has restarted.
    pub(super) fn behind_restart(&mut self, restart: Event<'a>) -> Option<Hop<'a>> {
        let mut earlier = self.trace.on_node_before(restart);
        let mut later = self.trace.after(restart).filter(|event| event.node == restart.node);
        if self.finding.code == Code::ApplyOutOfOrder {
            let skipped = self.finding.index?.checked_sub(1)?;
            let label = format!(
                "the server restarts here with entry {skipped} counted as applied, but no snapshot that it delivers covers it"
            );
            let load = later.find(is!(Flow("load")))?;
            self.tell(load, " reads its state from its disk");
            return self.blame(load, label);
        }
        if self.finding.code == Code::RestartWithOtherLog
            && let Some(write) = self.save_of_removal(restart)
        {
            return self.blame(write, "the removed entry survives this save");
        }
        // The check may already have traced the state to a save.
        let is_traced = earlier.any(|save| disk_words(save).is_some() && save.place() == self.finding.place.as_deref());
        if is_traced { Some(Hop::AsReported) } else { unknown("check the code that saves and restores the state") }
    }

    /// Returns the last write of the save that should have removed the finding's entry from the disk before `restart`.
    fn save_of_removal(&self, restart: Event<'a>) -> Option<Event<'a>> {
        let index = self.finding.index?;
        let adds = |event: &Event<'_>| event.appended(index).is_some_and(|entry| Some(entry.term) == self.finding.term);
        let since_added = self.trace.on_node_before(restart).take_while(|event| !adds(event));
        let removal = since_added.filter(is!(Truncate(ref gone) if gone.contains(&index))).last()?;
        // A view shows a change only after the writes of its critical section.
        let later = self.trace.after(self.section_before(removal)?).filter(|event| event.node == restart.node);
        later.take_while(|event| !matches!(event.what, Sync { .. } | Boot(_))).filter(is!(Write { .. })).last()
    }

    /// Returns the change that the finding is about, if its handler has replied and nothing has been written since.
    pub(super) fn unsaved_change(&self, server: ServerId) -> Option<Event<'a>> {
        let change = last_change(self.finding, self.latest(server))?;
        let request = self.trace.origin(change).filter(|_| change.raw.thread != self.end.raw.thread)?;
        let mut since = self.latest(server).take_while(|event| event.number > request.number);
        let has_replied = since.clone().any(|event| event.raw.number_of("delivery") == Some(request.number));
        (has_replied && !since.any(is!(Write { .. } | Sync { .. }))).then_some(change)
    }

    /// Returns the first view in which a server that the finding involves misreported the length of its log. From then on,
    /// the checks work with a wrong copy of that log.
    pub(super) fn view_mismatch(&self) -> Option<Event<'a>> {
        self.finding.index.filter(|_| self.finding.class() == Class::Safety)?;
        let involved = [self.finding.node, self.finding.peer].into_iter().filter_map(|server| self.node_of(server));
        let events = involved.flat_map(|server| self.latest(server));
        events.filter(|event| event.raw.kind == "log_mismatch").min_by_key(|event| event.number)
    }

    /// A view belongs to the critical section that published it.
    pub(super) fn behind_view(&mut self, change: Event<'a>) -> Option<Hop<'a>> {
        if change.raw.kind != "log_mismatch" {
            return self.blame(change, "this critical section's change is not saved");
        }
        self.found.notes.push(format!(
            "at {}s, {}'s `View` said that its log ended at index {}, but `base` and `changed` implied index {}. Fix \
             that first, because the entries in this report are derived from those fields",
            seconds(change.at),
            self.name(change),
            change.raw.number_of("last")?,
            change.raw.number_of("expected")?
        ));
        self.blame(change, "the log has an unexpected length after this critical section")
    }
}
