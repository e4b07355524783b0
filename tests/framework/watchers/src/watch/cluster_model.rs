//! Models the servers of a group, based on their published states, messages and disk syncs. `server_model.rs` defines
//! the model of a single server.
//!
//! The watchers base their checks on this model, which always gives the server the benefit of the doubt. Data *may* be
//! on disk if the server synced after publishing it, or in the same critical section that created it. A request is
//! pending from its arrival until the reply is sent, and the reply may reflect the server's state at any point in
//! between.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raft_interface::{EntryId, Index, RoleName, ServerId, Shown, Term, View};

use raft_config::Configuration;

use super::configuration_tracker::Members;
use super::server_map::PairMap;
use super::server_model::Written;
use super::{LastView, Log, MessageEvent, PendingRequest, RaftMessage, RequestSummary, Server, ViewDiff};

/// The number of rejected AppendEntries requests that the model remembers for each server.
const REFUSED_KEPT: usize = 64;
use testbed::topology::GroupLayout;

/// What the rule checks know about all servers of a group, from their published views, messages and disk syncs.
#[derive(Debug, Default)]
pub(crate) struct ClusterModel {
    servers: Vec<Server>,
    pub(super) group: GroupLayout,
    /// The extra time that timing checks, such as those of heartbeats and elections, allow for slow threads and disks.
    /// `None` turns the timing checks off.
    pub(super) slack: Option<Duration>,
    /// The servers that are exempt from timing checks, because they were paused or their clocks drift.
    pub(super) excuses: super::timing_excuses::TimingExcuses,
    /// True if no server crashes in the test, so that nothing has to be saved on disk.
    pub(super) is_volatile: bool,
    /// True if the run is a swarm test, or a scenario file that has no `test` line.
    pub(super) plays_script: bool,
    /// True once a RequestVote in this run has turned out to be a pre-vote. The program is then known to use pre-votes,
    /// so ambiguous requests may be treated as pre-votes too.
    pub(super) has_pre_votes: bool,
    /// Whether the program's RequestVote has fields that the tests cannot read. It is `None` until the first request.
    pub(super) has_extra_vote_fields: Option<bool>,
    /// A summary of each RPC's request and the time when it was sent, indexed by call number (starting at 1).
    calls: Vec<Option<(RequestSummary, Duration)>>,
    /// Every log entry that a leader's view has shown it to append in its own term, by term and index.
    pub(super) written: BTreeMap<EntryId, Shown>,
    /// For each log index from 1 on, which server first committed it, and when. The event being checked is not included
    /// yet.
    pub(super) commits: Vec<Commit>,
    /// The highest commit index that a leader has sent before publishing the entry at that index. A sole voter can
    /// append and commit in one critical section. The commit is checked at that leader's next view.
    pub(super) deferred_commit: Index,
    /// For each term, the first server that has sent a message as its leader.
    leaders: BTreeMap<Term, ServerId>,
    pub(super) members: Members,
    /// For each pair of servers, the time when one last sent the other an RPC that is not in the paper.
    pub(super) other_calls: PairMap<Duration>,
    /// The call numbers of the InstallSnapshot RPCs whose receiver replied without having the snapshot on disk, because
    /// it declined the snapshot or will install it later. These replies do not count as acknowledgements.
    unstored: BTreeSet<u64>,
    /// True once any server has published a view.
    pub(super) has_views: bool,
    /// True once the run has continued after a safety violation.
    pub(super) has_violation: Cell<bool>,
}

/// The first commit of a log index by any server, which decides which entry is committed there.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Commit {
    /// The entry, or `None` if it was missing from that server's published log, for example because of a snapshot.
    pub(super) entry: Option<Shown>,
    pub(super) by: ServerId,
    /// The term that the committing server was in.
    pub(super) in_term: Term,
    pub(super) at: Duration,
}

impl ClusterModel {
    /// Creates the model of a cluster with this number of servers, which have published nothing yet.
    pub(crate) fn new(servers: usize) -> Self {
        Self {
            servers: vec![Server::default(); servers],
            group: GroupLayout::unnamed(servers),
            slack: Some(Duration::ZERO),
            members: Members::new(servers),
            ..Self::default()
        }
    }

