//! Provides each node with a disk: a set of named files whose synced contents survive a crash.
//!
//! Writes are buffered until [`sync`](Disk::sync) makes all of them durable atomically. If the node crashes before
//! then, every file reverts to its state at the last sync. There are no torn writes or lost syncs. Reads see buffered
//! writes.
//!
//! A [`Disk`] is a handle to a node's disk. It is valid until the node crashes, after which writes through it have no
//! effect. Files are kept in memory, even in a run on OS threads. Outside a run, [`Disk::open`] stores a disk in a real
//! folder, with the same guarantees.
//!
//! Boundary: this module stores named byte strings and does not interpret them.

use std::collections::BTreeMap;
use std::ops::Range;
use std::panic::Location;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use self::folder_storage::{Content, Directory};
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::Incarnation;
use crate::world::disk_contents::DiskEntry;
use crate::world::watchers::DiskObserver;
use crate::{decision, dispatch, real, record, sim};

mod durable_images;
mod error;
mod folder_storage;
mod journal_format;
mod journal_writer;
mod large_files;
mod permissions;
mod retry;
mod syncing;

pub use self::durable_images::{image_of, last_sync_of, version_of};
pub use self::error::OpenError;
pub use self::syncing::{sync_file, sync_folder};
pub use crate::world::disk_image::Image;
pub use crate::world::watchers::{Change, Written};

/// The name of the file in which [`Disk::save`] keeps Raft's state.
const STATE_FILE: &str = "state";
const SNAPSHOT_FILE: &str = "snapshot";

/// Registers `observer` to be called for every disk write and sync in this run, on the thread that performed it.
///
/// The observer must not block. It may end the run, change links or crash any node, which lets a test crash a node
/// between two writes. Observers are called in registration order. If one ends the run or kills the writing thread by
/// crashing its node, the rest are skipped for that write or sync.
///
/// ```
/// use labsim::disk::{self, Change};
/// use labsim::{Config, node::Node, simulate};
/// let outcome = simulate(Config::seed(1), || {
///     let node = Node::new("server");
///     disk::observe(move |written| {
///         if matches!(written.change, Change::File { name: "second", .. }) {
///             node.crash();
///         }
///     });
///     let disk = node.disk();
///     let writer = node.spawn("writer", move || {
///         disk.append("first", b"kept");
///         disk.sync();
///         disk.append("second", b"and lost");
///         disk.sync();
///     });
///     assert!(writer.join().is_err());
///     node.restart();
///     (node.disk().len("first"), node.disk().len("second"))
/// });
/// assert_eq!(outcome.result.unwrap(), (4, 0));
/// ```
///
/// # Panics
///
/// Panics if called outside `simulate` or `run_real`.
#[track_caller]
pub fn observe(observer: impl Fn(&Written<'_>) + Send + Sync + 'static) {
    let observer: DiskObserver = Arc::new(observer);
    dispatch::on_world(|world| world.watchers.lock().disks.push(observer));
}

/// Registers `observer` to be called with a node's id whenever that node starts a sync in this run, before the data
/// becomes durable. The same rules apply as for [`observe`]. The observer is also called for a sync that has no effect
/// because the node has crashed since the handle was created.
///
/// ```
/// use labsim::{Config, disk, node::Node, simulate};
/// let outcome = simulate(Config::seed(1), || {
///     let node = Node::new("server");
///     disk::observe_sync_start(move |_| node.crash());
///     let _ = node.spawn("saver", move || node.disk().save(b"state".to_vec(), Vec::new())).join();
///     node.restart();
///     node.disk().load().0
/// });
/// assert_eq!(outcome.result.unwrap(), b"");
/// ```
///
/// # Panics
///
/// Panics if called outside `simulate` or `run_real`.
#[track_caller]
pub fn observe_sync_start(observer: impl Fn(crate::base::ids::NodeId) + Send + Sync + 'static) {
    let observer = Arc::new(observer);
    dispatch::on_world(|world| world.watchers.lock().sync_starts.push(observer));
}

/// Reads the files of a folder-backed disk, as of its last completed sync.
///
/// This function neither locks nor modifies the folder, so it works while another process has the disk
/// [open](Disk::open). A concurrent write can make the folder appear damaged, in which case you should retry.
///
/// # Errors
///
/// See [`OpenError`] for the possible errors.
pub fn read_folder(folder: impl AsRef<Path>) -> Result<BTreeMap<String, Vec<u8>>, OpenError> {
    folder_storage::read_files(folder.as_ref())
}

/// Reads the [id](Disk::id) of a folder-backed disk. Like [`read_folder`], this neither locks nor modifies the folder.
///
/// # Errors
///
/// See [`OpenError`] for the possible errors.
pub fn read_folder_id(folder: impl AsRef<Path>) -> Result<u32, OpenError> {
    folder_storage::read_id(folder.as_ref())
}

/// A handle to a node's disk. The handle is valid until the node crashes, and clones refer to the same disk.
///
/// ```
/// use labsim::{Config, node::Node, simulate};
/// let outcome = simulate(Config::seed(1), || {
///     let node = Node::new("server");
///     node.disk().append("log", b"kept");
///     node.disk().sync();
///     node.disk().append("log", b" and lost");
///     node.crash();
///     node.restart();
///     node.disk().read("log")
/// });
/// assert_eq!(outcome.result.unwrap(), b"kept");
/// ```
#[derive(Clone, Debug)]
pub struct Disk {
    backing: Backing,
}

#[derive(Clone, Debug)]
enum Backing {
    Node(Incarnation),
    Directory(Arc<Directory>),
}

/// File contents that [`Disk::stage`] has written ahead of time, and that can later replace a file.
#[derive(Debug)]
pub struct Staged(Content);

/// A monitoring event from a folder-backed disk, such as a completed sync or a full file system. The disk
/// [publishes](crate::watch::subscribe_outside) these events to subscribers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Activity {
    /// A sync has made some writes durable.
    Synced {
        /// The size of the encoded changes in the journal, which excludes the contents of large staged files.
        bytes: usize,
        /// How long the sync took.
        took: Duration,
    },
    /// A sync is blocked, because the file system is full or the process has no free file descriptor. Nothing becomes
    /// durable until that changes.
    Full,
    /// A sync that had to wait for free space or a file descriptor has finished.
    HasRoom,
    /// [`Disk::stage`], which writes a large file ahead of time, is blocked because the file system is full or no file
    /// descriptor is available. Syncs still succeed as long as their data fits.
    StageWaits,
    /// A [`Disk::stage`] that had to wait for free space or a file descriptor has finished.
    StageDone,
}

