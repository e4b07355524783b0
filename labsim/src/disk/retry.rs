//! Retries a disk operation while the machine is out of disk space or file descriptors. Both conditions can be
//! temporary, so neither is fatal.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::Duration;

use super::Activity;
use crate::{note, watch};

/// The minimum pause before retrying a disk operation.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Limits the rate, in bytes per second, at which a large write is retried on a full disk. The pause between attempts
/// is the file's size divided by this rate.
const RETRY_BYTES_PER_SECOND: f64 = (1 << 20) as f64;

/// A kind of disk operation that may have to wait for free space or for a file descriptor.
#[derive(Clone, Copy)]
pub(super) enum DiskOperation {
    /// Writing to the journal, during a sync or recovery. All syncs are blocked while this waits for space.
    Sync,
    /// Writing a compacted journal of the given size in bytes. All syncs are blocked while this waits for space.
    Compaction(usize),
    /// Writing a blob (a large file next to the journal) of the given size in bytes.
    Stage(usize),
    /// Reading a blob.
    Read,
}

impl DiskOperation {
    /// Repeats `attempt` until it no longer fails for lack of free space or file descriptors.
    ///
    /// # Panics
    ///
    /// Panics on any other error, because the state of the disk is then unknown.
    pub(super) fn retry<T>(self, path: &Path, mut attempt: impl FnMut() -> io::Result<T>) -> T {
        const FULL: [ErrorKind; 3] = [ErrorKind::StorageFull, ErrorKind::QuotaExceeded, ErrorKind::FileTooLarge];
        let (what, verb, activities) = match self {
            Self::Sync | Self::Compaction(_) => ("this write", "written", Some((Activity::Full, Activity::HasRoom))),
            Self::Stage(_) => ("writing a large file", "written", Some((Activity::StageWaits, Activity::StageDone))),
            Self::Read => ("this read", "read", None),
        };
        let path = path.display();
        let mut has_waited = false;
        loop {
            let error = match attempt() {
                Ok(done) if has_waited => {
                    note!("disk", "{path} is available again; {what} has completed");
                    activities.into_iter().for_each(|(_, done)| watch::publish(|| done));
                    return done;
                }
                Ok(done) => return done,
                Err(error) => error,
            };
            let is_full = FULL.contains(&error.kind());
            assert!(is_full || lacks_descriptors(&error), "{path} cannot be {verb}: {error}");

            // Report the problem only once, no matter how many attempts it takes.
            if !has_waited {
                has_waited = true;
                if is_full {
                    note!("disk", "{path} is full: {error}; {what} is blocked until you free some space");
                } else {
                    note!("disk", "{path} cannot be opened: {error}; {what} is waiting for a free file descriptor");
                }
                activities.into_iter().for_each(|(waits, _)| watch::publish(|| waits));
            }
            std::thread::sleep(if is_full { self.pause() } else { PAUSE_MIN });
        }
    }

    /// Returns how long to wait before retrying this operation on a full disk. The pause is longer for larger files,
    /// because each failed attempt briefly fills the disk.
    fn pause(self) -> Duration {
        match self {
            Self::Compaction(bytes) | Self::Stage(bytes) => {
                Duration::from_secs_f64(bytes as f64 / RETRY_BYTES_PER_SECOND).clamp(PAUSE_MIN, PAUSE_MAX)
            }
            Self::Sync | Self::Read => PAUSE_MIN,
        }
    }
}

#[cfg(unix)]
fn lacks_descriptors(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EMFILE | libc::ENFILE))
}

#[cfg(not(unix))]
fn lacks_descriptors(_error: &io::Error) -> bool {
    false
}
