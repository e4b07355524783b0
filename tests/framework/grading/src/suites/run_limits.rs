//! Defines the computation and time limits beyond which a run fails as too slow or as a busy loop.

use std::time::Duration;

use testbed::TIME_LIMIT;

use super::{LINKED_LABS, LabTest, LinkedLab, Service};

/// The limits of each run of a lab.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RunLimits {
    /// The CPU time that a run may use.
    pub cpu: Duration,
    /// The maximum number of operations that a run may perform without reaching a point where all threads are waiting.
    /// `None` selects labsim's default limit.
    pub busy_steps: Option<u64>,
    /// How long a run may last, in simulated time, or in real time on OS threads.
    pub time: Duration,
}

impl RunLimits {
    /// The limits for a lab with short logs. The reference solution needs about a second, but a correct Raft that
    /// rewrites its whole log on every save can need more than 8 s on a slow or busy machine.
    pub const USUAL: Self = Self { cpu: Duration::from_secs(20), busy_steps: Some(2_000_000), time: TIME_LIMIT };

    /// The limits for a service on Raft, whose logs have thousands of entries. They allow for a slow but correct Raft
    /// that rewrites its whole log on every save, and for the long busy period after all servers restart.
    pub const SERVICE: Self = Self { cpu: Duration::from_secs(40), busy_steps: None, ..Self::USUAL };

    /// Returns these limits with a different maximum run duration.
    pub const fn with_time(self, time: Duration) -> Self {
        Self { time, ..self }
    }

    /// Returns the longest run duration that any linked lab allows.
    #[doc(hidden)]
    pub fn longest_time() -> Duration {
        LINKED_LABS.iter().filter_map(|lab| Some(lab.limits?.time)).fold(TIME_LIMIT, Duration::max)
    }
}

impl LabTest {
    /// Returns the limits that this test's lab has registered, or else the defaults for `service`. The service is a
    /// parameter because swarm tests and scenario files choose it for each run.
    pub fn limits(&self, service: Service) -> RunLimits {
        match LinkedLab::of_part(self.part.name).and_then(|lab| lab.limits) {
            Some(limits) => limits,
            None if matches!(service, Service::KeyValue { .. }) => RunLimits::SERVICE,
            None => RunLimits::USUAL,
        }
    }
}
