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
use std::time::Duration;

use grading::check::{Class, Code, Kind, WrongFact};
use labsim::shared_sort;
use raft_interface::ServerId;

use crate::events::What::{self, Check, Crash, Return};
use crate::events::{Event, Trace};
use crate::facts::{Awaited, Run};
use crate::time::has_calls_until_time_limit;
use crate::{Mark, Step, grouped};

/// A wait or a silence counts as long if it lasts this long or a third of the stall, whichever is shorter.
const LONG: Duration = Duration::from_secs(5);
/// If a run made progress within this time before reaching its time limit, it is considered slow rather than stalled.
const STALL_MIN: Duration = Duration::from_secs(1);
const CLUE_LINES_MAX: usize = 3;

/// The kinds of clues, from most to least likely to be the root cause. Each kind can cause those that follow it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rank {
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

pub(crate) struct Clue<'a> {
    pub(crate) rank: Rank,
    node: Option<ServerId>,
    pub(crate) lines: Vec<Step>,
    pub(crate) mark: Option<Mark>,
    /// The events that send a repeated request.
    pub(crate) repetitions: Vec<Event<'a>>,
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
    pub(crate) since: Duration,
    /// How long a wait or a silence must last to be a clue.
    long: Duration,
    /// The events of each node since its last crash, including those before the stall.
    events: Vec<Event<'a>>,
    /// The same events, by thread.
    threads: BTreeMap<u32, Vec<Event<'a>>>,
    awaited: &'a Awaited,
}

/// Returns the time at which the stall began, or `None` if the run's finding is not about missing progress.
fn start(run: &Run<'_>) -> Option<Duration> {
    let finding = run.finding;
    let progress = run.before.iter().rfind(is!(What::Result { .. } | Return { .. } | Check));
    let last_progress = progress.map_or(Duration::ZERO, |event| event.at);
    let is_overdue = finding.is_omission && matches!(finding.kind, Kind::Liveness | Kind::Stuck);
    // If an election is overdue because the server has reset its timer, its threads are idle and not stalled.
    let is_reset = |moment: &Duration| Some(*moment) > finding.since && *moment < finding.at;
    if matches!(finding.code, Code::NoElection | Code::NoNewElection) && finding.moments.iter().any(is_reset) {
        return None;
    }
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
    /// Analyzes the stall that `run` ends with, if any.
    pub(crate) fn of(run: &'a Run<'a>, awaited: &'a Awaited) -> Option<Self> {
        let since = start(run)?;
        let long = LONG.min(run.end.at.saturating_sub(since) / 3);
        let crashes = BTreeMap::from_iter(run.before.iter().filter(is!(Crash)).map(|crash| (crash.node, crash.number)));
        let events = Vec::from_iter(run.before.iter().filter(|event| crashes.get(&event.node) < Some(&event.number)));
        let threads = grouped(events.iter().map(|&event| (event.thread, event)));
        Some(Self { run, trace: run.trace, since, long, events, threads, awaited })
    }

    /// Returns the clues that fit into a report, the best first.
    pub(crate) fn clues(&self) -> Vec<Clue<'a>> {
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
        shared_sort::by_key(&mut clues, |clue| (clue.rank, !named.contains(&clue.node), clue.lines[0].event));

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
        let is_end = |node| ends.contains(&Some(node));
        // A finding names only servers, so any client may be the other end.
        let is_source = |send, from| self.run.group_of(send).is_none() || is_end(from);
        let is_between_ends =
            |send: &Event<'a>| send.sent().is_some_and(|it| is_source(*send, it.from) && is_end(it.to));
        match clue.rank {
            _ if !clue.repetitions.is_empty() => clue.repetitions.iter().any(is_between_ends),
            Rank::Silence => clue.node == ends[0] && self.trace.event(clue.lines[0].event).is_some_and(is_awaited),
            _ => clue.node.is_some() && ends.contains(&clue.node),
        }
    }

    /// Returns true if `event` happened long before the end of the stall.
    fn is_old(&self, event: Event<'_>) -> bool {
        event.at + self.long <= self.run.end.at
    }

    fn events_of(&self, node: Option<ServerId>) -> impl DoubleEndedIterator<Item = Event<'a>> + Clone {
        self.events.iter().copied().filter(move |event| event.node == node)
    }

    fn mark(&self, event: Event<'a>, label: &str) -> Option<Mark> {
        Some(Mark::at(self.run.own_line(event)?, label, event.number))
    }

    /// Creates a clue with one line, which marks the location of `event`.
    fn clue(&self, rank: Rank, event: Event<'a>, text: String, label: &str) -> Clue<'a> {
        let lines = vec![self.run.line(event, text)];
        Clue { rank, node: event.node, lines, mark: self.mark(event, label), repetitions: Vec::new() }
    }
}
