//! The interfaces provided to the coordinator and the workers: the shared [`Files`], the user's [`Job`], and an
//! encoding for key-value pairs.
//!
//! The tests implement both traits in the simulator, and the `wordcount` program implements them for real files.
//!
//! Boundary: does not depend on the coordinator, the worker or their messages.

mod pairs;

use std::io;

pub use self::pairs::{Pair, decode, encode};

/// Makes cargo rebuild this crate for each workspace that shares a build folder; see `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");

/// The result of a worker. Use `?` to propagate any error, or `Err("message".into())` to create one from a string.
pub type WorkerResult = Result<(), Box<dyn std::error::Error + Send + Sync>>;

/// The user's two functions (section 2 of the paper). Two calls with the same arguments may return different values.
pub trait Job: Send + Sync {
    /// Turns one whole input file into intermediate pairs.
    #[track_caller]
    fn map(&self, name: &str, contents: &str) -> Vec<Pair>;

    /// Combines all the values for one key, given in any order, into the key's output value.
    #[track_caller]
    fn reduce(&self, key: &str, values: &[String]) -> String;
}

/// A folder shared by the coordinator and all workers, like GFS in the paper. It has no subfolders, so file names must
/// not contain slashes. Written data survives all crashes. You may call these methods while holding a lock.
///
/// # Errors
///
/// `read`, `rename` and `remove` return [`io::ErrorKind::NotFound`] if the file is missing. A real folder may fail in
/// other ways too.
pub trait Files: Send + Sync {
    /// Creates an empty file. If the file exists, it is truncated.
    #[track_caller]
    fn create(&self, name: &str) -> io::Result<()>;

    /// Creates an empty file under a new name that begins with `prefix`, and returns that name.
    #[track_caller]
    fn create_unique(&self, prefix: &str) -> io::Result<String>;

    /// Adds bytes to the end of a file, which is created if it is missing. This is not atomic: a reader may see only
    /// some of the bytes, and a crash may leave only some of them.
    #[track_caller]
    fn append(&self, name: &str, bytes: &[u8]) -> io::Result<()>;

    /// Returns the contents of a file.
    #[track_caller]
    fn read(&self, name: &str) -> io::Result<Vec<u8>>;

    /// Returns the contents of a file as text. Every input of a job is text.
    #[track_caller]
    fn read_text(&self, name: &str) -> io::Result<String> {
        String::from_utf8(self.read(name)?).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
    }

    /// Renames a file. If the destination exists, it is replaced atomically.
    #[track_caller]
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a file.
    #[track_caller]
    fn remove(&self, name: &str) -> io::Result<()>;

    /// Returns the names of all files, sorted. The list includes the inputs.
    #[track_caller]
    fn list(&self) -> io::Result<Vec<String>>;
}

/// Returns the index of the reduce task responsible for `key`: `hash(key) mod R` (section 3.1). The result is the same
/// in every process.
pub fn partition(key: &str, reduces: usize) -> usize {
    // Use FNV-1a, because the standard library's hash function may change between Rust releases.
    let hash = key.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    hash as usize % reduces
}

/// Returns the name of a reduce task's output: `out-0`, `out-1` and so on.
pub fn output_name(reduce: usize) -> String {
    format!("out-{reduce}")
}

/// Returns an error if `name` is not a valid file name in the shared folder. Every [`Files`] implementation calls this.
#[doc(hidden)]
pub fn check_name(name: &str) -> io::Result<()> {
    if name.len() > 255 {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "a file name cannot be longer than 255 bytes"));
    }
    if ["", ".", ".."].contains(&name) || name.contains(['/', '\\', '\0']) {
        let message = format!("{name:?} is not a valid file name: the shared folder has no subfolders");
        return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
    }
    Ok(())
}
