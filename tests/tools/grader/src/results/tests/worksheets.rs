//! Tests the handling of groups, drafts and late submissions in Moodle's grading worksheet.

use super::imports::{fill_in, points_by_row};
use super::*;

const SUBMITTED: &str = "Submitted for grading";

/// Returns a worksheet with one student for each pair of status and group. Participant numbers start at 1.
fn worksheet(rows: &[(&str, &str)]) -> String {
    let rows =
        (1..).zip(rows).map(|(id, (status, group))| format!("Participant {id},Ada {id},\"{status}\",{group},,50,-\n"));
    "Identifier,Full name,Status,Group,Grade,Maximum grade,Last modified (grade)\n".to_owned()
        + &String::from_iter(rows)
}

/// Returns the numbers of the participants who are credited with the submission `name`, whose own number is 2.
fn authors(name: &str, rows: &[(&str, &str)]) -> (String, Written) {
    let written = fill_in(&[grade(name, moodle("2"), [200, 0, 0])], &worksheet(rows), None);
    (points_by_row(&written, "moodle.csv").concat().replace("Participant ", "").replace(": 20", ""), written)
}

#[test]
fn a_group_is_found_under_the_name_that_moodle_gives_its_files() {
    for (group, other, name) in [
        ("Team 1-11", "Team 11-1", "Team 1-11"),
        ("C++", "C#", "C++"),
        ("red", "Red", "red"),
        ("Ada & Bob", "Ada Bob", "Ada amp; Bob"),
        ("Ada &amp; Bob", "Ada Bob", "Ada amp; Bob"),
        ("a_b's: 1/2", "ab 12", "a bs 12"),
        ("<b>Log</b> -> Disk", "Log Disk", "Log -gt; Disk"),
        ("🦀", "🐍", "🦀"),
    ] {
        assert_eq!(authors(name, &[(SUBMITTED, group), (SUBMITTED, other), (SUBMITTED, group)]).0, "13", "{group}");
    }
}

#[test]
fn a_name_that_fits_two_groups_gives_nobody_points() {
    for rows in [[(SUBMITTED, "A/B"), (SUBMITTED, "A:B")], [(SUBMITTED, "AB"), ("No submission", "AB")]] {
        let (authors, written) = authors("AB", &rows);
        assert_eq!(authors, "");
        written.says("Matches more than one group; enter the score manually (1): ab");
    }
    let (authors, written) = authors("Ada King", &[(SUBMITTED, ""), (SUBMITTED, "")]);
    assert_eq!(authors, "2");
    written.says("although the name differs (1): adaking for Ada 2 (2)");
}

#[test]
fn drafts_and_late_submissions_are_marked_in_any_language() {
    let statuses = [
        "Zur Bewertung abgegeben - 2 Tage 3 Stunden zu spät - Bewertet",
        "Zur Bewertung abgegeben - Verlängerung bis: Montag, 2. März 2026, 09:00",
        "Entwurf (nicht abgegeben)",
        "Erneut geöffnet",
        "Zur Bewertung abgegeben",
    ];
    let sheet = worksheet(&statuses.map(|status| (status, "")));
    let grades = [1, 2, 3, 4, 5].map(|id| grade(&format!("Ada {id}"), moodle(&id.to_string()), [0; 3]));
    let late = |written: &Written| {
        Vec::from_iter(written.lines("grades.csv")[1..].iter().map(|line| line.split(',').nth(10).unwrap().to_owned()))
    };
    let written = fill_in(&grades, &sheet, None);
    assert_eq!(late(&written), ["yes", "no", "no", "no", "no"]);
    written.says("late and imported without a penalty (1): Ada 1 (1)\n");
    written.says("as a draft or as not submitted (2): Ada 3 (3); Ada 4 (4)\n");
    written.says("graded: The status in the worksheet is \"Entwurf (nicht abgegeben)\".");

    let unknown = fill_in(&grades, &sheet.replace("Status", "Hali"), None);
    unknown.says("the worksheet has no \"Status\" column");
    assert_eq!([late(&unknown), late(&write(&grades))], [[""; 5]; 2]);
}
