//! Defines [`Kind`], which distinguishes files, folders and links, both on disk and in archives.

use std::fs::FileType;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    File,
    Folder,
    /// A symbolic link, or a hard link in an archive.
    Link,
    /// A FIFO, a device, a socket, or a sparse file in a tar archive.
    Special,
}

impl From<FileType> for Kind {
    fn from(kind: FileType) -> Self {
        match (kind.is_file(), kind.is_dir(), kind.is_symlink()) {
            (true, _, _) => Self::File,
            (_, true, _) => Self::Folder,
            (_, _, true) => Self::Link,
            _ => Self::Special,
        }
    }
}
