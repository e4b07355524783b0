//! Replaces files atomically, so that readers never see a partial file, even if several shards write it concurrently.

use std::fs;
use std::io::{self, Write};
use std::path::Path;

/// Writes `bytes` to a new file in `scratch`, and renames it to `path`. Both must be on one file system.
pub(super) fn replace(path: &Path, bytes: &[u8], scratch: &Path) -> Result<(), String> {
    let write = || -> io::Result<()> {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        // `make_in` lets the umask set the permissions. An ordinary temporary file would be private to this user.
        let mut file = tempfile::Builder::new().make_in(scratch, |path| fs::File::create_new(path))?;
        file.write_all(bytes)?;
        file.persist(path)?;
        Ok(())
    };
    write().map_err(|error| format!("cannot write {}: {error}", path.display()))
}
