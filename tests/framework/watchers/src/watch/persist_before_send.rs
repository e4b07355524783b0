//! Checks that a server saves its term, vote and entries to disk before it sends a message that relies on them
//! (PersistedBeforePromised; Figure 2: "updated on stable storage before responding to RPCs").
//!
//! | message | what it promises is on disk |
//! |---|---|
//! | any message | the message's term |
//! | a vote request or a granted vote | the sender's vote |
//! | a successful AppendEntries reply | the log up to the request's last entry |
//! | an InstallSnapshot reply, if the server has synced since it installed the snapshot | the snapshot |
//!
//! These promises are checked at three points:
//!
//! - When a message is sent. If the promised state changed after the last disk sync, it cannot be on disk, unless the
//!   server has synced in a critical section that is still in progress.
//! - When a server restarts. The restored state must include everything that the server promised.
//! - Occasionally during the run, by starting a server from a copy of the disk (`recovery_check.rs`). This detects a
//!   field that is not saved or not restored, without waiting for a crash.
//!
//! A candidate that sends its vote requests before saving gets only a warning, provided that it saves by the end of the
//! critical section that starts the election. It needs its lock to count votes, so it cannot win before saving. If it
//! crashes first, its pending calls end without replies. It then forgets that it voted for itself, but that vote was
//! never counted in an election.
//!
//! `message_rules.rs` checks whether the claims in a message are true.

use std::time::Duration;

use raft_interface::{EntryId, Index, ServerId, Shown, Term, View};

use super::AboutEntry;
use super::server_map::ServerMap;
use super::watcher::{CheckResult, Watcher};
use super::{
    ClusterModel, Log, MessageEvent, OnDisk, PendingRequest, RaftMessage, RequestSummary, Server, ViewDiff, of_term,
};
use testbed::check::{Code, Finding};

/// The watcher that checks that each server has saved what its messages promise, and still has it after a restart.
#[derive(Debug, Default)]
pub(crate) struct Persisted {
    notes: ServerMap<Notes>,
}

/// The term, vote and last entry that one server has promised in its messages, and must not forget.
#[derive(Clone, Debug, Default)]
struct Notes {
    /// The highest term in which the server has sent a message, and the time when it first did.
    term: (Term, Duration),
    /// The candidate that the server voted for in `term`, and when it first sent that vote.
    vote: Option<(ServerId, Duration)>,
    /// The last entry that the server has acknowledged and no leader has since removed, and the time of that reply.
    entry: Option<(EntryId, Duration)>,
    /// True if the server crashed while a leader's request may have been truncating its log or installing a snapshot on
    /// its disk. Acknowledged entries may then legitimately be missing after the restart.
    was_asked: bool,
    /// An entry that the server acknowledged in a critical section while it was neither on disk nor in the last view.
    /// If the next view contains the entry, the finding is reported. Otherwise `message_rules.rs` reports the cause.
    unsaved: Option<(EntryId, Finding)>,
}

/// A term, vote, entry or snapshot that a server has claimed to have in a message, and must therefore still have after
/// a crash.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Promise {
    /// The server has reached this term.
    Term(Term),
    /// The server has voted for this candidate in this term.
    Vote(Term, ServerId),
    /// The server has stored this entry and all entries before it.
    Entry(EntryId),
    /// The server has a snapshot that covers this entry, or a log that contains it.
    Snapshot(EntryId),
}

impl Promise {
    /// Returns what a message obliges its sender to have saved on disk: its term, and any vote, entry or snapshot that
    /// it confirms.
    pub(super) fn made_by(model: &ClusterModel, event: &MessageEvent<'_>) -> impl Iterator<Item = Self> + use<> {
        let confirmed = model.confirmed_by(event);
        let more = match (event.payload, confirmed) {
            (RaftMessage::Installed(_), Some(last)) => Some(Self::Snapshot(last)),
            (_, Some(last)) => Some(Self::Entry(last)),
            _ => {
                let vote = model.vote(event).filter(|(term, candidate)| !model.has_lost(*term, *candidate));
                vote.map(|(term, candidate)| Self::Vote(term, candidate))
            }
        };
        std::iter::once(Self::Term(event.term())).chain(more)
    }
}

