//! What a run leaves to the runner.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use labrpc::Traffic;
use parking_lot::Mutex;

use crate::check::ResourceUsage;
use crate::watch::{Coverage, Watchers};

/// The results that a run leaves to its caller, even if it failed.
#[derive(Clone, Debug, Default)]
pub struct RunArtifacts {
    /// The coverage goals that the run has reached.
    pub sights: Arc<Mutex<Coverage>>,
    /// The messages that the network has carried.
    pub traffic: Arc<Mutex<Traffic>>,
    /// Things worth a mention that are no failures.
    pub warnings: Arc<Mutex<Vec<String>>>,
    /// The faults of the servers, one per line.
    pub faults: Arc<Mutex<Vec<String>>>,
    /// How much the run used of things that have a limit, by their names.
    pub spent: Arc<Mutex<BTreeMap<String, ResourceUsage>>>,
    /// When the servers were killed, if they were.
    pub killed: Arc<Mutex<Option<Duration>>>,
    /// The number of servers that the test's setup has asked for. Groups that the test adds are not counted.
    pub servers: Arc<OnceLock<usize>>,
    /// The run has left out a fault that the test may rely on.
    pub is_off_script: Arc<AtomicBool>,
    /// The failure does not count: the test's expectation needs a fault that the run has left out.
    pub is_excused: Arc<AtomicBool>,
    /// The watchers of the first Raft group.
    pub watchers: Arc<OnceLock<Arc<Mutex<Watchers>>>>,
}
