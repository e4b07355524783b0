//! Images of a disk as a crash would leave it: to compare, to keep, and to restore to another disk.
//!
//! Boundary: durable bytes. How they became durable is in `disk.rs`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::{Disk, DiskEntry};
use crate::context;
use crate::node::NodeId;

/// The durable files of a disk at some moment. Clones share the bytes, and so do
/// images of one disk, as far as its files have stayed the same.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Image {
    pub(super) files: Arc<BTreeMap<String, Arc<Vec<u8>>>>,
}

impl Image {
    /// The bytes of a file, if there is one.
    pub fn read(&self, file: &str) -> Option<&[u8]> {
        self.files.get(file).map(|bytes| bytes.as_slice())
    }

    /// The files, in the order of their names.
    pub fn files(&self) -> impl Iterator<Item = (&str, &[u8])> {
        self.files.iter().map(|(name, bytes)| (name.as_str(), bytes.as_slice()))
    }

    /// True if it has no file.
    pub fn is_empty(&self) -> bool {
        self.files.is_empty()
    }
}

impl<N: Into<String>, B: Into<Arc<[u8]>>> FromIterator<(N, B)> for Image {
    fn from_iter<I: IntoIterator<Item = (N, B)>>(files: I) -> Self {
        let files = files.into_iter().map(|(name, bytes)| (name.into(), Arc::new(bytes.into().to_vec())));
        Self { files: Arc::new(files.collect()) }
    }
}

impl fmt::Debug for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.files().map(|(name, bytes)| (name, bytes.len()))).finish()
    }
}

/// What a crash now would leave of a node's disk, whether the node is up or not. This
/// is no step, and may be called from any thread of the world, an observer included.
///
/// It shares the bytes with the disk. While it is kept, the next sync of a file costs a
/// copy of that file.
///
/// # Panics
///
/// Outside of a world.
#[track_caller]
pub fn image_of(node: NodeId) -> Image {
    context::on_world(|world| world.disks.lock().get(&node).map_or_else(Image::default, |disk| disk.durable.clone()))
}

/// Counts the syncs of a node's disk that made something durable: as long as it stays the same, so
/// does [`image_of`] the disk. This is no step either.
///
/// # Panics
///
/// Outside of a world.
#[track_caller]
pub fn version_of(node: NodeId) -> u64 {
    context::on_world(|world| world.disks.lock().get(&node).map_or(0, |disk| disk.version))
}

impl Disk {
    /// What a crash now would leave of this disk; see [`image_of`].
    #[track_caller]
    pub fn image(&self) -> Image {
        image_of(self.life().node)
    }

    /// Counts what was made durable; see [`version_of`].
    #[track_caller]
    pub fn version(&self) -> u64 {
        version_of(self.life().node)
    }

    /// Gives the disk the files of another one, durable at once: for a node that is to begin where
    /// that one was. Takes no step and no time, and no observer sees it.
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
        if context::is_dying() {
            return;
        }
        self.with(|disk| disk.restore(image));
    }
}

impl DiskEntry {
    fn restore(&mut self, image: &Image) {
        self.durable = image.clone();
        self.files = image.files().map(|(name, bytes)| (name.to_owned(), bytes.to_vec())).collect();
        self.kept.clear();
        self.version += 1;
    }
}
