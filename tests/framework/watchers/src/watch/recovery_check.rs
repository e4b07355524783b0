//! Checks what a server has really saved, by starting a second server from a copy of its disk.
//!
//! Only the program under test can interpret the bytes on its disk. This check therefore performs a *trial restart*: it
//! starts an isolated server from a copy of the disk in a separate simulation, and runs it until a view shows what it
//! has restored (`startup_views.rs`). Any state that is missing at that point would also be lost in a crash. This
//! detects a field that is never saved or never restored, without crashing the original server.
//!
//! Starting a server costs about as much as twenty RPCs, and more if its log is long. An ordinary run therefore checks
//! only one sync and a few randomly chosen messages that rely on saved state. When a failed run is repeated, every such
//! message and every sync is checked until a work limit is reached, after which they are sampled.
//!
//! Without views, a message is also checked if its sender has not synced since it learned of the message's term.
//!
//! `persist_before_send.rs` defines which state a restarted server must restore.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use labrpc::Network;
use labsim::disk::{self, Image};
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::{Config, Failure, FailureKind, simulate};
use parking_lot::Mutex;
use raft_interface::{EntryId, ServerId, Settings, Term, View};

use super::persist_before_send::{is_asked_to_store, is_excused, lacks, saved_late, would_know};
use super::server_map::ServerMap;
use super::startup_views::StartupViews;
use super::view_repair;
use super::watcher::{CheckResult, Watcher};
use super::{AboutEntry, ClusterModel, Log, MessageEvent, OnDisk, Promise, RaftMessage, Server, ViewDiff};
use crate::student::{Start, student};
use testbed::check::{Code, Finding};

/// In an ordinary run, one in this many of the sampled server's vote requests, granted votes and acknowledgements is
/// checked by a trial restart.
const ONE_IN: u64 = 256;
/// The budget for trial restarts in thorough mode. Once it is spent, messages and syncs are only sampled. A restart
/// from an almost empty disk costs 1.
const THOROUGH_COST: u64 = 1000;
/// A trial restart costs one extra unit of `THOROUGH_COST` for every this many bytes on the disk.
const BYTES_A_START: u64 = 1000;
/// Once thorough mode has spent `THOROUGH_COST`, only one in this many messages and syncs gets a trial restart.
const ONE_LATER: u64 = 32;
/// An ordinary run checks one disk sync, chosen at random from the first `2^SYNCS_LOG2_MAX` with a bias towards early
/// ones. It checks one of the first `TRIMS_MAX` syncs that truncate a file instead if that comes sooner, because the
/// log and the snapshot must be consistent at that point.
const SYNCS_LOG2_MAX: u64 = 10;
const TRIMS_MAX: u64 = 8;
/// The limit on simulated time and on CPU time for a server started from a disk copy to publish its first view.
const PATIENCE: Duration = Duration::from_secs(2);
/// The limit on simulator operations for a server started from a disk copy to publish its first view.
const OPERATIONS_MAX: u64 = 200_000;
/// The simulated time that a server gets to restore its state on another thread, if it is still blank after `new`.
pub(super) const RESTORE_TIME: Duration = Duration::from_millis(20);

/// The message with which `forbid_changes` ends a trial restart.
const OVERWRITTEN: &str = "a restart overwrites the saved state";

/// The watcher that starts servers from copies of disks, at sampled messages and syncs, to check what they have saved.
#[derive(Debug, Default)]
pub(crate) struct RecoveryCheck {
    servers: usize,
    settings: Settings,
    /// True if every message and sync gets a trial restart until `THOROUGH_COST` is spent, instead of a sample.
    is_thorough: bool,
    /// The total cost of the trial restarts so far, where a start from an almost empty disk costs 1.
    cost: u64,
    /// The server whose messages are sampled in an ordinary run, chosen by the seed. Thorough mode checks all servers.
    chosen: Option<ServerId>,
    /// One bit for each kind of message (vote request, granted vote, the two acknowledgements) that the spot-checked
    /// server has sent. The first message of each kind is always checked against its disk.
    seen: u8,
    count: u64,
    /// The countdown to the one disk sync that an ordinary run checks: the syncs left to skip, and the file-truncating
    /// syncs left to skip, whichever runs out first. `None` after that check.
    sync_due: Option<(u64, u64)>,
    /// For each server, the version of its disk at the last trial restart, and the state that was recovered from it.
    cache: ServerMap<(u64, Arc<RecoveredState>)>,
    /// For each server, the terms, votes and entries that were already checked against its disk. They are not checked
    /// again until the disk changes.
    asked: ServerMap<Vec<Promise>>,
    restored: RestoredFields,
    /// For each server whose critical section has not ended, a snapshot that it has acknowledged without saving it, and
    /// the finding about that. Only its next view shows whether it has installed the snapshot.
    unsaved_snapshots: ServerMap<(EntryId, Finding)>,
    /// For each server without views, the highest term in its messages. If it learned that term from another server and
    /// has not synced since, the second field is the version of its disk at that time.
    latest_terms: ServerMap<(Term, Option<u64>)>,
}

