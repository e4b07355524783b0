//! Starts the cluster that a test runs on.

use super::{LabTest, PART_2E, Setup, part_2e};
use crate::harness::{Lab, RunArtifacts};

impl LabTest {
    /// Starts the cluster for this test. `setup` is the test's setup for the seed of the current simulation.
    pub fn lab(&self, setup: &Setup, artifacts: RunArtifacts) -> Lab {
        let setup = &setup.kept();
        if self.part.name != PART_2E.name {
            return Lab::new(setup, artifacts);
        }
        // Under every other seed, a Raft that reads its limits sends snapshots in several pieces.
        if labsim::seed().is_some_and(|seed| seed % 2 == 1) {
            let mut limits = raft_config::Limits::default();
            limits.piece_bytes = 200;
            labsim::environment::set(limits);
        }
        Lab::with_first_members(part_2e::FIRST.len().min(setup.servers), setup, artifacts)
    }
}
