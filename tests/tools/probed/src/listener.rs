//! Keeps the probe hits that a plan asks for. Its memory does not grow with the length of the run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use labsim::line_probes::{self, Position, Signal};
use labsim::moments::{self, Moment};
use labsim::node::Node;
use parking_lot::Mutex;
use plumbing::listing_request::{DiskCopy, Identity, Turn};

use crate::executions::Executions;
use crate::ledger::Life;
use crate::observation::{Observer, Visit};
use crate::protocol::{
    Actor, Ending, Ends, Hit, LinePlan, Meaning, Plan, Point, Recording, Search, Trace, probe_position,
};

/// How many hits are kept from the start of a turn, and as many from its end.
const HITS_KEPT: usize = 20_000;
/// The number of hits after its last operation at which a run that hangs is stopped.
const HANG_HITS: u64 = 200_000;
/// The most turns that are found in a server which is started from a copy of a disk.
const COPY_TURNS_MAX: usize = 64;

static LISTENER: Mutex<Option<Listener>> = Mutex::new(None);

struct Listener {
    plan: &'static Plan,
    /// The simulation and the serial number of each thread with a turn in the plan.
    threads: BTreeSet<(u32, u32)>,
    observer: Observer,
    /// The number of all hits so far.
    hits: u64,
    /// The number of hits since a run that hangs has performed its last operation.
    hang_hits: u64,
    /// The number of nested simulations so far, and the event after which the latest one has begun.
    copies: u32,
    copy_event: u64,
    traces: BTreeMap<Turn, Trace>,
    found: Vec<Turn>,
    executions: Executions,
    latest: Ends<Turn>,
    after_latest: Option<Duration>,
    reached: Vec<Vec<u64>>,
    /// True once the rest of the run can only add to `reached`.
    is_served: bool,
    watches_checkpoints: bool,
}

pub(crate) fn install(plan: &'static Plan) {
    *LISTENER.lock() = Some(Listener {
        plan,
        threads: plan.turns.iter().map(|turn| (turn.copy, turn.thread)).collect(),
        observer: Observer::new(plan),
        hits: 0,
        hang_hits: 0,
        copies: 0,
        copy_event: 0,
        traces: BTreeMap::new(),
        found: Vec::new(),
        executions: Executions::default(),
        latest: Ends::default(),
        after_latest: None,
        reached: plan.probes.iter().map(|probes| vec![0; probes.len()]).collect(),
        is_served: false,
        watches_checkpoints: false,
    });
    line_probes::listen(hear);
}

/// Compares the `identity` of a replay with that of the ordinary run.
pub(crate) fn ending_of(plan: &Plan, identity: Identity) -> Ending {
    if identity == plan.run.identity { Ending::Same } else { Ending::Differs }
}

pub(crate) fn finish(ending: Ending) -> Recording {
    // A thread that the simulator has abandoned may hold the lock. Such a run is unfinished.
    match LISTENER.try_lock().and_then(|mut listener| listener.take()) {
        Some(listener) => listener.into_recording(ending),
        None if matches!(ending, Ending::Unfinished(_)) => Recording { ending, ..Recording::default() },
        None => {
            Recording { ending: Ending::Unfinished("a thread is stuck in a probe".to_owned()), ..Recording::default() }
        }
    }
}

/// Stops the replay at a checkpoint, if it has all that the plan needs.
fn reach(moment: Moment, _: u32) {
    let Moment::Event(event) = moment else { return };
    // A value's `Debug` code may print, which is an event.
    let Some(mut guard) = LISTENER.try_lock() else { return };
    let Some(listener) = &mut *guard else { return };
    let plan = listener.plan;
    let Some((hash, position)) = plan.run.checkpoints.get(&event).zip(line_probes::position()) else { return };
    let has = |turns: &BTreeSet<Turn>| listener.has_searched(event) && turns.iter().all(|turn| listener.is_over(*turn));
    if !plan.until.as_ref().is_some_and(has) {
        return listener.is_served |= listener.observer.last_reads.is_empty() && has(&plan.turns);
    }
    let Some(mut listener) = guard.take() else { return };
    let unfinished = Vec::from_iter(plan.turns.iter().filter(|turn| !listener.is_over(**turn)));
    listener.traces.retain(|turn, _| !unfinished.contains(&turn));
    let ending = if position.hash == *hash { Ending::SameSoFar } else { Ending::Differs };
    crate::exit_with(&listener.into_recording(ending));
}

fn hear(position: &Position, signal: Signal<'_>) {
    let mut listener = LISTENER.lock();
    listener.iter_mut().for_each(|listener| listener.hear(position, signal));
    if let Some(listener) = listener.take_if(|listener| listener.hang_hits == HANG_HITS) {
        let identity = Identity { hash: position.hash, operations: position.operations, fails: true };
        let ending = ending_of(listener.plan, identity);
        crate::exit_with(&listener.into_recording(ending));
    }
}

