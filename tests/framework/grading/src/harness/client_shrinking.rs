//! Lets shrinking leave out key-value clients and individual calls.

use labsim::decision::{self, Kind, Name};
use labsim::time::Duration;

use super::Client;
use testbed::decision_ids::LANES;

impl Client {
    /// Returns true unless this client was removed while a failing run was being shrunk.
    pub fn takes_part(&self) -> bool {
        testbed::takes_part(self.number())
    }

    /// Returns whether this client should make its call number `count`. It is false only if shrinking has left that
    /// call out of a failing run. `method` and `key` serve to describe the call.
    pub fn keeps_call(&self, count: u64, method: &str, key: &str) -> bool {
        testbed::keeps_call(self.number(), count, || format!("calls {method} on key {key}"))
    }

    fn describe_call(&self, method: &str, key: &str) -> String {
        format!("C{} calls {method} on key {key}", self.number())
    }
}

/// Keeps a key-value client's calls at their original times while a failing run is shrunk. Within a burst, each call
/// follows the previous one, so leaving out a call would move the later ones, and they would miss their faults.
#[doc(hidden)]
pub struct Timetable {
    owner: u64,
    begun: Duration,
    count: u64,
    /// The time at which the previous call was due, in milliseconds since `begun`.
    due_ms: u64,
}

impl Timetable {
    /// The multiplier that combines a client call's sequence number and its start time in milliseconds into one id for
    /// the shrinker: `number * CALL + time`.
    const CALL: u64 = 1_000_000;
    /// The least time per client call, in milliseconds, once shrinking has removed the thread delays that normally slow
    /// a client down. It is about the duration of a quick call.
    const PACE_MS: u64 = 5;

    /// Creates the call schedule of a client for a test round that begins now.
    #[doc(hidden)]
    pub fn new(round: u32, client: u64) -> Self {
        Self { owner: u64::from(round + 1) * LANES + client, begun: labsim::elapsed(), count: 0, due_ms: 0 }
    }

    /// Returns true unless this client was removed while a failing run was being shrunk.
    #[doc(hidden)]
    pub fn is_kept(&self, client: &Client) -> bool {
        decision::keeps(Name(Kind::Size, self.owner, 0), || format!("client C{} takes part", client.number()))
    }

    /// Sleeps until the scheduled start time of the client's next call, and returns whether to make that call. The
    /// result is `Some(false)` if shrinking has left it out of a failing run, and `None` if no calls remain.
    #[doc(hidden)]
    pub fn keeps_call(&mut self, client: &Client, method: &str, key: &str) -> Option<bool> {
        let (least, now) = (self.count * Self::CALL, labsim::elapsed() - self.begun);
        self.count += 1;
        // Normally, thread start delays limit a client's rate. Without them, an unpaced client would exhaust memory.
        let pace_ms = if decision::keeps_all(Kind::LateStart) { 0 } else { Self::PACE_MS };
        self.due_ms = (now.as_millis() as u64).max(self.due_ms + pace_ms);
        let due_ms = self.due_ms;
        let name @ Name(_, _, index) = decision::recall(Name(Kind::Operation, self.owner, least + due_ms), least)?;
        if index - least >= Self::CALL {
            // The next kept call is a later one, so skip this call. The bound guards against huge IDs in a `.run` file.
            return (self.count < Self::CALL).then_some(false);
        }
        let wait = Duration::from_millis(index - least).saturating_sub(now);
        if !wait.is_zero() {
            client.lab().run_for(wait);
        }
        Some(decision::keeps(name, || client.describe_call(method, key)))
    }
}
