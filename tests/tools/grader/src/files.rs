//! File helpers shared by several modules. Every error message includes the file's path.

use std::fs::{self, File, TryLockError};
use std::io::{self, Write};
use std::path::Path;

use sha2::{Digest, Sha256};
use starter::Files;

/// The length of a [`digest`].
pub(crate) const DIGEST_DIGITS: usize = 32;

/// Returns a function that formats an I/O error with `path` as a prefix.
pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> String + Copy {
    move |error| format!("{}: {error}", path.display())
}

/// Returns a digest of the names and the contents of files, in hexadecimal.
pub(crate) fn digest(files: &Files) -> String {
    let mut hasher = Sha256::new();
    for piece in files.iter().flat_map(|(path, bytes)| [path.as_os_str().as_encoded_bytes(), bytes]) {
        hasher.update((piece.len() as u64).to_le_bytes());
        hasher.update(piece);
    }
    hasher.finalize()[..DIGEST_DIGITS / 2].iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Creates a folder that only this user can access, and any missing parents. An existing folder is left unchanged.
pub(crate) fn create_private_folder(path: &Path) -> Result<(), String> {
    path.parent().map_or(Ok(()), fs::create_dir_all).map_err(at(path))?;
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path).map_err(at(path))
}

/// Replaces a file atomically, so that readers never see a partial file, even if several shards write it concurrently.
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> Result<(), String> {
    let written = plumbing::output_file::replace(path, |to| to.write_all(bytes));
    written.map_err(|error| format!("cannot write {}: {error}", path.display()))
}

pub(crate) fn remove_folder(path: &Path) -> Result<(), String> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(path)(error)),
        _ => Ok(()),
    }
}

pub(crate) fn open_or_create(path: &Path) -> Result<File, String> {
    File::options().read(true).append(true).create(true).open(path).map_err(at(path))
}

/// Locks a file, and returns false if another process holds the lock. Returns true on file systems that do not support
/// locks, as on some clusters.
pub(crate) fn try_lock(file: &File) -> bool {
    !matches!(file.try_lock(), Err(TryLockError::WouldBlock))
}

/// Prints to standard output, and returns an error instead of panicking if that is closed or full.
pub(crate) fn print(text: &str) -> Result<(), String> {
    let mut out = io::stdout().lock();
    let written = out.write_all(text.as_bytes()).and_then(|()| out.flush());
    written.map_err(|error| format!("cannot write to standard output: {error}"))
}