impl Listener {
    fn hear(&mut self, position: &Position, signal: Signal<'_>) {
        let probe = match signal {
            Signal::Reached(probe, ..) | Signal::Changing(probe, _) | Signal::Returned(probe) => probe,
            Signal::Nesting(event) => {
                self.copies += 1;
                return self.copy_event = event;
            }
            _ => return,
        };
        self.hits += 1;
        let (file, index) = probe_position(probe);
        self.reached[file][index] += 1;
        if self.is_served {
            return;
        }
        if !self.watches_checkpoints && !position.is_nested && !self.plan.run.checkpoints.is_empty() {
            self.watches_checkpoints = true;
            moments::observe(reach);
        }
        let line_probes::Turn { thread, waits, node, .. } = position.turn;
        let copy = if position.is_nested { self.copies } else { 0 };
        let turn = Turn { copy, thread, waits, node: node.map(|node| node.0) };
        self.search(position, turn);
        if self.plan.turns.is_empty() && matches!(self.plan.search, Search::Hit(_) | Search::Nothing) {
            return; // Finding a turn needs no values.
        }

        let has_variables = self.threads.contains(&(copy, thread));
        let is_in_plan = has_variables && self.plan.turns.contains(&turn);
        let line = self.follow_line(turn, probe, signal);
        let visit = Visit {
            point: Point { turn, order: self.hits, probe, position: 0, at: position.at },
            life: Life { copy, node: turn.node, incarnation: position.incarnation },
            is_kept: is_in_plan || line.is_some(),
            has_variables,
        };
        if !visit.is_kept && copy == 0 && has_variables {
            self.observer.last_reads.forget(thread); // Its reads in this turn are not observed.
        }
        let meaning = &self.plan.probes[file][index];
        let mut hit = Hit { probe, order: self.hits, at: position.at, event: position.event, ..Hit::default() };
        match signal {
            Signal::Changing(_, values) => return self.observer.begin_change(visit, meaning, values),
            Signal::Reached(..) if matches!(meaning, Meaning::Enters) => self.observer.enter(visit),
            Signal::Reached(_, holds, values) => {
                hit.holds = holds;
                hit.values = values.map(|values| self.observer.observe(visit, meaning, values)).unwrap_or_default();
            }
            _ => {
                hit.is_return = true;
                self.observer.leave(visit);
            }
        }
        if let Some(line) = line {
            self.executions.add(line, turn, hit);
        } else if is_in_plan {
            hit.own_time = line_probes::own_time();
            self.traces.entry(turn).or_insert_with(|| new_trace(turn)).hits.push(hit, HITS_KEPT);
        }
    }

    /// Returns true if `turn` can have no further hits. It is called outside any nested simulation.
    fn is_over(&self, turn: Turn) -> bool {
        if turn.copy == 0 { line_probes::is_over(turn.thread, turn.waits) } else { turn.copy <= self.copies }
    }

    /// Returns true if the plan's search can find nothing after `event`.
    fn has_searched(&self, event: u64) -> bool {
        match self.plan.search {
            Search::Nothing => true,
            Search::Hit(order) => order <= self.hits,
            Search::Copy(copy) => copy.event <= event,
            Search::Line(_) | Search::Field(_) | Search::Latest(..) => false,
        }
    }

    /// Notes `turn` if the plan looks for it.
    fn search(&mut self, position: &Position, turn: Turn) {
        let run = &self.plan.run;
        let is_hanging = run.hangs && turn.copy == 0 && position.operations >= run.identity.operations;
        self.hang_hits += u64::from(is_hanging);
        let is_found = match self.plan.search {
            Search::Nothing => is_hanging,
            Search::Hit(order) => order == self.hits,
            Search::Copy(DiskCopy { event, server, .. }) => {
                turn.copy != 0 && turn.node == Some(server) && self.copy_event < event
            }
            Search::Latest(kept, end) if turn.copy == 0 => {
                if position.at <= end || self.latest.last.len() < kept {
                    return self.latest.push_last(turn, kept);
                }
                // Only the counts need the rest of the run.
                (self.after_latest, self.is_served) = (Some(position.at), true);
                false
            }
            Search::Line(_) | Search::Field(_) | Search::Latest(..) => false,
        };
        if is_found && self.found.last() != Some(&turn) {
            self.found.retain(|other| other.copy == turn.copy);
            if self.found.len() == COPY_TURNS_MAX {
                self.found.pop();
            }
            self.found.push(turn);
        }
    }

    /// Returns the line that the plan looks for, if `signal` is a part of one of its executions.
    fn follow_line(&mut self, turn: Turn, probe: u64, signal: Signal<'_>) -> Option<&'static LinePlan> {
        let Search::Line(line) = &self.plan.search else { return None };
        let is_own = line.probes.contains(&probe);
        if turn.copy != 0 {
            self.executions.ran_in_copy |= is_own && line.node.is_none();
            return None;
        }
        if line.node.is_some_and(|node| turn.node != Some(node)) {
            return None;
        }
        let is_return = matches!(signal, Signal::Returned(_));
        match probe == line.callable {
            true if is_return => self.executions.leave(turn.thread),
            true => self.executions.enter(turn.thread),
            false => {}
        }
        (is_own && !is_return).then_some(line)
    }

    fn into_recording(self, ending: Ending) -> Recording {
        Recording {
            ending,
            missed_changes: self.observer.missed_changes(),
            reached: self.reached,
            is_disturbed: self.observer.formatter.is_disturbing,
            traces: self.traces.into_values().collect(),
            found: self.found,
            executions: self.executions.traces,
            ran_in_copy: self.executions.ran_in_copy,
            fields: self.observer.field_log.types,
            latest: self.latest,
            after_latest: self.after_latest,
        }
    }
}

/// Describes the running thread, whose turn this is.
pub(crate) fn new_trace(turn: Turn) -> Trace {
    Trace { turn, actor: actor(), hits: Ends::default() }
}

pub(crate) fn actor() -> Actor {
    let node = Node::current().map(|node| node.name().to_string());
    Actor { node, thread: labsim::thread::current().name().to_owned() }
}
