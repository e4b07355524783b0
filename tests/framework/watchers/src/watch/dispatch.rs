//! Passes the published views, messages and disk syncs of one Raft group to its watchers, which check the rules.
//!
//! Each event first updates the model of the cluster, and is then passed to each watcher in turn.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use labrpc::{CallPhase, Network, ObservedMessage};
use labsim::disk::{self, Change};
use labsim::node::NodeId;
use parking_lot::Mutex;
use raft_config::Configuration;
use raft_interface::{Index, RoleName, ServerId, Settings, Term, View};
use scenario_file::Change as StateChange;

use super::deferred_events::DeferredEvent;
use super::outside_witness::OutsideWitness;
use super::pre_vote_detection::{self, PreVotes};
use super::runaway_elections::RunawayElections;
use super::startup_views::StartupViews;
use super::timeout_diagnosis::Diagnosis;
use super::view_repair::{Repair, repair};
use super::watcher::{AllWatchers, CheckResult, Watcher, for_each_watcher};
use super::{
    ClusterModel, Coverage, FindingLog, Liveness, MessageEvent, RaftMessage, configuration_tracker, end_run,
    panic_diagnosis,
};
use crate::events::{self, Recorder};
use crate::student::{Contents, student};
use testbed::check::{Class, Code, Finding};
use testbed::topology::{GroupLayout, Topology};

/// Passes an event to each rule check in turn, and returns early from the calling function if a finding ends the run.
macro_rules! ask {
    ($watchers:expr, |$each:ident, $model:ident| $judgement:expr) => {{
        let $model = &$watchers.model;
        let fatal = 'asking: {
            for_each_watcher!($watchers, |$each| {
                if let Some(finding) = fatal_finding(|| $judgement, $watchers.log.as_ref(), $model) {
                    break 'asking rarely(finding);
                }
            });
            None
        };
        if let Some(finding) = fatal {
            return Err(finding);
        }
    }};
}

mod messages;

/// Runs one watcher's check, and returns its finding if that ends the run.
#[inline]
fn fatal_finding(
    judge: impl FnOnce() -> CheckResult,
    log: Option<&FindingLog>,
    model: &ClusterModel,
) -> Option<Box<Finding>> {
    match judge() {
        Ok(()) => None,
        Err(finding) => admit(log, model, *finding).err(),
    }
}

/// Returns `Some(finding)`, and marks the calling branch as cold. Without this hint, the optimizer assumes that few
/// events reach the later watchers, and does not inline them. `black_box` stops it from optimizing this call away.
#[cold]
#[inline(never)]
fn rarely(finding: Box<Finding>) -> Option<Box<Finding>> {
    std::hint::black_box(Some(finding))
}

/// All watchers (rule checks) of one Raft group, with the model of the cluster that they use.
#[derive(Debug)]
pub struct Watchers {
    coverage: Arc<Mutex<Coverage>>,
    pub(super) model: ClusterModel,
    batch_entries: Index,
    /// The individual watchers, or `None` once the test has killed all servers.
    watchers: Option<AllWatchers>,
    /// The history of progress, from which a diagnosis is made when a test's wait times out.
    liveness: Liveness,
    /// Writes the servers' state changes to the run's event log. `None` if the run keeps no such log.
    recorder: Option<Recorder>,
    /// The log that collects warnings. If it is `None`, each warning ends the run.
    log: Option<FindingLog>,
    pre_votes: PreVotes,
    runaway_elections: RunawayElections,
    /// For each server, the events whose checks are deferred until its next view.
    deferred: Vec<Vec<DeferredEvent>>,
    /// For each server, the views that it published during startup and that have not been checked yet.
    startups: Vec<StartupViews>,
    /// The watchers that do not receive views. They exist only in a run that continues after violations.
    witness: Option<Box<OutsideWitness>>,
    /// For each server, a warning about its apply thread that is not reported yet, because it has no source location.
    /// The location becomes known when the server next changes its applied index.
    unplaced: BTreeMap<ServerId, Finding>,
    /// For each server, the number of full-size AppendEntries batches that delivered new entries to it.
    full_batches: Vec<u32>,
    /// For each server without views, the term and the last index of the latest batch counted in `full_batches`.
    latest_batches: Vec<(Term, Index)>,
    change_listeners: ChangeListeners,
}