impl Disk {
    pub(crate) fn of(incarnation: Incarnation) -> Self {
        Self { backing: Backing::Node(incarnation) }
    }

    /// Opens the disk stored in `folder`, creating it if necessary. On Unix, new files are accessible only to their
    /// owner. The folder stays locked until the last clone of the `Disk` is dropped.
    ///
    /// If a crash interrupted a sync, the partially written data is removed. Some kinds of corruption look the same, so
    /// the removed bytes are saved to a file in the folder, and its name is logged with [`note!`](crate::note!).
    ///
    /// [`sync`](Self::sync) and [`stage`](Self::stage) block while the file system is full or the process is out of
    /// file descriptors, and panic on any other error. So does `open` while it recovers an existing disk. Reading a
    /// large staged file panics if that file has been deleted or corrupted. Unlike a node's disk, this disk does not
    /// support images or sync delays.
    ///
    /// # Errors
    ///
    /// See [`OpenError`] for the possible errors.
    ///
    /// # Panics
    ///
    /// Panics if called in a simulation, because real files would make the run nondeterministic.
    pub fn open(folder: impl AsRef<Path>) -> Result<Self, OpenError> {
        assert!(mode() != Mode::Simulated, "a simulation cannot use real files; use `Node::disk`");
        Ok(Self { backing: Backing::Directory(Arc::new(Directory::open(folder.as_ref())?)) })
    }

    /// Returns a number that identifies the disk: its node's number, or a random number that is stored in its folder.
    pub fn id(&self) -> u32 {
        match &self.backing {
            Backing::Node(incarnation) => incarnation.node.0,
            Backing::Directory(directory) => directory.id,
        }
    }

    /// Returns the file's contents, including unsynced writes. A missing file is treated as empty.
    #[track_caller]
    pub fn read(&self, file: &str) -> Vec<u8> {
        let [bytes] = self.read_all([file]);
        bytes
    }

    /// Returns the file's length in bytes, or 0 if it does not exist.
    #[track_caller]
    pub fn len(&self, file: &str) -> usize {
        match &self.backing {
            Backing::Node(_) => self.with(|disk| disk.files.get(file).map(Vec::len)).flatten().unwrap_or_default(),
            Backing::Directory(_) => self.files().iter().find(|(name, _)| name == file).map_or(0, |(_, len)| *len),
        }
    }

    /// Returns true if the disk contains no files, as is the case on a new node.
    #[track_caller]
    pub fn is_empty(&self) -> bool {
        self.files().is_empty()
    }

    /// Returns each file's name and length in bytes, including unsynced writes.
    #[track_caller]
    pub fn files(&self) -> Vec<(String, usize)> {
        let list = |disk: &mut DiskEntry| disk.files.iter().map(|(name, bytes)| (name.clone(), bytes.len())).collect();
        match &self.backing {
            Backing::Node(_) => self.with(list).unwrap_or_default(),
            Backing::Directory(directory) => directory.lengths(),
        }
    }

