//! How much longer a test waits for a program that is slow for a reason that the tests allow, or have caused.
//!
//! A program chooses its election timeouts, and the tests choose how many entries one AppendEntries may have. A Raft that
//! sends one batch with each heartbeat is right, and needs a heartbeat interval for each full batch.

use labsim::time::Duration;

use super::Lab;
use crate::student::student;

/// The longest election timeout for which the adversary's limits are written.
const USUAL_TIMEOUT: Duration = Duration::from_millis(500);
/// The longest election timeout that is allowed for. With it, the Go course's tests can still find a leader.
const TIMEOUT_MAX: Duration = Duration::from_millis(2500);
/// The heartbeat intervals that are allowed for.
const HEARTBEAT_MIN: Duration = Duration::from_millis(100);
const HEARTBEAT_MAX: Duration = Duration::from_millis(500);

/// A limit in milliseconds that counts election timeouts, for the timeouts that the program declares.
pub(crate) fn for_declared_timeouts(limit_ms: u64) -> u64 {
    let longest = student().election_timeout().end.clamp(USUAL_TIMEOUT, TIMEOUT_MAX);
    (u128::from(limit_ms) * longest.as_millis() / USUAL_TIMEOUT.as_millis()) as u64
}

/// The time that a wait gains while followers catch up in full batches.
pub(crate) struct BatchAllowance {
    /// How many full batches each server had taken when the wait began.
    before: Vec<u32>,
}

impl BatchAllowance {
    /// For a wait that begins now.
    pub(crate) fn begin(lab: &Lab) -> Self {
        Self { before: lab.shared.watchers.lock().full_batches().to_vec() }
    }

    /// A heartbeat interval for each full batch with new entries that one server has taken since. A Raft that makes no
    /// progress gains nothing.
    pub(crate) fn gained(&self, lab: &Lab) -> Duration {
        let most =
            lab.shared.watchers.lock().full_batches().iter().zip(&self.before).map(|(now, before)| now - before).max();
        student().heartbeat_interval().clamp(HEARTBEAT_MIN, HEARTBEAT_MAX) * most.unwrap_or(0)
    }
}
