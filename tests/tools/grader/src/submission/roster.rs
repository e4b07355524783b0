//! Sorts the uploads of one folder or download by their students, and notices a student who is given twice.

use std::collections::{BTreeMap, BTreeSet};

use super::entry_kind::Kind;
use super::gradescope::{METADATA, Teams};
use super::identity::{Account, Identity};
use super::student_uploads::HandIn;
use super::upload::Upload;
use super::{format, platform};

/// How the uploads of a folder are named.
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

/// Returns true if most names are those of Canvas. Names such as `ada_2026_12_01.zip` and `lab_2_1_ada.zip` have the same form,
/// but then the numbers repeat as the ids of Canvas never do.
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

/// Returns one hand-in for each student. An upload whose name does not fit the layout is a student of its own.
pub(super) fn by_student(uploads: Vec<Upload>, layout: Layout, mut teams: Teams) -> Vec<HandIn> {
    let mut hand_ins = BTreeMap::new();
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
        // Two students stay apart even if their keys should be the same.
        let student = (identity.key.clone(), identity.name.clone());
        let hand_in = hand_ins.entry(student).or_insert(HandIn { notes, ..HandIn::new(identity.clone(), Vec::new()) });
        hand_in.uploads.push(upload);
        if feedback_rank(&identity) > feedback_rank(&hand_in.identity) {
            hand_in.identity = identity;
        }
    }
    // A submission without files has no folder.
    let without_files = teams.into_iter().map(|(number, team)| platform::gradescope(&number, team));
    let without_files = without_files.map(|identity| HandIn::new(identity, Vec::new()));
    hand_ins.into_values().chain(without_files).collect()
}

/// Among a student's files on Canvas, the newest archive says whether the hand-in is late, and gets the feedback.
fn feedback_rank(identity: &Identity) -> Option<(bool, u128)> {
    identity.attachment.as_ref().map(|file| (format::is_named_as_archive(&file.name), file.id))
}

/// Sorts the hand-ins by their keys, and refuses a student who has two.
pub(super) fn without_doubles(mut hand_ins: Vec<HandIn>) -> Result<Vec<HandIn>, String> {
    hand_ins.sort_by(|a, b| a.identity.key.cmp(&b.identity.key));
    let mut owners = BTreeMap::new();
    for hand_in in &hand_ins {
        for mark in marks(&hand_in.identity) {
            if let Some(other) = owners.insert(mark, hand_in) {
                return Err(format!(
                    "{} has two submissions: {} and {}. Omit one of them, or rename it if it belongs to a different \
                     student.",
                    hand_in.identity.name,
                    other.origin(),
                    hand_in.origin()
                ));
            }
        }
    }
    Ok(hand_ins)
}

/// Returns what no two hand-ins may have in common.
fn marks(identity: &Identity) -> BTreeSet<(&'static str, &str)> {
    let mut marks = BTreeSet::from([("key", identity.key.as_str())]);
    match &identity.account {
        Account::None => {}
        Account::Canvas { id } => marks.extend(id.as_deref().map(|id| ("Canvas", id))),
        Account::Moodle { participant } => _ = marks.insert(("Moodle", participant)),
        Account::Gradescope { submitters } => {
            marks.extend(submitters.iter().filter_map(|member| Some(("Gradescope", member.email.as_deref()?))));
        }
    }
    marks
}
