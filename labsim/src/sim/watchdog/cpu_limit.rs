//! Enforces the limit on a run's CPU time, and reports where a slow run spends it.
//!
//! A run that computes or blocks for a while before each operation is neither in a busy loop nor stalled, but it still
//! makes too little progress. The total time that a run may spend computing or sleeping is therefore limited. As the
//! run approaches the limit, the watchdog samples its stack, and `cpu_profile.rs` summarizes the samples. The run
//! continues during sampling, and its hash does not change.
//!
//! At the limit, the watchdog asks the run to fail at its next operation. If the run never reaches one, it is
//! abandoned.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::cpu_profile::Profile;
use super::process_status::is_traced;
use super::shared_run_state::{SharedRunState, StopRequest};
use crate::base::failure::{Failure, FailureKind};
use crate::base::load::Usage;
use crate::base::node_clock::{Seconds, nanos};
use crate::base::stack_traces::Stack;
use crate::sim::os::signal_mailbox::SignalReport;

/// Stack sampling begins when only `1 / LAST_PART` of a run's CPU time limit is left.
const LAST_PART: u32 = 4;

/// About how many stack samples are taken of a run that nears its CPU time limit.
const SAMPLES: u32 = 20;

/// The minimum number of samples to request, even if the limit has already passed. That can happen if the watchdog was
/// busy with another run.
const SAMPLES_MIN: u32 = 3;

/// How long a run has to respond to a stop request before it is abandoned.
const STOP_WITHIN: Duration = Duration::from_secs(1);

/// The end of the message for a run that spends most of its time saving. Its second line is the advice.
const SLOW_SAVES: &str = "its operations are too slow\n\
                          most of the time goes into saving: save only after a change, encode your state without \
                          cloning it, or write only the new data with `disk.append`";

/// How much of its CPU time limit a run has used, and the stack samples taken near the limit.
#[derive(Default)]
pub(super) struct CpuBudget {
    limit: Duration,
    /// The time that the run has computed or slept. It is wall-clock time on systems that report no CPU time.
    used: Duration,
    /// The part of `used` in which the run's OS thread slept, which a simulation has no reason to do.
    asleep: Duration,
    /// How much CPU time the run must have used (see `used`) before the watchdog next samples its stack, to find out
    /// where it is slow.
    next_sample_at: Duration,
    requested_samples: u32,
    samples: Vec<SignalReport>,
    /// The time that the run has computed or slept since it was asked to stop, or `None` if it has not been asked.
    since_stop_request: Option<Duration>,
}

/// A closure that builds the failure of a run that is out of CPU time. It takes the virtual time at which the run
/// ended.
pub(super) type TooSlow = Box<dyn FnOnce(Duration) -> Failure + Send>;

impl CpuBudget {
    pub(super) fn within(limit: Duration) -> Self {
        Self { limit, next_sample_at: limit - limit / LAST_PART, ..Self::default() }
    }

    /// Returns true if the run spends its time asleep rather than on the processor.
    fn sleeps(&self) -> bool {
        2 * self.asleep > self.used
    }
}

impl SharedRunState {
    /// Tracks the run's CPU time, samples its stack near the limit, and asks it to stop at the limit. Returns a failure
    /// if the run does not respond and must be abandoned.
    pub(super) fn check_cpu_limit(
        &self,
        usage: Option<&Usage>,
        passed: Duration,
        answer: Option<SignalReport>,
    ) -> Option<Failure> {
        let mut budget = self.budget.lock();
        if let Some(usage) = usage.filter(|_| !self.waits_for_another.load(Ordering::Relaxed)) {
            budget.asleep += usage.slept(passed);
        }
        let cpu = usage.map_or(Duration::ZERO, |usage| usage.cpu) + self.nested_cpu();
        let used = if usage.is_some() { cpu + budget.asleep } else { budget.used + passed };
        let delta = used.saturating_sub(budget.used);
        budget.used = used;
        budget.samples.extend(answer);

        // Near the limit, collect samples so that the report can show where the time goes.
        if used < budget.next_sample_at || is_traced() {
            return None;
        }
        if used < budget.limit || budget.requested_samples < SAMPLES_MIN {
            budget.requested_samples += 1;
            budget.next_sample_at = budget.limit.min(used + budget.limit / (LAST_PART * SAMPLES));
            drop(budget);
            self.request_sample();
            return None;
        }

        if budget.sleeps() && budget.samples.iter().filter(|report| prints(report)).count() > budget.samples.len() / 2 {
            // The run is blocked on a slow reader of its output, such as a pager, so give it a fresh budget.
            *budget = CpuBudget { used: cpu, ..CpuBudget::within(budget.limit.saturating_add(cpu)) };
            return None;
        }
        let Some(waited) = &mut budget.since_stop_request else {
            budget.since_stop_request = Some(Duration::ZERO);
            let too_slow = self.too_slow(&budget, usage.is_some());
            drop(budget);
            self.request_stop(StopRequest::TooSlow(too_slow));
            return None;
        };
        *waited += delta;
        if *waited < STOP_WITHIN {
            return None;
        }

        // Abandon the run if it ignored the request, or if it stopped but its destructors used up the limit again.
        let was_ignored = self.take_stop_request().is_some();
        let is_too_late = used >= budget.limit.saturating_mul(2).saturating_add(STOP_WITHIN);
        if !was_ignored && !is_too_late {
            return None;
        }
        let at = Duration::from_nanos(self.nanos.load(Ordering::Relaxed));
        Some(self.too_slow(&budget, usage.is_some())(at))
    }

    fn too_slow(&self, budget: &CpuBudget, is_cpu_time: bool) -> TooSlow {
        let profile = Profile::of(&budget.samples);
        let most = profile.most_frequent();
        let most_sampled = most.map_or(String::new(), |sample| format!("{}: ", profile.describe(sample)));
        let report = most.map(|sample| &sample.report);
        let failure = self.failure(FailureKind::CpuLimit, String::new(), report, most.map(|sample| &sample.stack));

        let of = if is_cpu_time && !budget.sleeps() { "CPU time" } else { "wall-clock time" };
        let asleep = if budget.sleeps() { ", most of it asleep," } else { "" };
        let used = format!("{:.1} s of {of}{asleep}", budget.used.as_secs_f32());
        let sleeps = budget.sleeps();
        let operations_before_writes = Arc::clone(&self.operations_before_writes);
        Box::new(move |at| {
            // This is decided here because whether a disk write follows the last sample is not known until the run's
            // next operation.
            let why = if sleeps {
                "it keeps blocking in system calls; simulated code must not use blocking I/O"
            } else if profile.is_mostly_saving(&operations_before_writes.lock()) {
                SLOW_SAVES
            } else {
                "its operations are too slow"
            };
            let got_to = Seconds(nanos(at.as_nanos()));
            let message = format!("the run used {used} to reach virtual time {got_to}; {most_sampled}{why}");
            Failure { message, at, ..failure }
        })
    }
}

fn prints(report: &SignalReport) -> bool {
    Stack::from_addresses(&report.addresses).is_in_printing()
}
