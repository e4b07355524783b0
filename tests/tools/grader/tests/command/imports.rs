//! Tests that an import file never goes to another assignment or changes its meaning, however a command is repeated.

use super::*;

const WORKSHEET: &str = "Identifier,Full name,Status,Grade,Maximum grade,Last modified (grade)\n";

fn desk_with_grades(account: &str) -> Desk {
    let desk = Desk::new();
    desk.write(JOURNAL, stored_journal("ada-11", account, "null", "d"));
    desk
}

fn gradebook(assignment: &str, grade: &str) -> String {
    format!("Student,ID,Section,{assignment}\nPoints Possible,,,100\nAda Lovelace,11,A,{grade}\n")
}

fn worksheet(participant: u32, grade: &str) -> String {
    format!("{WORKSHEET}Participant {participant},ada,Submitted - 2 days late,{grade},100,-\n")
}

#[track_caller]
fn assert_needs_column(desk: &Desk) {
    let before = desk.files("grades");
    let errors = desk.run("report grades --sheet sheet.csv", 2);
    assert!(errors.contains("--column"), "{errors}");
    assert!(desk.files("grades") == before);
}

#[test]
fn a_column_that_holds_grades_must_be_named() {
    for (account, sheet, column, file) in [
        (CANVAS, gradebook("Lab 1 (70)", "9"), "70", "canvas.csv"),
        (CANVAS, gradebook("Lab 1 (70)", "complete"), "70", "canvas.csv"),
        (MOODLE, worksheet(31, "9"), "Grade", "moodle.csv"),
    ] {
        let desk = desk_with_grades(account);
        desk.write("sheet.csv", sheet);
        assert_needs_column(&desk);
        desk.run(&format!("report grades --sheet sheet.csv --column {column}"), 0);
        assert!(desk.read(&format!("grades/{file}")).ends_with(",50\r\n"));
    }
}

#[test]
fn the_column_is_checked_before_grading_starts() {
    let desk = Desk::new();
    desk.submission("ada", &correct());
    desk.write("sheet.csv", gradebook("Lab 1 (70)", "9"));
    let errors = desk.run("grade class --sheet sheet.csv --cache sheet.csv", 2);
    assert!(errors.contains("--column") && !desk.path("grades").exists(), "{errors}");
}

#[test]
fn a_folder_keeps_to_the_assignment_that_it_has_used() {
    let canvas = [gradebook("Lab 2 (71)", "EX"), gradebook("Raft (71)", "50"), gradebook("Lab 3 (72)", "")];
    let moodle = [worksheet(31, ""), worksheet(31, "50"), worksheet(77, "")];
    for (account, [empty, imported, other]) in [(CANVAS, canvas), (MOODLE, moodle)] {
        let desk = desk_with_grades(account);
        for sheet in [empty, imported] {
            desk.write("sheet.csv", sheet);
            desk.run("report grades --sheet sheet.csv", 0);
        }
        desk.write("sheet.csv", other);
        assert_needs_column(&desk);
    }
}

#[test]
fn a_repeated_command_keeps_the_meaning_of_every_result() {
    let submitter = r#"{"platform":"gradescope","submitters":[]},"submitted_at":1900000000"#;
    for (account, sheet, flags) in [
        (CANVAS, gradebook("Lab 2 (71)", ""), "--sheet sheet.csv"),
        (CANVAS, String::new(), "--column Raft"),
        (MOODLE, worksheet(31, ""), "--sheet sheet.csv"),
        (submitter, String::new(), "--due 2026-12-19T23:59Z"),
    ] {
        let desk = desk_with_grades(account);
        desk.write("sheet.csv", sheet);
        desk.run(&format!("report grades {flags}"), 0);
        let before = desk.files("grades");
        fs::remove_file(desk.path("sheet.csv")).unwrap();
        desk.run("report grades", 0);
        assert!(desk.files("grades") == before, "{flags}");
    }
}

#[test]
fn a_new_score_is_scaled_to_the_earlier_sheet() {
    let desk = desk_with_grades(CANVAS);
    desk.write("sheet.csv", gradebook("Lab 2 (71)", ""));
    desk.run("report grades --sheet sheet.csv", 0);
    desk.write(JOURNAL, desk.read(JOURNAL).replace("\"tenths\":100", "\"tenths\":150"));
    assert!(desk.output("report grades").contains("the sheet from an earlier command"));
    assert_eq!(desk.read("grades/canvas.csv"), "Student,ID,Section,Lab 2 (71)\r\nAda Lovelace,11,A,75\r\n");
    assert!(desk.run("report grades --column Raft", 2).contains("--sheet"));
}

#[test]
fn unscaled_scores_for_moodle_must_be_requested() {
    let desk = desk_with_grades(MOODLE);
    let text = desk.output("report grades");
    assert!(!desk.path("grades/moodle.csv").exists() && text.contains("--sheet"), "{text}");
    desk.run("report grades --column Grade", 0);
    assert!(desk.read("grades/moodle.csv").ends_with(",10\r\n"));
}
