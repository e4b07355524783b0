//! Keeps the probe hits that a plan asks for. Its memory does not grow with the length of the run.

use std::collections::VecDeque;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use labsim::line_probes::{self, Position, Signal};

use crate::protocol::{Detail, DiskCopy, Hit, LinePlan, Recording, Trace, Turn, Wanted};
use crate::value_text::texts;

/// How many hits are kept from the start of a turn, and as many from its end.
const HITS_KEPT: usize = 20_000;
/// The most hits in one execution of a line. A closure on that line may be called many times.
const HITS_IN_LINE_MAX: usize = 32;
/// The most threads that are followed in a server which is started from a copy of a disk.
const COPY_THREADS_MAX: usize = 64;

static PLAN: OnceLock<(Wanted, Detail)> = OnceLock::new();
static KEPT: Mutex<Kept> = Mutex::new(Kept::new());

struct Kept {
    traces: VecDeque<Trace>,
    /// The number of hits that were wanted so far.
    hits: u64,
    /// The number of the wanted line's executions.
    executions: u64,
    /// For the threads that have recently executed the wanted line, the probes of their latest execution.
    open: VecDeque<(Turn, u64, Vec<u64>)>,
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
    Recording { identity, traces: kept.traces.into(), executions: kept.executions }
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
        (Wanted::Turns { copy: Some(DiskCopy { server, .. }), .. }, _) if position.is_nested => {
            if turn.node == Some(*server) && kept().nested != Nested::Ignore {
                hit().into_iter().for_each(|hit| kept().add_to_copy(turn, hit));
            }
        }
        _ if position.is_nested => {}
        (Wanted::Turns { turns, .. }, _) if turns.contains(&turn) => {
            hit().into_iter().for_each(|hit| kept().add_to_turn(turn, false, hit));
        }
        (Wanted::Line(line), Signal::Reached(probe, ..))
            if line.probes.contains(&probe) && line.node.is_none_or(|node| turn.node == Some(node)) =>
        {
            hit().into_iter().for_each(|hit| kept().add_to_line(line, turn, hit));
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

fn new_trace(turn: Turn, is_of_copy: bool) -> Trace {
    let thread = labsim::thread::current().name().to_owned();
    Trace { turn, is_of_copy, thread, first: Vec::new(), omitted: 0, last: VecDeque::new() }
}

impl Kept {
    const fn new() -> Self {
        Self { traces: VecDeque::new(), hits: 0, executions: 0, open: VecDeque::new(), nested: Nested::Ignore }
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
        let trace = &mut self.traces[position];
        if trace.first.len() < HITS_KEPT {
            return trace.first.push(hit);
        }
        trace.last.push_back(hit);
        if trace.last.len() > HITS_KEPT {
            trace.last.pop_front();
            trace.omitted += 1;
        }
    }

    /// Adds `hit` to its thread's latest execution of the line, or begins a new one. Each execution is a trace.
    fn add_to_line(&mut self, line: &LinePlan, turn: Turn, hit: Hit) {
        /// The most threads that can be in the middle of the line, as when it waits for a reply.
        const OPEN_MAX: usize = 4096;
        let position = self.open.iter().rposition(|(other, ..)| other.thread == turn.thread);
        let is_repeated =
            |(_, _, probes): &(_, _, Vec<u64>)| line.repeating.contains(&hit.probe) && probes.contains(&hit.probe);
        let open = position.and_then(|position| self.open.remove(position));
        let (_, execution, mut probes) = match open {
            Some(open) if !line.starting.contains(&hit.probe) && !is_repeated(&open) => open,
            None if !line.starting.contains(&hit.probe) && self.open.len() == OPEN_MAX => return,
            _ => {
                self.executions += 1;
                self.traces.push_back(new_trace(turn, false));
                if self.traces.len() > 2 * line.kept {
                    self.traces.remove(line.kept);
                }
                (turn, self.executions, Vec::new())
            }
        };
        if !probes.contains(&hit.probe) {
            probes.push(hit.probe);
        }
        self.open.push_back((turn, execution, probes));
        if self.open.len() > OPEN_MAX {
            self.open.pop_front();
        }

        // The traces are the first executions, followed by the latest ones.
        let dropped = self.executions - self.traces.len() as u64;
        let is_early = execution <= line.kept as u64;
        let position = if is_early { Some(execution - 1) } else { (execution - 1).checked_sub(dropped) };
        let position = position.filter(|position| is_early || *position >= line.kept as u64);
        if let Some(trace) = position.map(|position| &mut self.traces[position as usize]) {
            if trace.first.len() < HITS_IN_LINE_MAX {
                trace.first.push(hit);
            } else {
                trace.omitted += 1;
            }
        }
    }
}
