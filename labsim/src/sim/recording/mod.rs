//! Records what happens in a run, without affecting the run.
//!
//! Every run has a hash. `Config::trace` adds a list of thread switches, and `Config::record` adds a list of events
//! called the *record*. This file maintains the hash and the trace, and the submodules produce the events.

use std::borrow::Cow;
use std::cell::{Cell, RefCell};

use self::printed_lines::LineSource;
use self::section_probe::Probe;
use self::value_flow::ValueFlow;
use super::core::Core;
use super::slot::Slot;
use crate::base::outcome::{Trace, TraceStep};

pub(super) mod event_causes;
mod failure_event;
pub mod line_probes;
pub mod moments;
pub(super) mod printed_lines;
pub mod section_probe;
pub mod value_flow;

/// A run's hash, trace and recording hooks. The events themselves are stored in the `World`.
#[derive(Default)]
pub(super) struct Recording {
    hash: Cell<u64>,
    trace: RefCell<Trace>,
    moment_observer: Cell<Option<moments::Observer>>,
    value_flow: RefCell<Option<ValueFlow>>,
    probe: Probe,
    /// Supplies the lines that the program prints, if they are being recorded.
    line_source: RefCell<Option<LineSource>>,
}

impl Recording {
    pub(super) fn new(seed: u64) -> Self {
        Self { hash: Cell::new(seed), ..Self::default() }
    }

    #[inline]
    pub(super) fn hash(&self) -> u64 {
        self.hash.get()
    }

    pub(super) fn take_trace(&self) -> Trace {
        self.trace.take()
    }
}

impl Core {
    /// Mixes `value` into the hash of the run's history, which shows whether two runs of a seed were the same.
    #[inline]
    pub(crate) fn mix(&self, value: u64) {
        let mixed = (self.recording.hash() ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.recording.hash.set(mixed ^ (mixed >> 29));
    }

    /// Appends a switch to the thread in `slot` to the trace.
    #[cold]
    pub(super) fn trace_switch(&self, slot: u32) {
        let table = self.threads.borrow();
        let Slot { serial: thread, name, place, .. } = &table.slots[slot as usize];
        let mut trace = self.recording.trace.borrow_mut();
        let number = *thread as usize;
        if trace.threads.len() < number {
            trace.threads.resize(number, Cow::Borrowed("never ran"));
        }
        trace.threads[number - 1] = name.clone();
        trace.steps.push(TraceStep { hash: self.recording.hash(), nanos: self.now(), thread: *thread, place });
    }
}
