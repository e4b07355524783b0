//! Tests the grade table, the machine-readable result files and the HTML class page.

use std::path::Path;
use std::thread;

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;

fn class() -> Vec<Grade> {
    let mut ada = grade("Ada Lovelace", Account::None, [192, 300, 100]);
    ada.submission.is_late = Some(true);
    ada.has_page = true;
    ada.findings = vec![finding("heartbeat-late", Class::Failure, Some("Leaders.1"))];
    vec![
        ada,
        not_run("Bob", Account::None, Status::DoesNotCompile, "raft/src/lib.rs:3: expected `;`"),
        Grade { status: Status::MachineFault, ..grade("Zoe\u{308}", Account::None, [200, 0, 0]) },
        grade("山田太郎", Account::None, [200, 300, 0]),
    ]
}

#[test]
fn the_table_lines_up_and_names_neither_its_folder_nor_a_time() {
    let written = write(&class());
    let table = "\
hand-in      name          2a/20  2b/30  2e/10  total/50  status
adalovelace  Ada Lovelace   19.2   30.0   10.0      49.2  graded, late
bob          Bob             0.0    0.0    0.0       0.0  does not compile: raft/src/lib.rs:3: expected `;`
zoe          Zoe\u{308}               -      -      -         -  machine fault
山田太郎     山田太郎       20.0   30.0    0.0      50.0  graded

4 submissions: 2 graded, 1 machine fault, 1 does not compile.
Part 2e is optional and does not count toward the total.
";
    assert_eq!(written.file("grades.txt"), table);
    let files = "grades.json, grades.txt, grades.csv, junit.xml, class.html";
    let reports = "Each student's report is in the `students` subfolder.";
    assert_eq!(
        written.output,
        format!("{table}\nWritten to {}: {files}\n{reports}\n", written.folder.path().display())
    );

    let slower = write(&Vec::from_iter(class().into_iter().map(|grade| Grade { cpu_ms: 99_000, ..grade })));
    for name in ["grades.txt", "grades.csv", "junit.xml", "class.html"] {
        assert_eq!(written.file(name), slower.file(name), "{name}");
    }
}

#[test]
fn a_students_text_cannot_control_the_terminal_or_flood_it() {
    let long = grade_with_text(&"a\u{301}\u{301}".repeat(10_000));
    let table = write(&[grade_with_text(HOSTILE), long]).file("grades.txt");
    assert!(!table.contains(['\u{1b}', '\u{9b}', '\u{202e}', '\0', '\r']), "{table:?}");
    assert_eq!(table.lines().count(), 6, "{table}");
    assert!(table.len() < 4000, "{} bytes", table.len());
}

#[test]
fn the_spreadsheet_has_a_row_for_each_student_and_no_formula() {
    let team = gradescope(&[("Ann", Some("007"), Some("ann@example.edu")), ("Ben, Jr.", None, None)]);
    let mut grades = vec![grade("Team", team, [200, 15, 0]), not_run("Zoe", canvas("9"), Status::MachineFault, "-x")];
    grades.extend(["=1+1", "+a", "-b", "@c", "\t=d", "\r=e", "f;=g"].map(|name| grade(name, moodle("5"), [0; 3])));
    let lines = write(&grades).lines("grades.csv");
    let expected = [
        "\u{feff}hand-in,name,id,email,2a,2b,2e,total,of,status,late,notes,submitted",
        "team,Ann,007,ann@example.edu,20.0,1.5,0.0,21.5,50,graded,,,",
        "team,\"Ben, Jr.\",,,20.0,1.5,0.0,21.5,50,graded,,,",
        "zoe,Zoe,9,,,,,,50,machine fault,,'-x,",
    ];
    assert_eq!(lines[..4], expected);
    let names = Vec::from_iter(lines[4..].iter().map(|line| line.split(',').nth(1).unwrap()));
    assert_eq!(names, ["'=1+1", "'+a", "'-b", "'@c", "' =d", "' =e", "f;'=g"]);
}

