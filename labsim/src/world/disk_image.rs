//! Defines `Image`, a snapshot of the files on a node's disk that would survive a crash.
//!
//! The code that makes files durable is in `disk_contents.rs`.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

/// A snapshot of the durable files of a disk. Clones share their bytes, and images of one disk share unchanged files.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Image {
    pub(super) files: Arc<BTreeMap<String, Arc<Vec<u8>>>>,
}

impl Image {
    /// Returns the contents of a file, or `None` if it does not exist.
    pub fn read(&self, file: &str) -> Option<&[u8]> {
        self.files.get(file).map(|bytes| bytes.as_slice())
    }

    /// Returns an iterator over the files, sorted by name.
    pub fn files(&self) -> impl Iterator<Item = (&str, &[u8])> {
        self.files.iter().map(|(name, bytes)| (name.as_str(), bytes.as_slice()))
    }

    /// Returns true if the image contains no files.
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
