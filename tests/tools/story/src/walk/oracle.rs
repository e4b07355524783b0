//! Tests the walk's own checks by applying them to every election, commit, reply and snapshot of a passing run,
//! and checks the lives of its entries. It also compares the logs that the model infers with those that the views show.
//!
//! Reports rely on these checks to assign blame. A correct program does nothing wrong, so any `Wrong` verdict is a bug
//! in this crate, which would put a false statement into a student's report.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use grading::check::{Code, Finding};
use labsim::record::Record;
use raft_interface::{Index, ServerId};

use super::Walk;
use super::replies::Answer;
use crate::events::What::{self, Apply, Boot, Crash, Deliver, Installed, NoReply, Snapshot};
use crate::events::descriptions::seconds;
use crate::events::{Action, Event, GroupRecord, Key, Trace, TypedEvent, topology};
use crate::facts::{Model, Run, Verdict};
use crate::time::{Cause, Life, LifeStep, Milestone, Progress, Scope, Timeline};

/// The most log indexes of one group whose lives are checked in a run.
const LIVES_MAX: usize = 40;

/// The verdicts on the steps of one or more runs.
#[derive(Default, Debug)]
pub struct Judgments {
    /// For each kind of step, how many were judged to be right. Steps with an unknown verdict are not counted.
    pub right: BTreeMap<&'static str, u64>,
    /// A description of each step that was judged to be wrong.
    pub wrong: Vec<String>,
}

impl Judgments {
    /// Judges the steps in a completed record. `servers` is the number of servers that the test starts with.
    pub fn add(&mut self, record: &Record, servers: usize) {
        let no_finding = Finding::new(Code::TestFails);
        for group in GroupRecord::all(record, servers).iter().filter(|group| group.layout.is_raft) {
            let trace = Trace::new(&group.record);
            if let Some(run) = Run::passed(&Model::new(&trace, group.topology()), &no_finding) {
                self.judge_elections(&run);
                self.judge_commits(&run);
                self.judge_log(&run);
                self.judge_inferred_logs(&run);
            }
        }
        // Client calls may span several groups, so they are judged on the whole record.
        let trace = Trace::new(record);
        if let Some(run) = Run::passed(&Model::new(&trace, topology(record, servers)), &no_finding) {
            self.judge_calls(&run);
            self.judge_snapshots(&run);
            self.judge_lives(&run);
        }
    }

    fn judge_elections(&mut self, run: &Run<'_>) {
        let mut requests = BTreeSet::new();
        for event in run.before {
            if let Some((leader, term)) = event.node.zip(event.won_term()) {
                let election = run.election(leader, term);
                self.note(run, "election", event, election.verdict);
                for vote in election.votes.values() {
                    let is_asked = election.candidacy.map(|candidacy| candidacy.number < vote.number);
                    self.note(run, "vote", vote, run.trace.is_complete().then_some(is_asked == Some(true)).into());
                }
            }
            // A candidate sends the same request to each peer, so check only the first.
            if event.sent().is_some_and(|sent| sent.asks_for_vote() && requests.insert((sent.from, sent.term))) {
                self.note(run, "vote request", event, run.check_last_entry(event));
            }
        }
    }

