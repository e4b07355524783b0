//! Stores the shared files in memory, along with a short history of the changes to each file.
//!
//! As on Unix, a file exists independently of its name. Both halves of an append therefore go to the same file, even if
//! another worker renames the file in between.

use std::collections::BTreeMap;
use std::io;

use labsim::node::Node;
use labsim::time::Duration;

/// Where a wrong result originated: the time of the event, if known, and the label for its source line in a report.
pub(crate) type Origin = (Option<Duration>, &'static str);

/// These limits stop a program that keeps writing forever. They are far above what the largest job needs.
const WRITES_MAX: usize = 20_000;
const FILE_BYTES_MAX: usize = 1 << 20;

/// The index of a file in [`FileTable::files`].
pub(crate) type Inode = usize;

#[derive(Default)]
pub(crate) struct FileTable {
    pub(crate) names: BTreeMap<String, Inode>,
    pub(crate) files: Vec<File>,
    /// For each name, the last time that a file with that name was removed or renamed.
    pub(crate) removals: BTreeMap<String, Duration>,
    /// The number of writes so far. Creating a file counts as one write, and so does each half of an append.
    pub(crate) writes: usize,
}

#[derive(Default)]
pub(crate) struct File {
    pub(crate) bytes: Vec<u8>,
    /// The node that last modified the contents.
    pub(crate) writer: Option<Node>,
    /// The input that the writer was processing, if it was running a map task.
    pub(crate) input: Option<usize>,
    pub(crate) is_read: bool,
    /// The times of the most recent events that modified or renamed the file.
    pub(crate) changes: Vec<Duration>,
    /// When the file was removed, or replaced by a rename.
    pub(crate) removed_at: Option<Duration>,
    /// The last write, if it left the file incomplete or containing data from two different workers.
    pub(crate) damage: Option<Origin>,
}

impl FileTable {
    pub(crate) fn find(&self, name: &str) -> io::Result<Inode> {
        let missing = || io::Error::new(io::ErrorKind::NotFound, format!("there is no file {name}"));
        self.names.get(name).copied().ok_or_else(missing)
    }

    pub(crate) fn get(&self, name: &str) -> Option<&File> {
        Some(&self.files[*self.names.get(name)?])
    }

    /// Returns the file with this name, creating it if it does not exist.
    pub(crate) fn open(&mut self, name: &str) -> Inode {
        *self.names.entry(name.to_owned()).or_insert_with(|| {
            self.files.push(File::default());
            self.files.len() - 1
        })
    }

    /// Returns a file name that starts with `prefix` and has never been used.
    pub(crate) fn unique_name(&self, prefix: &str) -> String {
        // Without the `x`, the prefix `out-` could produce the name of an output file.
        let mut names = (self.files.len()..).map(|number| format!("{prefix}x{number}"));
        let is_new = |name: &String| !self.names.contains_key(name) && !self.removals.contains_key(name);
        names.find(is_new).expect("only finitely many names are taken")
    }

    /// Returns an error message if this file is too large or the job has performed too many writes.
    pub(crate) fn excess(&self, inode: Inode) -> Option<String> {
        if self.files[inode].bytes.len() > FILE_BYTES_MAX {
            return Some("a file grew beyond 1 MiB, although the inputs contain only a few lines".to_owned());
        }
        (self.writes > WRITES_MAX).then(|| format!("files were modified {WRITES_MAX} times during one small job"))
    }

    /// Removes `name` from the table and records the time of the removal.
    pub(crate) fn unlink(&mut self, name: &str, at: Duration) {
        self.names.remove(name);
        self.removals.insert(name.to_owned(), at);
    }

    /// Returns the times of the latest changes to the named file, or the time of its removal if it no longer exists.
    pub(crate) fn history(&self, name: &str) -> Vec<Duration> {
        self.get(name).map_or_else(|| Vec::from_iter(self.removals.get(name).copied()), |file| file.changes.clone())
    }
}

impl File {
    /// The maximum number of changes per file that a failure report shows.
    const CHANGES_MAX: usize = 3;

    pub(crate) fn note_change(&mut self, at: Duration) {
        if self.changes.len() == Self::CHANGES_MAX {
            self.changes.remove(0);
        }
        self.changes.push(at);
    }

    /// Returns true if the file contains a pair with this key. Falls back to a substring search if the student uses a
    /// custom file format.
    pub(crate) fn contains_key(&self, key: &str) -> bool {
        match mapreduce_interface::decode(&self.bytes) {
            Ok(pairs) => pairs.iter().any(|(own, _)| own == key),
            Err(_) => String::from_utf8_lossy(&self.bytes).contains(key),
        }
    }

    /// Returns true if the file is nonempty, has not been read yet, and was last written by a node other than `node`.
    pub(crate) fn has_unread_data_of_another(&self, node: Node) -> bool {
        !self.is_read && !self.bytes.is_empty() && self.writer.is_some_and(|writer| writer != node)
    }
}
