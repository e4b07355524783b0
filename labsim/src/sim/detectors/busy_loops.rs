//! Detects busy loops, in which threads keep running without making progress.
//!
//! A loop that polls keeps the world from ever being idle. But clients that call one after the other
//! over a network without delay do so as well. Those pass hundreds of source lines, and a loop passes a
//! few. So after many steps without an idle moment the scheduler samples where threads are. If a handful
//! of lines account for nearly all samples, it is a loop.

use std::collections::BTreeMap;
use std::fmt::Write;

use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::base::shared_sort;
use crate::sim::core::{Core, Samples};

/// How many samples of the threads' source lines are taken to decide whether the run is in a busy loop.
const SAMPLES: u32 = 4000;
/// A run counts as a busy loop if it spends nearly all its steps on at most this many source lines. "Nearly all" is
/// `SHARE` percent of the samples that the scheduler takes.
const PLACES: usize = 8;
/// The percentage of the samples that must fall on the `PLACES` most frequent source lines in a busy loop.
const SHARE: u32 = 95;

impl Core {
    /// Restarts the busy-loop detection, because all threads were idle for a moment.
    #[inline]
    pub(in crate::sim) fn was_idle(&self) {
        self.busy_from.set(self.steps.get());
        if self.busy_samples.replace(0) > 0 {
            self.busy.borrow_mut().clear();
        }
    }

    /// Tells the busy-loop detection that a thread has received a message or a notification. If
    /// `Rules::messages_are_work` is on, that counts as progress, and the detection starts over.
    #[inline]
    pub(crate) fn did_work(&self) {
        if self.config.rules.messages_are_work {
            self.was_idle();
        }
    }

    /// True if threads have run for more than `Config::busy_limit` steps without a moment in which all were idle. The
    /// scheduler then starts to sample their source lines, to look for a busy loop.
    #[inline]
    pub(in crate::sim) fn seems_busy(&self) -> bool {
        self.steps.get() - self.busy_from.get() > self.config.busy_limit
    }

    /// Takes one sample for the busy-loop detection: notes the source line of the thread with the index `slot`. The
    /// line is `place`, or else where the thread last stopped. Returns true if the samples now show a busy loop, in
    /// which case it has failed the run.
    #[cold]
    pub(in crate::sim) fn sample_busy(&self, slot: u32, place: Option<CallSite>) -> bool {
        let (serial, last_place) = {
            let schedule = self.schedule.borrow();
            let thread = &schedule.slots[slot as usize];
            (thread.serial, thread.place)
        };
        let place = place.unwrap_or(last_place);
        let line = (serial, slot, place.file(), place.line());
        self.busy.borrow_mut().entry(line).or_insert((0, place)).0 += 1;
        self.busy_samples.set(self.busy_samples.get() + 1);
        if self.busy_samples.get() < SAMPLES {
            return false;
        }
        let seen = self.busy.take();
        let mut by_line = BTreeMap::new();
        for ((.., file, line), (count, _)) in &seen {
            *by_line.entry((*file, *line)).or_insert(0) += count;
        }
        let mut counts: Vec<u32> = by_line.into_values().collect();
        shared_sort::by_key(&mut counts, |count| std::cmp::Reverse(*count));
        let in_few: u32 = counts.iter().take(PLACES).sum();
        let steps = self.steps.get() - self.busy_from.get();
        self.was_idle();
        if in_few * 100 < SAMPLES * SHARE {
            return false; // Busy, but in many places.
        }
        self.report_busy(&seen, steps);
        true
    }

    fn report_busy(&self, seen: &Samples, steps: u64) {
        let mut lines: Vec<_> = seen.iter().collect();
        shared_sort::by_key(&mut lines, |(thread, (count, _))| (std::cmp::Reverse(*count), **thread));
        // An iterator over a channel may be called by std.
        let own = lines.iter().find(|((.., file, _), _)| !file.starts_with("/rustc/"));
        let ((_, slot, ..), (_, place)) = own.or(lines.first()).expect("there were samples");
        let mut message = format!("busy loop: {steps} steps in a row with at least one thread always running");
        for ((_, slot, ..), (count, place)) in lines.iter().take(PLACES) {
            let share = count * 100 / SAMPLES;
            let _ = write!(message, "\n  {share:2} % of the steps: {} at {place}", self.full_name(*slot));
        }
        message += "\n  wait with a Condvar, a channel or a sleep";
        self.world.remark("if the program really needs this much work, raise Config::busy_limit".to_owned());
        let running = self.current.replace(*slot);
        self.fail(FailureKind::BusyLoop, message, Some(place));
        self.current.set(running);
    }
}