/// The callbacks that run when a server's role, commit index or configuration changes.
#[derive(Default)]
struct ChangeListeners {
    callbacks: Vec<Arc<dyn Fn(usize, StateChange) + Send + Sync>>,
    /// The changes in the last view. They are passed to the callbacks after the lock on `Watchers` is released.
    untold: Vec<StateChange>,
}

impl std::fmt::Debug for ChangeListeners {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.untold.fmt(f)
    }
}

impl Watchers {
    /// Returns the number of entries by which the longest AppendEntries exceeded `Settings::batch_entries`.
    pub fn excess_entries(&self) -> u64 {
        self.model.entries_max().saturating_sub(self.batch_entries)
    }

    /// Returns the number of terms that have had a leader.
    pub fn leaders(&self) -> u64 {
        self.watchers.as_ref().map_or(0, |watchers| watchers.election_safety.leaders())
    }

    /// Returns the number of committed commands, and the largest number of snapshots taken by any one server's service.
    pub fn commands_and_snapshots(&self) -> (u64, u64) {
        let snapshots = self.model.servers().map(|(_, server)| server.snapshots_made).max();
        (self.model.highest_commit(), snapshots.unwrap_or(0))
    }

    /// Creates the watchers for this number of servers. They add the situations that the run reaches, such as a split
    /// vote, to `coverage`. `slack` is the extra time that timing checks allow for slow threads and disks, and `None`
    /// turns those checks off.
    pub fn new(servers: usize, slack: Option<Duration>, settings: Settings, coverage: Arc<Mutex<Coverage>>) -> Self {
        let mut model = ClusterModel::new(servers);
        model.slack = slack;
        model.plays_script = labsim::environment::get::<Arc<scenario_file::Script>>().is_some();
        Self {
            coverage,
            batch_entries: settings.batch_entries as Index,
            watchers: Some(AllWatchers::new(servers, settings)),
            model,
            liveness: Liveness::default(),
            recorder: Recorder::new(servers),
            log: FindingLog::installed(),
            pre_votes: PreVotes::default(),
            runaway_elections: RunawayElections::default(),
            deferred: (0..servers).map(|_| Vec::new()).collect(),
            startups: vec![StartupViews::default(); servers],
            witness: witness_of(servers, servers),
            unplaced: BTreeMap::new(),
            full_batches: vec![0; servers],
            latest_batches: vec![(0, 0); servers],
            change_listeners: ChangeListeners::default(),
        }
    }

    /// Assigns these watchers to `group`, whose first `first_members` servers are the initial membership.
    pub fn of_group(mut self, group: &GroupLayout, first_members: usize) -> Self {
        self.model.group = group.clone();
        self.model.members = configuration_tracker::Members::new(first_members);
        self.witness = witness_of(self.model.count(), first_members);
        if let Some(recorder) = &mut self.recorder {
            recorder.set_group(group, first_members);
        }
        self
    }

    /// Notes a command that is about to be offered to a server, in case it is a membership change.
    pub fn offers(&mut self, command: &[u8]) {
        self.model.read_command(command);
        if let Some(witness) = &mut self.witness {
            witness.offers(command);
        }
    }

    /// Returns true if a membership change has been submitted or replicated in this run.
    pub fn has_changes(&self) -> bool {
        self.model.has_changes()
    }

    /// Returns the latest configuration in a server's log, or `None` if the server has published no view.
    pub fn configuration_of(&self, server: ServerId) -> Option<Configuration> {
        self.model.server(server).last_view.map(|_| Configuration::clone(&self.model.in_force(server).configuration))
    }

    /// Returns, for each server, the number of full-size AppendEntries batches that delivered new entries to it.
    pub fn full_batches(&self) -> &[u32] {
        &self.full_batches
    }

    /// Returns the last index of the snapshot that a server started with, and its current applied index. Returns `None`
    /// if it has published no view, or if a violation has made the views unreliable.
    pub fn first_base_and_applied(&self, server: ServerId) -> Option<(Index, Index)> {
        let server = self.model.server(server);
        self.model.is_intact().then_some((server.first_base, server.last_view?.last_applied))
    }

    /// Returns the term of a server's last view, if that server is the only member.
    pub fn term_if_alone(&self, server: ServerId) -> Option<Term> {
        self.model.server(server).last_view.filter(|_| self.model.is_alone(server)).map(|view| view.term)
    }

