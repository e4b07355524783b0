//! Extends a test's deadlines if the Raft implementation uses long election timeouts or has many small batches to send.
//!
//! The implementation chooses its election timeouts, while the tests limit the number of entries per AppendEntries
//! request. Sending just one batch per heartbeat is correct, so the deadlines allow one heartbeat interval for each
//! full batch.

use labsim::time::Duration;

use super::Lab;
use crate::student::student;

/// The longest election timeout for which the time limits of the fault-injecting tests need no extension.
const USUAL_TIMEOUT: Duration = Duration::from_millis(500);
/// The cap on the election timeout that is used to scale time limits. MIT's original tests can still find a leader with
/// this timeout.
const TIMEOUT_MAX: Duration = Duration::from_millis(2500);
/// The least extra time that a waiting test grants for each full-size AppendEntries batch that a lagging follower
/// accepts. It grants one heartbeat interval if that is longer.
const HEARTBEAT_MIN: Duration = Duration::from_millis(100);
const HEARTBEAT_MAX: Duration = Duration::from_millis(500);

/// Scales a time limit in milliseconds up in proportion to the election timeout that the program declares.
pub fn for_declared_timeouts(limit_ms: u64) -> u64 {
    for_election_timeout(student().election_timeout().end, limit_ms)
}

/// Scales a time limit in milliseconds up for a program whose election timeout is at most `longest`.
pub(crate) fn for_election_timeout(longest: Duration, limit_ms: u64) -> u64 {
    let longest = longest.clamp(USUAL_TIMEOUT, TIMEOUT_MAX);
    (u128::from(limit_ms) * longest.as_millis() / USUAL_TIMEOUT.as_millis()) as u64
}

/// Tracks the extra time that a test's wait is given while followers catch up in full batches of entries.
pub(crate) struct BatchAllowance {
    /// For each server, the number of full batches of entries that it had accepted when the wait began.
    before: Vec<u32>,
}

impl BatchAllowance {
    /// Starts counting full batches for a wait that begins now.
    pub(crate) fn begin(lab: &Lab) -> Self {
        Self { before: lab.shared.watchers.lock().full_batches().to_vec() }
    }

    /// Returns how much longer the test should wait because followers are catching up. That is one heartbeat interval
    /// for each full batch of new entries since the wait began, at the server that accepted the most. A Raft that makes
    /// no progress earns nothing.
    pub(crate) fn gained(&self, lab: &Lab) -> Duration {
        let most =
            lab.shared.watchers.lock().full_batches().iter().zip(&self.before).map(|(now, before)| now - before).max();
        student().heartbeat_interval().clamp(HEARTBEAT_MIN, HEARTBEAT_MAX) * most.unwrap_or(0)
    }
}
