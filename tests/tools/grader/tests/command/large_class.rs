//! Tests that the cost of a class grows linearly. Each test compares two sizes, so the machine's speed does not matter.

use super::*;

const SMALL: usize = 500;
const GROWTH: usize = 12;

/// Returns the CPU seconds that a command takes, and its standard error.
fn cpu_seconds(desk: &Desk, words: &str) -> (f64, String) {
    let lab = desk.command(words);
    let mut shell = Command::new("bash");
    shell.args(["-c", r#"TIMEFORMAT=%U; time "$@" >/dev/null"#, "bash"]).arg(lab.get_program()).args(lab.get_args());
    let output = shell.current_dir(desk.path("")).env("LC_ALL", "C").output().unwrap();
    let errors = String::from_utf8(output.stderr).unwrap();
    (errors.lines().last().unwrap().parse().unwrap(), errors)
}

/// Fails if a student in a large class costs much more than one in a small class.
#[track_caller]
fn assert_linear(what: &str, seconds_for: impl Fn(usize) -> f64) {
    // The kernel samples CPU time, so a short measurement is inexact.
    let small = seconds_for(SMALL).max(0.05);
    let large = seconds_for(SMALL * GROWTH);
    assert!(large < small * (2 * GROWTH) as f64, "{what}: {small} s, and {large} s for {GROWTH} times the students");
}

/// Writes the journal of a class of `size`. `student` returns the name and the account for a number.
fn graded_class(size: usize, student: impl Fn(usize) -> (String, Value)) -> Desk {
    let desk = Desk::new();
    let students = (1..=size).map(|id| {
        let (name, account) = student(id);
        (json!({ "key": format!("s-{id}"), "name": name, "account": account }), 100)
    });
    desk.write(JOURNAL, class_journal(students));
    desk
}

fn on_canvas(id: usize) -> (String, Value) {
    ("s".to_owned(), json!({ "platform": "canvas", "id": id.to_string() }))
}

#[test]
#[ignore = "checks thousands of submissions"]
fn a_second_grading_takes_linear_time() {
    assert_linear("grade", |size| {
        let desk = graded_class(size, on_canvas);
        let download = (1..=size).map(|id| (format!("s_{id}_{id}_report.pdf").into(), Vec::new()));
        desk.write("canvas.zip", zip(&download.collect()));
        (1..=size / 2).for_each(|id| desk.write(&format!("repairs/s-{id}/raft/src/lib.rs"), ""));
        desk.write("short", "raft");
        let words = "grade canvas.zip repairs --parts 2a --same-seeds --as-given --secret short";
        let (seconds, errors) = cpu_seconds(&desk, words);
        assert!(errors.contains("could be guessed"), "{errors}");
        seconds
    });
}

#[test]
#[ignore = "checks thousands of submissions"]
fn matching_a_sheet_takes_linear_time() {
    for kind in ["student", "group", "address"] {
        assert_linear(kind, |size| {
            let desk = graded_class(size, |id| match kind {
                "address" => (format!("{id}@example.edu"), json!({ "platform": "none" })),
                _ => (format!("{kind} {id}"), json!({ "platform": "moodle", "participant": id.to_string() })),
            });
            let rows = (1..=size)
                .map(|id| format!("Participant {id},student {id},{id}@example.edu,Abgegeben,group {id},,100,-\n"));
            let header = "Identifier,Full name,Email,Status,Group,Grade,Maximum grade,Last modified (grade)\n";
            desk.write("sheet.csv", header.to_owned() + &String::from_iter(rows));
            let (seconds, _) = cpu_seconds(&desk, "report grades --sheet sheet.csv --column Grade");
            assert_eq!(desk.read("grades/moodle.csv").lines().count(), size + 1);
            seconds
        });
    }
}
