//! Passes messages and applied commands to the watchers, either immediately or once the server's view is up to date.
//!
//! `deferred_events.rs` explains why some checks have to wait.

use crate::watch::RequestSummary;
use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId};

use super::{Watchers, admit, fatal_finding, rarely};
use crate::watch::deferred_events::{DeferredEvent, SentMessage};
use crate::watch::persist_before_send::saved_late;
use crate::watch::pre_vote_detection::MessageKind;
use crate::watch::watcher::{CheckResult, Watcher, for_each_watcher};
use crate::watch::{MessageEvent, RaftMessage};
use testbed::check::Finding;

impl Watchers {
    /// Checks a message that is sent or delivered. Pre-vote messages are recognized and kept from the watchers.
    pub(crate) fn judge_message(&mut self, event: &MessageEvent<'_>) -> CheckResult {
        self.end_startup(if event.leaves { event.from } else { event.to })?;
        self.runaway_elections.hear(event).or_else(|finding| self.warn(*finding))?;
        let was_stale = event.leaves && self.model.server(event.from).is_stale;
        let is_stale = event.leaves && self.model.update_staleness(event.from);
        if was_stale && !is_stale {
            // The critical section ended without a new view. It may have used another lock, such as the service's.
            self.judge_deferred(event.from)?;
        }
        let kind = self.pre_votes.classify(&mut self.model, event);
        let is_real = matches!(kind, MessageKind::Real);
        match kind {
            MessageKind::Real if is_stale => {
                self.judge_real_message(event, true, None)?;
                self.defer(event.from, DeferredEvent::Sent(SentMessage::new(event, false)));
            }
            MessageKind::Real => self.judge_real_message(event, false, None)?,
            MessageKind::Doubtful => {
                self.model.hear(event);
                // Count the vote now, because the candidate may win before the voter publishes its next view. An extra
                // vote can only prevent a finding, never cause one.
                if let Some(watchers) = &mut self.watchers {
                    watchers.quorum.count(&self.model, event);
                }
                self.note_other_call(event.from);
                self.defer(event.from, DeferredEvent::Sent(SentMessage::new(event, true)));
            }
            MessageKind::PreVote(warning) => self.note_pre_vote(event, warning.map(|warning| *warning))?,
        }
        let Some(witness) = &mut self.witness else { return Ok(()) };
        let may_be_no_vote = !is_real || self.model.is_request_of_follower(event);
        let violations = witness.hear(event, may_be_no_vote);
        violations.into_iter().try_for_each(|finding| admit(self.log.as_ref(), &self.model, finding))
    }

    /// Checks a command that a server delivers to its service. `id` has the index and term that the server claims.
    pub fn judge_apply(&mut self, moment: Duration, server: ServerId, id: EntryId) -> CheckResult {
        // A committed entry never changes, so defer the check only if the last view does not show the commit yet.
        if self.model.server(server).last_view.is_some_and(|view| view.commit_index < id.index) {
            self.defer(server, DeferredEvent::Applied(id, moment));
        } else {
            ask!(self, |watcher, model| watcher.applies(model, server, id, moment));
        }
        Ok(())
    }

    fn defer(&mut self, server: ServerId, event: DeferredEvent) {
        self.deferred[server.0 as usize].push(event);
    }

    /// Checks the events that were waiting until the view of `server` is current.
    #[inline]
    pub(super) fn judge_deferred(&mut self, server: ServerId) -> CheckResult {
        let events = &mut self.deferred[server.0 as usize];
        if events.is_empty() {
            return Ok(());
        }
        std::mem::take(events).iter().try_for_each(|event| self.judge_deferred_event(server, event))
    }