    /// Makes the timing checks allow at least `slack` extra time for slow threads and disks.
    pub(crate) fn allow(&mut self, slack: Duration) {
        self.slack = self.slack.map(|before| before.max(slack));
    }

    /// Returns the extra time that the timing checks allow for slow threads and disks.
    pub(crate) fn slack(&self) -> Duration {
        self.slack.unwrap_or_default()
    }

    /// Returns true if the timing checks are turned on.
    pub(super) fn judges_time(&self) -> bool {
        self.slack.is_some() && self.is_intact()
    }

    /// Returns true if the checks that apply only to scripts are turned on. These checks replace the limits that
    /// ordinary tests enforce themselves, such as the time that a follower may take to catch up.
    pub(super) fn judges_script(&self) -> bool {
        self.plays_script && self.judges_time()
    }

    /// Returns true unless the run has continued after a safety violation. Most watchers assume that all earlier events
    /// were legal, and are not called after a violation.
    pub(super) fn is_intact(&self) -> bool {
        !self.has_violation.get()
    }

    /// Returns true if the checks for a Raft that publishes no views apply.
    pub(super) fn lacks_views(&self) -> bool {
        !self.has_views && self.is_intact()
    }

    /// Returns what is known about one server: its last published state, its log, its disk and its unanswered requests.
    pub(crate) fn server(&self, server: ServerId) -> &Server {
        &self.servers[server.0 as usize]
    }

    /// All servers, in order.
    pub(crate) fn servers(&self) -> impl Iterator<Item = (ServerId, &Server)> {
        (0..).map(ServerId).zip(&self.servers)
    }

    /// Returns the members of the configuration that server `of` uses, except for itself.
    pub(crate) fn peers(&self, of: ServerId) -> impl Iterator<Item = ServerId> {
        self.in_force(of).configuration.members().map(|(id, _)| ServerId(id)).filter(move |peer| *peer != of)
    }

    /// Returns true if the server's configuration contains no other member.
    pub(super) fn is_alone(&self, server: ServerId) -> bool {
        let (old, _) = self.in_force(server).configuration.old_and_new();
        old.len() <= 1 && self.peers(server).next().is_none()
    }

    /// The number of servers.
    pub(crate) fn count(&self) -> usize {
        self.servers.len()
    }

    /// The size of a majority of all servers.
    pub(crate) fn majority(&self) -> usize {
        crate::model::quorum::majority_of(self.servers.len())
    }

    /// Returns a summary of the request of the RPC with this number, if it is one of Raft's.
    pub(crate) fn asked(&self, call: u64) -> Option<RequestSummary> {
        self.call(call).map(|(asked, _)| asked)
    }

    /// Returns the time when the request of the RPC with this number was sent, if it is one of Raft's.
    pub(crate) fn asked_at(&self, call: u64) -> Option<Duration> {
        self.call(call).map(|(_, left)| left)
    }

    fn call(&self, call: u64) -> Option<(RequestSummary, Duration)> {
        self.calls.get(usize::try_from(call).ok()?).copied().flatten()
    }

    /// Returns true if `server` has sent a RequestVote for the term `in_term`.
    pub(crate) fn has_asked_for_votes(&self, server: ServerId, in_term: Term) -> bool {
        self.calls.iter().rev().flatten().any(|(asked, _)| match asked {
            RequestSummary::Vote { term, candidate, .. } => (*term, *candidate) == (in_term, server),
            _ => false,
        })
    }

    /// Returns true once a RequestVote, AppendEntries or InstallSnapshot request was seen in this run. It stays false
    /// for a Raft that defines its own message types, and the checks that need messages are then skipped.
    pub(crate) fn has_heard(&self) -> bool {
        !self.calls.is_empty()
    }

    /// Returns the largest number of entries that any AppendEntries has carried so far.
    pub(crate) fn entries_max(&self) -> Index {
        let entries = self.calls.iter().flatten().map(|(asked, _)| match asked {
            RequestSummary::Append { prev, last, .. } => last.index - prev.index,
            _ => 0,
        });
        entries.max().unwrap_or(0)
    }

