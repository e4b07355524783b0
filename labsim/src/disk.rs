//! Gives each node a disk: named files that survive a crash, if they were synced.
//!
//! Writes are buffered until [`sync`](Disk::sync), which makes all of them durable at once, or
//! none: a crash before it leaves every file as the last sync left it. There are no torn writes and
//! no lost syncs. Reads see the buffered state.
//!
//! A [`Disk`] is a handle to a node's disk, which is valid until the node crashes: later writes through it have no
//! effect. In a real world the files live in memory too. Outside of a world, [`Disk::open`] keeps a disk in a folder,
//! with the same guarantees.
//!
//! Boundary: bytes under names. Does not know what they mean.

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

pub use self::durable_images::{image_of, last_sync_of, version_of};
pub use self::error::OpenError;
pub use crate::world::disk_image::Image;
pub use crate::world::watchers::{Change, Written};

/// The name of the file in which [`Disk::save`] keeps Raft's state.
const STATE_FILE: &str = "state";
const SNAPSHOT_FILE: &str = "snapshot";

/// Registers `observer`, which is called for every disk write and sync of this run, on the thread that did it. It must
/// not wait. It may end the run, change links, and crash any node, so a test can crash a node between two writes.
/// Observers are called in the order in which they were added. If one ends the run or crashes the writing node, the
/// rest are skipped for that write or sync.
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
/// Panics outside of `simulate` and `run_real`.
#[track_caller]
pub fn observe(observer: impl Fn(&Written<'_>) + Send + Sync + 'static) {
    let observer: DiskObserver = Arc::new(observer);
    dispatch::on_world(|world| world.watchers.lock().disks.push(observer));
}

/// Registers `observer`, which is called with the node whenever a sync of a node's disk begins in this run. Nothing of
/// that sync is durable yet. The observer may do what an observer of writes may do (see [`observe`]).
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
/// Panics outside of `simulate` and `run_real`.
#[track_caller]
pub fn observe_sync_start(observer: impl Fn(crate::base::ids::NodeId) + Send + Sync + 'static) {
    let observer = Arc::new(observer);
    dispatch::on_world(|world| world.watchers.lock().sync_starts.push(observer));
}

/// Reads the files of a disk that is stored in a real folder, as its last complete sync wrote them.
///
/// This takes no lock and changes nothing, so another process may have the disk [open](Disk::open). If that process
/// writes at the same moment, the folder may seem damaged: then try again.
///
/// # Errors
///
/// Fails for the reasons that [`OpenError`] lists.
pub fn read_folder(folder: impl AsRef<Path>) -> Result<BTreeMap<String, Vec<u8>>, OpenError> {
    folder_storage::read_files(folder.as_ref())
}

/// Reads the [id](Disk::id) of a disk that is stored in a real folder. Like [`read_folder`], it takes no lock and
/// changes nothing.
///
/// # Errors
///
/// Fails for the reasons that [`OpenError`] lists.
pub fn read_folder_id(folder: impl AsRef<Path>) -> Result<u32, OpenError> {
    folder_storage::read_id(folder.as_ref())
}

/// A handle to a node's disk, which is valid until the node crashes. Clones are the same disk.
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

/// A monitoring event of a disk that is stored in a real folder, such as a finished sync or a full file system. The
/// disk [publishes](crate::watch::subscribe_outside) it to subscribers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Activity {
    /// A sync has made some writes durable.
    Synced {
        /// The number of bytes that the sync has written.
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
    /// descriptor is free. Syncs go on as long as their data fits.
    StageWaits,
    /// A [`Disk::stage`] that had to wait for free space or a file descriptor has finished.
    StageDone,
}

impl Disk {
    pub(crate) fn of(incarnation: Incarnation) -> Self {
        Self { backing: Backing::Node(incarnation) }
    }

    /// Opens a disk that is stored in a real folder, and creates it if there is none. Only the owner can use the files
    /// that are created. The folder is locked until the last clone of the `Disk` is dropped.
    ///
    /// What a crash has left of an unfinished sync is cut off. Since some damage looks the same, the bytes are kept in a
    /// file of the folder, and a [`note!`](crate::note!) names that file.
    ///
    /// While the file system is full or the process has no free file descriptor, [`sync`](Self::sync) and
    /// [`stage`](Self::stage) wait; on any other error they panic. Images and delays are only for the disks of nodes.
    ///
    /// # Errors
    ///
    /// Fails for the reasons that [`OpenError`] lists.
    ///
    /// # Panics
    ///
    /// Panics in a simulation, because the seed would no longer decide the run.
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

    /// Returns the file's contents, unsynced writes included. A missing file is empty.
    #[track_caller]
    pub fn read(&self, file: &str) -> Vec<u8> {
        let bytes = match &self.backing {
            Backing::Node(_) => self.with(|disk| disk.files.get(file).cloned()).flatten().unwrap_or_default(),
            Backing::Directory(directory) => directory.read(file),
        };
        record::flow::note_bytes("load", &bytes);
        bytes
    }

    /// The file's length in bytes; 0 if there is none.
    #[track_caller]
    pub fn len(&self, file: &str) -> usize {
        match &self.backing {
            Backing::Node(_) => self.with(|disk| disk.files.get(file).map(Vec::len)).flatten().unwrap_or_default(),
            Backing::Directory(_) => self.files().iter().find(|(name, _)| name == file).map_or(0, |(_, len)| *len),
        }
    }

    /// True if the disk holds nothing, as on a new node.
    #[track_caller]
    pub fn is_empty(&self) -> bool {
        self.files().is_empty()
    }

    /// Returns the names of the files and their lengths in bytes, unsynced writes included.
    #[track_caller]
    pub fn files(&self) -> Vec<(String, usize)> {
        let list = |disk: &mut DiskEntry| disk.files.iter().map(|(name, bytes)| (name.clone(), bytes.len())).collect();
        match &self.backing {
            Backing::Node(_) => self.with(list).unwrap_or_default(),
            Backing::Directory(directory) => directory.lengths(),
        }
    }

    /// Returns how many bytes were written to the disk (for a real folder, since it was opened). It counts appended
    /// bytes, and the whole of each replaced file.
    #[track_caller]
    pub fn written_bytes(&self) -> u64 {
        match &self.backing {
            Backing::Node(_) => self.with(|disk| disk.written).unwrap_or_default(),
            Backing::Directory(directory) => directory.written(),
        }
    }

    /// Returns how many of the [written bytes](Self::written_bytes) have replaced `file` with the contents that it
    /// already had. Only the disk of a node counts them.
    #[doc(hidden)]
    #[track_caller]
    pub fn rewritten_bytes(&self, file: &str) -> u64 {
        match &self.backing {
            Backing::Node(_) => self.with(|disk| disk.rewritten.get(file).copied()).flatten().unwrap_or_default(),
            Backing::Directory(_) => 0,
        }
    }

    /// Adds `bytes` at the end of a file, which is made if there is none.
    #[track_caller]
    pub fn append(&self, file: &str, bytes: &[u8]) {
        self.write(file, usize::MAX, |content| content.extend_from_slice(bytes));
    }

    /// Cuts a file to its first `len` bytes. A shorter file stays as it is.
    #[track_caller]
    pub fn truncate(&self, file: &str, len: usize) {
        self.write(file, len, |content| content.truncate(len));
    }

    /// Replaces the whole content of a file, which is made if there is none.
    #[track_caller]
    pub fn replace(&self, file: &str, bytes: Vec<u8>) {
        self.write(file, 0, |content| *content = bytes);
    }

    /// Writes large contents ahead of time, so that `replace_staged` can later make them a file's contents quickly. The
    /// contents are `parts`, concatenated. No file changes yet, and other threads can sync meanwhile.
    pub fn stage(&self, parts: &[&[u8]]) -> Staged {
        match &self.backing {
            Backing::Node(_) => Staged(Content::Bytes(parts.concat())),
            Backing::Directory(directory) => Staged(directory.stage(parts)),
        }
    }

    /// Replaces a file by contents that were [staged](Self::stage) on this disk. The next sync is quick, however large
    /// the contents are.
    #[track_caller]
    pub fn replace_staged(&self, file: &str, staged: Staged) {
        match &self.backing {
            Backing::Node(_) => self.replace(file, staged.0.into_bytes()),
            Backing::Directory(directory) => directory.replace(file, staged.0),
        }
    }

    /// Makes every write so far durable, all at once.
    ///
    /// When it returns, all that any thread wrote before the call survives a crash, also if another
    /// thread's sync was under way. If a crash comes first, none of it has happened.
    /// Takes the time set by [`set_sync_delay`](Self::set_sync_delay), and may be called with a
    /// lock held: a disk does not need another thread to answer.
    #[track_caller]
    pub fn sync(&self) {
        if let Backing::Directory(directory) = &self.backing {
            return directory.sync();
        }
        let place = Location::caller();
        let observer =
            |at| dispatch::with_world(|world| world.watchers.lock().sync_starts.get(at).map(Arc::clone)).flatten();
        (0..).map_while(observer).for_each(|observer| observer(self.incarnation().node));
        self.wait_for_platter(place);
        if dispatch::is_dying() {
            return;
        }
        let sync = |disk: &mut DiskEntry| {
            disk.last_sync = Some(place);
            (if record::is_on() { disk.unsynced() } else { Vec::new() }, disk.sync())
        };
        if let Some((files, version)) = self.with(sync) {
            let place = record::place(place);
            let fields = || vec![("version", version.into()), ("files", files.into()), ("place", place)];
            let event = record::emit("sync", fields);
            self.show(event, Change::Synced);
        }
    }

    /// Saves the two byte strings of the labs, atomically and durably: Raft's
    /// state, and the service's snapshot. [`load`](Self::load) reads them.
    #[track_caller]
    pub fn save(&self, state: Vec<u8>, snapshot: Vec<u8>) {
        self.replace(STATE_FILE, state);
        self.replace(SNAPSHOT_FILE, snapshot);
        self.sync();
    }

    /// Returns the state and the snapshot that [`save`](Self::save) stored last. Both are empty before the first save.
    #[track_caller]
    pub fn load(&self) -> (Vec<u8>, Vec<u8>) {
        (self.read(STATE_FILE), self.read(SNAPSHOT_FILE))
    }

    /// Makes each later [`sync`](Self::sync) take a random time from `range`. An empty range turns the delay off.
    #[track_caller]
    pub fn set_sync_delay(&self, range: Range<Duration>) {
        self.with(|disk| disk.sync_delay = range);
    }

    #[track_caller]
    fn write(&self, file: &str, kept: usize, change: impl FnOnce(&mut Vec<u8>)) {
        if let Backing::Directory(directory) = &self.backing {
            return directory.write(file, kept, change);
        }
        let place = Location::caller();
        if mode() == Mode::Simulated {
            sim::with(sim::Core::announce_disk_write);
        }
        dispatch::begin_operation(place);
        if dispatch::is_dying() {
            return;
        }
        if let Some((before, after)) = self.with(|disk| disk.write(file, kept, change)) {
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
            self.show(event, Change::File { name: file, before, after });
        }
    }

    /// Reports a write or a sync to the callbacks that were registered with `disk::observe`. `event` is its number in
    /// the run's event log. No internal lock is held while the callbacks run.
    fn show(&self, event: u64, change: Change<'_>) {
        let observer = |at| dispatch::with_world(|world| world.watchers.lock().disks.get(at).map(Arc::clone)).flatten();
        for observer in (0..).map_while(observer) {
            observer(&Written { node: self.incarnation().node, event, change });
        }
    }

    fn wait_for_platter(&self, place: &'static Location<'static>) {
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

    /// Runs `f` on the in-memory state of a node's disk. Returns None instead if the node has crashed since this handle
    /// was made.
    #[track_caller]
    fn with<R>(&self, f: impl FnOnce(&mut DiskEntry) -> R) -> Option<R> {
        let incarnation = self.incarnation();
        dispatch::on_world(|world| {
            let mut disks = world.disks.lock();
            // Checked with the disks locked: a crash that comes later loses what is
            // written now.
            if !world.is_current(incarnation) {
                return None;
            }
            Some(f(disks.entry(incarnation.node).or_default()))
        })
    }
}
