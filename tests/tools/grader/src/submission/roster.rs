//! Groups the uploads in a folder or bulk download by student, and detects students who appear twice.

use std::collections::{BTreeMap, BTreeSet};

use super::entry_kind::Kind;
use super::gradescope::{METADATA, Teams};
use super::identity::Identity;
use super::student_uploads::Submission;
use super::upload::Upload;
use super::{format, platform};

/// The naming scheme of the uploads in a folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Layout {
    Plain,
    Canvas,
    Moodle,
    Gradescope,
}

impl Layout {
    pub(super) fn of(uploads: &[Upload]) -> Self {
        let has = |is_match: fn(&str) -> bool| uploads.iter().any(|upload| is_match(&upload.name));
        if has(|name| name == METADATA) && has(|name| platform::gradescope_number(name).is_some()) {
            Self::Gradescope
        } else if is_from_canvas(uploads) {
            Self::Canvas
        } else if has(|name| platform::moodle(name).is_some()) {
            Self::Moodle
        } else {
            Self::Plain
        }
    }
}

/// Returns true if most names follow Canvas's format. Names such as `ada_2026_12_01.zip` and `lab_2_1_ada.zip` also fit
/// that format, but are rejected when their numbers repeat, which Canvas's IDs never do.
fn is_from_canvas(uploads: &[Upload]) -> bool {
    let (mut students, mut files, mut count) = (BTreeMap::new(), BTreeSet::new(), 0);
    for upload in uploads {
        let Some(name) = platform::canvas(&upload.name) else { continue };
        let is_new_file = upload.kind == Kind::Folder || name.file.is_none() || files.insert((name.user, name.file));
        if *students.entry(name.user).or_insert(name.identity.key.clone()) != name.identity.key || !is_new_file {
            return false;
        }
        count += 1;
    }
    2 * count > uploads.len()
}

/// Returns one submission per student. An upload whose name does not match the layout is treated as a separate student.
pub(super) fn by_student(uploads: Vec<Upload>, layout: Layout, mut teams: Teams) -> Vec<Submission> {
    let mut submissions = BTreeMap::new();
    for upload in uploads {
        let mut notes = Vec::new();
        let identity = match layout {
            Layout::Plain => None,
            Layout::Canvas => platform::canvas(&upload.name).map(|name| name.identity),
            Layout::Moodle => platform::moodle(&upload.name),
            Layout::Gradescope if upload.stem().starts_with("submission_metadata.") => continue,
            Layout::Gradescope => platform::gradescope_number(&upload.name).map(|number| {
                let team = teams.remove(number).unwrap_or_default();
                if team.submitters.is_empty() {
                    notes.push(format!(
                        "{METADATA} does not list a submitter. Look up submission {number} on Gradescope."
                    ));
                }
                platform::gradescope(number, team)
            }),
        };
        let identity = identity.unwrap_or_else(|| platform::plain(upload.stem()));
        // Include the name, so that two students are not merged if their keys collide.
        let student = (identity.key.clone(), identity.name.clone());
        let submission =
            submissions.entry(student).or_insert(Submission { notes, ..Submission::new(identity.clone(), Vec::new()) });
        submission.uploads.push(upload);
        if feedback_rank(&identity) > feedback_rank(&submission.identity) {
            submission.identity = identity;
        }
    }
    // Gradescope lists a submission without files in its metadata, but creates no folder for it.
    let without_files = teams.into_iter().map(|(number, team)| platform::gradescope(&number, team));
    let without_files = without_files.map(|identity| Submission::new(identity, Vec::new()));
    submissions.into_values().chain(without_files).collect()
}

/// Ranks a student's Canvas files. The newest archive determines whether the submission is late, and receives the
/// feedback.
fn feedback_rank(identity: &Identity) -> Option<(bool, u128)> {
    identity.attachment.as_ref().map(|file| (format::is_named_as_archive(&file.name), file.id))
}

/// Sorts the submissions by key, and fails if a student has more than one.
pub(super) fn without_doubles(mut submissions: Vec<Submission>) -> Result<Vec<Submission>, String> {
    submissions.sort_by(|a, b| a.identity.key.cmp(&b.identity.key));
    let mut owners = BTreeMap::new();
    for submission in &submissions {
        for mark in submission.identity.marks() {
            if let Some(other) = owners.insert(mark, submission) {
                return Err(format!(
                    "{} has two submissions: {} and {}. Omit one of them, or rename it if it belongs to a different \
                     student.",
                    submission.identity.name,
                    other.origin(),
                    submission.origin()
                ));
            }
        }
    }
    Ok(submissions)
}