/// Checks whether `disk` holds the term, vote or entry in `promise`, and returns `None` if so. Otherwise it describes
/// what a restarted server would have instead. `log` is the server's own log, used where the disk agrees with it.
pub(super) fn lacks(disk: &OnDisk, log: &Log, promise: Promise) -> Option<String> {
    let OnDisk { term, voted_for, .. } = *disk;
    let is_kept = match promise {
        Promise::Term(promised) => term >= promised,
        Promise::Vote(promised, candidate) => term > promised || term == promised && voted_for == Some(candidate),
        Promise::Entry(id) | Promise::Snapshot(id) => disk.contains(log, id),
    };
    (!is_kept).then(|| match (promise, voted_for) {
        (Promise::Entry(id) | Promise::Snapshot(id), _) => format!("no entry {}", of_term(id)),
        (_, Some(other)) => format!("term {term} and a vote for {other}"),
        (_, None) => format!("term {term} and no vote"),
    })
}

impl Watcher for Persisted {
    fn begin_life(&mut self, model: &ClusterModel, server: ServerId, _moment: Duration) {
        let model = model.server(server);
        let notes = self.notes.or_default(server);
        notes.unsaved = None;
        // If the server published no view since its previous restart, keep the flag from that restart.
        let was_asked = notes.was_asked && model.last_view.is_none();
        notes.was_asked = was_asked || model.is_synced && is_asked_to_store(model);
    }

    /// Checks the first state that a restarted server publishes: it must still have the term, vote and entries that it
    /// confirmed in messages before the crash. Entries may be missing only if a leader's request may have removed them.
    fn begins(&mut self, model: &ClusterModel, view: &View, moment: Duration) -> CheckResult {
        let notes = self.notes.or_default(view.server);
        let server = model.server(view.server);
        let knows = OnDisk::read_in(view);
        if notes.was_asked || is_asked_to_store(server) {
            let kept = |(id, since)| Some((shared(&knows, &server.log, id)?, since));
            notes.entry = notes.entry.and_then(kept);
        }
        let mut promises = vec![(Promise::Term(notes.term.0), notes.term.1)];
        let vote = notes.vote.filter(|(candidate, _)| !model.has_lost(notes.term.0, *candidate));
        promises.extend(vote.map(|(candidate, since)| (Promise::Vote(notes.term.0, candidate), since)));
        promises.extend(notes.entry.map(|(id, since)| (Promise::Entry(id), since)));
        for (promise, since) in promises {
            if let Some(knows) = lacks(&knows, &Log::default(), promise) {
                return Err(Box::new(forgotten(model, view.server, moment, promise, since, &knows)));
            }
        }
        let Some((id, since)) = notes.entry else { return Ok(()) };
        // Up to the acknowledged entry, the restored log must equal the log from before the crash.
        let differs =
            |(index, entry): &(Index, Shown)| *index <= id.index && knows.at(*index).is_some_and(|now| now != *entry);
        if let Some((index, entry)) = server.log.entries().find(differs) {
            let promise = Promise::Entry(EntryId { term: entry.term, index });
            let now = knows.at(index).map_or(0, |now| now.term);
            let knows = format!("a different entry there, from term {now}");
            return Err(Box::new(forgotten(model, view.server, moment, promise, since, &knows)));
        }
        Ok(())
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, diff: &ViewDiff, view: &View, _moment: Duration) -> CheckResult {
        if let Some((first, _)) = diff.removed {
            // A conflicting snapshot replaces the whole log, which cancels all earlier acknowledgements.
            let first = if diff.was_at_base == Some(view.base.term) { first } else { 1 };
            self.removed(view.server, first, &model.server(view.server).log);
        }
        match &self.notes.or_default(view.server).unsaved {
            Some((id, finding)) if model.server(view.server).log.contains(*id) => Err(Box::new(finding.clone())),
            _ => Ok(()),
        }
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        if !event.leaves || model.is_volatile {
            return Ok(());
        }
        let server = model.server(event.from);
        for promise in Promise::made_by(model, event) {
            let is_unpublished = server.is_stale
                && matches!(promise, Promise::Entry(_))
                && model.open(event.from, event.call).is_some_and(|open| open.had_last.is_none());
            if !is_unpublished && is_excused(model, event, promise) {
                continue;
            }
            // If the server has synced since its last view, the contents of its disk are not known
            // here: the message was sent before the end of the critical section that saved them.
            if server.last_view.is_some()
                && !server.is_synced
                && let Some(knows) = lacks(&server.disk, &server.log, promise)
            {
                let finding = would_know(event, promise, &knows, "no write was synced after the change");
                match promise {
                    Promise::Entry(id) if is_unpublished => {
                        self.notes.or_default(event.from).unsaved = Some((id, finding))
                    }
                    _ => return Err(Box::new(finding)),
                }
            }
            self.note(event, promise);
        }
        Ok(())
    }
}

