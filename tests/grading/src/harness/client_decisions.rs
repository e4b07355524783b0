//! The clients of the key-value service and their calls, as decisions that shrinking may leave out.

use labsim::decision::{self, Kind, Name};
use labsim::time::Duration;

use super::Client;
use crate::testbed::LANES;

/// The owner of the decisions of client 0, above those of any round.
const CLIENT_OWNERS: u64 = 0xc00_0000;

impl Client {
    /// True unless shrinking leaves out all calls of this client.
    pub fn takes_part(&self) -> bool {
        decision::keeps(Name(Kind::Size, 1, self.number()), || format!("client C{} takes part", self.number()))
    }

    /// True unless shrinking leaves out the client's call with this number.
    pub fn keeps_call(&self, count: u64, method: &str, key: &str) -> bool {
        let name = Name(Kind::Operation, CLIENT_OWNERS + self.number(), count);
        decision::keeps(name, || self.describe_call(method, key))
    }

    fn describe_call(&self, method: &str, key: &str) -> String {
        format!("C{} calls {method} on key {key}", self.number())
    }
}

/// The calls of a client that calls as fast as it can. The name of each call has its time: so a call that shrinking keeps
/// meets the same fault, though the calls before it are gone.
pub(crate) struct Timetable {
    owner: u64,
    begun: Duration,
    count: u64,
}

impl Timetable {
    /// An index is the number of a call times this, plus its time in milliseconds.
    const CALL: u64 = 1_000_000;
    /// About the time of a quick call.
    const PACE_MS: u64 = 5;

    /// The timetable of a client in a round, which begins now.
    pub(crate) fn new(round: u32, client: u64) -> Self {
        Self { owner: u64::from(round + 1) * LANES + client, begun: labsim::elapsed(), count: 0 }
    }

    /// True unless shrinking leaves the whole client out.
    pub(crate) fn is_kept(&self, client: &Client) -> bool {
        decision::keeps(Name(Kind::Size, self.owner, 0), || format!("client C{} takes part", client.number()))
    }

    /// Whether the next call is made; if so, waits for its time. None if no further one is.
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
