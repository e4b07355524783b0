//! Matches submissions to the students in a roster.

use std::collections::{BTreeMap, BTreeSet};

use unicode_normalization::UnicodeNormalization;

use super::import::{Gap, Platform, Roster};
use super::moodle_names::{self, Fit, Groups};
use super::sheet;
use crate::grade::Grade;
use crate::submission::{Account, Identity};

/// The rows of a roster, by everything that can identify a student.
struct Index<'a> {
    roster: &'a Roster,
    by_id: BTreeMap<&'a str, usize>,
    /// The keys are [`comparable`].
    by_alias: BTreeMap<String, BTreeSet<usize>>,
    groups: Groups<'a>,
}

impl Roster {
    /// Returns the indexes of each student's grades, along with the submissions and team members that could not be
    /// reliably matched to a row.
    pub(super) fn owners(&self, grades: &[Grade]) -> (Vec<Vec<usize>>, Vec<Gap>) {
        let index = Index::new(self);
        let mut owners = vec![Vec::new(); self.students.len()];
        let mut gaps = Vec::new();
        for (position, grade) in grades.iter().enumerate() {
            let mut all = BTreeSet::new();
            for (who, fit) in index.rows_of(&grade.submission) {
                match fit {
                    Fit::Rows(rows) if rows.is_empty() => {
                        gaps.push(("Could not be matched to exactly one student; enter the score manually", who));
                    }
                    Fit::Rows(rows) => all.extend(rows),
                    Fit::Doubtful(row) => {
                        let pair = format!("{who} for {}", self.students[row].label());
                        gaps.push(("Matched by participant number, although the name differs", pair));
                        all.insert(row);
                    }
                    Fit::SeveralGroups => gaps.push(("Matches more than one group; enter the score manually", who)),
                }
            }
            all.into_iter().for_each(|row| owners[row].push(position));
        }
        (owners, gaps)
    }
}

impl<'a> Index<'a> {
    fn new(roster: &'a Roster) -> Self {
        let mut by_id = BTreeMap::new();
        let mut by_alias = BTreeMap::<_, BTreeSet<_>>::new();
        for (row, student) in roster.students.iter().enumerate() {
            by_id.insert(student.id.as_str(), row);
            for alias in student.aliases.iter().chain([&student.name]) {
                by_alias.entry(comparable(alias)).or_default().insert(row);
            }
        }
        by_alias.remove("");
        Self { roster, by_id, by_alias, groups: moodle_names::groups(&roster.students) }
    }

    fn with_id(&self, id: &str) -> Option<usize> {
        self.by_id.get(sheet::id(id).unwrap_or(id)).copied()
    }

    /// Returns the row of the only student with this name, login, address or student ID.
    fn with_alias(&self, alias: &str) -> Option<usize> {
        self.by_alias.get(&comparable(alias)).filter(|rows| rows.len() == 1)?.first().copied()
    }

    /// Returns the matching rows for each author of a submission.
    fn rows_of(&self, submission: &Identity) -> Vec<(String, Fit)> {
        let rows = match (&submission.account, self.roster.platform) {
            (Account::Gradescope { submitters }, _) if !submitters.is_empty() => {
                let rows = submitters.iter().map(|member| {
                    let row = member.email.iter().chain(&member.sid).find_map(|alias| self.with_alias(alias));
                    (format!("{} in {}", member.name, submission.key), Fit::Rows(Vec::from_iter(row)))
                });
                return rows.collect();
            }
            // In `team_101_41003_9001_lab.zip`, the student's ID is either 101 or 41003.
            (Account::Canvas { .. }, Platform::Canvas)
                if other_id(submission).is_some_and(|id| self.with_id(&id).is_some()) =>
            {
                Vec::new()
            }
            (Account::Canvas { id }, Platform::Canvas) => Vec::from_iter(id.as_deref().and_then(|id| self.with_id(id))),
            (Account::Moodle { participant }, Platform::Moodle) => {
                return vec![(
                    submission.key.clone(),
                    moodle_names::fit(&submission.name, self.with_id(participant), &self.roster.students, &self.groups),
                )];
            }
            (Account::None, _) => Vec::from_iter(self.with_alias(&submission.name)),
            _ => Vec::new(),
        };
        vec![(submission.key.clone(), Fit::Rows(rows))]
    }
}

/// Returns the ID that a Canvas upload would belong to if its first number were the end of the student's name.
fn other_id(submission: &Identity) -> Option<String> {
    let attachment = submission.attachment.as_ref()?;
    sheet::id(attachment.name.split_once('_')?.0).map(|_| attachment.id.to_string())
}

/// Normalizes a name, login or ID for comparison. NFC is needed because macOS may decompose accents in folder names.
pub(super) fn comparable(alias: &str) -> String {
    sheet::id(alias.trim()).unwrap_or(alias.trim()).to_lowercase().nfc().collect()
}
