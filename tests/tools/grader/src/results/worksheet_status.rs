//! Parses the Status column of Moodle's grading worksheet, which is the only indication that a submission is late or
//! still a draft.
//!
//! `col_status` in `mod/assign/gradingtable.php` builds this column by joining the submission's state and any remarks
//! with ` - `. The text is localized, so this module recognizes each component by its format instead of its wording.

use super::import::comparable;

/// The heading of the Status column in the most common languages.
#[rustfmt::skip]
const HEADINGS: [&str; 22] = [
    "status", "statut", "estado", "estatus", "estat", "stato", "stav", "stan", "stare", "tila", "durum", "állapot", "egoera",
    "статус", "состояние", "κατάσταση", "الحالة", "מצב", "状态", "狀態", "ステータス", "상태",
];
const SEPARATOR: &str = " - ";

pub(super) fn is_heading(heading: &str) -> bool {
    HEADINGS.contains(&&*comparable(heading))
}

/// Returns the state of the submission, such as `Submitted for grading`.
pub(super) fn state(status: &str) -> &str {
    status.split(SEPARATOR).next().unwrap_or_default().trim()
}

/// Returns whether the submission was late, or `None` if the status is empty. Only two remarks contain numbers: the
/// delay of a late submission, and the date of an extension, which is recognized by its year.
pub(super) fn is_late(status: &str) -> Option<bool> {
    let is_delay = |remark: &str| remark.contains(char::is_numeric) && !has_year(remark);
    (!status.is_empty()).then(|| status.split(SEPARATOR).skip(1).any(is_delay))
}

/// Returns true if a student whose files are in the download may not have submitted them. `all` contains the states of
/// all students with files.
///
/// A draft is recognized by the parentheses in `Draft (not submitted)`, which translations keep. Any other translated
/// state counts as unsubmitted unless most students have it.
pub(super) fn is_unsubmitted(state: &str, all: &[&str]) -> bool {
    let is_plain = |state: &str| {
        state.contains(['(', '（'])
            || ["Draft", "No submission", "Reopened"].iter().any(|words| state.starts_with(words))
    };
    let others = all.iter().filter(|other| !is_plain(other)).count();
    let is_rare = 2 * all.iter().filter(|other| **other == state).count() <= others;
    is_plain(state) || (is_rare && !state.is_empty() && !state.starts_with("Submitted"))
}

pub(super) fn has_year(text: &str) -> bool {
    text.split(|character: char| !character.is_numeric()).any(|digits| digits.chars().count() == 4)
}
