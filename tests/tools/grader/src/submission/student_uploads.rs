//! Defines [`HandIn`], the uploads of one student, and reads the sources from them.

use std::path::Path;

use super::contents::Contents;
use super::defect::Defect;
use super::identity::Identity;
use super::upload::Upload;
use super::walk::{self, Limits};
use super::{gradescope, names, platform};
use crate::status::Status;

/// A hand-in that has been found and not read yet. It holds no sources and no open file.
#[derive(Debug)]
pub(crate) struct HandIn {
    pub(crate) identity: Identity,
    pub(super) uploads: Vec<Upload>,
    /// What the instructor should know about how the hand-in was found.
    pub(super) notes: Vec<String>,
    /// True if an argument names this hand-in by itself, and not as a part of a class.
    pub(super) is_named: bool,
    /// The other hand-ins of the same student, in whose place this hand-in counts.
    pub(super) replaced: Vec<HandIn>,
}

impl HandIn {
    pub(super) fn new(identity: Identity, uploads: Vec<Upload>) -> Self {
        Self { identity, uploads, notes: Vec::new(), is_named: false, replaced: Vec::new() }
    }

    /// Regards a folder or an archive as one hand-in, whatever it contains.
    pub(crate) fn at(path: &Path) -> Self {
        let upload = Upload::named(path);
        Self::new(platform::plain(upload.stem()), vec![upload])
    }

    /// Reads the sources of `crates`. If only one crate is graded, `lone_crate` names it, and a hand-in that has no crate
    /// may have a bare `src` instead.
    pub(crate) fn read(&self, crates: &[String], lone_crate: Option<&String>) -> Result<Contents, Defect> {
        let mut read = self.read_uploads(crates, lone_crate);
        let mut advice = self.notes.clone();
        for other in &self.replaced {
            // Two downloads of a class have the same sources for most students.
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

    fn read_uploads(&self, crates: &[String], lone_crate: Option<&String>) -> Result<Contents, Defect> {
        match (walk::read(&self.uploads, crates, Limits::USUAL), lone_crate) {
            (Err(defect), Some(name)) if defect.status == Status::Empty => {
                walk::read_bare(&self.uploads, name).ok_or(defect)
            }
            (read, _) => read,
        }
    }

    /// Says where the hand-in lies, for a message.
    pub(super) fn origin(&self) -> String {
        let Some(upload) = self.uploads.first() else { return format!("an entry in {}", gradescope::METADATA) };
        let folder = if upload.packed.is_some() { Some(&*upload.path) } else { upload.path.parent() };
        let uploads = names::listed(self.uploads.iter().map(Upload::shown));
        format!("{uploads} in {}", folder.unwrap_or(&upload.path).display())
    }
}
