//! Stores a run's value listeners and disk observers, and defines the arguments that they receive.

use std::any::{Any, TypeId};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::ids::NodeId;

/// Tells a listener when a value was published, and on which node.
#[derive(Clone, Debug)]
pub struct Seen {
    /// The time since the run began, which is virtual in a simulation and real otherwise.
    pub at: Duration,
    /// The node of the publishing thread, or `None` for the test's own threads.
    pub node: Option<NodeId>,
}

pub(crate) type Listener = Arc<Mutex<dyn FnMut(&Seen, Option<NodeId>, &dyn Any) + Send>>;

/// A callback that runs on every disk write and sync in the run.
pub(crate) type DiskObserver = Arc<dyn Fn(&Written<'_>) + Send + Sync>;

/// The callbacks that observe a run: listeners for published values, paired with the type that they subscribe to, and
/// observers of disk writes and syncs.
#[derive(Default)]
pub(crate) struct WatchTable {
    pub(crate) listeners: Vec<(TypeId, Listener)>,
    pub(crate) disks: Vec<DiskObserver>,
    /// The callbacks that run when a node begins to sync its disk.
    pub(crate) sync_starts: Vec<Arc<dyn Fn(NodeId) + Send + Sync>>,
}

impl WatchTable {
    pub(crate) fn is_empty(&self) -> bool {
        self.listeners.is_empty() && self.disks.is_empty() && self.sync_starts.is_empty()
    }
}

/// A write or a sync of a node's disk, as an observer sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Written<'a> {
    /// The node whose disk was written or synced.
    pub node: NodeId,
    /// The number of the event that logs this write or sync in the run's record, or 0 if the run is not recorded. See
    /// [`record`](mod@crate::record).
    pub event: u64,
    /// What happened on the disk: a write to a file, or a sync.
    pub change: Change<'a>,
}

/// A write to a disk, or a sync.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change<'a> {
    /// A file was written. The write is not durable yet.
    File {
        /// The file's name.
        name: &'a str,
        /// The file's length in bytes before the write.
        before: usize,
        /// The file's length in bytes after the write.
        after: usize,
    },
    /// The disk was synced, so all earlier writes are durable.
    Synced,
}