/// The fields that some trial restart has recovered, which shows that the program can both save and load them.
#[derive(Debug, Default)]
struct RestoredFields {
    term: bool,
    vote: bool,
    log: bool,
}

impl RestoredFields {
    fn add(&mut self, disk: &OnDisk) {
        self.term |= disk.term > 0;
        self.vote |= disk.voted_for.is_some();
        self.log |= disk.base.index > 0 || !disk.tail.is_empty();
    }

    /// Returns the name of the field that `promise` relies on, if it has never been recovered.
    fn missing(&self, promise: Promise) -> Option<&'static str> {
        match promise {
            Promise::Term(_) => (!self.term).then_some("term"),
            Promise::Vote(..) => (!self.vote).then_some("vote"),
            Promise::Entry(_) | Promise::Snapshot(_) => (!self.log).then_some("log"),
        }
    }
}

/// The state that a server has recovered when it was started from a copy of a disk.
#[derive(Debug)]
struct RecoveredState {
    /// The state that the server has read from its disk. Only the term is known if the server publishes nothing.
    disk: OnDisk,
    is_shown: bool,
}

impl Watcher for RecoveryCheck {
    fn thorough(&mut self) {
        self.is_thorough = true;
    }

    #[inline]
    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> CheckResult {
        let is_suspect = model.lacks_views() && self.has_unsynced_term(model, event);
        if !event.leaves || model.is_volatile || !labsim::is_simulated() || !(self.is_drawn(event) || is_suspect) {
            return Ok(());
        }
        let server = event.from;
        let promises: Vec<Promise> =
            Promise::made_by(model, event).filter(|promise| !is_excused(model, event, *promise)).collect();
        let version = disk::version_of(model.group.node(server));
        let is_known = self.cache.get(server).is_some_and(|(model, _)| *model == version);
        let asked = self.asked.or_default(server);
        if !is_known {
            asked.clear();
        }
        let new: Vec<Promise> = promises.into_iter().filter(|promise| !asked.contains(promise)).collect();
        if new.is_empty() {
            return Ok(());
        }
        asked.extend(&new);
        let knows = self.ask(model, server, event.at)?;
        for promise in new {
            let can_check = knows.is_shown || matches!(promise, Promise::Term(_));
            if can_check && let Some(lacks) = lacks(&knows.disk, &Log::default(), promise) {
                if model.may_save_candidacy_later(event) {
                    // Make sure that the next request is checked too, since it may be sent after the unlock.
                    self.asked.or_default(server).clear();
                    return Err(Box::new(saved_late(event)));
                }
                // Without a view, the restored vote is unknown.
                let lacks = if knows.is_shown { lacks } else { format!("term {}", knows.disk.term) };
                let mut finding =
                    would_know(event, promise, &lacks, "checked by starting a server from a copy of its disk");
                finding.rests_on_copy = true;
                let finding = self.with_origin(finding, model, server, promise);
                let Promise::Snapshot(last) = promise else { return Err(Box::new(finding)) };
                if !model.server(server).is_stale {
                    return Err(Box::new(unless_not_installed(model, server, last, finding)));
                }
                self.unsaved_snapshots.insert(server, (last, finding.located()));
            }
        }
        Ok(())
    }

    fn begins(&mut self, _model: &ClusterModel, view: &View, _moment: Duration) -> CheckResult {
        self.unsaved_snapshots.remove(view.server).map_or(Ok(()), |(_, finding)| Err(Box::new(finding)))
    }

    #[inline]
    fn repeats(&mut self, model: &ClusterModel, view: &View, _moment: Duration) -> CheckResult {
        let Some((last, finding)) = self.unsaved_snapshots.remove(view.server) else { return Ok(()) };
        Err(Box::new(unless_not_installed(model, view.server, last, finding)))
    }

