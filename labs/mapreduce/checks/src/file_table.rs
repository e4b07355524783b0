//! Keeps the shared files in memory, each with the events that have made it what it is.
//!
//! Names and files are separate, as on Unix. So the second half of an append goes to the file of the first half, even
//! if another worker has renamed that file meanwhile.

use std::collections::BTreeMap;
use std::io;

use labsim::node::Node;
use labsim::time::Duration;

/// The event at which a value went wrong, if that is known, and the label for its source line.
pub(crate) type Origin = (Option<Duration>, &'static str);

/// These limits end a program that writes for ever. They are far above what the largest job needs.
const WRITES_MAX: usize = 20_000;
const FILE_BYTES_MAX: usize = 1 << 20;

/// The index of a file in [`FileTable::files`].
pub(crate) type Inode = usize;

#[derive(Default)]
pub(crate) struct FileTable {
    pub(crate) names: BTreeMap<String, Inode>,
    pub(crate) files: Vec<File>,
    /// For each name, the last event that has taken its file away.
    pub(crate) removals: BTreeMap<String, Duration>,
    /// The number of creates and of halves of appends so far.
    pub(crate) writes: usize,
}

#[derive(Default)]
pub(crate) struct File {
    pub(crate) bytes: Vec<u8>,
    /// The node that has changed the bytes last.
    pub(crate) writer: Option<Node>,
    /// The input that the writer had mapped last, if the writer was in a map task.
    pub(crate) input: Option<usize>,
    pub(crate) is_read: bool,
    /// The times of the last events that have changed or renamed the file.
    pub(crate) changes: Vec<Duration>,
    /// The event that has removed the file, or has renamed another file over it.
    pub(crate) removed_at: Option<Duration>,
    /// The last write, if it has left the file incomplete or has mixed the data of two workers.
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

    /// Returns the file with this name, which is created if it is missing.
    pub(crate) fn open(&mut self, name: &str) -> Inode {
        *self.names.entry(name.to_owned()).or_insert_with(|| {
            self.files.push(File::default());
            self.files.len() - 1
        })
    }

    /// Returns a name that no file has had.
    pub(crate) fn unique_name(&self, prefix: &str) -> String {
        // With a mere number, the prefix `out-` could give the name of an output.
        let mut names = (self.files.len()..).map(|number| format!("{prefix}x{number}"));
        let is_new = |name: &String| !self.names.contains_key(name) && !self.removals.contains_key(name);
        names.find(is_new).expect("only finitely many names are taken")
    }

    /// Says which limit the write to this file has exceeded, if any.
    pub(crate) fn excess(&self, inode: Inode) -> Option<String> {
        if self.files[inode].bytes.len() > FILE_BYTES_MAX {
            return Some("a file grew beyond 1 MiB, although the inputs contain only a few lines".to_owned());
        }
        (self.writes > WRITES_MAX).then(|| format!("files were modified {WRITES_MAX} times during one small job"))
    }

    /// Takes a name away from its file.
    pub(crate) fn unlink(&mut self, name: &str, at: Duration) {
        self.names.remove(name);
        self.removals.insert(name.to_owned(), at);
    }

    /// Returns the events that explain what a reader of this name finds.
    pub(crate) fn history(&self, name: &str) -> Vec<Duration> {
        self.get(name).map_or_else(|| Vec::from_iter(self.removals.get(name).copied()), |file| file.changes.clone())
    }
}

impl File {
    /// The number of changes that a story shows of one file.
    const CHANGES_MAX: usize = 3;

    pub(crate) fn note_change(&mut self, at: Duration) {
        if self.changes.len() == Self::CHANGES_MAX {
            self.changes.remove(0);
        }
        self.changes.push(at);
    }

    /// Returns true if the file has a pair with this key. In a format of the student's own, it searches for the key's text.
    pub(crate) fn contains_key(&self, key: &str) -> bool {
        match mapreduce_interface::decode(&self.bytes) {
            Ok(pairs) => pairs.iter().any(|(own, _)| own == key),
            Err(_) => String::from_utf8_lossy(&self.bytes).contains(key),
        }
    }

    /// True if another node than `node` has written data into this file, and nobody has read the file yet.
    pub(crate) fn has_unread_data_of_another(&self, node: Node) -> bool {
        !self.is_read && !self.bytes.is_empty() && self.writer.is_some_and(|writer| writer != node)
    }
}
