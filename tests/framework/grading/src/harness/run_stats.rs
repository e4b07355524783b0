//! Defines the measurements of a run, which the test runner reports.
//!
//! This crate collects and encodes the measurements, because the runner is not optimized and would take much longer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::RunArtifacts;
use crate::check::ResourceUsage;
use crate::student::STUDENTS;
use crate::watch::{FindingLog, Goal};

/// The measurements of a run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Stats {
    /// True if the test ran on OS threads, so that no seed reproduces the run.
    pub is_real: bool,
    /// True if shrinking has left out a fault that the test's assertions rely on.
    pub is_off_script: bool,
    /// The number of servers.
    pub servers: usize,
    /// The simulated time that the run took, or the real time if it ran on OS threads.
    pub elapsed: Duration,
    /// The wall time that passed.
    pub wall: Duration,
    /// The wall time of the run, minus the time that its worker process spent waiting for a CPU on a busy machine.
    pub usable: Duration,
    /// The CPU time of the simulation's thread. With `--check-determinism`, it is the sum of both runs.
    pub cpu: Duration,
    /// The total number of operations that all threads performed.
    pub steps: u64,
    /// The number of RPCs that were sent.
    pub rpcs: u64,
    /// The bytes that crossed the network.
    pub bytes: u64,
    /// A hash over every operation, which shows whether two runs were identical.
    pub hash: u64,
    /// The coverage goals that the run has reached.
    pub goals: BTreeSet<Goal>,
    /// How much the run used of each resource that has a limit, by the resource's name.
    pub usage: BTreeMap<String, ResourceUsage>,
    /// True if the run ended after an adversary's last fault, while the cluster was expected to recover.
    pub ends_in_recovery: bool,
    /// The longest election timeout that the program under test declares.
    pub election_timeout: Duration,
}

impl Stats {
    /// Takes the harness's measurements from a finished run. The caller adds the simulator's, such as the times.
    pub fn take(artifacts: &RunArtifacts, log: &FindingLog) -> Self {
        let traffic = artifacts.traffic.lock();
        Self {
            servers: artifacts.servers.get().copied().unwrap_or_default(),
            rpcs: traffic.calls(),
            bytes: traffic.bytes(),
            goals: artifacts.coverage.lock().seen().clone(),
            usage: std::mem::take(&mut artifacts.usage.lock()),
            ends_in_recovery: log.is_in_recovery(),
            is_off_script: artifacts.is_off_script.load(Ordering::Relaxed),
            election_timeout: STUDENTS.first().map_or(Duration::ZERO, |student| student.election_timeout().end),
            ..Self::default()
        }
    }

    /// Encodes the measurements for another process of the same build.
    pub fn to_bytes(&self) -> Vec<u8> {
        labrpc::encode(self)
    }

    /// Decodes the result of [`to_bytes`](Self::to_bytes).
    ///
    /// # Errors
    ///
    /// Fails if `to_bytes` did not produce the bytes.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, labrpc::DecodeError> {
        labrpc::decode(bytes)
    }
}
