//! Keeps the probe hits that a plan asks for. Its memory does not grow with the length of the run.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use labsim::line_probes::{self, Position, Signal};

use crate::executions::Executions;
use crate::protocol::{Detail, DiskCopy, Hit, Recording, Trace, Turn, Wanted};
use crate::value_text::texts;

/// How many hits are kept from the start of a turn, and as many from its end.
const HITS_KEPT: usize = 20_000;
/// The most threads that are followed in a server which is started from a copy of a disk.
const COPY_THREADS_MAX: usize = 64;

static PLAN: OnceLock<(Wanted, Detail)> = OnceLock::new();
static KEPT: Mutex<Kept> = Mutex::new(Kept::new());

struct Kept {
    traces: VecDeque<Trace>,
    /// The number of hits that were wanted so far.
    hits: u64,
    executions: Executions,
    nested: Nested,
}

/// What to do with the hits of the current nested simulation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Nested {
    Ignore,
    /// Its first wanted hit replaces what is kept of earlier ones.
    Replace,
    Add,
}

pub(crate) fn install(wanted: Wanted, detail: Detail) {
    PLAN.get_or_init(|| (wanted, detail));
    line_probes::listen(hear);
}

pub(crate) fn finish(identity: String) -> Recording {
    // A thread that the simulator has abandoned may hold the lock. Such a run differs from the ordinary one anyway.
    let kept = KEPT.try_lock().map_or(Kept::new(), |mut kept| std::mem::replace(&mut *kept, Kept::new()));
    let Executions { traces, count: executions, ran_in_copy, .. } = kept.executions;
    Recording { identity, traces: kept.traces.into_iter().chain(traces).collect(), executions, ran_in_copy }
}

fn kept() -> MutexGuard<'static, Kept> {
    KEPT.lock().unwrap_or_else(PoisonError::into_inner)
}

fn hear(position: &Position, signal: Signal<'_>) {
    let Some((wanted, detail)) = PLAN.get() else { return };
    let line_probes::Turn { thread, waits, node, .. } = position.turn;
    let turn = Turn { thread, waits, node: node.map(|node| node.0) };
    // The values are read before the lock is taken, because their `Debug` code may never return.
    let hit = || hit_of(position, signal, *detail);
    match (wanted, signal) {
        (Wanted::Turns { copy, .. }, Signal::Nesting(event)) => {
            let is_earlier = copy.is_some_and(|copy| event < copy.event);
            kept().nested = if is_earlier { Nested::Replace } else { Nested::Ignore };
        }
        (Wanted::Turns { copy: Some(DiskCopy { server, .. }), .. }, _)
            if position.is_nested && turn.node == Some(*server) && kept().nested != Nested::Ignore =>
        {
            hit().into_iter().for_each(|hit| kept().add_to_copy(turn, hit));
        }
        (Wanted::Line(line), Signal::Reached(probe, ..)) if position.is_nested && line.probes.contains(&probe) => {
            kept().executions.ran_in_copy |= line.node.is_none();
        }
        _ if position.is_nested => {}
        (Wanted::Turns { turns, .. }, _) if turns.contains(&turn) => {
            hit().into_iter().for_each(|hit| kept().add_to_turn(turn, false, hit));
        }
        (Wanted::Line(line), _) if line.node.is_some_and(|node| turn.node != Some(node)) => {}
        (Wanted::Line(line), Signal::Returned(probe)) if probe == line.callable => kept().executions.leave(thread),
        (Wanted::Line(line), Signal::Reached(probe, ..)) => {
            if probe == line.callable {
                kept().executions.enter(thread);
            }
            if line.probes.contains(&probe) {
                hit().into_iter().for_each(|hit| kept().executions.add(line, turn, hit));
            }
        }
        _ => {}
    }
}

fn hit_of(position: &Position, signal: Signal<'_>, detail: Detail) -> Option<Hit> {
    let hit = |probe| Hit { probe, at: position.at, event: position.event, ..Hit::default() };
    match signal {
        Signal::Reached(probe, holds, reader) => {
            Some(Hit { holds, values: reader.map(|reader| texts(reader, detail)).unwrap_or_default(), ..hit(probe) })
        }
        Signal::Returned(probe) => Some(Hit { is_return: true, ..hit(probe) }),
        _ => None,
    }
}

pub(crate) fn new_trace(turn: Turn, is_of_copy: bool) -> Trace {
    let thread = labsim::thread::current().name().to_owned();
    Trace { turn, is_of_copy, thread, first: Vec::new(), omitted: 0, last: VecDeque::new() }
}

impl Kept {
    const fn new() -> Self {
        Self { traces: VecDeque::new(), hits: 0, executions: Executions::new(), nested: Nested::Ignore }
    }

    fn add_to_copy(&mut self, turn: Turn, hit: Hit) {
        if std::mem::replace(&mut self.nested, Nested::Add) == Nested::Replace {
            self.traces.retain(|trace| !trace.is_of_copy);
        }
        let mut of_copy = self.traces.iter().filter(|trace| trace.is_of_copy);
        if of_copy.clone().count() < COPY_THREADS_MAX || of_copy.any(|trace| trace.turn == turn) {
            self.add_to_turn(turn, true, hit);
        }
    }

    fn add_to_turn(&mut self, turn: Turn, is_of_copy: bool, hit: Hit) {
        self.hits += 1;
        let hit = Hit { order: self.hits, ..hit };
        let known = self.traces.iter().position(|trace| (trace.turn, trace.is_of_copy) == (turn, is_of_copy));
        let position = known.unwrap_or_else(|| {
            self.traces.push_back(new_trace(turn, is_of_copy));
            self.traces.len() - 1
        });
        self.traces[position].push(hit, HITS_KEPT);
    }
}

impl Trace {
    /// Adds `hit`, and keeps only the `kept` first hits and as many of the last.
    pub(crate) fn push(&mut self, hit: Hit, kept: usize) {
        if self.first.len() < kept {
            return self.first.push(hit);
        }
        self.last.push_back(hit);
        if self.last.len() > kept {
            self.last.pop_front();
            self.omitted += 1;
        }
    }
}
