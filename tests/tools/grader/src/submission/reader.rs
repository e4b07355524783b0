//! Defines [`Reader`], which reads the sources that an assignment needs from any submission.

use std::panic::{AssertUnwindSafe, catch_unwind};

use serde::{Deserialize, Serialize};

use super::contents::Contents;
use super::defect::Defect;
use super::student_uploads::Submission;
use crate::files;
use crate::status::Status;

pub(crate) struct Reader {
    /// The folders of the student crates.
    pub(crate) crates: Vec<String>,
    /// The crate that the graded parts need, if they need only one.
    pub(crate) lone_crate: Option<String>,
}

/// What the student had uploaded when a submission was graded.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Origin {
    /// The [digest](Reader::digest) of the student's own upload.
    pub(crate) upload: String,
    /// True if the instructor's repair was graded in place of that upload.
    pub(crate) is_repaired: bool,
}

impl Reader {
    pub(crate) fn read(&self, submission: &Submission) -> Result<Contents, Defect> {
        catching_panics(|| submission.read(&self.crates, self.lone_crate.as_ref()))
    }

    /// Returns a digest of a submission's sources. If they cannot be read, the names of the uploads and the reason
    /// take their place.
    pub(crate) fn digest(&self, submission: &Submission) -> String {
        let read = catching_panics(|| submission.read_uploads(&self.crates, self.lone_crate.as_ref()));
        files::digest(&match read {
            Ok(contents) => contents.files,
            Err(defect) => {
                let names = submission.uploads.iter().map(|upload| upload.name.clone().into());
                names.map(|name| (name, defect.reason.clone().into_bytes())).collect()
            }
        })
    }

    pub(crate) fn origin(&self, submission: &Submission) -> Origin {
        let repaired = submission.repaired();
        Origin { upload: self.digest(repaired.unwrap_or(submission)), is_repaired: repaired.is_some() }
    }
}

/// The archive libraries may panic on a malformed upload.
fn catching_panics(read: impl FnOnce() -> Result<Contents, Defect>) -> Result<Contents, Defect> {
    catch_unwind(AssertUnwindSafe(read)).unwrap_or_else(|_| {
        Err(Defect::new(Status::Damaged, "The submission could not be read.".to_owned(), "Ask for a new archive."))
    })
}
