//! Collects the data that a testbed passes to the test runner, such as traffic, warnings and injected faults.

use std::any::Any;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use labrpc::Traffic;
use parking_lot::Mutex;

use crate::check::ResourceUsage;

/// The results that a testbed leaves to its creator, even if the run fails. Clones refer to the same results.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct RunLog {
    /// The messages that the network has carried.
    pub traffic: Arc<Mutex<Traffic>>,
    /// The remarks of the run, which do not fail it.
    pub warnings: Arc<Mutex<Vec<String>>>,
    /// A line of description for each fault that was injected.
    pub faults: Arc<Mutex<Vec<String>>>,
    /// The run's usage of each limited resource, by the resource's name.
    pub spent: Arc<Mutex<BTreeMap<String, ResourceUsage>>>,
    /// True if shrinking has left out a fault that the test's assertions may rely on.
    pub is_off_script: Arc<AtomicBool>,
    /// True if the run's failure does not count, because the failed check relies on such a fault.
    pub is_excused: Arc<AtomicBool>,
    /// Further results, which a harness above the testbed collects for its groups.
    pub of_harness: Option<Arc<dyn Any + Send + Sync>>,
}
