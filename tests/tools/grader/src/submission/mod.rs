//! Finds a class's submissions in folders, archives and bulk downloads, and reads their sources into memory.
//!
//! This happens in two phases. First, [`find`] groups the uploads by student ([`class`], [`bulk`], [`roster`]) and
//! selects one submission for each student ([`replacements`]). Then [`Submission::read`] traverses one student's
//! uploads ([`walk`]) and selects one copy of each crate ([`copies`]). Problems with an upload are reported in the
//! second phase, so they affect only the student who uploaded it.
//!
//! Boundary: this module only extracts sources from files. It never runs code, and never unpacks to a path chosen by a
//! student.

mod age;
mod bulk;
mod class;
mod contents;
mod copies;
mod defect;
mod entry_kind;
mod format;
mod gradescope;
mod identity;
mod key;
mod meter;
mod names;
mod platform;
mod reader;
mod replacements;
mod roster;
mod student_uploads;
#[cfg(test)]
mod tests;
mod upload;
mod walk;
mod zip_file;

use std::path::PathBuf;

pub(crate) use self::contents::Contents;
pub(crate) use self::defect::Defect;
#[cfg(test)]
pub(crate) use self::identity::Attachment;
pub(crate) use self::identity::{Account, Identity, Submitter};
pub(crate) use self::reader::{Origin, Reader};
pub(crate) use self::student_uploads::Submission;

/// Finds the submissions in `paths`, and returns them sorted by key. `crates` lists the folders of the student crates,
/// such as `raft`.
pub(crate) fn find(paths: &[PathBuf], crates: &[String]) -> Result<Vec<Submission>, String> {
    roster::without_doubles(replacements::apply(class::submissions(paths, crates)?))
}
