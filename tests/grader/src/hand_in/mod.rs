//! Finds the hand-ins of a class in folders, archives and bulk downloads, and reads the sources of each into memory.
//!
//! Boundary: files in, sources out. Runs nothing, and never unpacks to a path that a student has chosen.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use starter::Files;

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
#[derive(Debug)]
pub(crate) struct Defect {
    /// `Empty`, `Damaged`, `TooLarge` or `Refused`.
    pub(crate) status: Status,
    /// One sentence, with the next step.
    pub(crate) reason: String,
}

/// Finds the hand-ins in `paths`, and returns them in the order of their keys. `crates` has the folders of the crates that
/// students write, such as `raft` and `kvraft/single`.
pub(crate) fn find(_paths: &[PathBuf], _crates: &[String]) -> Result<Vec<HandIn>, String> {
    todo!()
}

impl HandIn {
    /// Regards a folder or an archive as one hand-in, whatever it contains.
    pub(crate) fn at(_path: &std::path::Path) -> Self {
        todo!()
    }

    /// Reads the sources of `crates`.
    pub(crate) fn read(&self, _crates: &[String]) -> Result<Contents, Defect> {
        todo!()
    }
}