    /// Returns the number of bytes written to the disk, counting appended bytes and the full size of each replacement.
    /// For a folder-backed disk, the count starts when the disk is opened.
    #[track_caller]
    pub fn written_bytes(&self) -> u64 {
        match &self.backing {
            Backing::Node(_) => self.with(|disk| disk.written).unwrap_or_default(),
            Backing::Directory(directory) => directory.written(),
        }
    }

    /// Returns how many of the [written bytes](Self::written_bytes) were spent replacing `file` with identical
    /// contents. Always returns 0 for a folder-backed disk.
    #[doc(hidden)]
    #[track_caller]
    pub fn rewritten_bytes(&self, file: &str) -> u64 {
        match &self.backing {
            Backing::Node(_) => self.with(|disk| disk.rewritten.get(file).copied()).flatten().unwrap_or_default(),
            Backing::Directory(_) => 0,
        }
    }

    /// Appends `bytes` to a file, creating the file if it does not exist.
    #[track_caller]
    pub fn append(&self, file: &str, bytes: &[u8]) {
        self.edit(file, usize::MAX, |content| content.extend_from_slice(bytes));
    }

    /// Truncates a file to `len` bytes. A shorter file is left unchanged, and a missing file is created empty.
    #[track_caller]
    pub fn truncate(&self, file: &str, len: usize) {
        self.edit(file, len, |content| content.truncate(len));
    }

    /// Replaces a file's entire contents, creating the file if it does not exist.
    #[track_caller]
    pub fn replace(&self, file: &str, bytes: Vec<u8>) {
        self.edit(file, 0, |content| *content = bytes);
    }

    /// Writes the concatenation of `parts` ahead of time, so that `replace_staged` can later replace a large file
    /// quickly. No file changes yet, and other threads can sync in the meantime.
    pub fn stage(&self, parts: &[&[u8]]) -> Staged {
        match &self.backing {
            Backing::Node(_) => Staged(Content::Bytes(parts.concat())),
            Backing::Directory(directory) => Staged(directory.stage(parts)),
        }
    }

    /// Replaces a file with contents that were [staged](Self::stage) on this disk. The next sync is fast regardless of
    /// their size.
    #[track_caller]
    pub fn replace_staged(&self, file: &str, staged: Staged) {
        match &self.backing {
            Backing::Node(_) => self.replace(file, staged.0.into_bytes()),
            Backing::Directory(directory) => directory.replace(file, staged.0),
        }
    }

    /// Atomically makes all previous writes durable.
    ///
    /// Once this returns, everything that any thread wrote before the call will survive a crash, even if another
    /// thread's sync was in progress. If the node crashes first, all unsynced writes are lost. Another thread's sync
    /// can occur between two of your writes, so if they must become durable together, use [`save`](Self::save) or guard
    /// the writes and all syncs with one lock.
    ///
    /// A sync takes the time configured with [`set_sync_delay`](Self::set_sync_delay). You may hold a lock during the
    /// call, because a sync does not depend on a response from another thread.
    #[track_caller]
    pub fn sync(&self) {
        if let Backing::Directory(directory) = &self.backing {
            return directory.sync();
        }
        let place = Location::caller();

        // Nothing is durable yet, so a crash caused by an observer or during the delay loses the unsynced writes.
        let observer_at =
            |at| dispatch::with_world(|world| world.watchers.lock().sync_starts.get(at).map(Arc::clone)).flatten();
        (0..).map_while(observer_at).for_each(|observer| observer(self.incarnation().node));
        self.wait_for_sync_delay(place);
        if dispatch::is_dying() {
            return;
        }

        // Make all writes durable under a single lock, so that a crash cannot separate them.
        let synced = self.with(|disk| {
            disk.last_sync = Some(place);
            let files = if record::is_on() { disk.unsynced() } else { Vec::new() };
            (files, disk.sync())
        });
        if let Some((files, version)) = synced {
            let place = record::place(place);
            let fields = || vec![("version", version.into()), ("files", files.into()), ("place", place)];
            let event = record::emit("sync", fields);
            self.notify_observers(event, Change::Synced);
        }
    }

    /// Saves Raft's state and the service's snapshot, atomically and durably, even if another thread syncs or saves at
    /// the same time. Use [`load`](Self::load) to read them back.
    #[track_caller]
    pub fn save(&self, state: Vec<u8>, snapshot: Vec<u8>) {
        match &self.backing {
            Backing::Node(_) => {
                // Each file counts as one write. The first write replaces both, so that another thread's sync cannot
                // separate them, and the second only reports the snapshot.
                let mut snapshot_lengths = (0, 0);
                self.write(STATE_FILE, |disk| {
                    snapshot_lengths = disk.write(SNAPSHOT_FILE, 0, |content| *content = snapshot);
                    disk.write(STATE_FILE, 0, |content| *content = state)
                });
                self.write(SNAPSHOT_FILE, |_| snapshot_lengths);
            }
            Backing::Directory(directory) => directory.replace_all([(STATE_FILE, state), (SNAPSHOT_FILE, snapshot)]),
        }
        self.sync();
    }

