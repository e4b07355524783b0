//! Lets the shrinker, which minimises a failing run, leave out key-value clients and single calls.

use labsim::decision::{self, Kind, Name};
use labsim::time::Duration;

use super::Client;
use crate::testbed::LANES;

/// The id that tags client 0's calls for the shrinker, which minimises a failing run. Other clients add their number.
/// It is above the ids used by all test rounds.
const CLIENT_OWNERS: u64 = 0xc00_0000;

impl Client {
    /// Returns true unless this client was removed while a failing run was being minimised.
    pub fn takes_part(&self) -> bool {
        decision::keeps(Name(Kind::Size, 1, self.number()), || format!("client C{} takes part", self.number()))
    }

    /// Returns true unless this client's call number `count` was removed while a failing run was being minimised.
    pub fn keeps_call(&self, count: u64, method: &str, key: &str) -> bool {
        let name = Name(Kind::Operation, CLIENT_OWNERS + self.number(), count);
        decision::keeps(name, || self.describe_call(method, key))
    }

    fn describe_call(&self, method: &str, key: &str) -> String {
        format!("C{} calls {method} on key {key}", self.number())
    }
}

/// The call schedule of a client that calls as fast as it can. It identifies each call by its time, so that the call
/// still meets the same fault when minimising a failing run has removed earlier calls.
pub(crate) struct Timetable {
    owner: u64,
    begun: Duration,
    count: u64,
}

impl Timetable {
    /// The factor that packs a call's number and its time in milliseconds into one id: `number * CALL + time`.
    const CALL: u64 = 1_000_000;
    /// The approximate duration of a quick call in milliseconds, used to pace a client that nothing else slows down.
    const PACE_MS: u64 = 5;

    /// Creates the call schedule of a client for a test round that begins now.
    pub(crate) fn new(round: u32, client: u64) -> Self {
        Self { owner: u64::from(round + 1) * LANES + client, begun: labsim::elapsed(), count: 0 }
    }

    /// Returns true unless this client was removed while a failing run was being minimised.
    pub(crate) fn is_kept(&self, client: &Client) -> bool {
        decision::keeps(Name(Kind::Size, self.owner, 0), || format!("client C{} takes part", client.number()))
    }

    /// Waits until the client's next call is due, and returns whether to make it. Minimising a failing run may have
    /// removed the call. Returns `None` if no call is left.
    pub(crate) fn keeps_call(&mut self, client: &Client, method: &str, key: &str) -> Option<bool> {
        let (least, now) = (self.count * Self::CALL, labsim::elapsed() - self.begun);
        self.count += 1;
        // Only the late starts of threads slow a client down. Without them it would fill the memory with its log.
        let pace_ms = if decision::keeps_all(Kind::LateStart) { 0 } else { Self::PACE_MS };
        let due_ms = (now.as_millis() as u64).max(self.count * pace_ms);
        let name @ Name(_, _, index) = decision::recall(Name(Kind::Operation, self.owner, least + due_ms), least)?;
        if index - least >= Self::CALL {
            // No client makes more calls than that; a file may name any.
            return (self.count < Self::CALL).then_some(false);
        }
        let wait = Duration::from_millis(index - least).saturating_sub(now);
        if !wait.is_zero() {
            client.lab().run_for(wait);
        }
        Some(decision::keeps(name, || client.describe_call(method, key)))
    }
}
