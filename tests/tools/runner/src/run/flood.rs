//! Stops a brief run (see `hang.rs`) in which one source line floods a server with RPCs.
//!
//! A flood has no limit of its own in most tests: it continues until the test's deadline. Its rate alone does not reveal
//! it, because correct clients also call without a pause on a network without delays. Their requests differ, however,
//! and they finish. A line therefore floods if it keeps repeating one request, or if it sends more requests than any
//! test needs.

use std::collections::BTreeMap;
use std::panic::Location;
use std::time::Duration;

use grading::check::{Code, Finding};
use grading::harness::Lab;
use grading::watch::end_run;
use parking_lot::Mutex;

/// The number of RPCs from which a failed run is worth examining for a flood.
pub(super) const COSTLY_CALLS_MIN: u64 = 10_000;

/// The span of virtual time in which calls are counted. Heartbeats also repeat, but not hundreds of times in this span.
const WINDOW: Duration = Duration::from_secs(1);
/// The number of calls in a window at which a line floods, whatever it sends.
const CALLS_MAX: u32 = 5_000;
/// One request in this many is formatted and compared, because formatting is slow.
const SAMPLE_EVERY: u32 = 32;
/// The number of consecutive samples that equal their predecessor at which a line floods.
const REPEATS_MAX: u32 = 10;

/// The calls that one line of one node has made to one server in the current window.
#[derive(Default)]
struct Stream {
    began: Duration,
    calls: u32,
    last_sample: String,
    repeats: u32,
}

impl Stream {
    /// Counts a call at the time `now`, and returns true if the stream is now a flood. `request` formats its arguments.
    fn add(&mut self, now: Duration, request: impl FnOnce() -> String) -> bool {
        if now.saturating_sub(self.began) > WINDOW {
            *self = Self { began: now, ..Self::default() };
        }
        self.calls += 1;
        if self.calls.is_multiple_of(SAMPLE_EVERY) {
            let sample = request();
            self.repeats = if sample == self.last_sample { self.repeats + 1 } else { 0 };
            self.last_sample = sample;
        }
        self.repeats >= REPEATS_MAX || self.calls >= CALLS_MAX
    }
}

/// Makes the run fail with `cut-short`, at the line of the call, as soon as there is a flood on the network of `lab`.
pub(super) fn watch(lab: &Lab) {
    let streams: Mutex<BTreeMap<(_, _, &Location<'_>), Stream>> = Mutex::default();
    lab.network().observe(move |message| {
        let Some(site) = message.site else { return };
        let key = (message.caller.id(), message.server.id(), site);
        let is_flood = streams.lock().entry(key).or_default().add(labsim::elapsed(), || format!("{:?}", message.value));
        if is_flood {
            let mut finding = Finding::quoting(Code::CutShort, "a flood of RPCs");
            finding.place = Some(site.to_string().replace('\\', "/"));
            end_run(finding);
        }
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of the first of 20,000 calls at which they are a flood.
    fn first_flooding_call(pause: Duration, request: fn(u32) -> u32) -> Option<u32> {
        let mut stream = Stream::default();
        (1..=20_000).find(|call| stream.add(pause * *call, || request(*call).to_string()))
    }

    #[test]
    fn a_repeated_request_is_a_flood_sooner_than_changing_ones() {
        let pause = Duration::from_micros(50);
        assert_eq!(first_flooding_call(pause, |_| 7), Some(SAMPLE_EVERY * (REPEATS_MAX + 1)));
        assert_eq!(first_flooding_call(pause, |call| call), Some(CALLS_MAX));
    }

    #[test]
    fn heartbeats_and_steady_clients_are_no_flood() {
        assert_eq!(first_flooding_call(Duration::from_millis(10), |_| 7), None);
        assert_eq!(first_flooding_call(Duration::from_millis(1), |call| call), None);
    }
}
