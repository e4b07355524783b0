//! Selects the submission to grade when a student on a learning platform has several. This can happen when the
//! instructor repairs a submission or downloads the class again.
//!
//! A submission that is passed as a separate argument takes precedence over one in a bulk download. Otherwise, the
//! platform's IDs determine which submission is newer. If the platform provides no such IDs, the later argument wins.

use std::collections::{BTreeMap, BTreeSet};

use super::identity::{Account, Identity};
use super::platform;
use super::student_uploads::Submission;
use super::upload::Upload;

/// The maximum number of entries, including hidden ones, that `only_entry` reads from a folder.
const ENTRIES_MAX: usize = 16;

/// Returns the submissions to grade. The downloads in `submissions` must be in command-line order.
pub(super) fn apply(submissions: Vec<Submission>) -> Vec<Submission> {
    let (plain, of_platforms): (Vec<_>, Vec<_>) =
        submissions.into_iter().partition(|submission| submission.identity.account == Account::None);
    let mut by_owner = BTreeMap::<_, Submission>::new();
    for submission in of_platforms {
        let owner = owner(&submission.identity);
        let winner = match by_owner.remove(&owner) {
            Some(earlier) if rank(&earlier) > rank(&submission) => replacing(earlier, submission),
            Some(earlier) => replacing(submission, earlier),
            None => submission,
        };
        by_owner.insert(owner, winner);
    }

    let mut open = Vec::from_iter(by_owner.into_values());
    let mut settled = Vec::new();
    for repair in plain {
        settled.push(match repaired_by(&repair, &open) {
            Some(position) => {
                let original = open.swap_remove(position);
                superseding(Submission { identity: original.identity.clone(), ..repair }, original, true)
            }
            None => repair,
        });
    }
    settled.extend(open);
    settled
}

/// Returns a key that is shared by all submissions from the same student or team.
fn owner(identity: &Identity) -> (&'static str, BTreeSet<String>) {
    let key = || BTreeSet::from([identity.key.clone()]);
    match &identity.account {
        Account::Canvas { id: Some(id) } => ("Canvas", [id.clone()].into()),
        Account::Canvas { id: None } | Account::None => ("key", key()),
        Account::Moodle { .. } => ("Moodle", key()),
        Account::Gradescope { submitters } => {
            let addresses: Option<BTreeSet<_>> = submitters.iter().map(|member| member.email.clone()).collect();
            ("Gradescope", addresses.filter(|addresses| !addresses.is_empty()).unwrap_or_else(key))
        }
    }
}

/// Returns a submission's precedence. The submission with the higher rank is graded.
fn rank(submission: &Submission) -> (bool, Option<u128>) {
    (submission.is_named, submission.number())
}

fn replacing(winner: Submission, loser: Submission) -> Submission {
    // A separate argument is a repair only if the platform's IDs show that it is not a later upload.
    let is_not_later = winner.number().is_some() && winner.number() <= loser.number();
    let is_repair = winner.is_named && !loser.is_named && is_not_later;
    superseding(winner, loser, is_repair)
}

fn superseding(mut winner: Submission, mut loser: Submission, is_repair: bool) -> Submission {
    winner.replaced.append(&mut loser.replaced);
    if is_repair {
        winner.repaired = Some(winner.replaced.len());
    }
    winner.replaced.push(loser);
    winner
}

/// Returns the index of the submission that the plain folder or archive `repair` is named after, if exactly one
/// matches.
fn repaired_by(repair: &Submission, submissions: &[Submission]) -> Option<usize> {
    let Identity { key, name, .. } = &repair.identity;
    // A Canvas file name may have been classified as a plain name because the other arguments were not from Canvas.
    let of_canvas = repair.uploads.first().and_then(|upload| platform::canvas(&upload.name));
    let canvas_owner = of_canvas.map(|parsed| owner(&parsed.identity));
    let inner = repair.uploads.first().filter(|_| repair.is_named).and_then(only_entry);
    let mut positions = (0..submissions.len()).filter(|&position| {
        let other = &submissions[position].identity;
        let has_name = other.name.to_lowercase() == name.to_lowercase() || canvas_owner == Some(owner(other));
        other.key == *key
            || inner.as_ref().is_some_and(|inner| inner.stem() == other.key)
            || (repair.is_named && has_name)
    });
    positions.next().filter(|_| positions.next().is_none())
}

/// Returns a folder's only entry. When there are several arguments, a folder that contains one repaired submission is
/// itself classified as a submission.
fn only_entry(folder: &Upload) -> Option<Upload> {
    let mut entries = Upload::all_in(&folder.path, ENTRIES_MAX).ok()?;
    entries.retain(|entry| !platform::is_hidden(&entry.name));
    entries.pop().filter(|_| entries.is_empty())
}
