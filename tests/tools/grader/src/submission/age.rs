//! Estimates which of a student's submissions is older.

use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use super::identity::Account;
use super::platform;
use super::student_uploads::Submission;

/// Files that are copied or unpacked together get modification times within this span, in no meaningful order.
const SAME_AGE: Duration = Duration::from_secs(60);
/// The number of folder levels to search for the latest edit, which is enough to reach any crate's sources.
const DEPTH_MAX: usize = 6;

impl Submission {
    /// Returns the platform's ID for the newest upload. Later uploads have higher IDs. Moodle provides none.
    pub(super) fn number(&self) -> Option<u128> {
        let numbers = self.uploads.iter().filter_map(|upload| match self.identity.account {
            Account::Canvas { .. } => Some(platform::canvas(&upload.name)?.identity.attachment?.id),
            _ => platform::gradescope_number(&upload.name)?.parse().ok(),
        });
        numbers.max()
    }

    /// Returns true if this submission is older than `other` according to the platform's IDs or, without them, the
    /// files' modification times. Copying changes those times, so the answer must not decide a grade.
    pub(crate) fn seems_older_than(&self, other: &Self) -> bool {
        match self.number().zip(other.number()) {
            Some((own, others)) => own < others,
            None => self.modified().zip(other.modified()).is_some_and(|(own, others)| own + SAME_AGE < others),
        }
    }

    fn modified(&self) -> Option<SystemTime> {
        self.uploads.iter().filter_map(|upload| latest_change(&upload.path, DEPTH_MAX)).max()
    }
}

fn latest_change(path: &Path, depth: usize) -> Option<SystemTime> {
    let metadata = fs::symlink_metadata(path).ok()?;
    let entries = (metadata.is_dir() && depth > 0).then(|| fs::read_dir(path).ok()).flatten();
    let inside = entries.into_iter().flatten().filter_map(|entry| latest_change(&entry.ok()?.path(), depth - 1));
    inside.chain(metadata.modified().ok()).max()
}
