//! Records what happens in a run, without affecting the run.
//!
//! Every run has a hash. `Config::trace` adds a list of thread switches, and `Config::record` adds a list of events
//! called the *record*. This file maintains the hash, `switches.rs` builds the trace, and the other submodules produce
//! the events.

use std::cell::{Cell, RefCell};

use self::printed_lines::LineSource;
use self::section_probe::Probe;
use self::switches::Tracer;
use self::value_flow::ValueFlow;
use super::core::Core;

pub(super) mod event_causes;
mod failure_event;
pub mod line_probes;
pub mod moments;
pub(super) mod printed_lines;
pub mod section_probe;
mod switches;
pub mod value_flow;

/// A run's hash, trace and recording hooks. The events themselves are stored in the `World`.
#[derive(Default)]
pub(super) struct Recording {
    hash: Cell<u64>,
    pub(super) tracer: Tracer,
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
}

impl Core {
    /// Mixes `value` into the hash of the run's history, which shows whether two runs of a seed were the same.
    #[inline]
    pub(crate) fn mix(&self, value: u64) {
        let mixed = (self.recording.hash() ^ value).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        self.recording.hash.set(mixed ^ (mixed >> 29));
    }
}
