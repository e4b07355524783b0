//! Tests the files that Canvas and Moodle import.

use std::path::Path;

use super::*;
use crate::results::import::Roster;
use crate::submission::Attachment;

pub(super) const GRADEBOOK: &str = "\
Student,ID,SIS User ID,SIS Login ID,Section,Notes,\"Lab 1, warm-up (70)\",Lab 2 (71),Labs Current Score,Override Score (2026)
,,,,,,Manual Posting,,,
    Points Possible,,,,,,10.00,100.00,(read only),(read only)
\"Núñez, José\",11,007,jose,A,\"two
lines\",9.00,,90.00,
\"Lovelace, Ada\",12,008,ada@example.edu,A,,8.00,40.00,80.00,
\"Absent, Al\",13,009,al,B,,7.00,55.00,70.00,
\"Excused, Eve\",14,010,eve,B,,7.00,EX,70.00,
\"Fault, Fay\",15,011,fay,B,,7.00,12.00,70.00,
";

pub(super) const WORKSHEET: &str = "\
\u{feff}ID,Vollständiger Name,Matrikelnummer,E-Mail-Adresse,Status,Gruppe,Bewerter/in,Bewertung,Bestwertung,Bewertung kann geändert werden,Zuletzt geändert (Abgabe),Texteingabe online,Zuletzt geändert (Bewertung),Feedback als Kommentar
Teilnehmer/in21,Jörg Müller,501,j@example.edu,Abgegeben,Rot/Blau,,,\"15,00\",Ja,\"Montag, 2. März 2026, 09:00\",=1+1,-,\"- gut,
weiter so\"
Teilnehmer/in22,Ada Lovelace,502,a@example.edu,Abgegeben,Rot/Blau,,\"15,00\",\"15,00\",Ja,-,,\"Montag, 2. März 2026, 10:00\",
Teilnehmer/in23,Al Absent,503,al@example.edu,Keine Abgabe,Gelb,,,\"15,00\",Ja,-,,-,
";

const NO_ROW: &str = "Could not be matched to exactly one student; enter the score manually";

pub(super) fn fill_in(grades: &[Grade], sheet: &str, column: Option<&str>) -> Written {
    let only_column = || Roster::read(sheet.as_bytes(), None).unwrap().column;
    try_write(grades, Some(sheet.as_bytes()), Some(&column.map_or_else(only_column, String::from))).unwrap()
}

/// Returns the first and the last cell of each student's row.
pub(super) fn points_by_row(written: &Written, file: &str) -> Vec<String> {
    let text = written.file(file);
    let rows = csv::Reader::from_reader(text.as_bytes()).into_records().map(Result::unwrap);
    rows.map(|row| format!("{}: {}", &row[0], &row[row.len() - 1])).collect()
}

#[test]
fn a_download_from_canvas_is_enough() {
    let grades = [
        grade("=cmd", canvas("11"), [192, 300, 100]),
        grade("Points Possible", canvas("12"), [0; 3]),
        grade("anon", Account::Canvas { id: None }, [200; 3]),
        not_run("fay", canvas("15"), Status::MachineFault, "The disk is full."),
    ];
    let written = write(&grades);
    assert_eq!(
        written.lines("canvas.csv"),
        ["Student,ID,Section,Lab 2A 2B 2E (out of 50)", "'=cmd,11,,49.2", "points possible,12,,0"]
    );
    written.says("2 students in the column \"Lab 2A 2B 2E (out of 50)\", out of 50 points (not scaled).");
    written.says(&format!("{NO_ROW} (1): anon"));
    written.says("run `lab grade` again (1): fay (15)");
    written.says("only one member of a team");
    assert!(!written.folder.path().join("moodle.csv").exists());
}

