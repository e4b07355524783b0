//! Defines [`Identity`], which says whose hand-in it is, and what the learning platforms know of a student.

use serde::{Deserialize, Serialize};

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

/// Who has made a submission, and when.
#[derive(Default, PartialEq, Eq, Debug)]
pub(super) struct Team {
    pub(super) submitters: Vec<Submitter>,
    /// The seconds since 1970.
    pub(super) submitted_at: Option<i64>,
}

impl Identity {
    pub(crate) fn new(key: String, name: String, account: Account) -> Self {
        Self { key, name, account, is_late: None, submitted_at: None, attachment: None }
    }
}