impl Persisted {
    fn note(&mut self, event: &MessageEvent<'_>, promise: Promise) {
        let notes = self.notes.or_default(event.from);
        match promise {
            Promise::Term(term) if term > notes.term.0 => {
                notes.term = (term, event.at);
                notes.vote = None;
            }
            Promise::Vote(term, candidate) if term == notes.term.0 && notes.vote.is_none() => {
                notes.vote = Some((candidate, event.at));
            }
            Promise::Entry(id) | Promise::Snapshot(id) if notes.entry.is_none_or(|(last, _)| id.index > last.index) => {
                notes.entry = (id.index > 0).then_some((id, event.at));
            }
            _ => {}
        }
    }

    /// Stops requiring a server to keep the entries that it has acknowledged from index `first` on, because its log was
    /// truncated there.
    fn removed(&mut self, server: ServerId, first: Index, log: &Log) {
        let notes = self.notes.or_default(server);
        if let Some((_, since)) = notes.entry.filter(|(id, _)| id.index >= first) {
            let index = first - 1;
            notes.entry = log.term_at(index).filter(|_| index > 0).map(|term| (EntryId { term, index }, since));
        }
    }
}

/// Returns true if the server is handling a leader's request or has a snapshot to install, so that its disk may be
/// changing.
pub(super) fn is_asked_to_store(server: &Server) -> bool {
    server.open.iter().any(|open| !matches!(open.asked, RequestSummary::Vote { .. }))
        || server.snapshots.last().is_some_and(|last| !server.log.contains(*last))
}

/// Returns the last entry, up to `id`, that has survived a server's restart: the end of the prefix that `disk` has in
/// common with `former`, the server's log before the crash.
fn shared(disk: &OnDisk, former: &Log, id: EntryId) -> Option<EntryId> {
    if id.index <= former.base.index {
        // The entry is covered by a snapshot, so no leader can remove it.
        return Some(id);
    }
    let has = |(index, entry): &(Index, Shown)| {
        *index <= id.index && (*index <= disk.base.index || disk.at(*index) == Some(*entry))
    };
    let last = former.entries().take_while(has).last();
    last.map(|(index, entry)| EntryId { term: entry.term, index }).or((former.base.index > 0).then_some(former.base))
}