#[test]
fn a_submission_from_gradescope_is_late_by_the_deadline_and_unmarked_without_it() {
    let due = crate::timestamp::parse("2026-12-19 23:59 -08:00");
    let grades = [0, 1].map(|delay| {
        let mut grade = grade(&format!("s{delay}"), gradescope(&[]), [0; 3]);
        grade.submission.submitted_at = due.map(|due| due + delay);
        grade
    });
    let written = write(&grades);
    written.says("Use --due");
    assert!(written.lines("grades.csv")[2].ends_with("graded,,,2026-12-20T08:00:00Z"));
    ResultOptions { due, ..ResultOptions::default() }.write(written.folder.path(), &assignment(), &grades).unwrap();
    let lines = written.lines("grades.csv");
    assert!(lines[1].contains("graded,no,") && lines[2].contains("graded,yes,"), "{lines:?}");
}

#[test]
fn json_has_decimal_points_and_exact_seeds_and_the_manual_has_its_keys() {
    let mut grades = class();
    grades[1].submission.account = gradescope(&[("Bob", Some("7"), None)]);
    grades[2].submission.account = canvas("12");
    let file: Value = serde_json::from_str(&write(&grades).file("grades.json")).unwrap();
    assert_eq!(file["version"], 1);
    assert_eq!(file["assignment"]["first_seed"], "1152921504606846977");
    let points = Vec::from_iter(file["grades"].as_array().unwrap().iter().map(|grade| grade["points"].clone()));
    assert_eq!(points, [json!(49.2), json!(0.0), Value::Null, json!(50.0)]);
    assert_eq!(file["grades"][1]["status"], "does_not_compile");
    assert_eq!(file["grades"][2]["account"], json!({ "platform": "canvas", "id": "12" }));
    let part = &file["grades"][0]["parts"][0];
    assert_eq!(part["points"], 19.2);
    assert_eq!(part["tests"][0]["failure"]["command"], "cargo lab run basic_2a --seed 1152921504606846979");

    let manual =
        fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/grading-results.md")).unwrap();
    let mut values = vec![&file];
    while let Some(value) = values.pop() {
        values.extend(value.as_array().into_iter().flatten());
        for (key, value) in value.as_object().into_iter().flatten() {
            assert!(manual.contains(&format!("`{key}`")), "the manual lacks the key {key}");
            values.push(value);
        }
    }
}

#[test]
fn junit_has_a_suite_for_each_submission_and_an_error_for_one_that_did_not_run() {
    let text = write(&class()).file("junit.xml");
    let document = roxmltree::Document::parse(&text).unwrap();
    let suites = Vec::from_iter(document.descendants().filter(|node| node.tag_name().name().starts_with("testsuite")));
    let counts = suites.iter().map(|suite| {
        [("tests", "testcase"), ("failures", "failure"), ("errors", "error")].map(|(attribute, tag)| {
            let count = suite.descendants().filter(|node| node.has_tag_name(tag)).count();
            assert_eq!(suite.attribute(attribute), Some(&*count.to_string()), "{attribute}");
            count
        })
    });
    assert_eq!(Vec::from_iter(counts), [[14, 4, 2], [3, 1, 0], [4, 0, 1], [4, 2, 1], [3, 1, 0]]);
    let error = suites[2].descendants().find(|node| node.has_tag_name("error")).unwrap();
    assert_eq!(error.attribute("message"), Some("raft/src/lib.rs:3: expected `;`"));
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(64) })]

    #[test]
    fn junit_and_json_are_valid_for_any_text(characters in prop::collection::vec(any::<char>(), 0..40)) {
        let text = String::from_iter(characters) + HOSTILE;
        let written = write(&[grade_with_text(&text)]);
        let xml = written.file("junit.xml");
        let document = roxmltree::Document::parse(&xml).unwrap();
        prop_assert!(!document.descendants().any(|node| node.has_tag_name("script")));
        let file: Value = serde_json::from_str(&written.file("grades.json")).unwrap();
        prop_assert_eq!(&file["grades"][0]["name"], &json!(text));
    }
}

