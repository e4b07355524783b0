//! Limits client calls to short bursts, which are timed so that faults interrupt them.
//!
//! A client that never pauses makes thousands of calls on a reliable network. Between two faults, all these calls find
//! no more bugs than the first few do, and for an implementation that saves its whole log, the cost grows quadratically
//! with the number of calls. Each client therefore makes a fixed number of calls and then pauses. All clients resume
//! together, which keeps their calls concurrent. They stop pausing shortly before a fault, so that every client has a
//! call in progress when the fault occurs.

use std::ops::Range;
use std::sync::Arc;

use labsim::rand::Stream;
use labsim::time::Duration;
use parking_lot::Mutex;

/// The time between the starts of two bursts.
const INTERVAL: Duration = Duration::from_millis(500);
/// How long before a fault a client resumes calling. It varies so that faults interrupt every stage of a call.
const LEAD_TIME: Range<Duration> = Duration::from_millis(5)..Duration::from_millis(25);

/// The schedule that a test shares with its clients.
#[derive(Clone, Debug)]
pub struct Bursts {
    calls_per_burst: u64,
    /// The time of the next fault, or of the last one if no further fault has been announced.
    fault_at: Arc<Mutex<Duration>>,
}

impl Bursts {
    /// Creates a schedule in which each client makes this many calls per burst, and at least one.
    pub fn new(calls_per_burst: u64) -> Self {
        Self { calls_per_burst: calls_per_burst.max(1), fault_at: Arc::default() }
    }

    /// Waits for `duration`, and ensures that the clients are calling when it ends. The test then injects its fault.
    pub fn run_until_fault(&self, duration: Duration) {
        *self.fault_at.lock() = labsim::elapsed() + duration;
        labsim::thread::sleep(duration);
    }

    /// Returns the pacer for the client with this number. Its first burst begins now.
    pub fn pacer(&self, client: u64) -> Pacer {
        let seed = labsim::seed().expect("a test runs in a world");
        Pacer {
            bursts: self.clone(),
            lead_times: Stream::new(seed, "bursts", client, 0),
            burst_began: labsim::elapsed(),
            calls_left: self.calls_per_burst,
        }
    }
}

/// One client's position in a schedule of [`Bursts`].
#[derive(Debug)]
pub struct Pacer {
    bursts: Bursts,
    lead_times: Stream,
    burst_began: Duration,
    calls_left: u64,
}

impl Pacer {
    /// Counts a call that the client is about to make. If the client has finished its burst, waits for the next one.
    pub fn wait_for_turn(&mut self) {
        if self.calls_left == 0 {
            let rest = self.next_burst().saturating_sub(labsim::elapsed());
            if !rest.is_zero() {
                labsim::thread::sleep(rest);
            }
            self.burst_began = labsim::elapsed();
            self.calls_left = self.bursts.calls_per_burst;
        }
        self.calls_left -= 1;
    }

    /// Returns the time at which the next burst begins. It may be in the past.
    fn next_burst(&mut self) -> Duration {
        let intervals = (self.burst_began.as_nanos() / INTERVAL.as_nanos()) as u32;
        let regular = INTERVAL * (intervals + 1);
        let fault_at = *self.bursts.fault_at.lock();
        if fault_at < labsim::elapsed() {
            return regular;
        }
        regular.min(fault_at.saturating_sub(self.lead_times.between(LEAD_TIME)))
    }
}

#[cfg(test)]
mod tests {
    use labsim::{Config, simulate, thread};

    use super::*;

    const MS: Duration = Duration::from_millis(1);

    /// Returns the start and the end of each call that a client makes until one second after a fault at `fault_at`.
    fn calls(seed: u64, call_time: Duration, fault_at: Duration) -> Vec<Range<Duration>> {
        let outcome = simulate(Config::seed(seed), move || {
            let bursts = Bursts::new(4);
            let mut pacer = bursts.pacer(0);
            thread::spawn("test", move || bursts.run_until_fault(fault_at));
            let mut calls = Vec::new();
            while labsim::elapsed() < fault_at + 1000 * MS {
                pacer.wait_for_turn();
                let begun = labsim::elapsed();
                thread::sleep(call_time);
                calls.push(begun..labsim::elapsed());
            }
            calls
        });
        outcome.result.unwrap()
    }

    #[test]
    fn a_fast_client_makes_one_burst_per_interval() {
        let calls = calls(1, MS, 2300 * MS);
        assert_eq!(calls.iter().filter(|call| call.start < 1900 * MS).count(), 4 * 4);
    }

    #[test]
    fn a_slow_client_never_rests() {
        let calls = calls(1, 200 * MS, 2300 * MS);
        assert_eq!(calls.len(), 17, "calls of 200 ms must fill all 3300 ms: {calls:?}");
        assert!(calls.windows(2).all(|pair| pair[1].start - pair[0].end < MS), "{calls:?}");
    }

    #[test]
    fn a_fault_interrupts_a_call_however_fast_the_calls_are() {
        let fault_at = 1234 * MS;
        for (seed, call_time) in (0..20).zip([MS / 2, 3 * MS, 10 * MS].into_iter().cycle()) {
            let calls = calls(seed, call_time, fault_at);
            assert!(calls.iter().any(|call| call.contains(&fault_at)), "seed {seed}: {calls:?}");
        }
    }
}
