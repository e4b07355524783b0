//! Builds the [`Trace`] of a run, if `Config::trace` asks for it.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};

use crate::base::decision::{Decision, Kind};
use crate::base::ids::CallSite;
use crate::base::trace::{ExplainedSwitch, Stop, ThreadAt, Trace, TraceStep, TracedDecision, TurnEnd};
use crate::sim::core::Core;
use crate::sim::slot::{Slot, Status, WaitKind};
use crate::sim::thread_table::ThreadTable;

/// A trace in progress.
#[derive(Default)]
pub(in crate::sim) struct Tracer {
    trace: RefCell<Trace>,
    /// The slot of the thread whose turn began last.
    slot: Cell<u32>,
    /// How that thread was preempted, and by which line of the scheduler.
    preemption: Cell<Option<(Stop, CallSite)>>,
    explains_next: Cell<bool>,
}

impl Tracer {
    pub(in crate::sim) fn take(&self) -> Trace {
        self.trace.take()
    }
}

impl Core {
    /// Ends the previous turn in the trace, and appends a switch to the thread in `slot`.
    #[cold]
    pub(in crate::sim) fn trace_switch(&self, slot: u32, picked_at: CallSite) {
        let Tracer { trace, slot: last_slot, preemption, explains_next } = &self.recording.tracer;
        let (table, mut trace) = (self.threads.borrow(), trace.borrow_mut());
        let (stop, preempted_at) = preemption.take().unzip();
        let last = &table.slots[last_slot.replace(slot) as usize];
        if let Some(turn) = trace.steps.last_mut() {
            let has_ended = last.serial != turn.thread || last.status == Status::Free;
            let stop = stop.unwrap_or_else(|| last.stop());
            turn.end = Some(if has_ended { TurnEnd::Ends } else { TurnEnd::Stops(stop, last.place) });
        }

        let ThreadAt { thread, name, node, place } = table.thread_at(slot);
        if trace.threads.len() < thread as usize {
            trace.threads.resize(thread as usize, Cow::Borrowed("never ran"));
        }
        trace.threads[thread as usize - 1] = name;
        let (hash, nanos, events) = (self.recording.hash(), self.now(), self.world.record.lock().emitted());
        trace.steps.push(TraceStep { hash, nanos, thread, node, place, events, end: None });

        let number = trace.steps.len() as u64;
        if explains_next.take() || self.config.explained_switch == Some(number) {
            let (ready, blocked) = (table.ranked_from(slot), table.blocked_by_locks());
            trace.explained.push(ExplainedSwitch { number, ready, blocked, preempted_at, picked_at });
        }
    }

    /// Notes in the trace and the record that the scheduler's line `decided_at` preempts the running thread at `place`.
    #[inline]
    pub(in crate::sim) fn note_preemption(&self, stop: Stop, decided_at: CallSite, place: CallSite) {
        if self.config.trace {
            self.recording.tracer.preemption.set(Some((stop, decided_at)));
        }
        if self.config.record {
            self.record_preemption(stop == Stop::TimeSlice, place);
        }
    }

    /// Adds a decision of the running thread to the trace. `is_named` is true if the run keeps it individually.
    pub(in crate::sim) fn trace_decision(&self, decision: Decision, is_named: bool) {
        let Tracer { trace, explains_next, .. } = &self.recording.tracer;
        if is_named && decision.name.kind() == Kind::Preemption {
            explains_next.set(true);
        }
        let mut trace = trace.borrow_mut();
        let (switch, events) = (trace.steps.len() as u64, self.world.record.lock().emitted());
        trace.decisions.push(TracedDecision { decision, switch, events });
    }
}

impl Slot {
    /// Returns why the thread has stopped, if it was not preempted. A wakeup does not change the answer.
    fn stop(&self) -> Stop {
        match self.why {
            WaitKind::Ready if self.status == Status::Paused => Stop::Paused,
            WaitKind::Ready => Stop::Yields,
            WaitKind::Lock(..) | WaitKind::BehindWriter(..) => Stop::Lock,
            WaitKind::Condvar | WaitKind::Condition => Stop::Condvar,
            WaitKind::Receive | WaitKind::Select => Stop::Receive,
            WaitKind::Send | WaitKind::HandOver => Stop::Send,
            WaitKind::Once(_) | WaitKind::Barrier | WaitKind::Park | WaitKind::Join(_) => Stop::Thread,
            WaitKind::Sleep => Stop::Sleep,
            WaitKind::World => Stop::World,
            WaitKind::Failed => Stop::Failed,
        }
    }
}

impl ThreadTable {
    fn thread_at(&self, slot: u32) -> ThreadAt {
        let Slot { serial, name, incarnation, place, .. } = &self.slots[slot as usize];
        ThreadAt { thread: *serial, name: name.clone(), node: incarnation.map(|it| it.node), place }
    }

    /// Lists the thread in `picked`, which has just left the ready queue, and then the threads that are still in it.
    fn ranked_from(&self, picked: u32) -> Vec<(u64, ThreadAt)> {
        let mut ready = Vec::new();
        if self.slots[picked as usize].status == Status::Ready {
            ready.push((self.ready.strategy.running_rank(), self.thread_at(picked)));
            ready.extend(self.ready.in_order().map(|(rank, slot)| (rank, self.thread_at(slot))));
        }
        ready
    }

    fn blocked_by_locks(&self) -> Vec<(ThreadAt, Vec<ThreadAt>)> {
        let mut blocked = Vec::new();
        for slot in self.oldest_first(|thread| thread.status == Status::Waiting) {
            if let WaitKind::Lock(lock, _) | WaitKind::BehindWriter(lock, _) = self.slots[slot as usize].why {
                let holder = |(holder, place)| ThreadAt { place, ..self.thread_at(holder) };
                blocked.push((self.thread_at(slot), self.holders(lock).into_iter().map(holder).collect()));
            }
        }
        blocked
    }
}
