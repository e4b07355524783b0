//! Lets the director sleep until the injector has something to report, such as a new leader or a repair to schedule.
//!
//! Polling every millisecond would account for most of a run's thread switches. The director still wakes only after a
//! whole number of milliseconds, as if it were polling, so that its reaction time varies.

use labsim::stall::{self, Stall};
use labsim::time::Duration;
use parking_lot::Mutex;

/// The time between two looks of a director that polls. This is short compared with a message's delay.
pub(super) const TICK: Duration = Duration::from_millis(1);

/// The news of an injector, and the directors that sleep until there is more.
#[derive(Default)]
pub(super) struct WakeUp(Mutex<State>);

#[derive(Default)]
struct State {
    news_count: u64,
    /// Each sleep that is under way, and when it began.
    sleeps: Vec<(Stall, Duration)>,
}

impl WakeUp {
    /// Returns how often [`announce`](Self::announce) was called.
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

    /// Sleeps for at most `limit`. If there has been news since `seen_count` was read, it sleeps for one tick at most.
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