    /// Returns the commit index of a server's last view, unless a violation has made the views unreliable.
    pub fn commit_index_of(&self, server: ServerId) -> Option<Index> {
        self.model.server(server).last_view.filter(|_| self.model.is_intact()).map(|view| view.commit_index)
    }

    /// Returns what is known about a server from its views, messages and disk.
    pub fn server(&self, server: ServerId) -> &super::Server {
        self.model.server(server)
    }

    /// Sets a finding's source location to the line that last changed the server's applied index.
    pub fn at_applier(&self, server: ServerId, finding: Finding) -> Finding {
        finding.place(self.model.server(server).sections.applied)
    }

    /// Reports a warning about a server's apply thread, and blames the source line that last changed `last_applied`. If
    /// no line has changed it yet, the warning is postponed until one does. This can happen for the first command, if
    /// Raft advances `last_applied` only after delivering the command.
    pub fn warn_of_applier(&mut self, server: ServerId, warning: Finding) -> CheckResult {
        let model = self.model.server(server);
        if model.last_view.is_some() && model.sections.applied.is_none() && labsim::is_simulated() {
            self.unplaced.entry(server).or_insert(warning);
            return Ok(());
        }
        admit(self.log.as_ref(), &self.model, self.at_applier(server, warning))
    }

    /// Turns off the checks that acknowledged state is on disk, for a run without crashes.
    #[must_use]
    pub fn without_disks(mut self) -> Self {
        self.model.is_volatile = true;
        self
    }

    /// Turns on a stricter check: whatever a server acknowledges must be in the state that a restart would load from
    /// its disk.
    #[must_use]
    pub fn thorough(mut self) -> Self {
        for_each_watcher!(self, |watcher| watcher.thorough());
        self
    }

    /// Makes the timing checks allow at least `slack` extra time for slow threads and disks. The slack is never reduced
    /// again, because a delay injected now can affect much later events.
    pub fn allow(&mut self, slack: Duration) {
        self.model.allow(slack);
    }

    /// Exempts a paused server from timing checks. `until` is the end of the pause, or `Duration::MAX` while it lasts.
    pub fn skip_timing(&mut self, server: ServerId, until: Duration) {
        self.model.excuses.resumed.insert(server, until);
    }

    /// Exempts a server whose clock drifts from timing checks, for the rest of the run.
    pub fn distrust_clock(&mut self, server: ServerId) {
        self.model.excuses.drifted.insert(server);
    }

    /// Reports the warning `code` even for a server that was paused, or whose clock drifts.
    pub fn never_excuse(&mut self, code: Code) {
        self.model.excuses.exceptions.push(code);
    }

    /// Calls `callback` whenever a server publishes a new role, commit index or configuration. The callback runs at the
    /// end of the server's critical section, so it must not block or acquire a lock.
    pub fn on_change(&mut self, callback: impl Fn(usize, StateChange) + Send + Sync + 'static) {
        self.change_listeners.callbacks.push(Arc::new(callback));
    }

    /// Tells the watchers that a server is about to crash.
    pub fn crashes(&mut self, server: ServerId) {
        self.startups[server.0 as usize].release();
        self.model.crashes(server);
        for_each_watcher!(self, |watcher| watcher.crashes(server));
    }

    /// Stops checking messages and views, because the test has killed all servers.
    pub fn all_killed(&mut self) {
        self.watchers = None;
        self.witness = None;
    }

    /// Tells the watchers that a server starts or restarts.
    pub fn begin_life(&mut self, moment: Duration, server: ServerId) {
        for_each_watcher!(self, |watcher| watcher.begin_life(&self.model, server, moment));
        self.deferred[server.0 as usize].clear();
        self.model.begin_life(server);
        self.liveness.begin_life(server);
        if let Some(recorder) = &mut self.recorder {
            recorder.begin_life(server);
        }
        if let Some(witness) = &mut self.witness {
            witness.begin_life(server, moment);
        }
    }

    /// Starts buffering the views of a server whose constructor is about to run, until it has restored its state.
    /// `has_past` is true if its disk contains saved state.
    pub fn begin_construction(&mut self, server: ServerId, has_past: bool) {
        self.startups[server.0 as usize] = StartupViews::begin(has_past);
    }