    #[inline]
    fn observe(&mut self, model: &ClusterModel, _: &ViewDiff, view: &View, moment: Duration) -> CheckResult {
        self.repeats(model, view, moment)
    }

    /// At sampled syncs, checks that the entries that a restart would recover match the server's current log.
    fn synced(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) -> CheckResult {
        if model.is_volatile || !labsim::is_simulated() || !self.is_sync_drawn(model.server(server)) {
            return Ok(());
        }
        let (knows, live) = (self.ask(model, server, moment)?, model.server(server));
        if !can_compare(live) {
            return Ok(());
        }
        for (index, entry) in live.log.entries() {
            let Some(stored) = knows.disk.at(index).filter(|stored| *stored != entry) else { continue };
            let finding =
                Finding::of(Code::DiskInconsistent, server, moment).index(index).subject(knows.disk.base.index);
            let detail = if stored.term == entry.term { "; the commands differ" } else { "" };
            return Err(Box::new(finding.detail(detail).actual(stored.term).expected(entry.term).evidence([moment])));
        }
        Ok(())
    }
}

/// Returns `unsaved`, the finding that a crash would lose the acknowledged snapshot up to `last`, unless the server's view
/// lacks that snapshot even without a crash.
fn unless_not_installed(model: &ClusterModel, server: ServerId, last: EntryId, unsaved: Finding) -> Finding {
    let log = &model.server(server).log;
    if log.contains(last) || last.index <= log.base.index {
        return unsaved;
    }
    let mut finding = Finding::of(Code::SnapshotOnlyAcknowledged, server, unsaved.at).due_entry(last);
    (finding.peer, finding.term) = (unsaved.peer, unsaved.term);
    finding.actual(log.base.index).evidence([unsaved.at])
}

impl RecoveryCheck {
    /// Creates the watcher for this number of servers with these settings. `seed` chooses the server to check.
    pub(crate) fn new(servers: usize, settings: Settings, seed: u64) -> Self {
        let mut draws = Stream::new(seed, "shadow", 0, 0);
        let scale = draws.below(SYNCS_LOG2_MAX);
        Self {
            servers,
            settings,
            chosen: seed.checked_rem(servers as u64).map(|server| ServerId(server as u32)),
            sync_due: Some((draws.below(1 << scale), draws.below(TRIMS_MAX))),
            ..Self::default()
        }
    }