#[test]
fn a_download_from_moodle_and_a_column_are_enough() {
    let written = try_write(&[grade("@Ada, \\", moodle("22"), [192, 300, 0])], None, Some("Grade")).unwrap();
    let expected = ["Identifier,Full name,Last modified (grade),Grade", "Participant 22,\"'@Ada, /\",-,49.2"];
    assert_eq!(written.lines("moodle.csv"), expected);
    written.says("Moodle is set to English and the assignment has no groups");
}

#[test]
fn a_gradebook_gets_scaled_points_and_everybody_without_points_is_named() {
    let grades = [
        grade("nunezjose", canvas("11"), [192, 300, 100]),
        grade("lovelaceada", canvas("12"), [200, 300, 0]),
        grade("eve", canvas("14"), [0; 3]),
        not_run("fay", canvas("15"), Status::MachineFault, "The disk is full."),
        grade("dropped", canvas("99"), [200; 3]),
    ];
    for column in ["lab 2", "71", "Lab 2 (71)"] {
        let written = fill_in(&grades, GRADEBOOK, Some(column));
        let expected = ["Student,ID,Section,Lab 2 (71)", "\"Núñez, José\",11,A,98.4", "\"Lovelace, Ada\",12,A,100"];
        assert_eq!(written.lines("canvas.csv"), expected);
        written.says("scaled from 50 to the sheet's 100 points");
        written.says("No submission, so the grade is unchanged (1): Absent, Al (13)");
        written.says("Excused, so the grade is unchanged (1): Excused, Eve (14)");
        written.says("run `lab grade` again (1): Fault, Fay (15)");
        written.says("replaces an earlier grade (1): Lovelace, Ada (12)");
        written.says(&format!("{NO_ROW} (1): dropped"));
        assert_eq!(written.file("sheet.csv"), GRADEBOOK);
    }
    let split_names = "LastName,FirstName,ID,Section,Lab (1)\nPoints Possible,,,,50\nNúñez,José,11,A,\n";
    assert_eq!(points_by_row(&fill_in(&grades, split_names, None), "canvas.csv"), ["Núñez, José: 49.2"]);
}

#[test]
fn a_file_name_that_fits_two_students_gives_neither_the_score() {
    let rows = |id, name: &str| {
        let mut grade = grade("team", canvas("101"), [200, 300, 0]);
        grade.submission.attachment = Some(Attachment { owner: "101".into(), id, name: name.into() });
        points_by_row(
            &fill_in(&[grade], "Student,ID,Section,Lab (1)\nPoints Possible,,,50\nAl,101,A,\nAda,41003,A,\n", None),
            "canvas.csv",
        )
    };
    assert_eq!(rows(41003, "9001_lab.zip"), [""; 0]);
    assert_eq!([rows(41003, "my_lab.zip"), rows(41004, "9001_lab.zip")], [["Al: 50"]; 2]);
}

#[test]
fn a_provisional_grade_is_retried_and_not_imported() {
    let mut grades = [grade("nunezjose", canvas("11"), [200, 300, 0]), grade("ada", canvas("12"), [170, 300, 0])];
    grades[1].parts[0].is_provisional = true;
    let written = fill_in(&grades, GRADEBOOK, Some("71"));
    assert_eq!(written.lines("canvas.csv")[1..], ["\"Núñez, José\",11,A,100"]);
    written.says("the score is provisional; run `lab grade` again (1): Lovelace, Ada (12)");
    assert_eq!(grades.map(|grade| grade.needs_retry()), [false, true]);
}

