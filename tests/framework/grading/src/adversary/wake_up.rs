//! Lets the director sleep until the injector has something to report, such as a new leader or a repair to schedule.
//!
//! Polling every millisecond would account for most of a run's thread switches. The director still wakes only after a
//! whole number of milliseconds, as if it were polling, so that its reaction time varies.

use labsim::stall::{self, Stall};
use labsim::time::Duration;
use parking_lot::Mutex;

/// The director's polling interval, and the granularity of its wake-ups.
pub(super) const TICK: Duration = Duration::from_millis(1);

/// Counts the injector's announcements, and wakes the directors that are sleeping until the next one.
#[derive(Default)]
pub(super) struct WakeUp(Mutex<State>);

#[derive(Default)]
struct State {
    news_count: u64,
    /// The sleeps in progress, each with its start time.
    sleeps: Vec<(Stall, Duration)>,
}

impl WakeUp {
    pub(super) fn news_count(&self) -> u64 {
        self.0.lock().news_count
    }

    /// Wakes each sleeping director at its next tick. This performs no simulator operation.
    pub(super) fn announce(&self) {
        let state = &mut *self.0.lock();
        state.news_count += 1;
        for (sleep, begun) in state.sleeps.drain(..) {
            let into_tick = (labsim::elapsed() - begun).as_nanos() % TICK.as_nanos();
            sleep.end_within(TICK - Duration::from_nanos(into_tick as u64));
        }
    }

    /// Sleeps until the next announcement, for at most `limit`. If `seen_count` is stale, sleeps for at most one tick.
    pub(super) fn sleep(&self, limit: Duration, seen_count: u64) {
        if self.news_count() != seen_count || !labsim::is_simulated() {
            return labsim::thread::sleep(limit.min(TICK));
        }
        let mut own = None;
        stall::current_thread(limit, |sleep| {
            own = Some(sleep);
            self.0.lock().sleeps.push((sleep, labsim::elapsed()));
        });
        self.0.lock().sleeps.retain(|(sleep, _)| Some(*sleep) != own);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labsim::{Config, simulate, thread};

    use super::*;

    #[test]
    fn news_ends_a_sleep_at_the_next_tick_even_if_it_came_before() {
        let outcome = simulate(Config::seed(1), || {
            let wake_up = Arc::new(WakeUp::default());
            let tenths_asleep = |seen_count| {
                let begun = labsim::elapsed();
                wake_up.sleep(50 * TICK, seen_count);
                (labsim::elapsed() - begun).as_micros() / 100
            };
            let announcer = Arc::clone(&wake_up);
            thread::spawn("announcer", move || {
                thread::sleep(Duration::from_micros(7300));
                announcer.announce();
            });
            [tenths_asleep(0), tenths_asleep(0), tenths_asleep(1)]
        });
        assert_eq!(outcome.result.unwrap(), [80, 10, 500]);
    }
}
