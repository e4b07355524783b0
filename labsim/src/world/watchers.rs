//! The listeners of a world and the observers of its disks, and what they are shown.

use std::any::{Any, TypeId};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::base::ids::NodeId;

/// When something was published, and on which node.
#[derive(Clone, Debug)]
pub struct Seen {
    /// Virtual time, or the machine's in a real world.
    pub at: Duration,
    /// The node of the publishing thread; a test's own threads have none.
    pub node: Option<NodeId>,
}

pub(crate) type Listener = Arc<Mutex<dyn FnMut(&Seen, Option<NodeId>, &dyn Any) + Send>>;

/// Called at each write and sync of the disks of a world.
pub(crate) type DiskObserver = Arc<dyn Fn(&Written<'_>) + Send + Sync>;

/// The listeners of a world, each with its type, and the observers of its disks.
#[derive(Default)]
pub(crate) struct WatchTable {
    pub(crate) listeners: Vec<(TypeId, Listener)>,
    pub(crate) disks: Vec<DiskObserver>,
}

impl WatchTable {
    pub(crate) fn is_empty(&self) -> bool {
        self.listeners.is_empty() && self.disks.is_empty()
    }
}

/// A write or a sync of a node's disk, as an observer sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Written<'a> {
    /// The node that the disk belongs to.
    pub node: NodeId,
    /// The number of its event, if the run is recorded (see [`record`](mod@crate::record));
    /// else 0.
    pub event: u64,
    /// The write or the sync.
    pub change: Change<'a>,
}

/// A write to a disk, or a sync.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Change<'a> {
    /// A file was written. A crash would still undo that.
    File {
        /// The file's name.
        name: &'a str,
        /// The file's length in bytes before the write.
        before: usize,
        /// The file's length in bytes after the write.
        after: usize,
    },
    /// All that was written is durable now.
    Synced,
}
