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

/// A platform, and the identifiers of a student or team on it.
type Owner = (&'static str, BTreeSet<String>);

/// A way in which a repair can refer to the submission that it replaces.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Reference {
    Key(String),
    LowercaseName(String),
    Owner(Owner),
}

/// The submissions from platforms. Those that have been repaired are `None`.
struct Originals {
    submissions: Vec<Option<Submission>>,
    positions: BTreeMap<Reference, Vec<usize>>,
}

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

    let mut open = Originals::new(by_owner.into_values());
    let mut settled = Vec::new();
    for repair in plain {
        settled.push(match open.take_repaired_by(&repair) {
            Some(original) => superseding(Submission { identity: original.identity.clone(), ..repair }, original, true),
            None => repair,
        });
    }
    settled.extend(open.submissions.into_iter().flatten());
    settled
}

/// Returns a key that is shared by all submissions from the same student or team.
fn owner(identity: &Identity) -> Owner {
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

impl Originals {
    fn new(submissions: impl Iterator<Item = Submission>) -> Self {
        let mut originals = Self { submissions: Vec::new(), positions: BTreeMap::new() };
        for (position, submission) in submissions.enumerate() {
            let identity = &submission.identity;
            for reference in [
                Reference::Key(identity.key.clone()),
                Reference::LowercaseName(identity.name.to_lowercase()),
                Reference::Owner(owner(identity)),
            ] {
                originals.positions.entry(reference).or_default().push(position);
            }
            originals.submissions.push(Some(submission));
        }
        originals
    }

    /// Removes the submission that the plain folder or archive `repair` is named after, if exactly one matches.
    fn take_repaired_by(&mut self, repair: &Submission) -> Option<Submission> {
        let mut references = vec![Reference::Key(repair.identity.key.clone())];
        if let Some(upload) = repair.uploads.first().filter(|_| repair.is_named) {
            references.push(Reference::LowercaseName(repair.identity.name.to_lowercase()));
            references.extend(only_entry(upload).map(|inner| Reference::Key(inner.stem().to_owned())));
            // A Canvas file name counts as a plain name if the other arguments were not from Canvas.
            references.extend(platform::canvas(&upload.name).map(|name| Reference::Owner(owner(&name.identity))));
        }
        let positions = references.iter().filter_map(|reference| self.positions.get(reference)).flatten();
        let mut open = positions.copied().filter(|&position| self.submissions[position].is_some());
        let position = open.next().filter(|&first| open.all(|other| other == first))?;
        self.submissions[position].take()
    }
}

/// Returns a folder's only entry. When there are several arguments, a folder that contains one repaired submission is
/// itself classified as a submission.
fn only_entry(folder: &Upload) -> Option<Upload> {
    let mut entries = Upload::all_in(&folder.path, ENTRIES_MAX).ok()?;
    entries.retain(|entry| !platform::is_hidden(&entry.name));
    entries.pop().filter(|_| entries.is_empty())
}