    /// Returns the term and the candidate that a message's sender has voted for, if the message reveals a vote. A vote
    /// belongs to the term of its request, even if the reply leaves in a later one.
    #[inline]
    pub(crate) fn vote(&self, event: &MessageEvent<'_>) -> Option<(Term, ServerId)> {
        match event.payload {
            RaftMessage::RequestVote(_) if self.is_request_of_follower(event) => None,
            RaftMessage::RequestVote(args) => Some((args.term, args.candidate)),
            RaftMessage::Vote(reply) if reply.granted => {
                Some((self.asked(event.call).map_or(reply.term, |asked| asked.term()), event.to))
            }
            _ => None,
        }
    }

    /// Returns true for a RequestVote whose sender was never a candidate in the request's term. Unlike a normal
    /// RequestVote, it does not imply that the sender voted for itself. Other checks report the sender if it uses the
    /// resulting votes to become the leader.
    pub(super) fn is_request_of_follower(&self, event: &MessageEvent<'_>) -> bool {
        matches!(event.payload, RaftMessage::RequestVote(args) if self.server(event.from).has_missed(RoleName::Candidate, args.term))
    }

    /// Returns true if a server without views sends a RequestVote while its lock is held. It may still save its term
    /// and vote before unlocking, so the request promises neither. With views, `deferred_events.rs` handles this case.
    pub(super) fn may_save_candidacy_later(&self, event: &MessageEvent<'_>) -> bool {
        let is_request = event.leaves && matches!(event.payload, RaftMessage::RequestVote(_));
        is_request
            && !self.has_views
            && !self.is_volatile
            && labsim::watch::is_lock_held_on(self.group.node(event.from)) == Some(true)
    }

    /// Returns the first server that has sent a message as the leader of `term`.
    pub(super) fn leader_of(&self, term: Term) -> Option<ServerId> {
        self.leaders.get(&term).copied()
    }

    /// Stores the cluster membership (`configuration`) that a server has read from its snapshot, so that it can be
    /// checked. `index` is the snapshot's last index.
    pub(super) fn note_base(&mut self, server: ServerId, index: Index, configuration: &Configuration) {
        if let Some(known) = self.servers.get_mut(server.0 as usize) {
            known.base_configuration = Some((index, configuration.clone()));
        }
    }

    /// Returns true if another server has won the election for `term`. Forgetting a vote for `candidate` in that term
    /// is then harmless: the vote is not part of the winner's majority, so recasting it cannot elect a second leader.
    pub(super) fn has_lost(&self, term: Term, candidate: ServerId) -> bool {
        self.leader_of(term).is_some_and(|leader| leader != candidate)
    }

    /// Called when `server` publishes one of its first views, which its constructor may do. Without a lock, the work of
    /// the publishing thread between two waits takes the place of a critical section.
    #[cold]
    pub(super) fn note_publisher(&mut self, server: ServerId) {
        let is_unlocked = labsim::is_simulated() && labsim::sync::locks_held().is_empty();
        self.servers[server.0 as usize].publisher = is_unlocked.then(|| labsim::thread::current().id());
    }

    /// Called when `sender` sends a message. Records and returns whether its last view may be stale (out of date),
    /// because it is in a critical section. Locks are not tracked on OS threads, so there the view is always stale.
    pub(super) fn update_staleness(&mut self, sender: ServerId) -> bool {
        let is_locked = self.has_views && labsim::watch::is_lock_held_on(self.group.node(sender)).unwrap_or(true);
        let server = &mut self.servers[sender.0 as usize];
        let is_changing = is_locked || server.publisher.and_then(labsim::thread::ThreadId::awaits_input) == Some(false);
        // If a server crashed in a critical section, its view stays stale until it publishes one after its restart.
        server.is_stale = is_changing || server.is_stale && (server.is_down || server.last_view.is_none());
        server.is_stale
    }

    /// Marks a server as down, just before it crashes.
    pub(crate) fn crashes(&mut self, server: ServerId) {
        self.servers[server.0 as usize].is_down = true;
    }

    /// Returns true if `peer`'s disk may hold `leader`'s log up to `index`. The leader may then count that copy towards
    /// a majority, however it learned of it.
    pub(crate) fn is_stored(&self, leader: ServerId, peer: ServerId, index: Index) -> bool {
        let Some(term) = self.server(leader).log.term_at(index) else { return false };
        let peer = self.server(peer);
        peer.last_view.is_some() && peer.has_on_disk(EntryId { term, index })
    }

