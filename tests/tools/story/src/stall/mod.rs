//! Explains a *stall*, a period without progress, from the events since the last progress. It applies to any lab.
//!
//! Each search produces *clues*. A clue states what one client or server did during the stall, and may mark a line. A
//! stall spreads from its cause to everything that waits for it, so the report marks the clue with the lowest [`Rank`].
//!
//! | File | Purpose |
//! |---|---|
//! | `threads.rs` | Describes what a thread is doing at the end of the stall |
//! | `blocked.rs` | Finds threads that wait although others need them |
//! | `calling.rs` | Finds calls that keep a server from sending to its other peers |
//! | `repeating.rs` | Finds exchanges that repeat without effect |
//! | `silent.rs` | Finds threads that have exited, and servers that have stopped sending |
//! | `raft.rs` | Refines these searches with Raft's rules, which the other files do not use |
//!
//! Boundary: Waits and exchanges that also occur in a healthy run are not clues, and neither is provided code. If the
//! servers are moving, but too slowly, [`time`](crate::time) explains why.

mod blocked;
mod calling;
mod raft;
mod repeating;
mod silent;
mod threads;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use grading::check::{Class, Code, Kind, WrongFact};
use grading::topology::GroupLayout;
use raft_interface::ServerId;

use crate::events::What::{self, Check, Crash, Kill, Pause, Resume, Return};
use crate::events::{Event, Trace};
use crate::facts::Run;
use crate::time::{Measurement, has_calls_until_time_limit};
use crate::{Origin, Step, Story};

/// A wait or a silence counts as long if it lasts this long or a third of the stall, whichever is shorter.
const LONG: Duration = Duration::from_secs(5);
/// If a run made progress within this time before reaching its time limit, it is considered slow rather than stalled.
const STALL_MIN: Duration = Duration::from_secs(1);
const CLUE_LINES_MAX: usize = 3;
/// The maximum number of lines in a story with clues, not counting those that `needed_faults.rs` adds.
const LINES_MAX: usize = 6;

/// The kinds of clues, from most to least likely to be the root cause. Each kind can cause those that follow it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    HeldLock,
    Exit,
    /// A thread waits for one peer's reply before it calls the next peer.
    BlockingCall,
    /// A thread is blocked although it has work to do, such as a message in its channel.
    PendingWork,
    Silence,
    RaftExchange,
    /// A follower accepts heartbeats, although an entry has yet to be sent or committed.
    Heartbeat,
    BlockedHandler,
    ClientExchange,
    /// A function that the test has called does not return.
    BlockedCaller,
    /// This may be harmless, so a report shows it only if there is no other clue.
    Doubtful,
}

struct Clue<'a> {
    rank: Rank,
    node: Option<ServerId>,
    lines: Vec<Step>,
    mark: Option<Origin>,
    /// The events that send a repeated request.
    repetitions: Vec<Event<'a>>,
}

impl Clue<'_> {
    /// Attaches the clue's first line to `event`, which determines the line's position in the story.
    fn at(mut self, event: Event<'_>) -> Self {
        (self.lines[0].event, self.lines[0].at) = (event.number, event.at);
        self
    }
}

/// A period without progress, which ends with a finding.
pub(crate) struct Stall<'a> {
    run: &'a Run<'a>,
    trace: &'a Trace<'a>,
    since: Duration,
    /// How long a wait or a silence must last to be a clue.
    long: Duration,
    /// The events of each node since its last crash, including those before the stall.
    events: Vec<Event<'a>>,
    /// The same events, by thread.
    threads: BTreeMap<u32, Vec<Event<'a>>>,
    /// The servers that cannot make progress, because they are killed, paused or cut off from a majority.
    excused: BTreeSet<ServerId>,
    clues: Vec<Clue<'a>>,
}

/// Returns the time at which the stall began, or `None` if the run's finding is not about missing progress.
fn start(run: &Run<'_>) -> Option<Duration> {
    let finding = run.finding;
    let progress = run.before.iter().rfind(is!(What::Result { .. } | Return { .. } | Check));
    let last_progress = progress.map_or(Duration::ZERO, |event| event.at);
    let is_overdue = finding.is_omission && matches!(finding.kind, Kind::Liveness | Kind::Stuck);
    if let Some(WrongFact::StuckCall(called_at)) = finding.wrong_fact.as_deref() {
        return finding.waited_since.or(Some(*called_at));
    }
    match finding.code {
        _ if finding.class() == Class::Safety || has_calls_until_time_limit(run) => None,
        _ if finding.waited_since.is_some() => finding.waited_since,
        Code::Deadlock if run.end.threads().first()?.waits_for.is_some() => Some(run.end.at),
        Code::ThreadStuck | Code::MissedNotification => {
            Some(run.trace.in_thread_before(run.end).find(|event| event.wait().is_some())?.at)
        }
        _ if finding.is_omission && finding.since.is_some() => finding.since,
        code => ((is_overdue || code == Code::TimeLimit) && last_progress + STALL_MIN <= run.end.at)
            .then_some(last_progress),
    }
}

