//! Reads the input of `lab history` from a file or from standard input.

use std::fs::File;
use std::io::{self, IsTerminal, Read};
use std::path::Path;

/// The maximum size of a history, in bytes. A gigabyte holds some ten million operations.
const BYTES_MAX: u64 = 1 << 30;

/// The file name that stands for standard input.
const STANDARD: &str = "-";

pub(super) fn name(path: &Path) -> String {
    if path == Path::new(STANDARD) { "standard input".to_owned() } else { path.display().to_string() }
}

pub(super) fn is_piped() -> bool {
    !io::stdin().is_terminal()
}

/// Reads all bytes of a file, or of standard input for `-`. The caller puts the input's name in front of an error.
pub(super) fn read(path: &Path) -> Result<Vec<u8>, String> {
    let cannot = |error: io::Error| format!(" cannot be read: {error}");
    let (input, length): (Box<dyn Read>, u64) = if path == Path::new(STANDARD) {
        (Box::new(io::stdin().lock()), 0)
    } else {
        let file = File::open(path).map_err(cannot)?;
        let length = file.metadata().map_err(cannot)?.len();
        (Box::new(file), length)
    };
    let mut bytes = Vec::new();
    if length <= BYTES_MAX {
        bytes.reserve_exact(length as usize + 1);
        input.take(BYTES_MAX + 1).read_to_end(&mut bytes).map_err(cannot)?;
    }
    if length.max(bytes.len() as u64) > BYTES_MAX {
        return Err(format!(" is larger than {} MB; check a shorter history", BYTES_MAX / 1_000_000));
    }
    Ok(bytes)
}