    /// Resets the model of a server when it starts, keeping only its log, its snapshot count and what its disk may
    /// hold.
    pub(crate) fn begin_life(&mut self, server: ServerId) {
        let known = &mut self.servers[server.0 as usize];
        let Server { log, disk, snapshots_made, is_stale, .. } = std::mem::take(known);
        *known = Server { log, disk, snapshots_made, is_stale, ..Server::default() };
    }

    /// Notes a write to a server's disk. `trims` is true if the write has truncated a file.
    pub(crate) fn written(&mut self, server: ServerId, trims: bool) {
        let written = &mut self.servers[server.0 as usize].written;
        (written.since_sync, written.since_change) = (true, true);
        written.trims |= trims;
    }

    /// Notes a sync of a server's disk, and updates what the disk may hold if anything was written.
    pub(crate) fn synced(&mut self, server: ServerId) {
        let model = &mut self.servers[server.0 as usize];
        let Written { since_sync, since_change, before_change, trims } = model.written;
        model.written = Written { since_sync: false, trims: false, ..model.written };
        model.has_trimmed = trims;
        if since_sync || since_change || before_change {
            model.is_synced = true;
            model.settle();
        }
    }

    /// Returns the highest index that any server had committed before the event that is being checked.
    pub(crate) fn highest_commit(&self) -> Index {
        self.commits.len() as Index
    }

    /// Returns true if a server's published state commits an index that no server has committed before. The snapshot in
    /// the first state after a start does not count, as it was committed earlier.
    pub(crate) fn commits_first(&self, diff: &ViewDiff, view: &View) -> bool {
        let before = diff.before.map_or(view.base.index, |before| before.commit_index);
        let is_told = view.role != RoleName::Leader && view.commit_index <= self.deferred_commit;
        view.commit_index > before.max(self.highest_commit()) && !is_told
    }

    /// Records the entries that server `by` is the first to commit, once its commit index has passed all checks.
    pub(crate) fn commit(&mut self, by: ServerId, commit_index: Index, moment: Duration) {
        let Server { log, last_view, .. } = &self.servers[by.0 as usize];
        let in_term = last_view.map_or(0, |last_view| last_view.term);
        // After a violation, the commit index may be arbitrarily large, so limit it to the end of the log.
        let commit_index = if self.is_intact() { commit_index } else { commit_index.min(log.last().index) };
        for index in self.highest_commit() + 1..=commit_index {
            self.commits.push(Commit { entry: log.at(index), by, in_term, at: moment });
        }
    }

    /// Returns the `leader_commit` of an outgoing AppendEntries if it is higher than any commit index that a server has
    /// published so far. That happens when a thread sends the request before the leader has released its lock, and so
    /// before it has published the commit.
    pub(crate) fn announces(&self, event: &MessageEvent<'_>) -> Option<Index> {
        let RaftMessage::AppendEntries(args) = event.payload else { return None };
        let last_view = self.server(event.from).last_view.filter(|last_view| last_view.leads(args.term))?;
        let known = self.highest_commit().max(last_view.commit_index).max(self.deferred_commit);
        let is_news = event.leaves && args.leader_commit > known;
        is_news.then_some(args.leader_commit)
    }

    /// Notes a server's published state, and returns true if it is unchanged, as after most critical sections.
    #[inline]
    pub(crate) fn is_repeated(&mut self, view: &View) -> bool {
        let known = &mut self.servers[view.server.0 as usize];
        known.is_stale = false;
        if known.timer.is_some() || view.election_deadline.is_some() {
            if known.timer != Some(view.election_deadline) {
                known.sections.note_timer();
            }
            known.timer = Some(view.election_deadline);
        }
        known.sections.note_view();
        let is_same = known.last_view.is_some_and(|last_view| last_view == LastView::of(view, last_view.at))
            && view.changed.is_empty()
            && (known.log.base, known.log.last()) == (view.base, view.last)
            && known.progress == view.progress;
        if is_same && known.is_synced {
            known.is_synced = false;
            known.settle();
        }
        is_same
    }