/// Returns true if a reply may leave although the entry or snapshot that it acknowledges (`promise`) is not on disk.
/// For example, the server saved the entry, and a later leader made it remove the entry before the reply left, which
/// does no harm.
pub(super) fn is_excused(model: &ClusterModel, event: &MessageEvent<'_>, promise: Promise) -> bool {
    let server = model.server(event.from);
    let Some(open) = model.open(event.from, event.call) else { return false };
    let is_of_later_leader = |other: &PendingRequest| {
        other.asked.term() > open.asked.term() && !matches!(other.asked, RequestSummary::Vote { .. })
    };
    match promise {
        // The unfinished critical section may have removed the entry at a later leader's request.
        Promise::Entry(_) if server.is_stale && server.open.iter().any(is_of_later_leader) => true,
        // If the log never contained the entry, `message_rules.rs` reports that instead.
        Promise::Entry(id) => open.had_last.is_none_or(|view| view <= server.disk.view && !server.log.contains(id)),
        // A server may ignore a snapshot whose entries it has already committed.
        Promise::Snapshot(_) => open.was_committed,
        Promise::Term(_) | Promise::Vote(..) => false,
    }
}

pub(super) fn would_know(event: &MessageEvent<'_>, promise: Promise, knows: &str, why: &str) -> Finding {
    let finding = |code| Finding::of(code, event.from, event.at).peer(event.to);
    let finding = match promise {
        Promise::Term(term) => finding(Code::TermNotSaved).term(term),
        Promise::Vote(term, candidate) => finding(Code::VoteNotSaved).term(term).actual(candidate.0.into()),
        Promise::Entry(id) => finding(Code::EntryNotSaved).term(event.term()).due_entry(id),
        Promise::Snapshot(id) => finding(Code::SnapshotNotSaved).term(event.term()).due_entry(id),
    };
    finding.subject(knows).detail(format!(" ({why})")).evidence([event.at])
}

/// Returns the warning for a RequestVote that was sent before the candidate saved its term and vote.
pub(super) fn saved_late(request: &MessageEvent<'_>) -> Finding {
    let finding = Finding::of(Code::CandidacySavedLate, request.from, request.at);
    finding.peer(request.to).term(request.term()).evidence([request.at])
}

