//! Decides which hand-in counts if a student of a platform has several, as after a repair or a second download.
//!
//! What the instructor names by itself wins over what lies in a download. Otherwise the platform's numbers say which hand-in
//! is newer, and where the platform has no such numbers, the later argument wins.

use std::collections::{BTreeMap, BTreeSet};

use super::identity::{Account, Identity};
use super::platform;
use super::student_uploads::HandIn;
use super::upload::Upload;

/// The most entries of a folder, hidden entries included, among which a single repair is looked for.
const ENTRIES_MAX: usize = 16;

/// Returns the hand-ins that count. `hand_ins` has the downloads in the order of their arguments.
pub(super) fn apply(hand_ins: Vec<HandIn>) -> Vec<HandIn> {
    let (plain, of_platforms): (Vec<_>, Vec<_>) =
        hand_ins.into_iter().partition(|hand_in| hand_in.identity.account == Account::None);
    let mut by_owner = BTreeMap::<_, HandIn>::new();
    for hand_in in of_platforms {
        let owner = owner(&hand_in.identity);
        let winner = match by_owner.remove(&owner) {
            Some(earlier) if rank(&earlier) > rank(&hand_in) => replacing(earlier, hand_in),
            Some(earlier) => replacing(hand_in, earlier),
            None => hand_in,
        };
        by_owner.insert(owner, winner);
    }

    let mut open = Vec::from_iter(by_owner.into_values());
    let mut settled = Vec::new();
    for repair in plain {
        settled.push(match repaired_by(&repair, &open) {
            Some(position) => {
                let original = open.swap_remove(position);
                replacing(HandIn { identity: original.identity.clone(), ..repair }, original)
            }
            None => repair,
        });
    }
    settled.extend(open);
    settled
}

/// Returns what is the same in all hand-ins of one student or team.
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

/// Of two hand-ins, the one with the higher rank counts.
fn rank(hand_in: &HandIn) -> (bool, Option<u128>) {
    let numbers = hand_in.uploads.iter().filter_map(|upload| match hand_in.identity.account {
        Account::Canvas { .. } => Some(platform::canvas(&upload.name)?.identity.attachment?.id),
        _ => platform::gradescope_number(&upload.name)?.parse().ok(),
    });
    (hand_in.is_named, numbers.max())
}

fn replacing(mut winner: HandIn, mut loser: HandIn) -> HandIn {
    winner.replaced.append(&mut loser.replaced);
    winner.replaced.push(loser);
    winner
}

/// Returns the position of the only hand-in after which a plain folder or archive is named.
fn repaired_by(repair: &HandIn, hand_ins: &[HandIn]) -> Option<usize> {
    let Identity { key, name, .. } = &repair.identity;
    // Among other arguments, a name of Canvas has not been taken for one.
    let of_canvas = repair.uploads.first().and_then(|upload| platform::canvas(&upload.name));
    let canvas_owner = of_canvas.map(|parsed| owner(&parsed.identity));
    let inner = repair.uploads.first().filter(|_| repair.is_named).and_then(only_entry);
    let mut positions = (0..hand_ins.len()).filter(|&position| {
        let other = &hand_ins[position].identity;
        let has_name = other.name.to_lowercase() == name.to_lowercase() || canvas_owner == Some(owner(other));
        other.key == *key
            || inner.as_ref().is_some_and(|inner| inner.stem() == other.key)
            || (repair.is_named && has_name)
    });
    positions.next().filter(|_| positions.next().is_none())
}

/// Returns the only entry of a folder. Among several arguments, a folder with one repair has been taken for one hand-in.
fn only_entry(folder: &Upload) -> Option<Upload> {
    let mut entries = Upload::all_in(&folder.path, ENTRIES_MAX).ok()?;
    entries.retain(|entry| !platform::is_hidden(&entry.name));
    entries.pop().filter(|_| entries.is_empty())
}
