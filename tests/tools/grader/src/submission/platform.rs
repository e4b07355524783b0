//! Identifies the author of an upload from the file name that the learning platform assigned to it.

use super::identity::{Account, Attachment, Identity, Team};
use super::key;
use super::names::{is_litter, printable, stem};

/// The marker that follows the student's name and number in every entry of a Moodle download.
pub(super) const MOODLE_MARK: &str = "_assignsubmission_";

pub(super) struct CanvasName<'a> {
    pub(super) identity: Identity,
    /// The user ID, or the anonymous grading code.
    pub(super) user: &'a str,
    /// The file ID, or `None` for a text entry or a link.
    pub(super) file: Option<&'a str>,
}

/// Returns the identity of a student who is known only by the name of a folder or an archive.
pub(super) fn plain(name: &str) -> Identity {
    Identity::new(key::of_name(name), printable(name), Account::None)
}

/// Parses `NAME_[LATE_]USER_FILE_ORIGINAL`, the format written by Canvas's `lib/content_zipper.rb`. Anonymous grading
/// omits `NAME` and uses `anon_CODE` as the user. Text entries and links end in `USER_text.html` or `USER_link.html`.
pub(super) fn canvas(name: &str) -> Option<CanvasName<'_>> {
    let words = Vec::from_iter(name.split('_'));
    let file_after = |at: usize| match words[at + 1..] {
        ["text.html" | "link.html"] => Some(None),
        [file, _, ..] if is_number(file) => Some(Some(file)),
        _ => None,
    };
    // Use the first match, because Canvas removes `_DIGITS_` from the student's name but not from the file's name.
    let (at, file) = (1..words.len()).find_map(|at| {
        let is_user = is_number(words[at]) || matches!(words[..at], ["anon"] | ["LATE", "anon"]);
        // A name such as `team_7` keeps its trailing number, which is recognizably shorter than the IDs after it.
        let is_id = |word: &str| is_number(word) && word.len() > 3;
        let ends_name = words[at].len() < 3
            && matches!(words[at + 1..], [user, next, ..] if is_id(user) && (is_id(next) || next.ends_with(".html")))
            && file_after(at + 1).is_some();
        Some((at, (is_user && !ends_name).then(|| file_after(at))??))
    })?;
    let user = words[at];
    let attachment = |owner: &str| {
        Some(Attachment { owner: owner.to_owned(), id: file?.parse().ok()?, name: words[at + 2..].join("_") })
    };
    // An anonymous grading code has five letters or digits.
    let identity = if user.len() == 5 && matches!(words[..at], ["anon"] | ["LATE", "anon"]) {
        let account = Account::Canvas { id: None };
        let owner = format!("anon_{user}");
        Identity { account, is_late: Some(at == 2), attachment: attachment(&owner), ..plain(&owner) }
    } else {
        let is_late = words[at - 1] == "LATE";
        let student = words[..at - usize::from(is_late)].join("_");
        let is_foreign = |letter: char| letter.is_ascii() && !matches!(letter, 'a'..='z' | '0'..='9' | '_');
        if student.contains(is_foreign) || student.contains(MOODLE_MARK) || !is_number(user) {
            return None;
        }
        let account = Account::Canvas { id: Some(user.to_owned()) };
        let identity = Identity::new(key::of_number(&student, user), printable(&student), account);
        Identity { is_late: Some(is_late), attachment: attachment(user), ..identity }
    };
    Some(CanvasName { identity, user, file })
}

/// Parses `NAME_NUMBER_assignsubmission_PLUGIN..`, the format written by Moodle's `mod/assign/classes/downloader.php`
/// for folders and files. The default group, for students without a group, has no number.
pub(super) fn moodle(name: &str) -> Option<Identity> {
    let (owner, _) = name.split_once(MOODLE_MARK)?;
    let Some((student, number)) = owner.rsplit_once('_').filter(|(_, number)| is_number(number)) else {
        return Some(plain(owner));
    };
    let account = Account::Moodle { participant: number.to_owned() };
    Some(Identity::new(key::of_number(student, number), printable(student), account))
}

/// Returns the file name that the student chose, without the prefix added by Canvas or Moodle.
pub(super) fn original_name(name: &str) -> String {
    let of_moodle = || Some(name.split_once(MOODLE_MARK)?.1.split_once('_')?.1.to_owned());
    let of_canvas = || Some(canvas(name)?.identity.attachment?.name);
    of_moodle().or_else(of_canvas).unwrap_or_else(|| name.to_owned())
}

/// Returns the number in a Gradescope folder name of the form `submission_NUMBER`.
pub(super) fn gradescope_number(name: &str) -> Option<&str> {
    name.strip_prefix("submission_").filter(|number| is_number(number))
}

impl Identity {
    /// Returns true for a Gradescope submission whose time is unknown, even if its export had no metadata at all.
    pub(crate) fn lacks_time(&self) -> bool {
        let is_from_gradescope = match self.account {
            Account::Gradescope { .. } => true,
            Account::None => gradescope_number(&self.name).is_some(),
            Account::Canvas { .. } | Account::Moodle { .. } => false,
        };
        is_from_gradescope && self.submitted_at.is_none()
    }
}

/// Returns the identity of the team that made submission `number`.
pub(super) fn gradescope(number: &str, Team { submitters, submitted_at }: Team) -> Identity {
    let name = match &submitters[..] {
        [] => format!("submission_{number}"),
        team => printable(&Vec::from_iter(team.iter().map(|member| member.name.as_str())).join(", ")),
    };
    let key = key::of_number(if submitters.is_empty() { "submission" } else { &name }, number);
    Identity { submitted_at, ..Identity::new(key, name, Account::Gradescope { submitters }) }
}

/// Returns true for an entry that should be ignored in a class's folder. Moodle entries are kept even if they start
/// with a dot, which a student who has only one name may use as a first name.
pub(super) fn is_hidden(name: &str) -> bool {
    is_litter(name) || (name.starts_with('.') && !name.contains(MOODLE_MARK))
}

/// Returns true if `name` is `folder` or an archive named after it, ignoring any platform prefix. Also accepts renamed
/// duplicates, such as Canvas's `raft-1.zip` and a browser's `raft (1).zip`.
pub(super) fn stands_for(name: &str, folder: &str) -> bool {
    let original = original_name(name);
    let stem = stem(&original);
    let is_counter = |rest: &str| {
        let number = rest.strip_prefix('-').or_else(|| rest.trim_start().strip_circumfix('(', ')'));
        rest.is_empty() || number.is_some_and(|number| number.parse::<u16>().is_ok())
    };
    original == folder || (stem != original && stem.to_lowercase().strip_prefix(folder).is_some_and(is_counter))
}

fn is_number(text: &str) -> bool {
    (1..=20).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}
