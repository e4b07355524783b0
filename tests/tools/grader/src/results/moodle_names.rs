//! Matches the names in a Moodle bulk download to the students in a grading worksheet.
//!
//! Moodle's `mod/assign/classes/downloader.php` first passes group names through `format_string`. For all names, it
//! then replaces underscores with spaces and calls `clean_filename`. This module applies the same transformations to
//! the names in the worksheet. If the match is ambiguous because two names produce the same result, neither receives
//! the points.

use std::collections::{BTreeMap, BTreeSet};

use unicode_normalization::UnicodeNormalization;

use super::import::Student;
use super::matching::comparable;
use super::worksheet_status::state;

/// The students to whom a submission belongs.
pub(super) enum Fit {
    Rows(Vec<usize>),
    /// This student's number matches the submission, but the name matches only partially.
    Doubtful(usize),
    SeveralGroups,
}

/// For each name that a group's files may have, the members' rows, each with the group's name in the worksheet.
pub(super) type Groups<'a> = BTreeMap<String, BTreeMap<usize, &'a str>>;

pub(super) fn groups(students: &[Student]) -> Groups<'_> {
    let mut groups = Groups::new();
    for (row, student) in students.iter().enumerate() {
        for group in &student.groups {
            // Some Moodle versions have already applied `format_string` to the group names in the worksheet.
            for name in [file_name(group), file_name(&formatted(group))] {
                groups.entry(name).or_default().entry(row).or_insert(group);
            }
        }
    }
    groups.remove("");
    groups
}

/// Finds the authors of the submission `name`. `numbered` is the student with the submission's number.
///
/// A group submission carries the group's ID instead of a participant number, and an unrelated student may have the
/// same number. The number is therefore used only if the name also matches.
pub(super) fn fit(name: &str, numbered: Option<usize>, students: &[Student], groups: &Groups) -> Fit {
    let name = name.trim();
    if let Some(row) = numbered.filter(|&row| file_name(&students[row].name) == name) {
        return Fit::Rows(vec![row]);
    }
    let members = groups.get(name).into_iter().flatten();
    // A group's members share one submission, so different submission states indicate two groups with the same name.
    let namesakes = BTreeSet::from_iter(members.clone().map(|(&row, group)| (group, state(&students[row].status))));
    match (namesakes.len(), numbered) {
        (0, Some(row)) => fit_by_number(name, row, &students[row]),
        (0 | 1, _) => Fit::Rows(members.map(|(&row, _)| row).collect()),
        _ => Fit::SeveralGroups,
    }
}

fn fit_by_number(name: &str, row: usize, student: &Student) -> Fit {
    let name = words(name);
    // With blind marking, a submission is named after the worksheet's identifier, minus the number.
    let identifier = student.cells[0].trim_end_matches(|last: char| last.is_ascii_digit());
    if !name.is_empty() && words(&file_name(identifier)) == name {
        return Fit::Rows(vec![row]);
    }
    // Saving the sheet in a legacy encoding can destroy every letter of a name, which leaves `known` empty.
    let known = words(&file_name(&student.name));
    if known.is_empty() || name.iter().any(|word| known.contains(word)) {
        Fit::Doubtful(row)
    } else {
        Fit::Rows(Vec::new())
    }
}

/// Returns a name as it appears in Moodle's file names.
fn file_name(name: &str) -> String {
    let kept = name.nfc().filter(|letter| !letter.is_control() && !"&<>\"`|':\\/".contains(*letter));
    String::from_iter(kept).replace('_', " ").trim().to_owned()
}

/// Mimics Moodle's `format_string`, which strips HTML tags and escapes `<`, `>` and `&`.
fn formatted(name: &str) -> String {
    let mut text = String::new();
    let mut is_in_tag = false;
    for (at, letter) in name.char_indices() {
        let rest = &name[at + letter.len_utf8()..];
        match letter {
            _ if is_in_tag => is_in_tag = letter != '>',
            '<' if !rest.starts_with(char::is_whitespace) => is_in_tag = true,
            '<' => text += "&lt;",
            '>' => text += "&gt;",
            '&' if !is_rest_of_entity(rest) => text += "&amp;",
            _ => text.push(letter),
        }
    }
    text
}

fn is_rest_of_entity(text: &str) -> bool {
    let is_letter = |letter: char| letter.is_ascii_alphanumeric() || letter == '#';
    text.split_once(';').is_some_and(|(name, _)| (1..=8).contains(&name.len()) && name.chars().all(is_letter))
}

fn words(name: &str) -> Vec<String> {
    let name = comparable(name);
    let words = name.split(|character: char| !character.is_alphanumeric());
    words.filter(|word| !word.is_empty()).map(String::from).collect()
}
