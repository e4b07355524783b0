//! Runs whose steps are too slow: the limit on CPU time.
//!
//! A run that computes for a while before each step, or waits for the machine, is no loop and no stall,
//! and yet makes too little progress. So the total time that a run may compute or sleep is limited. When
//! that is nearly used up, the watchdog samples where its OS thread is, and the most frequent place is
//! reported. The run goes on meanwhile: it notices nothing, and its hash does not change.
//!
//! The run fails itself at its next step; if it takes none, it is given up in `verdict.rs`.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::pulse::{Order, Pulse};
use super::usage::is_traced;
use crate::base::clock::{Seconds, nanos};
use crate::base::failure::{Failure, FailureKind};
use crate::base::load::Usage;
use crate::base::stack::Stack;
use crate::sim::trap::Catch;

/// The run is sampled in the last part of its time, which is one in this many.
const LAST_PART: u32 = 4;

/// About how many samples are taken.
const SAMPLES: u32 = 20;

/// How long a run may take to obey.
const OBEY_WITHIN: Duration = Duration::from_secs(1);

/// What a run has used of its CPU time, and the samples of where it was.
#[derive(Default)]
pub(super) struct Spending {
    limit: Duration,
    /// Where CPU time is not known, time on the machine's clock.
    used: Duration,
    /// The part of `used` in which it was asleep: no simulation has a reason to sleep.
    asleep: Duration,
    /// The value of `used` at which the next sample is taken.
    next_ask: Duration,
    samples: Vec<Catch>,
    /// Time that it has used or slept since it was ordered to fail.
    disobedient_for: Option<Duration>,
}

/// The failure of a run that is too slow, by how far it has got in virtual time: that is known at
/// the end.
pub(super) type TooSlow = Box<dyn FnOnce(Duration) -> Failure + Send>;

impl Spending {
    pub(super) fn within(limit: Duration) -> Self {
        Self { limit, next_ask: limit - limit / LAST_PART, ..Self::default() }
    }

    /// True if the run spends its time asleep rather than on the processor.
    fn sleeps(&self) -> bool {
        2 * self.asleep > self.used
    }
}

impl Pulse {
    /// Counts what the run has used. Near the limit, samples it; at the limit, orders it to fail.
    /// If it does not obey it must be given up: then this returns the failure.
    pub(super) fn spend(&self, usage: Option<&Usage>, passed: Duration, answer: Option<Catch>) -> Option<Failure> {
        let mut spending = self.spending.lock();
        if let Some(usage) = usage.filter(|_| !self.waits_for_another.load(Ordering::Relaxed)) {
            spending.asleep += usage.slept(passed);
        }
        let cpu = usage.map_or(Duration::ZERO, |usage| usage.cpu) + self.others_cpu();
        let used = if usage.is_some() { cpu + spending.asleep } else { spending.used + passed };
        let delta = used.saturating_sub(spending.used);
        spending.used = used;
        spending.samples.extend(answer);
        if used < spending.next_ask || is_traced() {
            return None;
        }
        if used < spending.limit {
            spending.next_ask = spending.limit.min(used + spending.limit / (LAST_PART * SAMPLES));
            drop(spending);
            self.ask();
            return None;
        }

        if spending.sleeps()
            && spending.samples.iter().filter(|catch| prints(catch)).count() > spending.samples.len() / 2
        {
            // The reader of its output takes time: a pager, for one.
            *spending = Spending { used: cpu, ..Spending::within(spending.limit.saturating_add(cpu)) };
            return None;
        }
        let Some(waited) = &mut spending.disobedient_for else {
            spending.disobedient_for = Some(Duration::ZERO);
            let too_slow = self.too_slow(&spending, usage.is_some());
            drop(spending);
            self.order(Order::TooSlow(too_slow));
            return None;
        };
        *waited += delta;
        let is_late = *waited >= OBEY_WITHIN;
        // It has obeyed, but its destructors take as long again.
        let is_too_late = used >= spending.limit.saturating_mul(2).saturating_add(OBEY_WITHIN);
        if !is_late || self.take_order().is_none() && !is_too_late {
            return None;
        }
        let at = Duration::from_nanos(self.nanos.load(Ordering::Relaxed));
        Some(self.too_slow(&spending, usage.is_some())(at))
    }

    fn too_slow(&self, spending: &Spending, is_cpu_time: bool) -> TooSlow {
        let stacks: Vec<_> = spending.samples.iter().map(|catch| Stack::from_addresses(&catch.addresses)).collect();
        let pairs = || spending.samples.iter().zip(&stacks);
        let count = |of: (&Catch, &Stack)| {
            let place = (&of.0.thread, of.0.node, of.1.place());
            pairs().filter(|(catch, stack)| (&catch.thread, catch.node, stack.place()) == place).count()
        };
        // Of several that are equally frequent, the first one.
        let most = pairs().map(|pair| (count(pair), pair)).rev().max_by_key(|(count, _)| *count);
        let most_sampled = most.map_or(String::new(), |(count, (catch, stack))| {
            let at = stack.place().map_or(String::new(), |place| format!(" at {place}"));
            format!("{count} of {} samples show thread `{}`{at}: ", stacks.len(), catch.thread)
        });
        let of = if is_cpu_time && !spending.sleeps() { "CPU time" } else { "the machine's time" };
        let asleep = if spending.sleeps() { ", most of it asleep," } else { "" };
        let used = format!("{:.1} s of {of}{asleep}", spending.used.as_secs_f32());
        let why = if spending.sleeps() {
            "it waits for the machine again and again; a simulation does no blocking I/O"
        } else {
            "its steps are too slow"
        };
        let (catch, stack) = most.map_or((None, None), |(_, (catch, stack))| (Some(catch), Some(stack)));
        let failure = self.failure(FailureKind::CpuLimit, String::new(), catch, stack);
        Box::new(move |at| {
            let got_to = Seconds(nanos(at.as_nanos()));
            let message = format!("the run has used {used} and has got to {got_to}; {most_sampled}{why}");
            Failure { message, at, ..failure }
        })
    }
}

fn prints(catch: &Catch) -> bool {
    Stack::from_addresses(&catch.addresses).is_in_printing()
}