    #[cold]
    fn judge_deferred_event(&mut self, server: ServerId, deferred: &DeferredEvent) -> CheckResult {
        match deferred {
            DeferredEvent::Applied(id, at) => ask!(self, |watcher, model| watcher.applies(model, server, *id, *at)),
            DeferredEvent::Sent(sent) if sent.may_be_pre_vote => {
                let event = &sent.event();
                match self.pre_votes.classify(&mut self.model, event) {
                    MessageKind::PreVote(warning) => self.note_pre_vote(event, warning.map(|it| sent.locate(*it)))?,
                    MessageKind::Real | MessageKind::Doubtful => {
                        self.judge_real_message(event, false, Some(sent))?;
                        self.warn_of_late_save(event)?;
                    }
                }
            }
            DeferredEvent::Sent(sent) => {
                let event = &sent.event();
                ask!(self, |watcher, model| match watcher.reads_view() {
                    true => watcher.hear(model, event).map_err(|finding| Box::new(sent.locate(*finding))),
                    false => Ok(()),
                });
                self.model.close(event);
            }
        }
        Ok(())
    }

    /// Warns about a RequestVote that was sent before the sync in the critical section that has just ended. If the
    /// section did not save the term and vote at all, the persistence checks have already reported a violation.
    fn warn_of_late_save(&self, event: &MessageEvent<'_>) -> CheckResult {
        let is_request = matches!(event.payload, RaftMessage::RequestVote(_));
        // Skip programs that use pre-votes: a pre-vote needs no sync, and may be sent just as the real election begins.
        if !is_request || self.model.has_pre_votes || self.model.is_volatile || !self.model.is_intact() {
            return Ok(());
        }
        self.warn(saved_late(event).place(self.model.server(event.from).sections.role))
    }

    fn note_pre_vote(&mut self, event: &MessageEvent<'_>, warning: Option<Finding>) -> CheckResult {
        self.model.close(event);
        self.note_other_call(if event.leaves { event.from } else { event.to });
        warning.map_or(Ok(()), |warning| self.warn(warning))
    }

    /// Updates the model with a message that is not part of a pre-vote, and runs the watchers on it. If `is_stale` is
    /// true, the watchers that read the sender's view are skipped. `earlier` is the saved copy of a deferred message.
    fn judge_real_message(
        &mut self,
        event: &MessageEvent<'_>,
        is_stale: bool,
        earlier: Option<&SentMessage>,
    ) -> CheckResult {
        self.count_full_batch(event);
        self.model.hear(event);
        self.liveness.hear(&self.model, event);
        if is_stale
            && let Some(commit_index) = self.model.announces(event)
            && commit_index > self.model.server(event.from).log.last().index
        {
            self.model.deferred_commit = commit_index;
        }
        ask!(self, |watcher, model| match is_stale && watcher.reads_view() {
            true => Ok(()),
            false => watcher.hear(model, event).map_err(|finding| Box::new(locate(earlier, *finding))),
        });
        if let Some(commit_index) = self.model.announces(event) {
            self.model.commit(event.from, commit_index, event.at);
        }
        // If the sender's view is stale, keep the request pending, because it explains the changes in the next view.
        if !is_stale {
            self.model.close(event);
        }
        Ok(())
    }

    fn count_full_batch(&mut self, event: &MessageEvent<'_>) {
        match event.payload {
            RaftMessage::AppendEntries(args) if !event.leaves && args.entries.len() as Index == self.batch_entries => {
                let server = self.model.server(event.to);
                let Some(last) = args.entries.last() else { return };
                let last = EntryId { term: last.term, index: args.prev.index + self.batch_entries };
                let is_new = server.last_view.is_some() && server.log.contains(args.prev) && !server.log.contains(last);
                self.full_batches[event.to.0 as usize] += u32::from(is_new || !self.model.is_intact());
            }
            // Without a view, only a server's replies show whether it makes progress.
            RaftMessage::Appended(reply) if event.leaves && reply.success && self.model.lacks_views() => {
                let server = event.from.0 as usize;
                if let Some(RequestSummary::Append { term, prev, last }) = self.model.asked(event.call)
                    && last.index - prev.index == self.batch_entries
                    && (term, last.index) > self.latest_batches[server]
                {
                    self.latest_batches[server] = (term, last.index);
                    self.full_batches[server] += 1;
                }
            }
            _ => {}
        }
    }
}

#[cold]
fn locate(earlier: Option<&SentMessage>, finding: Finding) -> Finding {
    match earlier {
        Some(sent) => sent.locate(finding),
        None => finding,
    }
}
