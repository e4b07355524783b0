//! Implements `Files` with a real folder. Temporary files are created in the same folder, so renames are atomic.
//!
//! Files are never synced. The operating system keeps the data written by a killed process, and a job does not need to
//! survive a machine crash.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use mapreduce_interface::{Files, check_name};

pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    /// Calls `operation` with the path of the named file, and adds the path to any error message.
    fn with_path<T>(&self, name: &str, operation: impl FnOnce(PathBuf) -> io::Result<T>) -> io::Result<T> {
        check_name(name)?;
        let path = self.0.join(name);
        operation(path.clone()).map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
    }
}

impl Files for Folder {
    fn create(&self, name: &str) -> io::Result<()> {
        self.with_path(name, File::create).map(drop)
    }

    fn create_unique(&self, prefix: &str) -> io::Result<String> {
        check_name(&format!("{prefix}x"))?;
        let (_, path) = tempfile::Builder::new().prefix(prefix).rand_bytes(12).tempfile_in(&self.0)?.keep()?;
        Ok(path.file_name().expect("a file has a name").to_string_lossy().into_owned())
    }

    fn append(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.with_path(name, |path| File::options().create(true).append(true).open(path)?.write_all(bytes))
    }

    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        self.with_path(name, fs::read)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        check_name(to)?;
        self.with_path(from, |path| fs::rename(path, self.0.join(to)))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.with_path(name, fs::remove_file)
    }

    fn list(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in fs::read_dir(&self.0)? {
            names.push(entry?.file_name().to_string_lossy().into_owned());
        }
        names.sort();
        Ok(names)
    }
}