    fn judge_commits<'a>(&mut self, run: &'a Run<'a>) {
        // Reports trace commits only in Raft's own tests, whose calls of `start` are recorded.
        if !run.records_starts() {
            return;
        }
        let mut announced = BTreeSet::new();
        for event in run.before {
            let mut walk = Walk::new(run);
            if let Apply { index, .. } = event.what
                && (ends_batch(run, event) || run.is_contested(event, index))
            {
                self.note(run, "applied entry", event, walk.check_apply(event, index));
            }
            if let Some(request) = event.sent().filter(|request| request.commit() > 0)
                && announced.insert((request.term, request.commit()))
            {
                self.note(run, "commit", event, walk.check_commit(event, request.commit()));
            }
        }
    }

    /// Checks that no forbidden no-op or misplaced entry is detected, since any report may include a note about these.
    fn judge_log(&mut self, run: &Run<'_>) {
        if let Some((event, _)) = run.first_no_op().filter(|(_, id)| run.has_empty_command(*id) == Some(false)) {
            self.note(run, "no-op", event, Verdict::Wrong(()));
        }
        if let Some((send, _)) = run.misplaced_entry(Index::MAX) {
            self.note(run, "position of an entry", send, Verdict::Wrong(()));
        }
    }

    /// Compares each change of an inferred log with the view: once it is settled, and just before the next change.
    fn judge_inferred_logs(&mut self, run: &Run<'_>) {
        for server in run.cluster.ids().filter(|server| run.logs.has_view(*server) && run.trace.is_complete()) {
            let snapshots = run.events_of(server).filter(is!(Snapshot(_)));
            let bases = Vec::from_iter(snapshots.filter_map(|it| Some((it.number, base_of(it)?))));
            let gaps = gaps_in_view(run, server);
            for index in 1..=run.logs.inferred.last_index(server) {
                let changes = run.logs.inferred.at(server, index);
                for (position, change) in changes.iter().enumerate() {
                    let next = changes[position + 1..].iter().map(|next| next.since).min().unwrap_or(run.end.number);
                    for moment in [change.settled, next - 1].into_iter().filter(|_| change.settled < next) {
                        let is_compacted = bases.iter().any(|(number, base)| *number <= moment && *base >= index);
                        let is_undisturbed = run.logs.upheavals(server, change.since, moment).is_empty();
                        let is_known = !is_compacted && is_undisturbed && !gaps.iter().any(|gap| gap.contains(&moment));
                        let shown = run.logs.shown.last(server, index, moment).and_then(|shown| shown.term);
                        let is_right = match change.term {
                            Some(_) => shown == change.term,
                            None => shown != changes[position - 1].term,
                        };
                        self.note(run, "inferred entry", change.event, is_known.then_some(is_right).into());
                    }
                }
            }
        }
    }

    fn judge_calls<'a>(&mut self, run: &'a Run<'a>) {
        let walk = Walk::new(run);
        let followed = followed_events(run);
        let is_followed = |reply: Event<'_>| followed.last().is_some_and(|last| reply.number <= last.number);
        let calls = followed.iter().filter_map(|event| run.call(event));
        for call in calls.filter(|call| call.reply.is_some_and(is_followed)) {
            let is_replicated = call.reply.and_then(|reply| run.group_of(reply)).is_some_and(|group| group.is_raft);
            if let Some(answer) = Answer::of(call).filter(|_| is_replicated) {
                self.note(run, "reply", call.invoke, Some(!walk.is_premature(&answer)).into());
            }
        }
    }

    fn judge_snapshots(&mut self, run: &Run<'_>) {
        for event in run.before {
            if let Installed { index } = event.what {
                // The test's service produces the same bytes on every server.
                let lineage = run.lineage(event, index);
                let has_its_data = lineage.for_index.is_some_and(|source| source.digest() == event.digest());
                let is_known = run.trace.is_complete() && !lineage.has_chunks;
                self.note(run, "snapshot", event, is_known.then_some(has_its_data).into());
            }
        }
        for event in followed_events(run) {
            if let Some(last) = event.received_index().filter(|_| event.is_snapshot_message()) {
                let is_complete = run.making_of(event).map(|making| run.is_made_after(making, last));
                self.note(run, "snapshot of a service", event, is_complete.into());
            }
        }
    }

    /// Checks the lives of some entries of each group.
    fn judge_lives<'a>(&mut self, run: &'a Run<'a>) {
        let timeline = Timeline::new(run.trace);
        for group in run.topology.groups.iter().filter(|group| group.is_raft && run.trace.is_complete()) {
            let progress = Progress::new(run.model, group);
            let indexes = BTreeSet::from_iter(progress.entries.iter().map(|(entry, _)| entry.index));
            for &index in indexes.iter().step_by(indexes.len() / LIVES_MAX + 1) {
                let lives = progress.lives(index, Scope::First);
                let committed = lives.iter().filter(|life| life.steps.iter().any(|it| it.milestone.implies_commit()));
                let is_unique = committed.count() <= 1;
                for life in &lives {
                    let Some(last) = life.end().or(life.steps.last().copied()) else { continue };
                    self.note(run, "life", last.event, Some(is_unique).into());
                    for stage in life.chain(last).windows(2) {
                        for (cause, time) in timeline.spans_before(stage[1].event, stage[0].event.at) {
                            self.note(run, "span", stage[1].event, is_within_cause(run, cause, &time).into());
                        }
                    }
                    for step in &life.steps {
                        self.note(run, "step of a life", step.event, is_possible(run, life, *step).into());
                    }
                }
            }
        }
    }

    fn note<T>(&mut self, run: &Run<'_>, kind: &'static str, event: Event<'_>, verdict: Verdict<T>) {
        match verdict {
            Verdict::Right => *self.right.entry(kind).or_default() += 1,
            Verdict::Wrong(_) => {
                let step = format!("{} {}", run.trace.actor(event), run.trace.words(event));
                self.wrong.push(format!("{kind} at {} s, event {}: {step}", seconds(event.at), event.number));
            }
            Verdict::Unknown => {}
        }
    }
}

