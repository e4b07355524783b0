//! Syncs real files and folders, and explains the error of a file system that cannot sync.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::Path;

/// Syncs a real file's contents and metadata, like [`File::sync_all`].
///
/// # Errors
///
/// Returns the operating system's error. If the file system cannot sync at all, the error advises a local folder.
pub fn sync_file(file: &File) -> io::Result<()> {
    file.sync_all().map_err(with_advice)
}

/// Syncs a real folder, so that the files created or renamed in it are durable. Does nothing on systems other than
/// Unix.
///
/// # Errors
///
/// Fails if the folder cannot be opened, or as [`sync_file`] does.
pub fn sync_folder(folder: &Path) -> io::Result<()> {
    if cfg!(unix) { sync_file(&File::open(folder)?) } else { Ok(()) }
}

/// Like [`sync_file`], but may skip metadata that is not needed to read the contents.
pub(super) fn sync_contents(file: &File) -> io::Result<()> {
    file.sync_data().map_err(with_advice)
}

/// Adds advice to the error of a sync or a file lock, if the file system does not support that operation.
pub(super) fn with_advice(error: io::Error) -> io::Error {
    if !error.raw_os_error().is_some_and(|code| UNSUPPORTED.contains(&code)) {
        return error;
    }
    let message = format!(
        "{error}. This file system cannot sync or lock files, which is common for network shares and the shared \
         folders of virtual machines; use a folder on a local disk"
    );
    io::Error::new(ErrorKind::Unsupported, message)
}

/// The error codes with which a file system rejects an operation that it lacks. For example, VirtualBox's shared
/// folders reject a folder's sync with `EINVAL`, and SMB shares on macOS reject `F_FULLFSYNC` with `ENOTSUP`.
#[cfg(unix)]
const UNSUPPORTED: &[i32] = &[libc::EINVAL, libc::ENOTSUP, libc::EOPNOTSUPP, libc::ENOTTY, libc::ENOSYS, libc::ENOLCK];
/// `ERROR_INVALID_FUNCTION` and `ERROR_NOT_SUPPORTED`, which Windows returns for such an operation.
#[cfg(not(unix))]
const UNSUPPORTED: &[i32] = &[1, 50];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unsupported_operation_advises_a_local_folder() {
        for code in UNSUPPORTED {
            let error = with_advice(io::Error::from_raw_os_error(*code)).to_string();
            assert!(error.contains(&format!("os error {code}")) && error.ends_with("on a local disk"), "{error}");
        }
        // The code of a full disk must be kept, because it makes a disk wait instead of failing.
        let full = if cfg!(unix) { 28 } else { 112 };
        assert_eq!(with_advice(io::Error::from_raw_os_error(full)).kind(), ErrorKind::StorageFull);
    }
}
