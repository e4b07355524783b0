//! Collects a run's data for the test runner, such as coverage, traffic, warnings and injected faults.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use labrpc::Traffic;
use parking_lot::Mutex;

use testbed::{RunLog, Testbed};

use super::Lab;
use crate::check::ResourceUsage;
use crate::watch::{Coverage, Watchers};

/// The data collected during a run. Clones share the data, so the caller can read it even if the run fails.
#[derive(Clone, Debug, Default)]
pub struct RunArtifacts {
    /// The situations of interest, such as a split vote, that the run has reached.
    pub coverage: Arc<Mutex<Coverage>>,
    /// The counters of calls and bytes sent over the network.
    pub traffic: Arc<Mutex<Traffic>>,
    /// The warnings of the run, which do not fail it.
    pub warnings: Arc<Mutex<Vec<String>>>,
    /// A line of description for each fault that was injected.
    pub faults: Arc<Mutex<Vec<String>>>,
    /// The run's usage of each limited resource, by the resource's name.
    pub usage: Arc<Mutex<BTreeMap<String, ResourceUsage>>>,
    /// The time at which the test called `kill` on all servers, if it did.
    pub killed: Arc<Mutex<Option<Duration>>>,
    /// The number of servers in the unnamed Raft group, if the run has one.
    pub servers: Arc<OnceLock<usize>>,
    /// True if shrinking has left out a fault that the test's assertions may rely on, such as the partition before "no
    /// leader is elected". A failed assertion then does not count as a failure.
    pub is_off_script: Arc<AtomicBool>,
    /// True if the run's failure does not count, because the failed check relies on a fault that was removed to
    /// shrink the run.
    pub is_excused: Arc<AtomicBool>,
    /// The rule checks (watchers) of the first Raft group.
    pub watchers: Arc<OnceLock<Arc<Mutex<Watchers>>>>,
    /// A function that collects further data. It is called before the test's body, and must not change the run.
    pub collector: Option<fn(&Lab)>,
}

impl RunArtifacts {
    /// Drops the artifacts with this crate's optimized code. The watchers own many small collections.
    #[inline(never)]
    pub fn free(self) {}

    /// Returns a `RunLog` that shares its data with these artifacts, for a testbed to write to.
    pub(super) fn log(&self) -> RunLog {
        let mut log = RunLog::default();
        log.traffic = Arc::clone(&self.traffic);
        log.warnings = Arc::clone(&self.warnings);
        log.faults = Arc::clone(&self.faults);
        log.usage = Arc::clone(&self.usage);
        log.is_off_script = Arc::clone(&self.is_off_script);
        log.is_excused = Arc::clone(&self.is_excused);
        log.of_harness = Some(Arc::new(self.clone()));
        log
    }

    pub(super) fn of(testbed: &Testbed) -> &Self {
        let own = testbed.log().of_harness.as_ref().and_then(|own| own.downcast_ref());
        own.expect("the harness has created this testbed")
    }
}