    /// Returns the state and the snapshot that [`save`](Self::save) stored last. Both are empty before the first save.
    #[track_caller]
    pub fn load(&self) -> (Vec<u8>, Vec<u8>) {
        self.read_all([STATE_FILE, SNAPSHOT_FILE]).into()
    }

    /// Makes each later [`sync`](Self::sync) take a random time from `range`. `a..a` is a fixed delay of `a`, and
    /// `Duration::ZERO..Duration::ZERO` turns the delay off.
    #[track_caller]
    pub fn set_sync_delay(&self, range: Range<Duration>) {
        self.with(|disk| disk.sync_delay = range);
    }

    /// Reads several files atomically.
    #[track_caller]
    fn read_all<const N: usize>(&self, files: [&str; N]) -> [Vec<u8>; N] {
        let contents = match &self.backing {
            Backing::Node(_) => self
                .with(|disk| files.map(|file| disk.files.get(file).cloned().unwrap_or_default()))
                .unwrap_or([const { Vec::new() }; N]),
            Backing::Directory(directory) => directory.read_all(files),
        };
        for bytes in &contents {
            record::flow::note_bytes("load", bytes);
        }
        contents
    }

    /// Applies `change` to a file. The change must leave the file's first `kept` bytes as they are.
    #[track_caller]
    fn edit(&self, file: &str, kept: usize, change: impl FnOnce(&mut Vec<u8>)) {
        match &self.backing {
            Backing::Node(_) => self.write(file, |disk| disk.write(file, kept, change)),
            Backing::Directory(directory) => directory.write(file, kept, change),
        }
    }

    /// Performs and reports one write operation on a node's disk. `change` returns the old and new length of `file`.
    #[track_caller]
    fn write(&self, file: &str, change: impl FnOnce(&mut DiskEntry) -> (usize, usize)) {
        let place = Location::caller();
        if mode() == Mode::Simulated {
            sim::with(sim::Core::announce_disk_write);
        }
        dispatch::begin_operation(place);
        if dispatch::is_dying() {
            return;
        }
        if let Some((before, after)) = self.with(change) {
            let place = record::place(place);
            let fields = || {
                vec![
                    ("file", file.to_owned().into()),
                    ("before", before.into()),
                    ("after", after.into()),
                    ("place", place),
                ]
            };
            let event = record::emit("write", fields);
            self.notify_observers(event, Change::File { name: file, before, after });
        }
    }

    /// Reports a write or a sync to the callbacks that were registered with `disk::observe`. `event` is its number in
    /// the run's event log. No internal lock is held while the callbacks run.
    fn notify_observers(&self, event: u64, change: Change<'_>) {
        let observer_at =
            |at| dispatch::with_world(|world| world.watchers.lock().disks.get(at).map(Arc::clone)).flatten();
        for observer in (0..).map_while(observer_at) {
            observer(&Written { node: self.incarnation().node, event, change });
        }
    }

    fn wait_for_sync_delay(&self, place: &'static Location<'static>) {
        let seed = dispatch::seed().unwrap_or_default();
        let node = self.incarnation().node;
        let text = |delay| format!("a sync of {} takes {delay}", dispatch::on_world(|world| world.name_if_free(node)));
        let drawn = self.with(|disk| disk.draw_sync_delay(seed, node)).flatten();
        let delay = drawn.map_or(Duration::ZERO, |drawn| decision::delay(drawn, text));
        match mode() {
            Mode::Simulated => sim::with(|core| {
                core.point(place);
                if !core.is_muted(place) && !delay.is_zero() {
                    core.sleep_in_world(delay, place);
                }
            }),
            Mode::Real => real::sleep(delay),
            Mode::Outside => {}
        }
    }

    #[track_caller]
    fn incarnation(&self) -> Incarnation {
        let Backing::Node(incarnation) = self.backing else {
            panic!("only a simulated node's disk supports images and delays")
        };
        incarnation
    }

    /// Calls `f` with the in-memory state of a node's disk. Returns `None` if the node has crashed since this handle
    /// was created.
    #[track_caller]
    fn with<R>(&self, f: impl FnOnce(&mut DiskEntry) -> R) -> Option<R> {
        let incarnation = self.incarnation();
        dispatch::on_world(|world| {
            let mut disks = world.disks.lock();
            // Check while holding the disk lock, so that a crash after the check is certain to discard this write.
            if !world.is_current(incarnation) {
                return None;
            }
            Some(f(disks.entry(incarnation.node).or_default()))
        })
    }
}