    /// Called when a server's constructor returns. If the server has restored its state, checks its buffered views.
    pub fn end_construction(&mut self, server: ServerId) -> CheckResult {
        self.startups[server.0 as usize].end_construction();
        if self.startups[server.0 as usize].is_restored() { self.end_startup(server) } else { Ok(()) }
    }

    /// Checks any views buffered during a server's startup. Call this once it has restored its state or begun to act.
    #[inline]
    pub fn end_startup(&mut self, server: ServerId) -> CheckResult {
        if self.startups[server.0 as usize].is_holding() { self.judge_held_view(server) } else { Ok(()) }
    }

    #[cold]
    fn judge_held_view(&mut self, server: ServerId) -> CheckResult {
        self.startups[server.0 as usize].release().map_or(Ok(()), |view| self.judge_view(labsim::elapsed(), &view))
    }

    /// Checks a view as the program published it, first reporting and repairing any impossible values. `owner` is the
    /// server whose node created the lock that published the view.
    #[inline]
    pub(super) fn judge_published(&mut self, moment: Duration, owner: Option<ServerId>, view: &View) -> CheckResult {
        if let Some(server) = owner.filter(|server| self.model.server(*server).views <= 1) {
            self.model.note_publisher(server);
        }
        let Some(Repair { view, error }) = repair(view, owner, self.model.count()) else {
            return self.judge_view(moment, view);
        };
        let node = view.as_ref().map(|view| view.server.0);
        // The bug is in the code that builds the view, not in the critical section that has just ended.
        let mut finding = Finding::new(Code::ImpossibleView).subject(error).by_omission();
        finding.node = node;
        finding.at = moment;
        self.warn(finding)?;
        view.map_or(Ok(()), |view| self.judge_view(moment, &view))
    }

    /// Updates the model with a view (state) that a server has published, and runs the watchers on it.
    pub(crate) fn judge_view(&mut self, moment: Duration, view: &View) -> CheckResult {
        // A test's call into a server keeps running after the server crashes, so ignore the views that it publishes.
        if self.model.server(view.server).is_down {
            return Ok(());
        }
        let startup = &mut self.startups[view.server.0 as usize];
        if startup.is_holding() {
            if startup.hold(view) {
                return if startup.is_restored() { self.end_startup(view.server) } else { Ok(()) };
            }
            self.end_startup(view.server)?;
        }
        if let Some(recorder) = &mut self.recorder {
            recorder.observe(view);
        }
        if self.model.is_repeated(view) {
            ask!(self, |watcher, model| watcher.repeats(model, view, moment));
            return self.judge_deferred(view.server);
        }
        self.judge_changed_view(moment, view)
    }

    /// Handles a view that differs from the server's previous one.
    #[inline(never)] // Keeps `judge_view` small, since most views are unchanged.
    fn judge_changed_view(&mut self, moment: Duration, view: &View) -> CheckResult {
        self.liveness.observe(moment, view);
        self.coverage.lock().note(view);
        if self.model.server(view.server).last_view.is_none() {
            ask!(self, |watcher, model| watcher.begins(model, view, moment));
        }
        let diff = self.model.take(moment, view);
        let own = self.model.in_force(view.server);
        if let Some(before) = diff.before.filter(|_| !self.change_listeners.callbacks.is_empty()) {
            let (is_new_role, is_new_term) = (view.role != before.role, view.term != before.term);
            let changes = [
                (StateChange::BecomesLeader, view.role == RoleName::Leader && is_new_role),
                (StateChange::BecomesCandidate, view.role == RoleName::Candidate && (is_new_role || is_new_term)),
                (StateChange::BecomesFollower, view.role == RoleName::Follower && is_new_role),
                (StateChange::Commits, view.commit_index > before.commit_index),
                (StateChange::Reconfigures, own.configuration != self.model.in_force_before(view.server).configuration),
            ];
            self.change_listeners
                .untold
                .extend(changes.into_iter().filter_map(|(change, is_so)| is_so.then_some(change)));
        }
        if self.recorder.is_some() && own != self.model.in_force_before(view.server) {
            events::members(self.model.group.node(view.server), own.index, &own.configuration);
        }
        ask!(self, |watcher, model| watcher.observe(model, &diff, view, moment));
        if self.model.commits_first(&diff, view) {
            self.model.commit(view.server, view.commit_index, moment);
        }
        self.judge_deferred(view.server)?;
        self.unplaced.remove(&view.server).map_or(Ok(()), |warning| self.warn_of_applier(view.server, warning))
    }

