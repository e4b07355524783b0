//! Starts the cluster that a test runs on, and runs the test on it.

use std::sync::Arc;

use scenario_file::Script;

use super::handout_step::compiled_steps;
use super::{LabTest, PART_2E, Setup};
use crate::adversary::script;
use crate::harness::{Lab, RunArtifacts};

/// The servers that are members when a test of part 2E begins.
pub const FIRST_MEMBERS: [usize; 3] = [0, 1, 2];

impl LabTest {
    /// Runs this test in the current simulation. `setup` is the test's setup for the simulation's seed. `file` is the
    /// scenario file that was passed to [`of_script`](Self::of_script), if any.
    #[doc(hidden)]
    pub fn play(&self, setup: &Setup, artifacts: RunArtifacts, file: Option<&Script>) {
        let mut added = file.cloned().map(Arc::new);
        if let Some(own) = added.take_if(|file| file.test.is_none()) {
            labsim::environment::set(own);
        }
        let collector = artifacts.collector;
        let lab = self.lab(setup, artifacts);
        if let Some(collector) = collector {
            collector(&lab);
        }
        lab.set_time_limit(self.limits(setup.service).time);
        // Scenario files can refer only to the servers in a test's setup, so skip the numbering if there are none.
        if lab.count() > 0 {
            script::record_call_numbers(&lab);
        }
        match added {
            Some(added) => script::add_to_test(&lab, &added, self.body),
            None => (self.body)(&lab),
        }
        lab.sum_up();
    }

    /// Starts the cluster for this test. `setup` is the test's setup for the seed of the current simulation.
    pub fn lab(&self, setup: &Setup, artifacts: RunArtifacts) -> Lab {
        let setup = &setup.kept();
        if let Some(script) = self.generated_script(labsim::seed().unwrap_or_default()) {
            labsim::environment::set(Arc::new(script));
        }
        if let Some(own) = labsim::environment::get::<Arc<Script>>() {
            return script::launch(&own, setup, artifacts);
        }
        // A handout step starts the servers itself, once it has prepared the network for their first messages.
        if compiled_steps().any(|step| step.test.name == self.name) {
            return Lab::unstarted(setup.servers, setup, artifacts);
        }
        if self.part.name != PART_2E.name {
            return Lab::new(setup, artifacts);
        }
        // For odd seeds, use a small chunk size, so that an implementation that honors this limit splits its snapshots.
        if labsim::seed().is_some_and(|seed| seed % 2 == 1) {
            let mut limits = raft_config::Limits::default();
            limits.piece_bytes = 200;
            labsim::environment::set(limits);
        }
        Lab::with_first_members(FIRST_MEMBERS.len().min(setup.servers), setup, artifacts)
    }
}