/// Returns the event numbers at which the view of `server` may lag behind its log. A view is published at the end of a
/// critical section, so each gap lasts from the last lock before a crash to the first view after the restart.
fn gaps_in_view(run: &Run<'_>, server: ServerId) -> Vec<Range<u64>> {
    let mut gaps = vec![Range { start: 0, end: u64::MAX }];
    let mut last_lock = 0;
    for event in run.events_of(server) {
        match event.what {
            Boot(_) => gaps.iter_mut().for_each(|gap| gap.end = gap.end.min(event.number)),
            Crash => gaps.push(last_lock..u64::MAX),
            _ if event.does(Action::Lock) => last_lock = event.number,
            _ => {}
        }
    }
    gaps
}

fn base_of(snapshot: Event<'_>) -> Option<Index> {
    if let Snapshot(base) = snapshot.what { Some(base.index) } else { None }
}

/// Returns whether the wait or the call that `time` is charged to lasts through all of it.
fn is_within_cause(run: &Run<'_>, cause: Cause<'_>, time: &Range<Duration>) -> Option<bool> {
    let (begin, end) = match cause {
        Cause::Wait(wait) if wait.wait().is_some() => (wait.at, wait.wait_end()),
        Cause::Call(send) => {
            let mut later = run.trace.in_thread_after(send).filter(|event| event.call() == send.call());
            (send.at, later.find(is!(Deliver(_) | NoReply { .. })).map(|end| end.at))
        }
        _ => return None,
    };
    Some(begin <= time.start && end.is_none_or(|end| time.end <= end))
}

/// Compares `step` with what Raft's rules and its own event say about the entry. Returns `None` if they say nothing.
fn is_possible<'a>(run: &Run<'a>, life: &Life<'a>, step: LifeStep<'a>) -> Option<bool> {
    let is_earlier =
        |milestone| life.step(milestone, step.server).is_some_and(|it| it.event.number < step.event.number);
    // A reply can leave during the critical section that stores the entry, and so before the view shows it.
    let is_being_stored = || {
        let stored = life.step(Milestone::Stored, step.server);
        let lock = stored.and_then(|it| run.trace.in_thread_before(it.event).find(|it| it.does(Action::Lock)));
        lock.is_some_and(|lock| lock.number < step.event.number)
    };
    match step.milestone {
        Milestone::Acknowledged if run.has_views() => {
            // A server that has restarted may have gotten the entry from a request that it never answered.
            let has_entry = [Milestone::Appended, Milestone::Stored, Milestone::InSnapshot].into_iter().any(is_earlier)
                || is_being_stored();
            has_entry.then_some(true).or((!run
                .trace
                .on_node_until(Some(step.server), step.event.number)
                .any(is!(Crash)))
            .then_some(false))
        }
        // A leader may apply an entry that it has not synced itself.
        Milestone::Lost if !matches!(step.event.what, What::Boot(_)) => Some(!is_earlier(Milestone::Applied)),
        Milestone::Applied if matches!(step.event.what, Apply { .. }) => {
            let send = life.steps.iter().find(|it| it.milestone == Milestone::Sent)?.event;
            let is_of_index = matches!(step.event.what, Apply { index, .. } if index == life.entry.index);
            is_of_index.then_some(run.entry_in(send, life.entry.index)?.digest == step.event.digest()?)
        }
        Milestone::Applied => step.event.get(Key::TERM).map(|term| term == life.entry.term),
        _ => None,
    }
}

/// Returns the prefix of the record in which the services' commands can be traced. It may be empty.
fn followed_events<'a>(run: &Run<'a>) -> &'a [TypedEvent<'a>] {
    let events = run.numbered_events();
    if events.last().is_some_and(|last| run.follows_services(last)) { events } else { &[] }
}

/// Returns true if `apply` is the last entry that its server applies before the next message arrives. One commit covers
/// the whole batch, so judging its other entries would usually repeat the same verdict.
fn ends_batch<'a>(run: &Run<'a>, apply: Event<'a>) -> bool {
    let next = run.trace.on_node_after(apply).find(is!(Apply { .. } | Deliver(_)));
    !next.is_some_and(is!(Apply { .. }))
}
