//! Disk images: the synced files of a disk, as a crash would leave them. An image can be compared, kept, and restored
//! to another disk.

use std::panic::Location;

use super::Disk;
use crate::base::ids::NodeId;
use crate::dispatch;
use crate::world::disk_image::Image;

/// Returns the files that would survive if the node crashed now. This also works if the node is down. It never switches
/// threads, and can be called from any thread in the run, including from an observer.
///
/// The image shares its bytes with the disk. As long as the image exists, the next sync of a file has to copy that
/// file.
///
/// # Panics
///
/// Panics if called outside `simulate` or `run_real`.
#[track_caller]
pub fn image_of(node: NodeId) -> Image {
    dispatch::on_world(|world| world.disks.lock().get(&node).map_or_else(Image::default, |disk| disk.durable.clone()))
}

/// Returns a counter that increases whenever a node's disk syncs pending writes or is restored from an image. The
/// result of [`image_of`] changes only when this number does. Never switches threads.
///
/// # Panics
///
/// Panics if called outside `simulate` or `run_real`.
#[track_caller]
pub fn version_of(node: NodeId) -> u64 {
    dispatch::on_world(|world| world.disks.lock().get(&node).map_or(0, |disk| disk.version))
}

/// Returns the source location of the last [`Disk::sync`] that a node completed, in any incarnation. Never switches
/// threads. Returns `None` outside `simulate` and `run_real`.
pub fn last_sync_of(node: NodeId) -> Option<&'static Location<'static>> {
    dispatch::with_world(|world| world.disks.lock().get(&node)?.last_sync).flatten()
}

impl Disk {
    /// Returns the files of this disk that would survive a crash now. See [`image_of`].
    #[track_caller]
    pub fn image(&self) -> Image {
        image_of(self.incarnation().node)
    }

    /// Returns a counter that increases whenever this disk's durable files may have changed. See [`version_of`].
    #[track_caller]
    pub fn version(&self) -> u64 {
        version_of(self.incarnation().node)
    }

    /// Durably replaces the disk's files with those in `image`, so that a node can start from another node's state.
    /// This takes no time, never switches threads, and does not notify disk observers.
    ///
    /// This example tests crash recovery. Each time the server syncs, a copy of it starts from the disk image in a
    /// nested simulation.
    ///
    /// ```
    /// use labsim::disk::{self, Change, Disk};
    /// use labsim::{Config, fail, node::Node, simulate, thread};
    ///
    /// /// Reads the saved term, as a server does at startup.
    /// fn recover(disk: &Disk) -> u64 {
    ///     String::from_utf8(disk.read("term")).unwrap().parse().expect("a term was saved")
    /// }
    ///
    /// let outcome = simulate(Config::seed(1), || {
    ///     disk::observe(|written| {
    ///         if written.change != Change::Synced {
    ///             return;
    ///         }
    ///         let image = disk::image_of(written.node);
    ///         let copy = simulate(Config::seed(1), move || {
    ///             let copy = Node::new("copy");
    ///             copy.disk().restore(&image);
    ///             copy.spawn("recover", move || recover(&copy.disk())).join().unwrap()
    ///         });
    ///         if let Err(failure) = copy.result {
    ///             fail(format!("a restart would fail: {failure}"), ());
    ///         }
    ///     });
    ///     let server = Node::new("S1");
    ///     let save = move |term: &str| {
    ///         server.disk().replace("term", term.as_bytes().to_vec());
    ///         server.disk().sync();
    ///     };
    ///     server.spawn("saves", move || ["1", "2", ""].map(save));
    ///     thread::park();
    /// });
    /// let failure = outcome.result.unwrap_err();
    /// assert!(failure.message.contains("a term was saved"), "{failure}");
    /// assert_eq!(failure.node.as_deref(), Some("S1"));
    /// ```
    #[track_caller]
    pub fn restore(&self, image: &Image) {
        if dispatch::is_dying() {
            return;
        }
        self.with(|disk| disk.restore(image));
    }
}
