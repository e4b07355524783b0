//! Parses the Status column of Moodle's grading worksheet, which is the only indication that a submission is late or
//! still a draft.
//!
//! `col_status` in `mod/assign/gradingtable.php` builds this column by joining the submission's state and any remarks
//! with ` - `. The text is localized, so this module recognizes each component by its format instead of its wording.

use std::collections::BTreeMap;

use super::matching::comparable;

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

/// The states of all students whose files are in the download.
pub(super) struct States<'a> {
    /// The number of students in each state that is not [plainly unsubmitted](is_plainly_unsubmitted).
    counts: BTreeMap<&'a str, usize>,
    total: usize,
}

impl<'a> States<'a> {
    pub(super) fn new(statuses: impl Iterator<Item = &'a str>) -> Self {
        let mut counts = BTreeMap::new();
        for state in statuses.map(state).filter(|state| !is_plainly_unsubmitted(state)) {
            *counts.entry(state).or_insert(0) += 1;
        }
        Self { total: counts.values().sum(), counts }
    }

    /// Returns true if a student in this state may not have submitted their files. A translated state counts as
    /// unsubmitted unless most students have it.
    pub(super) fn is_unsubmitted(&self, state: &str) -> bool {
        let is_rare = 2 * self.counts.get(state).unwrap_or(&0) <= self.total;
        is_plainly_unsubmitted(state) || (is_rare && !state.is_empty() && !state.starts_with("Submitted"))
    }
}

/// A draft is recognized by the parentheses in `Draft (not submitted)`, which translations keep.
fn is_plainly_unsubmitted(state: &str) -> bool {
    state.contains(['(', '（']) || ["Draft", "No submission", "Reopened"].iter().any(|words| state.starts_with(words))
}

pub(super) fn has_year(text: &str) -> bool {
    text.split(|character: char| !character.is_numeric()).any(|digits| digits.chars().count() == 4)
}
