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
    assert!(errors.contains("--column \""), "{errors}");
    assert!(desk.files("grades") == before);
}

#[test]
fn the_column_of_a_folders_first_sheet_must_be_named() {
    for (account, sheet, column, file) in [
        (CANVAS, gradebook("Lab 1 (70)", ""), "70", "canvas.csv"),
        (MOODLE, worksheet(31, ""), "Grade", "moodle.csv"),
        (CANVAS, gradebook("Lab 1 (70)", "9"), "70", "canvas.csv"),
        (CANVAS, gradebook("Lab 1 (70)", "complete"), "70", "canvas.csv"),
        (MOODLE, worksheet(31, "9"), "Grade", "moodle.csv"),
    ] {
        let desk = desk_with_grades(account);
        desk.write("sheet.csv", sheet);
        assert_needs_column(&desk);
        desk.run(&format!("report grades --sheet sheet.csv --column {column} --replace-grades"), 0);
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
    for (account, column, [empty, imported, other]) in [(CANVAS, "71", canvas), (MOODLE, "Grade", moodle)] {
        let desk = desk_with_grades(account);
        desk.write("sheet.csv", empty);
        desk.run(&format!("report grades --sheet sheet.csv --column {column}"), 0);
        desk.write("sheet.csv", imported);
        desk.run("report grades --sheet sheet.csv", 0);
        desk.write("sheet.csv", other);
        assert_needs_column(&desk);
    }
}

#[test]
fn a_repeated_command_keeps_the_meaning_of_every_result() {
    let submitter = r#"{"platform":"gradescope","submitters":[]},"submitted_at":1900000000"#;
    for (account, sheet, flags) in [
        (CANVAS, gradebook("Lab 2 (71)", ""), "--sheet sheet.csv --column 71"),
        (CANVAS, gradebook("Lab 2 (71)", "35"), "--sheet sheet.csv --column 71 --replace-grades"),
        (MOODLE, String::new(), "--column Grade"),
        (MOODLE, worksheet(31, ""), "--sheet sheet.csv --column Grade"),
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
    desk.run("report grades --sheet sheet.csv --column 71", 0);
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

#[test]
fn a_gradebook_without_a_clear_maximum_is_rejected() {
    let sheet = gradebook("Lab 2 (71)", "");
    let mut sheets = Vec::from(["", "0", "100 pts", "1.000"].map(|maximum| sheet.replace("100", maximum)));
    sheets.push(sheet.replace("Points Possible,,,100\n", ""));
    sheets.push(sheet.replace("100\n", "100\nPoints Possible,,,20\n"));
    sheets.push(sheet.replace(',', ";").replace("100", "1,000"));
    sheets.push(gradebook("Lab 2 (71)", "\"9,50\"").replace("100", "\"1,000\""));
    for sheet in sheets {
        let desk = desk_with_grades(CANVAS);
        desk.write("sheet.csv", &*sheet);
        let before = desk.files("grades");
        let errors = desk.run("report grades --sheet sheet.csv --column 71", 2);
        assert!(errors.contains("Points Possible") && desk.files("grades") == before, "{sheet}{errors}");
    }
    let desk = desk_with_grades(MOODLE);
    desk.write("sheet.csv", worksheet(31, "").replace("100", "\"1,000\""));
    assert!(desk.run("report grades --sheet sheet.csv --column Grade", 2).contains("\"1,000\""));
}

#[test]
fn a_maximum_with_three_digits_after_its_separator_is_read_where_that_is_unambiguous() {
    let canvas = |maximum: &str| gradebook("Lab 2 (71)", "").replace("100", &format!("\"{maximum}\""));
    let moodle = |maximum: &str, grade| worksheet(31, grade).replace("100", &format!("\"{maximum}\""));
    for (account, sheet, score) in [
        (CANVAS, canvas("1,000"), "500"),
        (CANVAS, canvas("1,000.00"), "500"),
        (CANVAS, canvas("1.000,00"), "500"),
        (CANVAS, canvas("1 000"), "500"),
        (CANVAS, "Student;ID;Section;A (70);B (71)\nPoints Possible;;;7,5;1.000\nAda;11;A;;\n".to_owned(), "500"),
        (MOODLE, moodle("1,000", "500.00"), "500"),
        (MOODLE, moodle("100,000", ""), "50"),
    ] {
        let (column, file) = if account == CANVAS { ("71", "canvas") } else { ("Grade", "moodle") };
        let desk = desk_with_grades(account);
        desk.write("sheet.csv", &*sheet);
        desk.run(&format!("report grades --sheet sheet.csv --column {column}"), 0);
        let text = desk.read(&format!("grades/{file}.csv"));
        assert!(text.ends_with(&format!(",{score}\r\n")), "{sheet}{text}");
    }
}

#[test]
fn unscaled_scores_never_go_to_an_existing_canvas_assignment() {
    let desk = desk_with_grades(CANVAS);
    desk.write("canvas.zip", zip(&[("ada_11_901_a.zip".into(), zip(&correct()))].into()));
    let before = desk.files("grades");
    for command in ["report grades", "grade canvas.zip --same-seeds --secret tmp"] {
        for column in ["Raft", "Grade"] {
            let errors = desk.run(&format!("{command} --column {column}"), 2);
            assert!(errors.contains("--sheet") && desk.files("grades") == before, "{errors}");
        }
    }
    // Canvas matches a heading to an assignment's title, and "Lab 2A" is a likely title.
    desk.run("report grades", 0);
    assert_eq!(desk.read("grades/canvas.csv"), "Student,ID,Section,Lab 2A (out of 20)\r\nada,11,,10\r\n");
}