impl<'a> Stall<'a> {
    /// Analyzes the stall that `run` ends with, if any. `isolated` lists the servers that cannot reach a majority.
    pub(crate) fn of(run: &'a Run<'a>, isolated: impl Iterator<Item = ServerId>) -> Option<Self> {
        let since = start(run)?;
        let long = LONG.min(run.end.at.saturating_sub(since) / 3);
        let crashes = BTreeMap::from_iter(run.before.iter().filter(is!(Crash)).map(|crash| (crash.node, crash.number)));
        let events = Vec::from_iter(run.before.iter().filter(|event| crashes.get(&event.node) < Some(&event.number)));
        let mut threads = BTreeMap::<_, Vec<_>>::new();
        let mut excused = BTreeSet::new();
        for &event in &events {
            threads.entry(event.thread).or_default().push(event);
            match event.what {
                Kill | Pause => excused.extend(event.node),
                Resume => excused.retain(|node| Some(*node) != event.node),
                _ => {}
            }
        }
        excused.extend(isolated.filter(|server| Some(*server) != run.server()));
        let mut stall = Self { run, trace: run.trace, since, long, events, threads, excused, clues: Vec::new() };
        stall.clues = stall.best_clues();
        Some(stall)
    }

    fn best_clues(&self) -> Vec<Clue<'a>> {
        // A held lock or a blocking call can explain any missed deadline. The other clues apply only to real stalls.
        let mut clues = self.held_locks();
        clues.extend(self.blocking_calls());
        let finding = self.run.finding;
        if finding.waited_since.is_some() || matches!(finding.kind, Kind::Liveness | Kind::Stuck | Kind::Deadlock) {
            let others = [self.exits(), self.blocked_threads(), self.silences(), self.repetitions()];
            clues.extend(others.into_iter().flatten());
        }

        // If a warning is about one server, ignore the others, which may be working normally.
        let server = self.run.server();
        let is_warning = finding.class() == Class::Warning;
        clues.retain(|clue| !is_warning || server.is_none() || clue.node == server);
        clues.retain(|clue| finding.last_act.is_none() || self.concerns_expectation(clue));
        let named = BTreeSet::from_iter(self.run.cited().map(|event| event.node).chain([server]));
        clues.sort_by_key(|clue| (clue.rank, !named.contains(&clue.node), clue.lines[0].event));