    /// Passes a warning from outside the individual watchers, such as one about a pre-vote, to the run's log of
    /// findings. Returns it as an error if it has to end the run. Does nothing once the test has killed all servers.
    fn warn(&self, warning: Finding) -> CheckResult {
        if self.watchers.is_none() { Ok(()) } else { admit(self.log.as_ref(), &self.model, warning) }
    }

    /// Tells the watchers that a server takes part in an RPC that is not in the paper.
    pub(super) fn note_other_call(&mut self, server: ServerId) {
        let moment = labsim::elapsed();
        for_each_watcher!(self, |watcher| watcher.other_call(&self.model, server, moment));
        if let Some(witness) = &mut self.witness {
            witness.other_call(server, moment);
        }
    }

    /// Explains why the servers in `among` have made no progress from the time `since` on. `received` is the last index
    /// that each server's service has received, where that is known.
    pub fn diagnose(&self, since: Duration, among: &[ServerId], received: &[Index]) -> Diagnosis {
        if !self.model.is_intact() {
            return Diagnosis::default();
        }
        let now = labsim::elapsed();
        let settled = Vec::from_iter(among.iter().copied().filter(|server| !self.liveness.is_applying(*server, now)));
        let skipped = Liveness::find_skipped_entry(&self.model, &settled, received);
        skipped.unwrap_or_else(|| self.liveness.diagnose(&self.model, since, now, among))
    }

    /// Returns a sentence for the report if this leader has sent nothing to any server for too long.
    pub fn why_silent(&self, server: usize) -> Option<String> {
        self.liveness.why_silent(ServerId(u32::try_from(server).ok()?), labsim::elapsed())
    }

    /// Explains a server's panic as an access to a log index below its snapshot, if the panic `message` shows that.
    pub fn finding_of_panic(&self, node: &str, message: &str) -> Option<Finding> {
        let (server, shown) = self.model.servers().find(|(id, _)| self.model.group.name_of(*id) == node)?;
        let mut finding = panic_diagnosis::below_its_snapshot(shown, server, message)?;
        finding.group.clone_from(&self.model.group.name);
        Some(finding)
    }

    /// Tells the watchers that a service has passed its snapshot up to `index` to `server`.
    pub fn given_snapshot(&mut self, moment: Duration, server: ServerId, index: Index) {
        for_each_watcher!(self, |watcher| watcher.given_snapshot(&self.model, server, index, moment));
    }

    /// Notes a write to a server's disk. `trims` is true if the write has truncated a file.
    pub fn written(&mut self, server: ServerId, trims: bool) {
        self.model.written(server, trims);
    }

    /// Updates the model after a sync of a server's disk, and runs the watchers on it.
    pub(crate) fn judge_sync(&mut self, moment: Duration, server: ServerId) -> CheckResult {
        self.model.synced(server);
        if let Some(recorder) = &mut self.recorder {
            recorder.synced(server);
        }
        ask!(self, |watcher, model| watcher.synced(model, server, moment));
        Ok(())
    }
}

