//! Reads the limits and timeouts that a real cluster configures for its servers. The labs use the defaults.
//!
//! The settings are read once, when the replica is created.

use labsim::environment;
use labsim::time::Duration;
use raft_config::{Limits, Timeouts};

use crate::replica::ANSWER_TIMEOUT;

#[derive(Clone, Copy)]
pub(crate) struct Tuning {
    pub(crate) limits: Limits,
    /// How long a call waits for its command to be applied.
    pub(crate) answer_timeout: Duration,
}

impl Tuning {
    pub(crate) fn from_environment() -> Self {
        // A cluster that needs long election timeouts also takes longer to commit a command.
        let answer_timeout = match environment::get::<Timeouts>() {
            Some(timeouts) => ANSWER_TIMEOUT.max(timeouts.election.end),
            None => ANSWER_TIMEOUT,
        };
        Self { limits: environment::get().unwrap_or_default(), answer_timeout }
    }
}
