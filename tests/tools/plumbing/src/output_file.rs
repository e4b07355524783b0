//! Writes output files that are named on the command line, and guards against overwriting unrelated files.

use std::fs::{self, File};
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

/// How many bytes at the start of a file are used to recognize its kind.
const HEAD_BYTES: u64 = 4096;

/// A kind of file that a command writes.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FileKind {
    name: &'static str,
    is_start: fn(&[u8]) -> bool,
}

impl FileKind {
    /// Defines a kind of file. `name` includes an article ("a saved run"). `is_start` recognizes its first bytes.
    pub const fn new(name: &'static str, is_start: fn(&[u8]) -> bool) -> Self {
        Self { name, is_start }
    }
}

/// An output path that is validated before the command starts its work. The file is not modified until it is written.
#[derive(Debug)]
pub struct OutputFile {
    path: PathBuf,
}

impl OutputFile {
    /// Checks that a file of this `kind` can be written to `path`.
    ///
    /// # Errors
    ///
    /// If `path` is one of the command's `other_files`, is a nonempty file of another kind, or cannot be written.
    pub fn new(path: PathBuf, kind: FileKind, other_files: &[&Path]) -> Result<Self, String> {
        let (shown, name) = (path.display(), kind.name);
        let output = Self { path: path.clone() };
        if path.is_dir() || path.to_string_lossy().ends_with(std::path::is_separator) {
            return Err(output.failed(&io::ErrorKind::IsADirectory.into()));
        }
        if output.is_special() {
            return Ok(output);
        }
        if other_files.iter().any(|other| resolved(other) == resolved(&path)) {
            return Err(format!("this command already uses {shown}; choose another file name for {name}"));
        }
        if path.is_file() {
            let mut head = Vec::new();
            let file = File::options().read(true).write(true).open(&path);
            file.and_then(|file| file.take(HEAD_BYTES).read_to_end(&mut head))
                .map_err(|error| output.failed(&error))?;
            if !head.is_empty() && !(kind.is_start)(&head) {
                return Err(format!(
                    "{shown} already exists and is not {name}; choose another file name, or delete it"
                ));
            }
        } else {
            let draft = output.draft();
            File::create(&draft).and_then(|_| fs::remove_file(&draft)).map_err(|error| output.failed(&error))?;
        }
        Ok(output)
    }

    /// Returns the path as the user typed it.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Writes the file by calling `write`. An existing file is replaced only once the new one is complete.
    ///
    /// # Errors
    ///
    /// If `write` or the file system fails.
    pub fn write(&self, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<(), String> {
        let fill = |path: &Path| {
            let mut to = BufWriter::new(File::options().append(true).create(true).open(path)?);
            write(&mut to).and_then(|()| to.flush())
        };
        if self.is_special() {
            return fill(&self.path).map_err(|error| self.failed(&error));
        }
        let draft = self.draft();
        let _ = fs::remove_file(&draft);
        let keep_permissions =
            |()| self.path.metadata().map_or(Ok(()), |old| fs::set_permissions(&draft, old.permissions()));
        fill(&draft).and_then(keep_permissions).and_then(|()| fs::rename(&draft, resolved(&self.path))).map_err(
            |error| {
                let _ = fs::remove_file(&draft);
                self.failed(&error)
            },
        )
    }

    /// Returns true for a device, pipe, standard stream or dangling link. These are written in place, not replaced.
    fn is_special(&self) -> bool {
        ["/dev/fd", "/dev/stdout", "/dev/stderr"].iter().any(|stream| self.path.starts_with(stream))
            || self.path.metadata().map_or(self.path.is_symlink(), |file| !file.is_file())
    }

    fn draft(&self) -> PathBuf {
        resolved(&self.path).with_file_name(format!(".lab-{}.new", std::process::id()))
    }

    fn failed(&self, error: &io::Error) -> String {
        format!("{} cannot be written: {error}", self.path.display())
    }
}

/// Follows the symbolic links in `path`, which need not exist.
fn resolved(path: &Path) -> PathBuf {
    let in_folder = || {
        let absolute = std::path::absolute(path).ok()?;
        Some(absolute.parent()?.canonicalize().ok()?.join(absolute.file_name()?))
    };
    path.canonicalize().ok().or_else(in_folder).unwrap_or_else(|| path.to_owned())
}