#[test]
fn a_submission_that_was_not_read_or_was_stopped_gets_no_zero_and_is_named() {
    use Status::*;
    let statuses = [Empty, Damaged, TooLarge, Refused, Stopped, DoesNotCompile, DoesNotCompile, Graded, Graded];
    let mut sheet = "Student,ID,Section,Lab (1)\nPoints Possible,,,50\n".to_owned();
    let mut grades = Vec::new();
    for (id, status) in (1..).zip(statuses) {
        sheet += &format!("Name {id},{id},A,{}\n", if id == 9 { "N/A" } else { "" });
        let grade = not_run(&format!("s{id}"), canvas(&id.to_string()), status, "It has no `src`.");
        grades.push(Grade { advice: vec!["Ask for it.".into()], ..grade });
    }
    grades[7].parts[0].tenths = 200;
    let written = fill_in(&grades, &sheet, None);
    assert_eq!(points_by_row(&written, "canvas.csv"), ["Name 6: 0", "Name 7: 0", "Name 8: 20"]);
    written.says("review these manually (5): s1; s2; s3; s4; s5\n");
    written.says("2 do not compile");
    let page = written.file("class.html");
    for words in [
        "enter the score manually (4): Name 1 (1); Name 2 (2); Name 3 (3); Name 4 (4)",
        "Stopped by the sandbox, so no grade is imported; repair the submission or enter the score manually (1): Name \
         5 (5)",
        "does not compile or hangs (2): Name 6 (6); Name 7 (7)",
        "Imported with a note; see class.html (1): Name 8 (8)",
        "Not assigned in Canvas (N/A), so no grade is imported (1): Name 9 (9)",
    ] {
        written.says(words);
        assert!(page.contains(words), "{words}");
    }
    assert!(!written.output.contains("replaces"), "{}", written.output);
    for words in [">Name 1</a>", "It has no <code>src</code>.<br>Ask for it.", "median 0.0, mean 5.0, out of 50"] {
        assert!(page.contains(words), "{words}");
    }
    assert_eq!(write(&grades).lines("canvas.csv").len(), 5, "without a sheet, the same hand-ins are left out");

    grades.push(grade("Name 1", Account::None, [100, 0, 0]));
    let written = fill_in(&grades, &sheet, None);
    assert_eq!(points_by_row(&written, "canvas.csv")[0], "Name 1: 10");
    written.says("the student's only gradable submission (1): Name 1 (1)");
}

#[test]
fn a_translated_worksheet_keeps_its_headings_and_loses_its_feedback() {
    let grades = [
        grade("Jo\u{308}rg Mu\u{308}ller", moodle("21"), [191, 300, 0]),
        grade("Ada Lovelace", moodle("22"), [200, 300, 0]),
    ];
    assert_eq!(Roster::read(WORKSHEET.as_bytes(), None).unwrap().column, "Bewertung");
    let written = fill_in(&grades, WORKSHEET, Some("Bewertung"));
    let expected = [
        "ID,Vollständiger Name,Zuletzt geändert (Abgabe),Zuletzt geändert (Bewertung),Bewertung",
        "Teilnehmer/in21,Jörg Müller,\"Montag, 2. März 2026, 09:00\",-,14.73",
        "Teilnehmer/in22,Ada Lovelace,-,\"Montag, 2. März 2026, 10:00\",15",
    ];
    assert_eq!(written.lines("moodle.csv"), expected);
    written.says("No submission, so the grade is unchanged (1): Al Absent (23)");
    assert!(!written.output.contains("replaces"), "{}", written.output);

    let blind = "Identifier,Status,Grade,Maximum grade,Last modified (grade)\nParticipant 5,Submitted,,0.996,-\n";
    let written = fill_in(&[grade("Participant", moodle("5"), [200, 300, 0])], blind, Some("grade"));
    assert_eq!(points_by_row(&written, "moodle.csv"), ["Participant 5: 0.996"]);
}

#[test]
fn a_moodle_group_gets_its_points_and_a_stranger_with_its_number_does_not() {
    let written = fill_in(&[grade("RotBlau", moodle("23"), [200, 0, 0])], WORKSHEET, Some("Bewertung"));
    assert_eq!(points_by_row(&written, "moodle.csv"), ["Teilnehmer/in21: 6", "Teilnehmer/in22: 6"]);

    // Participant numbers differ between assignments, so this submission must not match by name alone.
    let written = fill_in(&[grade("Ada Lovelace", moodle("922"), [200, 0, 0])], WORKSHEET, Some("Bewertung"));
    assert_eq!(points_by_row(&written, "moodle.csv"), [""; 0]);
    written.says(&format!("{NO_ROW} (1): adalovelace"));
}

