//! Disk images: the synced files of a disk, as a crash would leave them. An image can be compared, kept, and restored
//! to another disk.

use std::panic::Location;

use super::Disk;
use crate::base::ids::NodeId;
use crate::dispatch;
use crate::world::disk_image::Image;

/// Returns the files that would survive if the node crashed now, whether it is up or not. The call never switches
/// threads, and any thread of the run may make it, even in an observer.
///
/// The image shares its bytes with the disk. While the image is kept, the next sync of a file costs a copy of that
/// file.
///
/// # Panics
///
/// Panics outside of `simulate` and `run_real`.
#[track_caller]
pub fn image_of(node: NodeId) -> Image {
    dispatch::on_world(|world| world.disks.lock().get(&node).map_or_else(Image::default, |disk| disk.durable.clone()))
}

/// Returns how many syncs of a node's disk have made something durable. While this count stays the same, so does the
/// result of [`image_of`]. The call never switches threads.
///
/// # Panics
///
/// Panics outside of `simulate` and `run_real`.
#[track_caller]
pub fn version_of(node: NodeId) -> u64 {
    dispatch::on_world(|world| world.disks.lock().get(&node).map_or(0, |disk| disk.version))
}

/// Returns the source line of the last [`Disk::sync`] that a node has completed, in this life or in an earlier life. The
/// call never switches threads. Outside of `simulate` and `run_real` it returns `None`.
pub fn last_sync_of(node: NodeId) -> Option<&'static Location<'static>> {
    dispatch::with_world(|world| world.disks.lock().get(&node)?.last_sync).flatten()
}

impl Disk {
    /// Returns the files of this disk that would survive a crash now. See [`image_of`].
    #[track_caller]
    pub fn image(&self) -> Image {
        image_of(self.incarnation().node)
    }

    /// Returns the number of this disk's syncs that made something durable. See [`version_of`].
    #[track_caller]
    pub fn version(&self) -> u64 {
        version_of(self.incarnation().node)
    }

    /// Replaces the disk's files by those of `image`, durably, so that a node can start from another node's state. This
    /// takes no time, never switches threads, and is not shown to disk observers.
    ///
    /// In this example, each sync of a server starts a copy of it in a world of its own, as after a
    /// crash.
    ///
    /// ```
    /// use labsim::disk::{self, Change, Disk};
    /// use labsim::{Config, fail, node::Node, simulate, thread};
    ///
    /// /// What a server does when it starts.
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