    /// Notes a message's term, and returns true if its server has not synced since it learned of that term.
    fn has_unsynced_term(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> bool {
        if model.is_volatile || !labsim::is_simulated() {
            return false;
        }
        let server = if event.leaves { event.from } else { event.to };
        let version = || disk::version_of(model.group.node(server));
        let (term, learned_at) = self.latest_terms.or_default(server);
        if event.term() > *term {
            *term = event.term();
            *learned_at = (!event.leaves).then(version);
        }
        learned_at.take_if(|earlier| *earlier != version());
        event.term() == *term && learned_at.is_some()
    }

    /// Returns true if this sync should be checked by a trial restart. `live` is the model of the running server.
    fn is_sync_drawn(&mut self, live: &Server) -> bool {
        if self.is_thorough {
            return self.is_affordable();
        }
        let Some((syncs, trims)) = &mut self.sync_due else { return false };
        if *syncs > 0 && !(live.has_trimmed && *trims == 0) {
            *syncs -= 1;
            *trims = trims.saturating_sub(u64::from(live.has_trimmed));
            return false;
        }
        // If the disk cannot be compared with the log now, check the next sync instead.
        let can_compare = can_compare(live);
        if can_compare {
            self.sync_due = None;
        }
        can_compare
    }

    /// Returns true if this outgoing message should be checked by a trial restart of its sender.
    fn is_drawn(&mut self, event: &MessageEvent<'_>) -> bool {
        if self.is_thorough {
            return self.is_affordable();
        }
        if Some(event.from) != self.chosen {
            return false;
        }
        let kind = match event.payload {
            RaftMessage::RequestVote(_) => 0,
            RaftMessage::Vote(reply) if reply.granted => 1,
            RaftMessage::Appended(reply) if reply.success => 2,
            RaftMessage::Installed(_) => 3,
            _ => return false,
        };
        let is_first = self.seen & 1 << kind == 0;
        self.seen |= 1 << kind;
        self.count += 1;
        is_first || self.count.is_multiple_of(ONE_IN)
    }

    /// Returns true if thorough mode may run another trial restart (see `THOROUGH_COST` and `ONE_LATER`).
    fn is_affordable(&mut self) -> bool {
        self.count += 1;
        self.cost < THOROUGH_COST || self.count.is_multiple_of(ONE_LATER)
    }

    /// Directs the report to the code that saves or loads the state, with a mere guess if that code has worked before.
    fn with_origin(&self, finding: Finding, model: &ClusterModel, server: ServerId, promise: Promise) -> Finding {
        if let Some(line) = self.overwriting_line(model, server) {
            return finding.origin_line(line, "a restart overwrites the saved state here");
        }
        if !super::has_past(&disk::image_of(model.group.node(server))) {
            return finding;
        }
        let Some(field) = self.restored.missing(promise) else {
            return finding
                .guess("no save before the message includes the change, or `Raft::new` restores it incorrectly");
        };
        let guess =
            format!("the data that {server} has synced lacks the new {field}, or `Raft::new` does not restore it");
        finding.origin(None, guess)
    }

    /// Returns the line of the constructor at which a restarted server replaces the contents of its disk, if it does so.
    fn overwriting_line(&self, model: &ClusterModel, server: ServerId) -> Option<String> {
        let image = disk::image_of(model.group.node(server));
        if !labsim::record::is_on() || !super::has_past(&image) {
            return None;
        }
        let failure = start(self.servers, model.members.first_count(), server, self.settings, image, true).err()?;
        let stack = failure.backtrace.filter(|_| failure.message.contains(OVERWRITTEN))?;
        let mut lines = stack.lines().filter_map(|frame| Some(frame.split_once(" at ")?.1));
        lines.rfind(|line| is_own(line)).map(str::to_owned)
    }

    fn ask(
        &mut self,
        model: &ClusterModel,
        server: ServerId,
        moment: Duration,
    ) -> Result<Arc<RecoveredState>, Box<Finding>> {
        let node = model.group.node(server);
        let version = disk::version_of(node);
        if let Some((model, knows)) = self.cache.get(server)
            && *model == version
        {
            return Ok(Arc::clone(knows));
        }
        let image = disk::image_of(node);
        self.cost += 1 + image.files().map(|(_, bytes)| bytes.len() as u64).sum::<u64>() / BYTES_A_START;
        let knows = start(self.servers, model.members.first_count(), server, self.settings, image, false).map_err(
            |failure| {
                let finding = Finding::of(Code::RestartFails, server, moment).detail(format!(": {failure}"));
                // Report the location of a panic in the student's code, rather than the critical section that synced.
                let place = failure.place.filter(|place| failure.kind == FailureKind::Panic && is_own(place));
                let mut finding = finding.evidence([moment]);
                finding.place = place;
                finding
            },
        )?;
        self.restored.add(&knows.disk);
        let knows = Arc::new(knows);
        self.cache.insert(server, (version, Arc::clone(&knows)));
        Ok(knows)
    }
}

/// Returns true if a server's disk should match the log that it last published. That is not so while it handles a
/// leader's request or installs a snapshot, because the disk may then be newer.
fn can_compare(live: &Server) -> bool {
    live.last_view.is_some() && !is_asked_to_store(live)
}

/// Returns true if a source location is in the student's code.
fn is_own(place: &str) -> bool {
    Path::new(place).is_relative() && !course_config::layout::is_given(place)
}

/// Makes the current simulation panic at the first sync that changes `node`'s saved data, to get a stack trace.
fn forbid_changes(node: Node) {
    let saved = disk::image_of(node.id());
    disk::observe(move |_| {
        let current = disk::image_of(node.id());
        assert!(saved.files().all(|file| current.files().any(|other| other == file)), "{OVERWRITTEN}");
    });
}

/// Returns the limits of a simulation that restarts a copy of a server.
pub(super) fn trial_config() -> Config {
    Config { cpu_limit: PATIENCE, step_limit: OPERATIONS_MAX, ..Config::seed(0) }.time_limit(PATIENCE)
}

/// Starts server `me` from the disk copy `image` in a separate simulation, and returns the state that it recovers. If
/// `is_read_only` is true, changing the saved data is a failure, and the run is recorded to capture a stack trace.
#[expect(clippy::result_large_err, reason = "the simulation costs far more than moving its result")]
fn start(
    servers: usize,
    first_members: usize,
    me: ServerId,
    settings: Settings,
    image: Image,
    is_read_only: bool,
) -> Result<RecoveredState, Failure> {
    let has_past = super::has_past(&image);
    let shown = Arc::new(Mutex::new(StartupViews::begin(has_past)));
    let views = Arc::clone(&shown);
    let outcome = simulate(trial_config().record(is_read_only), move || {
        labsim::watch::tolerate(|_| true); // The original run already reports these hazards.
        let nodes: Vec<Node> = (0..servers).map(|server| Node::new(format!("S{server}"))).collect();
        let (network, node) = (Network::new(), nodes[me.0 as usize]);
        let disk = node.disk();
        disk.restore(&image);
        if is_read_only {
            forbid_changes(node);
        }
        let published = Arc::clone(&views);
        student().subscribe(Box::new(move |_, _, view| {
            let repaired = view_repair::repair(view, Some(me), servers).and_then(|repair| repair.view);
            let view = repaired.as_ref().unwrap_or(view);
            let mut views = published.lock();
            let is_over = !views.hold_first(view) || views.is_restored();
            drop(views);
            end_if_restored(is_over);
        }));
        let ends = nodes[..first_members].iter().map(|peer| network.end(node, *peer)).collect();
        let (unstarted, _applied) = student().raft(Start { ends, me, disk, settings }, true);
        let Ok(raft) = node.spawn("start", unstarted).join() else { return 0 };
        views.lock().end_construction();
        let is_restored = has_past && views.lock().is_restored();
        end_if_restored(is_restored);
        let term = raft.status().0;
        if term > 0 || !has_past {
            return term;
        }
        labsim::thread::sleep(RESTORE_TIME);
        raft.status().0
    });
    let mut views = shown.lock();
    views.end_construction();
    let is_restored = views.is_restored();
    match (outcome.result, views.release().as_ref().map(OnDisk::read_in)) {
        (Ok(_), Some(disk)) => Ok(RecoveredState { disk, is_shown: true }),
        (Ok(term), None) => Ok(RecoveredState { disk: OnDisk { term, ..OnDisk::default() }, is_shown: false }),
        (Err(failure), Some(disk)) if is_restored || failure.kind == FailureKind::Raised => {
            Ok(RecoveredState { disk, is_shown: true })
        }
        (Err(failure), _) => Err(failure),
    }
}

/// Ends the simulation of a trial restart once a view shows the restored state, since nothing else is needed.
fn end_if_restored(is_restored: bool) {
    if is_restored {
        labsim::fail("it has published its state", ());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::test_fixtures::{Cluster, S0, S1, append, id, view, yes};

    /// Returns the finding of `check` when S0 has synced two entries, and a restart would yield `restored`.
    fn finding_of(
        restored: raft_interface::View,
        check: fn(&mut RecoveryCheck, &mut Cluster) -> CheckResult,
    ) -> Box<Finding> {
        let outcome = simulate(Config::seed(1), move || {
            let node = Node::new("S0");
            node.disk().save(vec![1], Vec::new());
            let mut cluster = Cluster::new(2);
            cluster.save(&view(S0, 1, &[1, 1]));
            let mut watcher = RecoveryCheck { is_thorough: true, ..RecoveryCheck::default() };
            let recovered = RecoveredState { disk: OnDisk::read_in(&restored), is_shown: true };
            watcher.restored.add(&recovered.disk);
            watcher.cache.insert(S0, (disk::version_of(node.id()), Arc::new(recovered)));
            check(&mut watcher, &mut cluster).unwrap_err()
        });
        outcome.result.unwrap()
    }

    #[test]
    fn a_restored_entry_is_compared_with_the_log_from_before_the_sync_2d() {
        let finding =
            finding_of(view(S0, 2, &[2]), |watcher, cluster| watcher.synced(&cluster.model, S0, cluster.moment));
        assert_eq!(finding.facts().unwrap()[1], "its log had a different entry 1, of term 1, before that sync");
    }

    #[test]
    fn the_constructor_is_suspected_if_a_restart_loses_an_entry_2d() {
        let finding = finding_of(view(S0, 1, &[1]), |watcher, cluster| {
            let call = cluster.ask(S1, S0, RaftMessage::AppendEntries(&append(1, S1, id(1, 2), &[])));
            watcher.hear(&cluster.model, &cluster.message_event(call, S0, S1, true, RaftMessage::Appended(&yes(1))))
        });
        assert_eq!(finding.code, Code::EntryNotSaved);
        assert!(finding.message().contains("`Raft::new`"), "{}", finding.message());
    }
}