        // Several machines often stall at the same source line, so show at most two of them.
        let is_doubtful = clues.iter().all(|clue| clue.rank == Rank::Doubtful);
        let mut shown: Vec<Step> = Vec::new();
        clues.retain_mut(|clue| {
            let alike = shown.iter().filter(|line| line.place == clue.lines[0].place).count();
            let is_new = alike < 2 && shown.iter().all(|line| line.event != clue.lines[0].event);
            let has_room = is_new && (is_doubtful || clue.rank != Rank::Doubtful);
            let room = if has_room { CLUE_LINES_MAX - shown.len() } else { 0 };
            clue.lines.truncate(if shown.is_empty() { room } else { room.min(1) });
            shown.extend_from_slice(&clue.lines);
            !clue.lines.is_empty()
        });
        clues
    }

    /// Returns true if `clue` is about the server that has missed an expectation, and about the awaited kind of request.
    fn concerns_expectation(&self, clue: &Clue<'a>) -> bool {
        let ends = [self.run.server(), self.run.peer()];
        let awaited = self.run.cited().find_map(|event| event.sent()).map(|sent| sent.method);
        let is_awaited = |send: Event<'_>| send.sent().is_some_and(|sent| Some(sent.method) == awaited);
        let is_between_ends = |send: &Event<'_>| {
            send.sent().is_some_and(|it| ends.contains(&Some(it.from)) && ends.contains(&Some(it.to)))
        };
        match clue.rank {
            _ if !clue.repetitions.is_empty() => clue.repetitions.iter().any(is_between_ends),
            Rank::Silence => clue.node == ends[0] && self.trace.event(clue.lines[0].event).is_some_and(is_awaited),
            _ => clue.node.is_some() && ends.contains(&clue.node),
        }
    }

    /// Measures where the time went, if the test was waiting for `group` and the group was still moving. The clues that
    /// the measurement explains better are removed.
    pub(crate) fn measure(&mut self, group: &GroupLayout) -> Option<Measurement> {
        self.run.finding.waited_since.filter(|_| group.is_raft)?;
        let measurement = Measurement::of_wait(self.run, group, self.since, &|server| !self.excused.contains(&server))?;
        let has_mark = self.clues.iter().any(|clue| clue.rank != Rank::Doubtful && clue.mark.is_some());
        let last_kept = match measurement.mark {
            Some(_) => Rank::BlockingCall,
            None if has_mark && !measurement.excuses_elections => return None,
            None => Rank::PendingWork,
        };
        let keeps_exchanges = measurement.depends_on_round_trips;
        self.clues.retain(|clue| clue.rank <= last_kept || keeps_exchanges && clue.rank == Rank::RaftExchange);
        // The account needs the room that the details of an exchange would take.
        self.clues.iter_mut().filter(|clue| clue.rank == Rank::RaftExchange).for_each(|clue| clue.lines.truncate(1));
        Some(measurement)
    }

    pub(crate) fn has_clues(&self) -> bool {
        !self.clues.is_empty()
    }

    /// Returns the mark of the best clue. If the last act of an awaited server is known, a mark must be more specific
    /// than that act: a blocked thread, or that server's part in a repeated exchange.
    pub(crate) fn origin(&self, has_last_act: bool) -> Option<Origin> {
        let is_on_server =
            |mark: &Origin| self.trace.event(mark.event?)?.node.filter(|node| Some(*node) == self.run.server());
        let is_usable = |clue: &&Clue<'a>| match clue.rank {
            rank if rank <= Rank::PendingWork => true,
            Rank::RaftExchange | Rank::Heartbeat if has_last_act => clue.mark.as_ref().and_then(is_on_server).is_some(),
            rank => !has_last_act && (rank != Rank::Doubtful || self.run.finding.place.is_none()),
        };
        self.clues.iter().filter(is_usable).find_map(|clue| clue.mark.clone())
    }

    /// Returns the events that send the requests which the story describes as repeated.
    pub(crate) fn repeated_requests(&self) -> impl Iterator<Item = Event<'a>> {
        self.clues.iter().flat_map(|clue| clue.repetitions.iter().copied())
    }

    /// Adds the clues to a story. They replace any steps about the same events, and middle steps if it gets too long.
    pub(crate) fn add_to(&self, story: &mut Story) {
        story.since_us = self.since.as_micros().try_into().ok();
        if !self.has_clues() {
            return;
        }
        let lines = Vec::from_iter(self.clues.iter().flat_map(|clue| clue.lines.iter().cloned()));
        let last = story.steps.pop_if(|last| last.event == self.run.end.number);
        let is_told = |step: &Step| lines.iter().any(|line| line.event == step.event || line.text == step.text);
        // Keep the steps about individual client requests only if the main clue is a blocked handler.
        let is_request = |step: &Step| self.trace.event(step.event)?.sent().map(|sent| !sent.is_of_raft());
        let needs_requests = self.clues[0].rank == Rank::BlockedHandler;
        story.steps.retain(|step| !is_told(step) && (needs_requests || is_request(step) != Some(true)));
        while story.steps.len() + lines.len() >= LINES_MAX {
            story.steps.remove(1);
        }
        story.steps.extend(lines);
        story.steps.sort_by_key(Step::event_number);
        story.steps.push(last.unwrap_or_else(|| self.run.finding_step()));
        let note = "the run is too long to record completely, so the story covers only recorded events";
        story.beside.extend((!self.trace.is_complete()).then(|| note.to_owned()));
    }

    /// Returns true if `event` happened long before the end of the stall.
    fn is_old(&self, event: Event<'_>) -> bool {
        event.at + self.long <= self.run.end.at
    }

    /// Returns how much of the stall is covered by at least one of `periods`, which must be sorted by start time.
    fn time_within(&self, periods: impl Iterator<Item = Range<Duration>>) -> Duration {
        let mut total = Duration::ZERO;
        let mut reached = self.since;
        for period in periods {
            total += period.end.saturating_sub(period.start.max(reached));
            reached = reached.max(period.end);
        }
        total
    }

    /// Returns true if the node of `event` should be making progress.
    fn is_expected(&self, event: Event<'_>) -> bool {
        event.node.is_none_or(|node| !self.excused.contains(&node))
    }

    fn events_of(&self, node: Option<ServerId>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone {
        self.events.iter().copied().filter(move |event| event.node == node)
    }

    fn mark(&self, event: Event<'a>, label: &str) -> Option<Origin> {
        Some(Origin::start(self.run.own_line(event)?, label, Some(event.number)))
    }

    /// Creates a clue with one line, which marks the location of `event`.
    fn clue(&self, rank: Rank, event: Event<'a>, text: String, label: &str) -> Clue<'a> {
        let lines = vec![self.run.line(event, text)];
        Clue { rank, node: event.node, lines, mark: self.mark(event, label), repetitions: Vec::new() }
    }
}
