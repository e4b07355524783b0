//! Tests that the folders of earlier releases open with the same grades.
//!
//! `stored-class/lab2` is the output of `lab grade --sheet gradebook.csv` from a release that stored neither the sheet
//! nor the origins of its grades, without the students' reports. Never regenerate it.

use super::*;

const RESULTS: [&str; 3] = ["grades.json", "grades.csv", "canvas.csv"];

fn desk_with_stored_class() -> Desk {
    let desk = Desk::new();
    let files = starter::collect(&root().join("tests/tools/grader/tests/command/stored-class"), [""]).unwrap();
    starter::write_over(&files, &desk.path("")).unwrap();
    desk
}

fn results(desk: &Desk) -> [String; 3] {
    RESULTS.map(|name| desk.read(&format!("lab2/{name}")).replace("\r\n", "\n"))
}

#[test]
fn a_stored_class_gives_the_same_results() {
    let desk = desk_with_stored_class();
    let before = results(&desk);
    // The instructor has imported the scores, and exported the gradebook again.
    desk.write("gradebook.csv", desk.read("gradebook.csv").replace("11,A,", "11,A,50"));
    desk.run("report lab2 --sheet gradebook.csv", 0);
    assert!(desk.path("lab2/class.html").exists());
    assert_eq!(results(&desk), before);
}

#[test]
fn a_stored_import_file_is_left_alone_without_its_sheet() {
    let desk = desk_with_stored_class();
    let before = desk.read("lab2/canvas.csv");
    for _ in 0..2 {
        let text = desk.output("report lab2");
        assert!(text.contains("canvas.csv was not updated and is out of date") && text.contains("--sheet"), "{text}");
        assert_eq!(desk.read("lab2/canvas.csv"), before);
        assert!(desk.read("lab2/grades.csv").contains("lovelaceada,11,,20.0,20.0,20,graded"));
    }
}

#[test]
fn a_stored_import_file_without_a_sheet_is_updated_only_if_its_column_is_our_own() {
    for (account, file, heading, is_updated) in [
        (CANVAS, "grades/canvas.csv", "Student,ID,Section,Lab 2A\r\n", true),
        (CANVAS, "grades/canvas.csv", "Student,ID,Section,Raft\r\n", false),
        (MOODLE, "grades/moodle.csv", "Identifier,Full name,Last modified (grade),Grade\r\n", false),
    ] {
        let desk = Desk::new();
        desk.write(JOURNAL, stored_journal("ada-11", account, "null", "d"));
        desk.write("grades/grades.json", r#"{ "format": "raftlab-grades" }"#);
        desk.write(file, heading);
        let output = desk.output("report grades");
        let text = desk.read(file);
        assert!(text.starts_with(heading) && text.ends_with(",10\r\n") == is_updated, "{text}");
        assert!(is_updated || output.contains("--sheet") && output.contains("do not upload it"), "{output}");
    }
}

#[test]
fn settings_of_format_version_1_are_read() {
    const SETTINGS: &str = r#"{"version":1,"column":null,"due":null,"sheet":{"stored":{
        "platform":"canvas","headings":["Student","ID","Section"],"column":"Lab 2 (71)","maximum":5.0,"students":[
        {"id":"11","name":"Ada","aliases":[],"groups":[],"status":"","grade":"","cells":["Ada","11","A"]}]}}}"#;
    let desk = desk_with_stored_class();
    desk.write("lab2/result-settings.json", SETTINGS);
    desk.run("report lab2", 0);
    assert_eq!(desk.read("lab2/canvas.csv"), "Student,ID,Section,Lab 2 (71)\r\nAda,11,A,5\r\n");
    for (text, message) in [(r#"{"version":3}"#, "uses format version 3"), (&SETTINGS[..50], "is corrupt")] {
        desk.write("lab2/result-settings.json", text);
        assert!(desk.run("report lab2", 2).contains(message), "{text}");
    }
}

#[test]
fn a_stored_sheet_with_grades_or_without_a_maximum_keeps_its_import_file() {
    const SETTINGS: &str = r#"{"version":1,"column":"71","due":null,"sheet":{"stored":{
        "platform":"canvas","headings":["Student","ID","Section"],"column":"Lab 2 (71)","maximum":50.0,"students":[
        {"id":"11","name":"Ada","aliases":[],"groups":[],"status":"","grade":"35","cells":["Ada","11","A"]}]}}}"#;
    const IMPORT: &str = "Student,ID,Section,Lab 2 (71)\r\nAda,11,A,50\r\n";
    for (maximum, is_outdated) in [("50.0", false), ("null", true)] {
        let desk = desk_with_stored_class();
        desk.write("lab2/result-settings.json", SETTINGS.replace("50.0", maximum));
        desk.write("lab2/canvas.csv", IMPORT);
        for _ in 0..2 {
            let text = desk.output("report lab2");
            assert_eq!(text.contains("canvas.csv was not updated"), is_outdated, "{text}");
            assert_eq!(desk.read("lab2/canvas.csv"), IMPORT);
        }
    }
}
