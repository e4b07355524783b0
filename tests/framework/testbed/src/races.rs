//! Exposes race conditions in a server by making its handlers overlap and by stalling threads between critical
//! sections.

use std::collections::BTreeMap;
use std::time::Duration;

use course_config::layout;
use labrpc::CallPhase;
use labsim::decision::Kind;

use crate::Testbed;
use crate::decision_ids::LANES;

/// The probability that a thread stalls after the first execution of a given critical section.
const FIRST_VISIT_CHANCE: f64 = 0.5;

impl Testbed {
    /// Delays each request from now on until the next multiple of `interval`, so that several handlers start together.
    ///
    /// Handlers take microseconds, so they otherwise almost never overlap. Shrinking does not remove this delay.
    pub fn gather_requests(&self, interval: Duration) {
        let interval_us = interval.as_micros().max(1) as u64;
        self.network().observe(move |message| {
            if message.phase == CallPhase::RequestArrives {
                let now = labsim::elapsed();
                let next = Duration::from_micros((now.as_micros() as u64 + 1).next_multiple_of(interval_us));
                labsim::record::quietly(|| labsim::thread::sleep(next - now));
            }
        });
    }

    /// From now on, stalls random threads of the program for up to `longest` after they release their last lock.
    ///
    /// The probability decreases each time a critical section runs, so that a loop does not receive most of the stalls.
    /// Shrinking may remove each stall. For a Raft group, use the stalls of a scenario file instead, because the
    /// timing checks allow for those.
    pub fn stall_after_unlocks(&self, longest: Duration) {
        let testbed = self.weak();
        let mut draws = self.stream();
        let mut visits = BTreeMap::<_, f64>::new();
        labsim::stall::at_unlocks(move |unlock| {
            if layout::is_given(unlock.section.file()) {
                return None;
            }
            let visits = visits.entry(unlock.section).or_default();
            *visits += 1.0;
            let duration =
                draws.chance(FIRST_VISIT_CHANCE / visits.sqrt()).then(|| draws.between(Duration::ZERO..longest))?;
            let text = || format!("the thread `{}` stalls after {}", unlock.thread, unlock.section);
            testbed.get()?.keeps(Kind::Fault, LANES - 1, text).then_some(duration)
        });
    }
}
