//! Replaces files atomically. For a path from the command line, it also guards against overwriting an unrelated file.

use std::fs::{self, File};
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};

use tempfile::NamedTempFile;

/// The start of the name of a draft, which [`replace`] writes beside the file that it replaces.
pub const DRAFT_PREFIX: &str = ".lab-draft-";
/// How many bytes at the start of a file are used to recognize its kind.
const HEAD_BYTES: u64 = 4096;

/// A kind of file that a command writes.
#[derive(Clone, Copy, Debug)]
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

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stream {
    Output,
    Error,
}

impl OutputFile {
    /// Checks that a file of this `kind` can be written to `path`. The path `-` means standard output.
    ///
    /// # Errors
    ///
    /// If `path` is one of the command's `other_files`, is a nonempty file of another kind, or cannot be written.
    pub fn new(path: PathBuf, kind: FileKind, other_files: &[&Path]) -> Result<Self, String> {
        let (shown, name) = (path.display(), kind.name);
        let output = Self { path: path.clone() };
        if path.as_os_str() == "-" {
            return Ok(output);
        }
        if path.is_dir() || path.to_string_lossy().ends_with(std::path::is_separator) {
            return Err(output.failed(&io::ErrorKind::IsADirectory.into()));
        }
        if output.is_special() || output.stream().is_some() {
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
            draft_of(&path).map_err(|error| output.failed(&error))?;
        }
        Ok(output)
    }

    /// Returns the path as the user typed it.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns true if this file is standard output. The command must then print nothing else there.
    pub fn is_standard_output(&self) -> bool {
        self.stream() == Some(Stream::Output)
    }

    /// Writes the file by calling `write`. An existing file is replaced only once the new one is complete.
    ///
    /// # Errors
    ///
    /// If `write` or the file system fails.
    pub fn write(&self, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Result<(), String> {
        let written = match self.stream() {
            // The reader may stop early, as `head` does.
            Some(Stream::Output) => fill(io::stdout().lock(), write)
                .or_else(|error| if error.kind() == io::ErrorKind::BrokenPipe { Ok(()) } else { Err(error) }),
            Some(Stream::Error) => fill(io::stderr().lock(), write),
            None if self.is_special() => {
                File::options().append(true).create(true).open(&self.path).and_then(|file| fill(file, write))
            }
            None => replace(&self.path, write),
        };
        written.map_err(|error| self.failed(&error))
    }

    /// Returns the standard stream that this path names, or that is redirected to it.
    fn stream(&self) -> Option<Stream> {
        match self.path.to_str() {
            Some("-" | "/dev/stdout" | "/dev/fd/1") => Some(Stream::Output),
            Some("/dev/stderr" | "/dev/fd/2") => Some(Stream::Error),
            _ => redirected_to(&self.path),
        }
    }

    /// Returns true for a device, a pipe, an open descriptor or a dangling link, which are written to and not replaced.
    fn is_special(&self) -> bool {
        self.path.starts_with("/dev/fd") || self.path.metadata().map_or(self.path.is_symlink(), |file| !file.is_file())
    }

    fn failed(&self, error: &io::Error) -> String {
        format!("{} cannot be written: {error}", self.path.display())
    }
}

/// Replaces the file at `path` with what `write` produces, and creates its folder if necessary.
///
/// The contents go to a draft that is then renamed, so a reader never sees half of them. If the folder does not allow
/// that, the file is overwritten once the contents are complete.
///
/// # Errors
///
/// If `write` or the file system fails.
pub fn replace(path: &Path, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    let Ok(draft) = draft_of(path) else {
        let mut contents = Vec::new();
        write(&mut contents)?;
        return fs::write(path, contents);
    };
    fill(draft.as_file(), write)?;
    path.metadata().map_or(Ok(()), |old| draft.as_file().set_permissions(old.permissions()))?;
    // Renaming fails for a file that is mounted on its own, as in a container.
    draft.persist(resolved(path)).map(drop).or_else(|failed| fs::write(path, fs::read(failed.file)?))
}

/// Creates an empty file beside the target of `path`. The file is deleted when it is dropped.
fn draft_of(path: &Path) -> io::Result<NamedTempFile> {
    let target = resolved(path);
    // `make_in` lets the umask set the permissions. An ordinary temporary file would be private to this user.
    tempfile::Builder::new()
        .prefix(DRAFT_PREFIX)
        .make_in(target.parent().unwrap_or(&target), |draft| File::create_new(draft))
}

fn fill(to: impl Write, write: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> io::Result<()> {
    let mut to = BufWriter::new(to);
    write(&mut to).and_then(|()| to.flush())
}

/// Returns the standard stream that leads to the file or pipe at `path`. Any number of outputs can share a device.
#[cfg(unix)]
fn redirected_to(path: &Path) -> Option<Stream> {
    use std::os::fd::{AsFd, BorrowedFd};
    use std::os::unix::fs::{FileTypeExt, MetadataExt};

    let file = path.metadata().ok().filter(|file| !file.file_type().is_char_device())?;
    let is_same = |stream: BorrowedFd<'_>| {
        let target = stream.try_clone_to_owned().and_then(|stream| File::from(stream).metadata());
        target.is_ok_and(|target| (target.dev(), target.ino()) == (file.dev(), file.ino()))
    };
    if is_same(io::stdout().as_fd()) {
        Some(Stream::Output)
    } else {
        is_same(io::stderr().as_fd()).then_some(Stream::Error)
    }
}

#[cfg(not(unix))]
fn redirected_to(_: &Path) -> Option<Stream> {
    None
}

/// Follows the symbolic links in `path`, which need not exist.
fn resolved(path: &Path) -> PathBuf {
    let in_folder = || {
        let absolute = std::path::absolute(path).ok()?;
        Some(absolute.parent()?.canonicalize().ok()?.join(absolute.file_name()?))
    };
    path.canonicalize().ok().or_else(in_folder).unwrap_or_else(|| path.to_owned())
}
