//! Collects the data that a testbed passes to the test runner, such as traffic, warnings and injected faults.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use labrpc::Traffic;
use parking_lot::Mutex;

use crate::check::ResourceUsage;

/// The data that a testbed collects during a run. Clones share the data, so it stays readable even if the run fails.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RunLog {
    /// The counters of calls and bytes sent over the network.
    pub traffic: Arc<Mutex<Traffic>>,
    /// Remarks that are printed but do not fail the run.
    pub warnings: Arc<Mutex<Vec<String>>>,
    /// A line of description for each fault that was injected.
    pub faults: Arc<Mutex<Vec<String>>>,
    /// The run's usage of each limited resource, by the resource's name.
    pub usage: Arc<Mutex<BTreeMap<String, ResourceUsage>>>,
    /// True if shrinking has left out a fault that the test's assertions may rely on.
    pub is_off_script: Arc<AtomicBool>,
    /// True if the run's failure does not count, because the assertion may rely on a fault that shrinking omitted.
    pub is_excused: Arc<AtomicBool>,
    /// Extra data from a harness that is built on the testbed. The `grading` crate stores its `RunArtifacts` here.
    pub of_harness: Option<Arc<dyn Any + Send + Sync>>,
}
