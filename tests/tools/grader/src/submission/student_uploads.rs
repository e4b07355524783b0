//! Defines [`Submission`], which represents one student's uploads and reads the sources that they contain.

use std::path::Path;

use super::contents::Contents;
use super::defect::Defect;
use super::identity::Identity;
use super::upload::Upload;
use super::walk::{self, Limits};
use super::{gradescope, names, platform};
use crate::status::Status;

/// A submission that has been located but not yet read. It holds no sources or open files.
#[derive(Debug)]
pub(crate) struct Submission {
    pub(crate) identity: Identity,
    pub(super) uploads: Vec<Upload>,
    /// Notes for the instructor about how the submission was found.
    pub(super) notes: Vec<String>,
    /// True if this submission was passed as a separate argument instead of as part of a class.
    pub(super) is_named: bool,
    /// The student's other submissions, which this one supersedes.
    pub(crate) replaced: Vec<Submission>,
    /// If this submission is the instructor's repair, the index in `replaced` of the student's own newest upload.
    pub(super) repaired: Option<usize>,
}

impl Submission {
    pub(super) fn new(identity: Identity, uploads: Vec<Upload>) -> Self {
        Self { identity, uploads, notes: Vec::new(), is_named: false, replaced: Vec::new(), repaired: None }
    }

    /// If this submission is the instructor's repair, returns the upload that would be graded without it.
    pub(crate) fn repaired(&self) -> Option<&Self> {
        self.repaired.map(|index| &self.replaced[index])
    }

    /// Treats a folder or archive as a single submission, regardless of its contents.
    pub(crate) fn at(path: &Path) -> Self {
        let upload = Upload::named(path);
        Self::new(platform::plain(upload.stem()), vec![upload])
    }

    /// Reads the sources of `crates`. If only one crate is being graded, `lone_crate` is its name, and a submission
    /// that contains none of the crates may provide a bare `src` folder instead.
    pub(super) fn read(&self, crates: &[String], lone_crate: Option<&String>) -> Result<Contents, Defect> {
        let mut read = self.read_uploads(crates, lone_crate);
        let mut advice = self.notes.clone();
        for other in &self.replaced {
            // Mention a replacement only if the sources differ, since most are identical in two downloads of a class.
            let is_same = match (&read, other.read_uploads(crates, lone_crate)) {
                (Ok(own), Ok(others)) => own.files == others.files,
                _ => false,
            };
            if !is_same {
                advice.push(format!("{} replaces {}.", self.origin(), other.origin()));
            }
        }
        match &mut read {
            Ok(contents) => contents.advice.extend(advice),
            Err(defect) => defect.advice.extend(advice.iter().map(|sentence| format!(" {sentence}"))),
        }
        read
    }

    pub(super) fn read_uploads(&self, crates: &[String], lone_crate: Option<&String>) -> Result<Contents, Defect> {
        match (walk::read(&self.uploads, crates, Limits::USUAL), lone_crate) {
            (Err(defect), Some(name)) if defect.status == Status::Empty => {
                walk::read_bare(&self.uploads, name).ok_or(defect)
            }
            (read, _) => read,
        }
    }

    /// Describes the submission's location, for use in messages.
    pub(super) fn origin(&self) -> String {
        let Some(upload) = self.uploads.first() else { return format!("an entry in {}", gradescope::METADATA) };
        let folder = if upload.packed.is_some() { Some(&*upload.path) } else { upload.path.parent() };
        let uploads = names::listed(self.uploads.iter().map(Upload::shown));
        format!("{uploads} in {}", folder.unwrap_or(&upload.path).display())
    }
}
