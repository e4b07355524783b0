//! Detects busy loops, in which threads keep running without making progress.
//!
//! A polling loop keeps the simulation from ever becoming idle, but so do clients that make back-to-back calls over a
//! network with no delay. The difference is that the clients execute hundreds of source lines, whereas a loop executes
//! only a few. After many operations without an idle moment, the scheduler therefore samples the threads' source
//! locations. If a handful of lines account for nearly all the samples, it reports a busy loop.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::Write;

use crate::base::failure::{FailureKind, LOOP_ADVICE};
use crate::base::ids::CallSite;
use crate::base::shared_sort;
use crate::sim::core::Core;

/// How many samples of the threads' source lines are taken to decide whether the run is in a busy loop.
const SAMPLES: u32 = 4000;
/// A run is in a busy loop if this many source lines account for at least `LOOP_PERCENT_MIN` percent of the samples.
const LOOP_LINES_MAX: usize = 8;
/// The percentage of the samples that must fall on the `LOOP_LINES_MAX` most frequent source lines in a busy loop.
const LOOP_PERCENT_MIN: u32 = 95;

/// How often each thread was seen at each source line. Maps (thread serial number, slot, file, line) to (count, call
/// site).
type Samples = BTreeMap<(u32, u32, &'static str, u32), (u32, CallSite)>;

/// The samples taken since the simulation was last idle.
#[derive(Default)]
pub(super) struct BusyLoopDetector {
    /// The run's operation count when the detector was last reset.
    busy_since: Cell<u64>,
    sample_count: Cell<u32>,
    samples: RefCell<Samples>,
}

impl BusyLoopDetector {
    /// Discards the samples and starts counting from `operations`, the run's current operation count.
    #[inline]
    pub(super) fn reset(&self, operations: u64) {
        self.busy_since.set(operations);
        if self.sample_count.get() > 0 {
            self.sample_count.set(0);
            self.samples.borrow_mut().clear();
        }
    }

    /// Adds one sample. Once there are enough samples, removes and returns all of them.
    fn add_sample(&self, serial: u32, slot: u32, place: CallSite) -> Option<Samples> {
        let key = (serial, slot, place.file(), place.line());
        self.samples.borrow_mut().entry(key).or_insert((0, place)).0 += 1;
        self.sample_count.set(self.sample_count.get() + 1);
        (self.sample_count.get() >= SAMPLES).then(|| self.samples.take())
    }
}

impl Core {
    /// Tells the busy-loop detection that a thread has received a message or a notification. If
    /// `Rules::messages_are_work` is on, that counts as progress, and the detection starts over.
    #[inline]
    pub(crate) fn did_work(&self) {
        if self.config.rules.messages_are_work {
            self.detectors.busy_loops.reset(self.clock.operations());
        }
    }

    /// Returns true if the simulation has not been idle for more than `Config::busy_limit` operations, in which case
    /// the scheduler should start sampling.
    #[inline]
    pub(super) fn seems_busy(&self) -> bool {
        self.clock.operations() - self.detectors.busy_loops.busy_since.get() > self.config.busy_limit
    }

    /// Samples the source location of the thread in `slot`. If `place` is `None`, uses the location where the thread
    /// last stopped. If the samples now show a busy loop, fails the run and returns true.
    #[cold]
    pub(super) fn sample_busy(&self, slot: u32, place: Option<CallSite>) -> bool {
        let (serial, last_place) = {
            let table = self.threads.borrow();
            let thread = &table.slots[slot as usize];
            (thread.serial, thread.place)
        };
        let place = place.unwrap_or(last_place);
        let detector = &self.detectors.busy_loops;
        let Some(samples) = detector.add_sample(serial, slot, place) else { return false };

        // There are enough samples to decide. If this is not a busy loop, detection starts over.
        let operations = self.clock.operations() - detector.busy_since.get();
        self.detectors.busy_loops.reset(self.clock.operations());
        if !is_concentrated(&samples) {
            return false;
        }
        self.report_busy(&samples, operations);
        true
    }

    fn report_busy(&self, seen: &Samples, operations: u64) {
        let mut lines: Vec<_> = seen.iter().collect();
        shared_sort::by_key(&mut lines, |(thread, (count, _))| (std::cmp::Reverse(*count), **thread));
        // Prefer a line in the program's own code. A sample can point into std, which may drive a channel's iterator.
        let own = lines.iter().find(|((.., file, _), _)| !file.starts_with("/rustc/"));
        let ((_, slot, ..), (_, place)) = own.or(lines.first()).expect("there were samples");
        let mut message =
            format!("busy loop: {operations} operations in a row with at least one thread always running");
        for ((_, slot, ..), (count, place)) in lines.iter().take(LOOP_LINES_MAX) {
            let share = count * 100 / SAMPLES;
            let _ = write!(message, "\n  {share:2} % of the operations: {} at {place}", self.full_name(*slot));
        }
        let _ = write!(message, "\n  {LOOP_ADVICE}");
        self.world.remark("if the program really needs this much work, raise Config::busy_limit".to_owned());

        // Attribute the failure to the looping thread.
        let running = self.running.slot();
        self.running.set_slot(*slot);
        self.fail(FailureKind::BusyLoop, message, Some(place));
        self.running.set_slot(running);
    }
}

/// Returns true if a few source lines account for nearly all of the samples.
fn is_concentrated(samples: &Samples) -> bool {
    let mut by_line = BTreeMap::new();
    for ((.., file, line), (count, _)) in samples {
        *by_line.entry((*file, *line)).or_insert(0) += count;
    }
    let mut counts: Vec<u32> = by_line.into_values().collect();
    shared_sort::by_key(&mut counts, |count| std::cmp::Reverse(*count));
    let on_top_lines: u32 = counts.iter().take(LOOP_LINES_MAX).sum();
    on_top_lines * 100 >= SAMPLES * LOOP_PERCENT_MIN
}
