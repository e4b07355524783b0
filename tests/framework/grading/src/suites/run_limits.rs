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
    /// The limits of a lab with short logs. The solution needs about a second, but a correct Raft that writes its whole
    /// log at each save has used more than 8 s on a slow or busy machine.
    pub const USUAL: Self = Self { cpu: Duration::from_secs(20), busy_steps: Some(2_000_000), time: TIME_LIMIT };

    /// The limits of a service on Raft. Its logs have thousands of entries, and a Raft that writes all of them at each
    /// save is slow but correct. Correct servers that all restart with such logs are busy for longer, too.
    pub const SERVICE: Self = Self { cpu: Duration::from_secs(40), busy_steps: None, ..Self::USUAL };

    /// Returns these limits with another CPU time.
    pub const fn with_cpu(self, cpu: Duration) -> Self {
        Self { cpu, ..self }
    }

    /// Returns these limits with another length of a run.
    pub const fn with_time(self, time: Duration) -> Self {
        Self { time, ..self }
    }

    /// Returns the longest time that a run of any lab of this program may last.
    #[doc(hidden)]
    pub fn longest_time() -> Duration {
        LINKED_LABS.iter().filter_map(|lab| Some(lab.limits?.time)).fold(TIME_LIMIT, Duration::max)
    }
}

impl LabTest {
    /// Returns the limits that this test's lab has stated, or else those that fit `service`, which runs on its servers. A
    /// swarm test and a scenario file choose that service for each run.
    pub fn limits(&self, service: Service) -> RunLimits {
        match LinkedLab::of_part(self.part.name).and_then(|lab| lab.limits) {
            Some(limits) => limits,
            None if matches!(service, Service::KeyValue { .. }) => RunLimits::SERVICE,
            None => RunLimits::USUAL,
        }
    }
}