    /// Updates the model with a server's newly published state, and returns how it differs from the previous one.
    #[inline]
    pub(crate) fn take(&mut self, moment: Duration, view: &View) -> ViewDiff {
        self.has_views = true;
        let model = &mut self.servers[view.server.0 as usize];
        let (before, base_before) = (model.last_view, model.log.base);
        if before.is_none() {
            model.log = Log::default(); // The old log is from before the restart.
            model.first_base = view.base.index;
        }
        model.sections.note_change(before, view);
        model.highest_commit = model.highest_commit.max(view.commit_index);
        let was_at_base = model.log.term_at(view.base.index);
        let kept_to = model.log.last().index.min(view.changed_from.saturating_sub(1));
        let shift = super::renumbered_entries::shift(&model.log, view);
        let removed = model.log.fold(view);
        if let Some((first, removed)) = &removed {
            model.disk.keep_removed(*first, removed);
        }
        model.views += 1;
        if before.is_none_or(|before| before.term != view.term) {
            model.refused.clear();
        }
        let is_its_own = !model.snapshots.contains(&view.base);
        model.snapshots_made += u64::from(before.is_some() && view.base.index > base_before.index && is_its_own);
        let has_kept = before.is_some_and(|before| {
            (before.term, before.voted_for, base_before) == (view.term, view.voted_for, view.base)
        }) && removed.is_none()
            && view.changed.is_empty();
        if !has_kept {
            let before_change = model.written.since_change;
            model.written = Written { since_change: false, before_change, ..model.written };
        }
        model.last_view = Some(LastView::of(view, moment));
        let highest = model.roles.entry(view.term).or_insert(view.role);
        *highest = view.role.max(*highest);
        // Update the estimate of the disk. A sync since the previous view may already have saved this view's changes,
        // and the first view after a start was read from the disk.
        if self.is_volatile || model.is_synced || before.is_none() {
            model.settle();
        }
        model.is_synced = false;
        let progress_before = std::mem::replace(&mut model.progress, view.progress.clone());
        model.update_open();
        if view.role == RoleName::Leader {
            if !before.is_some_and(|before| before.leads(view.term)) {
                model.elected_with.clone_from(&view.progress);
            }
            for (index, entry) in (view.changed_from..).zip(&view.changed).filter(|(_, entry)| entry.term == view.term)
            {
                self.written.entry(EntryId { term: entry.term, index }).or_insert(*entry);
            }
        }
        self.find_configuration(view.server);
        ViewDiff { before, base_before, removed, was_at_base, kept_to, shift, progress_before }
    }

    /// Updates the model for a message that is sent or delivered, for example by listing an arriving request as
    /// unanswered. Call this before the watchers check the message, and [`close`](Self::close) after them.
    pub(crate) fn hear(&mut self, event: &MessageEvent<'_>) {
        let Some(asked) = RequestSummary::read(&event.payload) else {
            return self.hear_reply(event);
        };
        if event.leaves {
            let call = usize::try_from(event.call).expect("calls can be counted");
            self.calls.resize(self.calls.len().max(call + 1), None);
            self.calls[call] = Some((self.corrected(event.from, asked), event.at));
            if event.is_a_leaders() {
                self.leaders.entry(event.term()).or_insert(event.from);
            }
            if let RaftMessage::AppendEntries(args) = event.payload {
                args.entries.iter().for_each(|entry| self.read_command(&entry.command));
            }
            return;
        }
        let asked =
            if matches!(asked, RequestSummary::Vote { .. }) { self.asked(event.call).unwrap_or(asked) } else { asked };
        let known = &mut self.servers[event.to.0 as usize];
        known.handlers.push((event.call, labsim::thread::current().id()));
        if let Some(open) = known.open.iter_mut().find(|open| open.call == event.call) {
            open.count += 1;
            return;
        }
        let (term_before, commit_index) = (known.last_view.map_or(0, |last_view| last_view.term), known.highest_commit);
        let snapshot = if let RequestSummary::Install { last, .. } = asked { Some(last) } else { None };
        known.snapshots.extend(snapshot.filter(|last| !known.snapshots.contains(last)));
        let terms = match event.payload {
            RaftMessage::AppendEntries(args) => args.entries.iter().map(|entry| entry.term).collect(),
            _ => Vec::new(),
        };
        known.open.push(PendingRequest {
            call: event.call,
            count: 1,
            since: event.at,
            asked,
            terms,
            term_before,
            was_committed: snapshot.is_some_and(|last| last.index <= commit_index),
            could_accept: false,
            could_refuse: false,
            had_last: None,
        });
        known.update_open();
    }

