//! Finds the hand-ins of a class in folders, archives and bulk downloads, and reads the sources of each into memory.
//!
//! Boundary: files in, sources out. Runs nothing, and never unpacks to a path that a student has chosen.
//!
//! There are two steps. [`find`] decides who has handed in which uploads ([`class`], [`bulk`], [`roster`]), and which hand-in of
//! a student counts ([`replacements`]). [`HandIn::read`] goes through the uploads of one student ([`walk`]), and chooses among the
//! copies of each crate ([`copies`]). Whatever is wrong with an upload comes out in the second step, so that it concerns only its
//! student.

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
pub(crate) use self::student_uploads::HandIn;

/// Finds the hand-ins in `paths`, and returns them in the order of their keys. `crates` has the folders of the crates that
/// students write, such as `raft`.
pub(crate) fn find(paths: &[PathBuf], crates: &[String]) -> Result<Vec<HandIn>, String> {
    roster::without_doubles(replacements::apply(class::hand_ins(paths, crates)?))
}
