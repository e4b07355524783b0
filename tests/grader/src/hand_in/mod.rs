//! Finds the hand-ins of a class in folders, archives and bulk downloads, and reads the sources of each into memory.
//!
//! Boundary: files in, sources out. Runs nothing, and never unpacks to a path that a student has chosen.
//!
//! There are two steps. [`find`] decides who has handed in which uploads ([`class`], [`bulk`], [`roster`]). [`HandIn::read`]
//! goes through the uploads of one student ([`walk`]), and chooses among the copies of each crate ([`copies`]). Whatever is wrong
//! with an upload comes out in the second step, so that it concerns only its student.

mod bulk;
mod class;
mod copies;
mod format;
mod gradescope;
mod key;
mod names;
mod platform;
mod roster;
#[cfg(test)]
mod tests;
mod upload;
mod walk;
mod zip_file;

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use starter::Files;

use self::upload::Upload;
use self::walk::Limits;
use crate::grade::Status;

/// Whose hand-in it is.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// A name that no other hand-in of the class has, and that is safe as the name of a folder and in a shell. It does not
    /// depend on the machine, on the order of the arguments or on other hand-ins.
    pub(crate) key: String,
    /// The name of the student or the team, as the download has it.
    pub(crate) name: String,
    pub(crate) account: Account,
    pub(crate) is_late: bool,
}

/// What a learning platform knows a student by.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "platform")]
pub(crate) enum Account {
    /// The hand-in is a plain folder or archive.
    None,
    /// `id` is the `ID` of the gradebook. It is `None` under anonymous grading.
    Canvas {
        id: Option<String>,
    },
    /// `participant` is the number in the `Identifier` of the assignment's worksheet.
    Moodle {
        participant: String,
    },
    Gradescope {
        submitters: Vec<Submitter>,
    },
}

/// A member of the team that has handed in on Gradescope.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Submitter {
    pub(crate) name: String,
    pub(crate) sid: Option<String>,
    pub(crate) email: Option<String>,
}

/// A hand-in that has been found and not read yet. It holds no sources and no open file.
#[derive(Debug)]
pub(crate) struct HandIn {
    pub(crate) identity: Identity,
    uploads: Vec<Upload>,
    /// What the instructor should know about how the hand-in was found.
    notes: Vec<String>,
}

/// The sources of a hand-in.
#[derive(Debug)]
pub(crate) struct Contents {
    /// The files below `src` of each crate that was found, by paths such as `raft/src/lib.rs`.
    pub(crate) files: Files,
    /// What the instructor should know about how the hand-in was read.
    pub(crate) notes: Vec<String>,
}

/// The reason why a hand-in cannot be graded.
#[derive(Clone, Debug)]
pub(crate) struct Defect {
    /// `Empty`, `Damaged`, `TooLarge` or `Refused`. It is `MachineFault` if a temporary file cannot be written.
    pub(crate) status: Status,
    /// One sentence, with the next step.
    pub(crate) reason: String,
}

/// Finds the hand-ins in `paths`, and returns them in the order of their keys. `crates` has the folders of the crates that
/// students write, such as `raft` and `kvraft/single`.
pub(crate) fn find(paths: &[PathBuf], crates: &[String]) -> Result<Vec<HandIn>, String> {
    roster::without_doubles(class::hand_ins(paths, crates)?)
}

impl HandIn {
    /// Regards a folder or an archive as one hand-in, whatever it contains.
    pub(crate) fn at(path: &Path) -> Self {
        let upload = Upload::named(path);
        Self { identity: platform::plain(upload.stem()), uploads: vec![upload], notes: Vec::new() }
    }

    /// Reads the sources of `crates`.
    pub(crate) fn read(&self, crates: &[String]) -> Result<Contents, Defect> {
        let mut contents = walk::read(&self.uploads, crates, Limits::USUAL)?;
        contents.notes.splice(..0, self.notes.iter().cloned());
        Ok(contents)
    }
}

impl Defect {
    fn new(status: Status, reason: String) -> Self {
        Self { status, reason }
    }
}