    /// Updates the model for a reply. When the reply arrives, records which entries it acknowledges.
    fn hear_reply(&mut self, event: &MessageEvent<'_>) {
        let Some(asked) = self.asked(event.call) else { return };
        if event.leaves {
            if let RequestSummary::Install { last, .. } = asked {
                self.note_whether_stored(event, last);
            }
            return;
        }
        let is_unstored = self.unstored.contains(&event.call);
        let known = &mut self.servers[event.to.0 as usize];
        if known.last_view.is_some_and(|view| view.term < event.term()) {
            known.sections.await_handler();
        }
        if let RaftMessage::Appended(reply) = event.payload {
            known.answers.insert(event.from, (asked.term(), reply.success));
        }
        if let Some(last) = asked.confirmed_by(&event.payload) {
            let table = if is_unstored { &mut known.unstored } else { &mut known.confirmed };
            let most = table.entry((asked.term(), event.from)).or_default();
            *most = last.index.max(*most);
        }
    }

    /// Notes whether a server that replies to an InstallSnapshot may have that snapshot, which ends with the entry
    /// `last`, on its disk. The reply has no success field, so it counts as an acknowledgement only in that case.
    fn note_whether_stored(&mut self, event: &MessageEvent<'_>, last: EntryId) {
        let server = self.server(event.from);
        let was_committed = self.open(event.from, event.call).is_some_and(|open| open.was_committed);
        if server.last_view.is_none() || was_committed || server.is_synced || server.has_on_disk(last) {
            self.unstored.remove(&event.call);
        } else {
            self.unstored.insert(event.call);
        }
    }

    /// Returns the last entry that a reply acknowledges, if any.
    pub(super) fn confirmed_by(&self, event: &MessageEvent<'_>) -> Option<EntryId> {
        self.asked(event.call)?.confirmed_by(&event.payload).filter(|_| !self.unstored.contains(&event.call))
    }

    /// Returns `asked`, except that if a RequestVote understates the candidate's last entry, the real last entry is
    /// substituted. Voters are thus checked against the candidate's real log, and only the candidate gets a warning.
    fn corrected(&self, sender: ServerId, asked: RequestSummary) -> RequestSummary {
        let (RequestSummary::Vote { term, candidate, last }, server) = (asked, self.server(sender)) else {
            return asked;
        };
        let is_present = server.last_view.is_some_and(|view| (view.role, view.term) == (RoleName::Candidate, term));
        RequestSummary::Vote { term, candidate, last: if is_present { last.max(server.log.last()) } else { last } }
    }

    /// Makes the calling thread the handler of only this `call`. In a unit test, all requests arrive on one thread.
    #[cfg(test)]
    pub(super) fn keep_handler_of(&mut self, server: ServerId, call: Option<u64>) {
        self.servers[server.0 as usize].handlers.retain(|(handled, _)| Some(*handled) == call);
    }

    /// Returns the request with this call number, if it has reached `server` and is not answered yet.
    pub(crate) fn open(&self, server: ServerId, call: u64) -> Option<&PendingRequest> {
        self.server(server).open.iter().find(|open| open.call == call)
    }

    /// Removes a request from its server's pending requests, if `event` is the sending of its reply.
    #[inline]
    pub(crate) fn close(&mut self, event: &MessageEvent<'_>) {
        if !event.leaves || RequestSummary::read(&event.payload).is_some() {
            return;
        }
        let Server { open, handlers, refused, last_view, log, .. } = &mut self.servers[event.from.0 as usize];
        let Some(at) = open.iter().position(|open| open.call == event.call) else { return };
        open[at].count -= 1;
        if open[at].count > 0 {
            return;
        }
        let open = open.remove(at);
        handlers.retain(|(call, _)| *call != open.call);
        let is_of_its_term = last_view.is_some_and(|last_view| last_view.term == open.asked.term());
        if matches!(event.payload, RaftMessage::Appended(reply) if !reply.success)
            && is_of_its_term
            && !open.terms.is_empty()
        {
            if refused.len() == REFUSED_KEPT {
                // Pipelining causes many rejections. Prefer to evict a request whose entries are in the log by now.
                let is_stored = |open: &PendingRequest| open.brought().last().is_some_and(|last| log.contains(last));
                refused.remove(refused.iter().position(is_stored).unwrap_or(0));
            }
            refused.push_back(open);
        }
    }
}
