//! Defines [`Identity`], which identifies a submission's author and holds the details provided by the learning
//! platform.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// A name that is unique within the class, and safe to use as a folder name or in a shell. It does not depend on
    /// the machine, the argument order or the other submissions.
    pub(crate) key: String,
    /// The name of the student or team, as it appears in the download.
    pub(crate) name: String,
    pub(crate) account: Account,
    /// Whether the submission is late, or `None` if the platform did not report this.
    pub(crate) is_late: Option<bool>,
    /// The submission time, in seconds since the Unix epoch. Only Gradescope provides this.
    pub(crate) submitted_at: Option<i64>,
    /// The file to which Canvas attaches the feedback.
    pub(crate) attachment: Option<Attachment>,
}

/// A file that a student has uploaded to Canvas.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Attachment {
    /// The Canvas user ID, or `anon_CODE` with anonymous grading.
    pub(crate) owner: String,
    /// The Canvas file ID. Later uploads have higher IDs.
    pub(crate) id: u128,
    /// The file name that the student chose.
    pub(crate) name: String,
}

/// A student's identifier on a learning platform.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "platform")]
pub(crate) enum Account {
    /// The submission is a plain folder or archive.
    None,
    /// `id` matches the gradebook's `ID` column. It is `None` with anonymous grading.
    Canvas {
        id: Option<String>,
    },
    /// `participant` is the number in the `Identifier` column of the assignment's worksheet.
    Moodle {
        participant: String,
    },
    Gradescope {
        submitters: Vec<Submitter>,
    },
}

/// A member of a team that submitted on Gradescope.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Submitter {
    pub(crate) name: String,
    pub(crate) sid: Option<String>,
    pub(crate) email: Option<String>,
}

/// The authors and time of a Gradescope submission.
#[derive(Default, PartialEq, Eq, Debug)]
pub(super) struct Team {
    pub(super) submitters: Vec<Submitter>,
    /// The submission time, in seconds since the Unix epoch.
    pub(super) submitted_at: Option<i64>,
}

impl Identity {
    pub(crate) fn new(key: String, name: String, account: Account) -> Self {
        Self { key, name, account, is_late: None, submitted_at: None, attachment: None }
    }

    /// Returns the identifiers of the submission's authors. No two submissions in a class may share one.
    pub(crate) fn marks(&self) -> BTreeSet<(&'static str, &str)> {
        let mut marks = BTreeSet::from([("key", self.key.as_str())]);
        match &self.account {
            Account::None => {}
            Account::Canvas { id } => marks.extend(id.as_deref().map(|id| ("Canvas", id))),
            Account::Moodle { participant } => _ = marks.insert(("Moodle", participant)),
            Account::Gradescope { submitters } => {
                marks.extend(submitters.iter().filter_map(|member| Some(("Gradescope", member.email.as_deref()?))));
            }
        }
        marks
    }

    /// Returns a number that is higher for the same student's later uploads, if the platform provides one.
    pub(crate) fn sequence(&self) -> Option<u128> {
        self.attachment.as_ref().map(|file| file.id).or_else(|| self.submitted_at?.try_into().ok())
    }
}