#[test]
fn teams_of_gradescope_and_plain_folders_are_found_by_login_address_or_id() {
    let team =
        gradescope(&[("José", Some("7"), None), ("Ada", None, Some("Ada@Example.edu")), ("Absent, Al", None, None)]);
    let grades = [
        grade("team", team, [200, 0, 0]),
        grade("fay", Account::None, [100, 0, 0]),
        grade("al", Account::None, [0; 3]),
        grade("009", Account::None, [200; 3]),
    ];
    let written = fill_in(&grades, GRADEBOOK, Some("Lab 1, warm-up"));
    assert_eq!(points_by_row(&written, "canvas.csv"), ["Núñez, José: 4", "Lovelace, Ada: 4", "Fault, Fay: 2"]);
    written.says(&format!("{NO_ROW} (1): Absent, Al in team"));
    written.says("Multiple submissions; enter the score manually (1): Absent, Al (13)");

    let namesakes = "Student,ID,Section,Lab (1)\nPoints Possible,,,50\nLi Wei,1,A,\nLi Wei,2,A,\n";
    fill_in(&[grade("Li Wei", Account::None, [0; 3])], namesakes, None).says(&format!("{NO_ROW} (1): liwei"));
}

#[test]
fn a_wrong_sheet_is_rejected_before_the_grading_with_the_next_step() {
    let scale = "Identifier,Full name,Grade,Scale,Last modified (grade)\nParticipant 5,Ada,,\"bad\ngood\",-\n";
    let cases = [
        ("PK\x03\x04[Content_Types].xml", None, "save the sheet as CSV"),
        ("", None, "download the sheet again"),
        ("name,points\nada,3\n", None, "expected a Canvas gradebook"),
        (GRADEBOOK, None, "several assignments match; set --column to one of \"Lab 1, warm-up (70)\", \"Lab 2 (71)\"$"),
        (GRADEBOOK, Some("Lab 3"), "no assignment is named \"Lab 3\""),
        (&GRADEBOOK.replace(",12,", ",1.2E+11,"), Some("71"), "the ID of Lovelace, Ada is \"1.2E+11\""),
        (&GRADEBOOK.replace(",12,", ",11,"), Some("71"), "Lovelace, Ada (11) has two rows"),
        (scale, None, "set the assignment's grade type to Point"),
        (WORKSHEET, Some("Status"), "correct --column"),
        ("Identifier,Full name,Grade,Maximum grade\nParticipant 5,Ada,,10\n", None, "Last modified (grade)"),
    ];
    for (sheet, column, words) in cases {
        let error = try_write(&[], Some(sheet.as_bytes()), column).err().expect(words) + "$";
        assert!(error.contains(words) && error.contains("sheet.csv"), "{error}");
    }
    assert!(try_write(&[], None, Some("Final Score")).err().unwrap().contains("Canvas ignores"));
    let missing = ResultOptions { sheet: Some("no-such.csv".into()), ..ResultOptions::default() };
    assert!(missing.check(Path::new("no-such")).unwrap_err().starts_with("--sheet no-such.csv: "));
}

#[test]
fn all_results_use_the_names_in_the_gradebook() {
    let grades = [grade("lovelaceada", canvas("7"), [200, 300, 0])];
    let written = fill_in(&grades, "Student,ID,Section,Lab (1)\nPoints Possible,,,50\nAda Lovelace,7,A,\n", None);
    for name in ["grades.csv", "grades.txt", "grades.json", "class.html"] {
        assert!(written.file(name).contains("Ada Lovelace"), "{name}: {}", written.file(name));
    }
}
