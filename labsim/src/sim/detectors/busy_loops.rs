//! Detects busy loops, in which threads keep running without making progress.
//!
//! A polling loop keeps the simulation from ever becoming idle, but so do clients that make back-to-back calls over a
//! network with no delay. The difference is that the clients execute hundreds of source lines, whereas a loop executes
//! only a few. After many operations without an idle moment, the scheduler therefore samples the threads' source
//! locations. If a handful of lines account for nearly all the samples, it reports a busy loop.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt::Write;

use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::base::{shared_sort, stack_traces};
use crate::sim::core::Core;
use crate::sim::slot::WaitKind;

/// How many samples of the threads' source lines are taken to decide whether the run is in a busy loop.
const SAMPLES: u32 = 4000;
/// A run is in a busy loop if this many source lines account for at least `LOOP_PERCENT_MIN` percent of the samples.
const LOOP_LINES_MAX: usize = 8;
/// The percentage of the samples that must fall on the `LOOP_LINES_MAX` most frequent source lines in a busy loop.
const LOOP_PERCENT_MIN: u32 = 95;
/// The number of source lines that a report lists, beginning with those of the looping thread.
const LINES_SHOWN: usize = 4;

/// The advice in a report. It must also hold for a loop that already has a wait.
const ADVICE: &str = "check the loop's exit condition, and that the loop blocks when it has no work; a wait does not \
                      block if its deadline has passed or its channel is closed";

/// How often each thread was seen at each source line. Maps (thread serial number, slot, file, line) to (count, call
/// site).
type Samples = BTreeMap<(u32, u32, &'static str, u32), (u32, CallSite)>;

/// How one thread has waited while the samples were taken.
#[derive(Clone, Copy, Default)]
struct Waits {
    /// The number of its waits that had a timeout of zero or a past deadline.
    zero_timeouts: u32,
    /// True if a sample has found it waking from a wait for anything but a lock.
    has_blocked: bool,
}

impl Waits {
    /// Returns true if the thread has had too many timeouts of zero for a coincidence.
    fn has_zero_timeouts(self) -> bool {
        self.zero_timeouts >= 100
    }
}

/// The samples taken since the simulation was last idle.
#[derive(Default)]
pub(super) struct BusyLoopDetector {
    /// The run's operation count when the detector was last reset.
    busy_since: Cell<u64>,
    sample_count: Cell<u32>,
    samples: RefCell<Samples>,
    /// The waits of each thread since the first sample, by its serial number.
    waits: RefCell<BTreeMap<u32, Waits>>,
}

impl BusyLoopDetector {
    /// Discards the samples and starts counting from `operations`, the run's current operation count.
    #[inline]
    pub(super) fn reset(&self, operations: u64) {
        self.busy_since.set(operations);
        if self.sample_count.get() > 0 {
            self.sample_count.set(0);
            self.samples.borrow_mut().clear();
            self.waits.borrow_mut().clear();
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

    /// Counts a wait of the running thread whose timeout is zero, if samples are being taken.
    #[cold]
    pub(in crate::sim) fn count_zero_timeout(&self) {
        let detector = &self.detectors.busy_loops;
        if detector.sample_count.get() > 0 {
            detector.waits.borrow_mut().entry(self.current_serial()).or_default().zero_timeouts += 1;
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
        let (serial, last_place, why) = {
            let table = self.threads.borrow();
            let thread = &table.slots[slot as usize];
            (thread.serial, thread.place, thread.why)
        };
        let place = place.unwrap_or(last_place);
        let detector = &self.detectors.busy_loops;
        if !matches!(why, WaitKind::Ready | WaitKind::Lock(..) | WaitKind::BehindWriter(..)) {
            detector.waits.borrow_mut().entry(serial).or_default().has_blocked = true;
        }
        let Some(samples) = detector.add_sample(serial, slot, place) else { return false };

        // There are enough samples to decide. If this is not a busy loop, detection starts over.
        let operations = self.clock.operations() - detector.busy_since.get();
        let waits = detector.waits.take();
        detector.reset(self.clock.operations());
        if !is_concentrated(&samples) {
            return false;
        }
        self.report_busy(&samples, &waits, operations);
        true
    }

    fn report_busy(&self, seen: &Samples, waits: &BTreeMap<u32, Waits>, operations: u64) {
        let mut lines: Vec<_> = seen.iter().collect();
        let serial = looping_thread(seen, waits);
        shared_sort::by_key(&mut lines, |(key, (count, _))| (key.0 != serial, std::cmp::Reverse(*count), **key));
        // Prefer a line of the program's own code. A sample can also point into provided code, or into std, which may
        // drive a channel's iterator.
        let of_thread = lines.iter().filter(|((thread, ..), _)| *thread == serial);
        let marked = of_thread.min_by_key(|((.., file, _), _)| !stack_traces::is_programs_own(file));
        let &(&(_, slot, ..), &(_, place)) = marked.expect("the thread has samples");

        let mut message =
            format!("busy loop: {operations} operations in a row with at least one thread always running");
        if waits.get(&serial).is_some_and(|waits| waits.has_zero_timeouts()) {
            let thread = self.full_name(slot);
            let _ = write!(message, "\n  {thread} keeps waiting with a timeout of zero or a past deadline");
        }
        for ((_, slot, ..), (count, place)) in lines.iter().take(LINES_SHOWN) {
            let share = count * 100 / SAMPLES;
            let _ = write!(message, "\n  {share:2} % of the operations: {} at {place}", self.full_name(*slot));
        }
        let _ = write!(message, "\n  {ADVICE}");
        self.world.remark("if the program really needs this much work, raise Config::busy_limit".to_owned());

        // Attribute the failure to the looping thread.
        let running = self.running.slot();
        self.running.set_slot(slot);
        self.fail(FailureKind::BusyLoop, message, Some(place));
        self.running.set_slot(running);
    }
}

/// Returns the serial number of the thread that drives a busy loop. The threads that it keeps waking may have more
/// samples, so among those with a notable share, this prefers one whose waits do not block.
fn looping_thread(samples: &Samples, waits: &BTreeMap<u32, Waits>) -> u32 {
    let mut counts = BTreeMap::<u32, u32>::new();
    for ((serial, ..), (count, _)) in samples {
        *counts.entry(*serial).or_default() += count;
    }
    let looping = counts.into_iter().max_by_key(|(serial, count)| {
        let waits = waits.get(serial).copied().unwrap_or_default();
        let is_notable = count * 100 >= SAMPLES * (100 - LOOP_PERCENT_MIN);
        (is_notable, waits.has_zero_timeouts(), !waits.has_blocked, *count)
    });
    looping.expect("there were samples").0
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