#[test]
fn shards_that_write_concurrently_leave_only_whole_files() {
    let (folder, expected) = (tempfile::tempdir().unwrap(), write(&class()).file("class.html"));
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                for _ in 0..50 {
                    ResultOptions::default().write(folder.path(), &assignment(), &class()).unwrap();
                    assert!(fs::read_to_string(folder.path().join("class.html")).unwrap() == expected);
                }
            });
        }
    });
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 6);

    // A reader that opened the file before it was replaced still sees the complete old contents.
    let reader = fs::File::open(folder.path().join("class.html")).unwrap();
    ResultOptions::default().write(folder.path(), &assignment(), &[]).unwrap();
    assert!(std::io::read_to_string(reader).unwrap() == expected);
}

#[test]
fn an_instructors_file_is_never_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let own = folder.path().join("grades.csv");
    fs::write(&own, "mine").unwrap();
    let error = ResultOptions::default().write(folder.path(), &assignment(), &class()).unwrap_err();
    assert!(error.contains("grades.csv was not created by the grader"), "{error}");
    assert_eq!(fs::read_to_string(own).unwrap(), "mine");

    let earlier = write(&[grade("Ada", canvas("1"), [0; 3])]);
    let (out, sheet) = (earlier.folder.path(), "Student,ID,Section,Lab (4)\nPoints Possible,,,50\nAda,1,A,\n");
    fs::write(out.join("canvas.csv"), sheet).unwrap();
    let options =
        ResultOptions { sheet: Some(out.join("./canvas.csv")), column: Some("4".into()), ..ResultOptions::default() };
    assert!(options.write(out, &assignment(), &class()).unwrap_err().contains("is the --sheet input file"));
    assert_eq!(earlier.file("canvas.csv"), sheet);

    let output = ResultOptions::default().write(out, &assignment(), &class()).unwrap();
    assert!(output.contains("canvas.csv was not updated"), "{output}");
}

/// `.ci/browser` opens these pages, and compares them with the `grades.json` beside them.
#[test]
fn pages_of_classes_are_written_for_the_browser() {
    let student = |number: u64| {
        let name = format!("{} {number}", ["Ada Lovelace", "José Núñez", "山田太郎", "ليلى حسن"][number as usize % 4]);
        let tenths = [200, 300, 100].map(|full| full - full * (number * full % 17).saturating_sub(6).pow(2) / 101);
        let mut grade = Grade { has_page: tenths[0] < 200, ..grade(&name, Account::None, tenths) };
        for step in (2..14).filter(|step| number.is_multiple_of(*step)) {
            let class = [Class::Safety, Class::Failure, Class::Warning][step as usize % 3];
            grade.findings.push(finding(&format!("heartbeat-late-{step}"), class, (step < 6).then_some("Leaders.1")));
        }
        match number % 61 {
            7 => not_run(&name, Account::None, Status::DoesNotCompile, "raft/src/lib.rs:3: expected `;`"),
            8 if number < 200 => not_run(&name, Account::None, Status::Empty, "The hand-in has no `raft/src`."),
            9 if number < 200 => {
                Grade { status: Status::MachineFault, notes: vec!["The disk is full.".into()], ..grade }
            }
            _ => grade,
        }
    };
    let small = [class(), vec![grade_with_text(HOSTILE), grade(&"W".repeat(90), Account::None, [0; 3])]].concat();
    let public = Assignment { first_seed: 0, ..assignment() };
    let classes = [
        ("small", assignment(), small),
        ("large", public, (0..1000).map(student).collect()),
        ("empty", assignment(), vec![]),
    ];
    for (name, assignment, grades) in classes {
        let out = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../target/class-pages").join(name);
        ResultOptions::default().write(&out, &assignment, &grades).unwrap();
        let page = fs::read_to_string(out.join("class.html")).unwrap();
        assert!(!page.contains("<script"), "{name}");
        assert_eq!(page.contains("contains the secret seeds"), name != "large", "{name}");
    }
}