fn forgotten(
    model: &ClusterModel,
    server: ServerId,
    moment: Duration,
    promise: Promise,
    since: Duration,
    knows: &str,
) -> Finding {
    let finding = |code| Finding::of(code, server, moment);
    let finding = match promise {
        Promise::Term(term) => finding(Code::TermForgotten).term(term),
        Promise::Vote(term, candidate) => finding(Code::VoteForgotten).term(term).peer(candidate),
        Promise::Entry(id) | Promise::Snapshot(id) => finding(Code::EntryForgotten).due_entry(id),
    };
    // Blame the last sync, because the critical section that publishes the first view only reads the saved data.
    let place = labsim::disk::last_sync_of(model.group.node(server));
    finding.subject(knows).since(since).evidence([since, moment]).place(place)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{
        Cluster, S0, S1, ViewExt, append, id, install, installed, request_vote, rule_id, view, vote, yes,
    };

    fn rule(judged: CheckResult) -> Option<&'static str> {
        judged.err().and_then(rule_id)
    }

    /// Returns the rule that is broken, if any, when S1 receives the request `asked`, publishes the state `after`, and
    /// sends the reply `answered`. It syncs its disk before publishing if `is_saved` is true.
    fn answers(
        asked: RaftMessage<'_>,
        after: &View,
        is_saved: bool,
        answered: RaftMessage<'_>,
    ) -> Option<&'static str> {
        let (mut cluster, mut persisted) = (Cluster::new(2), Persisted::default());
        cluster.save(&view(S1, 1, &[1, 1]));
        let call = cluster.ask(S0, S1, asked);
        if is_saved {
            cluster.sync(S1);
        }
        cluster.publish(after);
        rule(persisted.hear(&cluster.model, &cluster.message_event(call, S1, S0, true, answered)))
    }

    const BROKEN: Option<&str> = Some("PersistedBeforePromised");

    #[test]
    fn a_promise_may_leave_in_the_critical_section_that_synced_it_2c() {
        let ask = request_vote(2, S1, id(1, 2));
        for (is_saved, rule_then) in [(true, None), (false, BROKEN)] {
            let (mut cluster, mut persisted) = (Cluster::new(2), Persisted::default());
            cluster.save(&view(S1, 1, &[1, 1]));
            if is_saved {
                cluster.sync(S1);
            }
            let asks = cluster.message_event(1, S1, S0, true, RaftMessage::RequestVote(&ask));
            assert_eq!(rule(persisted.hear(&cluster.model, &asks)), rule_then, "saved: {is_saved}");
            // Once the critical section ends, its view reveals that the sync did not save the new term.
            cluster.publish(&view(S1, 1, &[1, 1]).commits(1));
            assert_eq!(rule(persisted.hear(&cluster.model, &asks)), BROKEN);
        }
    }

    /// Shows that a sync counts only for data that was written before it, even if the server publishes that data later.
    #[test]
    fn a_sync_saves_only_data_that_was_written_2c() {
        #[derive(Clone, Copy)]
        enum Event {
            Writes,
            Syncs,
            /// The server publishes its state. The fields are the length of its log and its commit index.
            Shows(usize, Index),
        }
        use Event::{Shows, Syncs, Writes};
        let rows: [(&[Event], bool); 7] = [
            (&[Shows(1, 0), Writes, Syncs, Shows(2, 0)], true), // Saved in the section that appends.
            (&[Shows(1, 0), Writes, Syncs, Shows(2, 0), Shows(2, 1), Writes, Syncs], true),
            (&[Shows(1, 0), Shows(2, 0), Syncs], false),
            (&[Writes, Syncs, Shows(1, 0), Shows(1, 1), Shows(2, 1), Syncs], false),
            // One thread writes the entry before a later critical section publishes it.
            (&[Shows(1, 0), Writes, Syncs, Shows(1, 1), Shows(2, 1), Syncs], true),
            (&[Writes, Shows(1, 0), Shows(2, 0), Syncs], true),
            (&[Shows(1, 0), Shows(2, 0), Writes, Syncs], true),
        ];
        for (row, (steps, is_saved)) in rows.into_iter().enumerate() {
            let mut cluster = Cluster::new(2);
            for step in steps {
                match *step {
                    Writes => cluster.model.written(S1, false),
                    Syncs => cluster.model.synced(S1),
                    Shows(entries, commit) => drop(cluster.publish(&view(S1, 1, &[1, 1][..entries]).commits(commit))),
                }
            }
            assert_eq!(cluster.model.server(S1).has_on_disk(id(1, 2)), is_saved, "row {row}");
        }
    }

    /// Shows that in a test without crashes, all that a server publishes counts as stored.
    #[test]
    fn without_crashes_published_data_counts_as_stored_2a() {
        for is_volatile in [true, false] {
            let mut cluster = Cluster::new(2);
            if is_volatile {
                cluster.model.is_volatile = true;
            }
            cluster.publish(&view(S1, 1, &[1]));
            cluster.publish(&view(S1, 1, &[1, 1]));
            assert_eq!(cluster.model.server(S1).has_on_disk(id(1, 2)), is_volatile);
        }
    }

    #[test]
    fn a_promise_was_synced_before_it_left_2c() {
        let (ask, say) = (request_vote(2, S0, id(1, 2)), vote(2));
        let votes = |is_saved| {
            answers(
                RaftMessage::RequestVote(&ask),
                &view(S1, 2, &[1, 1]).votes_for(S0),
                is_saved,
                RaftMessage::Vote(&say),
            )
        };
        assert_eq!((votes(true), votes(false)), (None, BROKEN));

        let (ask, say) = (append(1, S0, id(1, 2), &[1]), yes(1));
        let stores = |is_saved, log: &[u64]| {
            answers(RaftMessage::AppendEntries(&ask), &view(S1, 1, log), is_saved, RaftMessage::Appended(&say))
        };
        assert_eq!((stores(true, &[1, 1, 1]), stores(false, &[1, 1, 1])), (None, BROKEN));

        let (ask, say) = (install(1, S0, id(1, 9)), installed(1));
        let takes = |is_saved| {
            let after = view(S1, 1, &[]).with_snapshot(id(1, 9)).commits(9);
            answers(RaftMessage::InstallSnapshot(&ask), &after.commits(8), is_saved, RaftMessage::Installed(&say))
        };
        assert_eq!((takes(true), takes(false)), (None, BROKEN));
    }

    /// Shows that a server may acknowledge an entry that is no longer on its disk, if a newer leader made it remove
    /// that entry before the reply left.
    #[test]
    fn a_disk_may_be_newer_than_an_answer_2c() {
        let (mut cluster, mut persisted) = (Cluster::new(2), Persisted::default());
        cluster.save(&view(S1, 1, &[1]));
        let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(1, S0, id(1, 1), &[1])));
        cluster.publish(&view(S1, 1, &[1, 1]));
        cluster.save(&view(S1, 2, &[1]));
        let answer = yes(1);
        persisted
            .hear(&cluster.model, &cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&answer)))
            .unwrap();
    }

    /// Runs the persistence check across a restart of S1, and returns the id of the broken rule, if any. Before the
    /// crash S1 votes for S0 and acknowledges two entries. `next` is its first state afterwards.
    fn restarts(next: &View) -> Option<&'static str> {
        let (mut cluster, mut persisted) = (Cluster::new(2), Persisted::default());
        cluster.save(&view(S1, 4, &[1, 1]).votes_for(S0));
        let ask = request_vote(4, S0, id(1, 2));
        let call = cluster.ask(S0, S1, RaftMessage::RequestVote(&ask));
        persisted
            .hear(&cluster.model, &cluster.message_event(call, S1, S0, true, RaftMessage::Vote(&vote(4))))
            .unwrap();
        let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(4, S0, id(1, 2), &[])));
        persisted
            .hear(&cluster.model, &cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&yes(4))))
            .unwrap();
        persisted.begin_life(&cluster.model, S1, cluster.moment);
        cluster.model.begin_life(S1);
        rule(persisted.begins(&cluster.model, next, cluster.moment))
    }

    #[test]
    fn a_promise_survives_a_restart_2c() {
        let kept = view(S1, 4, &[1, 1]).votes_for(S0);
        assert_eq!(restarts(&kept), None);
        assert_eq!(restarts(&kept.clone().in_term(5)), None, "it may know more than it has promised");
        assert_eq!(restarts(&kept.clone().with_snapshot(id(1, 2))), None);
        assert_eq!(restarts(&kept.clone().in_term(3)), BROKEN);
        assert_eq!(restarts(&kept.votes_for(S1)), BROKEN);
        assert_eq!(restarts(&view(S1, 4, &[1, 1])), BROKEN, "the vote is forgotten");
        assert_eq!(restarts(&view(S1, 4, &[1]).votes_for(S0)), BROKEN);
        let mut shifted = view(S1, 4, &[1, 1]).votes_for(S0);
        shifted.changed[0].digest = 77;
        assert_eq!(restarts(&shifted), BROKEN, "another command of the same term");
    }

    /// Shows that a restarted server may drop acknowledged entries at a leader's request before it first publishes its
    /// state. The remaining entries must survive the next restart.
    #[test]
    fn a_leader_may_remove_entries_right_after_a_restart_2c() {
        let begins = |is_asked: bool, incarnations: &[&View]| {
            let (mut cluster, mut persisted) = (Cluster::new(2), Persisted::default());
            cluster.save(&view(S1, 4, &[1, 1, 1]));
            let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(4, S0, id(1, 3), &[])));
            persisted
                .hear(&cluster.model, &cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&yes(4))))
                .unwrap();
            incarnations.iter().find_map(|first| {
                persisted.begin_life(&cluster.model, S1, cluster.moment);
                cluster.model.begin_life(S1);
                if is_asked && cluster.model.server(S1).log.last() == id(1, 3) {
                    cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(5, S0, id(1, 1), &[5])));
                }
                let broken = rule(persisted.begins(&cluster.model, first, cluster.moment));
                cluster.model.take(cluster.moment, first);
                broken
            })
        };
        let cut = view(S1, 5, &[1, 5]);
        assert_eq!((begins(true, &[&cut]), begins(false, &[&cut])), (None, BROKEN));
        assert_eq!(begins(true, &[&cut, &cut]), None, "the removed entry need not be there");
        assert_eq!(begins(true, &[&cut, &view(S1, 5, &[])]), BROKEN, "the one before it must be");
    }

    /// Shows that a restarted server may lack entries that it had acknowledged, if it crashed just after it removed
    /// them from its disk at a leader's request, before it could publish that change.
    #[test]
    fn a_leader_may_remove_entries_right_before_a_restart_2c() {
        let begins = |is_synced: bool, base: EntryId, incarnations: &[Option<&View>]| {
            let (mut cluster, mut persisted) = (Cluster::new(2), Persisted::default());
            cluster.save(&view(S1, 4, &[1, 1, 1]).with_snapshot(base));
            let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(4, S0, id(1, 3), &[])));
            persisted
                .hear(&cluster.model, &cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&yes(4))))
                .unwrap();
            cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(5, S0, id(1, 1), &[5])));
            if is_synced {
                cluster.sync(S1);
            }
            incarnations.iter().find_map(|first| {
                persisted.begin_life(&cluster.model, S1, cluster.moment);
                cluster.model.begin_life(S1);
                let broken = rule(persisted.begins(&cluster.model, (*first)?, cluster.moment));
                cluster.model.take(cluster.moment, (*first)?);
                broken
            })
        };
        let (cut, nothing) = (view(S1, 5, &[1, 5]), view(S1, 5, &[]));
        let none = id(0, 0);
        assert_eq!((begins(true, none, &[Some(&cut)]), begins(false, none, &[Some(&cut)])), (None, BROKEN));
        assert_eq!(begins(true, none, &[None, Some(&cut)]), None, "it has published nothing between two restarts");
        assert_eq!(begins(true, none, &[Some(&cut), Some(&nothing)]), BROKEN, "it was removed before the last restart");
        let (base, cut) = (id(1, 1), cut.with_snapshot(id(1, 1)));
        assert_eq!(begins(true, base, &[Some(&cut), Some(&cut)]), None);
        assert_eq!(begins(true, base, &[Some(&cut), Some(&nothing)]), BROKEN, "a snapshot stays");
    }

    #[test]
    fn an_entry_that_a_leader_had_removed_need_not_survive_2c() {
        let (mut cluster, mut persisted) = (Cluster::new(2), Persisted::default());
        cluster.save(&view(S1, 1, &[1, 1]));
        let call = cluster.ask(S0, S1, RaftMessage::AppendEntries(&append(1, S0, id(1, 2), &[])));
        persisted
            .hear(&cluster.model, &cluster.message_event(call, S1, S0, true, RaftMessage::Appended(&yes(1))))
            .unwrap();
        cluster.save(&view(S1, 2, &[1]));
        persisted.removed(S1, 2, &cluster.model.server(S1).log);
        persisted.begin_life(&cluster.model, S1, cluster.moment);
        cluster.model.begin_life(S1);
        persisted.begins(&cluster.model, &view(S1, 2, &[1]), cluster.moment).unwrap();
        let broken = persisted.begins(&cluster.model, &view(S1, 2, &[]), cluster.moment);
        assert_eq!(rule(broken), BROKEN, "the one before it must be");
    }
}