/// Connects `watchers` to the simulation, so that they see each published state, disk write and message of their
/// group's servers. After the checks, each Raft message is passed on to `then`, and each disk write or sync to
/// `then_written`.
pub fn install(
    watchers: &Arc<Mutex<Watchers>>,
    network: &Network,
    then: impl Fn(&MessageEvent<'_>) + Send + Sync + 'static,
    then_written: impl Fn(ServerId, &Change<'_>) + Send + Sync + 'static,
) {
    let group = watchers.lock().model.group.clone();
    let (views, own) = (Arc::clone(watchers), group.clone());
    student().subscribe(Box::new(move |seen, owner, view| {
        if is_view_of(&own, owner) {
            let mut watchers = views.lock();
            let server = owner.and_then(|node| own.server(node).map(ServerId));
            let judged = watchers.judge_published(seen.at, server, view);
            let ChangeListeners { callbacks, untold } = &mut watchers.change_listeners;
            let changes = (!untold.is_empty()).then(|| (callbacks.clone(), std::mem::take(untold)));
            drop(watchers);
            end_if(judged);
            if let Some((callbacks, changes)) = changes {
                for change in changes {
                    callbacks.iter().for_each(|callback| callback(server.unwrap_or(view.server).0 as usize, change));
                }
            }
        }
    }));
    let (bases, own) = (Arc::clone(watchers), group.clone());
    labsim::watch::subscribe(move |seen, base: &raft_config::Base| {
        if let Some(server) = seen.node.and_then(|node| own.server(node).map(ServerId)) {
            bases.lock().model.note_base(server, base.index, &base.configuration);
        }
    });
    let (disks, own) = (Arc::clone(watchers), group.clone());
    disk::observe(move |written| {
        let Some(server) = own.server(written.node).map(ServerId) else { return };
        match written.change {
            Change::File { before, after, .. } => disks.lock().written(server, after < before),
            Change::Synced => {
                let judged = disks.lock().judge_sync(labsim::elapsed(), server);
                end_if(judged);
            }
        }
        then_written(server, &written.change);
    });
    let messages = Arc::clone(watchers);
    let student = student();
    network.observe(move |observed| {
        let server = |node: labsim::node::Node| group.server(node.id()).map(ServerId);
        let Some((from, to)) = server(observed.from()).zip(server(observed.to())) else { return };
        let contents = student.read(observed.value);
        record_and_check(observed, contents.as_ref());
        if let Some(event) = contents.as_ref().and_then(|contents| MessageEvent::read(observed, from, to, contents)) {
            let mut watchers = messages.lock();
            if matches!(event.payload, RaftMessage::RequestVote(_)) {
                watchers
                    .model
                    .has_extra_vote_fields
                    .get_or_insert_with(|| student.has_extra_vote_fields(observed.value));
            }
            let judged = watchers.judge_message(&event);
            drop(watchers);
            end_if(judged);
            then(&event);
        } else {
            let watchers = &mut *messages.lock();
            if observed.phase == CallPhase::RequestLeaves {
                watchers.model.other_calls.insert((from, to), labsim::elapsed());
            }
            if observed.phase == CallPhase::RequestArrives && observed.method == "TimeoutNow" {
                for_each_watcher!(watchers, |watcher| watcher.timeout_now(to));
            }
            watchers.note_other_call(if observed.is_leaving() { from } else { to });
        }
    });
}

/// Returns true if a view that the node `owner` has published is for the watchers of `group`. A view that belongs to no
/// server, as when its lock was created outside any node, goes to the test's main (unnamed) group.
#[inline]
fn is_view_of(group: &GroupLayout, owner: Option<NodeId>) -> bool {
    let is_unowned = || owner.is_none_or(|node| Topology::current().locate(node).is_none());
    owner.is_some_and(|node| group.server(node).is_some()) || group.name.is_none() && is_unowned()
}

/// Adds a message's contents to the run's event log, and checks that a request is sent by a thread of its own node.
/// `contents` is `Some` for Raft's messages.
#[inline]
fn record_and_check(observed: &ObservedMessage<'_>, contents: Option<&Contents>) {
    events::amend(observed, contents);
    testbed::check_calling_thread(observed);
}

/// Creates the message-only watchers (`OutsideWitness`), if the current run continues after violations.
fn witness_of(servers: usize, first_members: usize) -> Option<Box<OutsideWitness>> {
    let is_needed = FindingLog::installed().is_some_and(|log| log.goes_on_until_harm());
    is_needed.then(|| Box::new(OutsideWitness::new(servers, first_members)))
}

/// Stores a warning in the log, or returns the finding as an error if it has to end the run.
#[cold]
fn admit(log: Option<&FindingLog>, model: &ClusterModel, finding: Finding) -> CheckResult {
    if model.excuses.cover(&finding) {
        return Ok(());
    }
    let mut finding = finding.located().seen_from_outside(!model.has_views);
    finding.group.clone_from(&model.group.name);
    finding.notes.extend(pre_vote_detection::hint(model, &finding));
    let (Some(log), class) = (log, finding.class()) else { return Err(Box::new(finding)) };
    log.admit(finding)?;
    if class != Class::Warning {
        model.has_violation.set(true);
    }
    Ok(())
}

#[inline]
fn end_if(judged: CheckResult) {
    if let Err(finding) = judged {
        end_run(*finding);
    }
}
