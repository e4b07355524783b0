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
mod copies;
mod format;
mod gradescope;
mod key;
mod names;
mod platform;
mod replacements;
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
    /// `None` unless the platform has said whether the hand-in is late.
    pub(crate) is_late: Option<bool>,
    /// When the student has handed in, in seconds since 1970. Only Gradescope says so.
    pub(crate) submitted_at: Option<i64>,
    /// The file to which Canvas attaches the feedback.
    pub(crate) attachment: Option<Attachment>,
}

/// A file that a student has uploaded to Canvas.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Attachment {
    /// The user's id, or `anon_CODE` under anonymous grading.
    pub(crate) owner: String,
    /// Canvas numbers the files in the order in which it receives them.
    pub(crate) id: u128,
    /// The name that the student has given the file.
    pub(crate) name: String,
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
    /// True if an argument names this hand-in by itself, and not as a part of a class.
    is_named: bool,
    /// The other hand-ins of the same student, in whose place this hand-in counts.
    replaced: Vec<HandIn>,
}

/// The sources of a hand-in.
#[derive(Debug, Default)]
pub(crate) struct Contents {
    /// The files below `src` of each crate that was found, by paths such as `raft/src/lib.rs`.
    pub(crate) files: Files,
    /// What the student and the instructor should know about how the hand-in was read.
    pub(crate) notes: Vec<String>,
    /// What only the instructor should know.
    pub(crate) advice: Vec<String>,
    /// True if the sources were in a `src` whose folder is not named after their crate.
    pub(crate) is_guessed: bool,
}

/// The reason why a hand-in cannot be graded.
#[derive(Clone, Debug)]
pub(crate) struct Defect {
    /// `Empty`, `Damaged`, `TooLarge` or `Refused`. It is `MachineFault` if a temporary file cannot be written.
    pub(crate) status: Status,
    /// One sentence, which the student reads too.
    pub(crate) reason: String,
    /// The instructor's next step.
    pub(crate) advice: String,
}

/// Finds the hand-ins in `paths`, and returns them in the order of their keys. `crates` has the folders of the crates that
/// students write, such as `raft` and `kvraft/single`.
pub(crate) fn find(paths: &[PathBuf], crates: &[String]) -> Result<Vec<HandIn>, String> {
    roster::without_doubles(replacements::apply(class::hand_ins(paths, crates)?))
}

impl Identity {
    pub(crate) fn new(key: String, name: String, account: Account) -> Self {
        Self { key, name, account, is_late: None, submitted_at: None, attachment: None }
    }
}

impl HandIn {
    fn new(identity: Identity, uploads: Vec<Upload>) -> Self {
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
                advice.push(format!("{} counts in place of {}.", self.origin(), other.origin()));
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
    fn origin(&self) -> String {
        let Some(upload) = self.uploads.first() else { return format!("a record of {}", gradescope::METADATA) };
        let folder = if upload.packed.is_some() { Some(&*upload.path) } else { upload.path.parent() };
        let uploads = names::listed(self.uploads.iter().map(Upload::shown));
        format!("{uploads} in {}", folder.unwrap_or(&upload.path).display())
    }
}

impl Defect {
    /// The advice for a hand-in that the student should pack anew.
    const ASK_FOR_ARCHIVE: &str = "Ask for an archive that `cargo lab submit` has made.";

    pub(crate) fn new(status: Status, reason: String, advice: &str) -> Self {
        Self { status, reason, advice: advice.to_owned() }
    }
}
