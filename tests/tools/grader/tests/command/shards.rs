//! Tests how `lab report` merges saved journals. The journals use format version 1, which every release must be able to
//! read.

use std::fs;

use super::*;

const CLASS: [&str; 5] = ["ada", "bob", "cy", "dee", "eve"];

/// Returns the journal of a finished shard in which every student scored `tenths` tenths of a point.
fn journal(number: usize, count: usize, tenths: u64) -> String {
    let mut text = format!(
        r#"{{"version":1}}
{{"header":{{"assignment":{{"parts":[{{"name":"2a","title":"elections","of":20,"is_in_total":true}}],"first_seed":7,"seed_count":null,"tests":"0.2.0","toolchain":"rustc","framework":"f"}},"shard":"{number}/{count}","class":{CLASS:?}}}}}
"#
    );
    for key in CLASS.iter().skip(number - 1).step_by(count) {
        text += &format!(
            r#"{{"entry":{{"grade":{{"hand_in":{{"key":"{key}","name":"{key}","account":{{"platform":"none"}},"is_late":false}},"status":"graded","notes":[],"parts":[{{"name":"2a","tenths":{tenths},"has_safety_violation":false,"tests":[]}}],"mistakes":[],"has_page":false,"cpu_ms":1}},"digest":"d","limits":{{"time_s":9,"memory_mib":256}}}}}}
"#
        );
    }
    text + "\"finished\"\n"
}

fn store(desk: &Desk, folder: &str, name: &str, text: &str) {
    let mut files = Files::from([(format!("shard-{name}.ndjson").into(), text.into())]);
    files.extend(CLASS.map(|key| (format!("students/{key}/report.txt").into(), folder.into())));
    starter::write_over(&files, &desk.path(folder)).unwrap();
}

#[test]
fn a_missing_a_doubled_and_a_foreign_shard_are_named() {
    let desk = Desk::new();
    store(&desk, "whole", "1-of-1", &journal(1, 1, 123));
    store(&desk, "a", "1-of-3", &journal(1, 3, 123));
    store(&desk, "a", "2-of-3", &journal(2, 3, 123));
    for (folder, text) in [
        ("b", journal(3, 3, 123)),
        ("same", journal(3, 3, 123)),
        ("differs", journal(3, 3, 50)),
        ("killed", journal(3, 3, 50).replace("\"finished\"", "")),
        ("secret", journal(3, 3, 123).replace("\"first_seed\":7", "\"first_seed\":8")),
        ("class", journal(3, 3, 123).replace("\"eve\"", "\"fay\"")),
        ("later", journal(3, 3, 123).replace("\"version\":1", "\"version\":2")),
    ] {
        store(&desk, folder, "3-of-3", &text);
    }
    for (folders, message) in [
        ("a", "shard 3/3 is missing"),
        ("a killed", "shard 3/3 in killed is not finished"),
        ("a b differs", "shard 3/3 has conflicting grades in b and differs"),
        ("a secret", "a different secret"),
        ("a class", "different submissions"),
        ("a whole", "a different number of shards"),
        ("a later", "uses format version 2"),
    ] {
        let errors = desk.run(&format!("report {folders}"), 2);
        assert!(errors.contains(message) && !desk.path("a/grades.csv").exists(), "{folders}: {errors}");
    }
    desk.run("report whole", 0);
    assert!(desk.read("whole/grades.txt").matches("12.3").count() >= CLASS.len());
    for folders in ["a killed b", "a b same"] {
        assert!(desk.run(&format!("report {folders}"), 0).contains("warning: shard 3/3 is duplicated"));
        assert_eq!(desk.read("a/grades.txt"), desk.read("whole/grades.txt"));
        assert_eq!(desk.read("a/students/cy/report.txt"), "b");
    }
}

#[test]
fn a_journal_that_is_cut_off_anywhere_is_never_taken_for_finished() {
    let (desk, whole) = (Desk::new(), journal(1, 1, 200));
    for end in (0..whole.len() - 1).step_by(37) {
        store(&desk, "cut", "1-of-1", &whole[..end]);
        desk.run("report cut", 2);
        // Simulate a resumed grader, which starts a new line before appending to the journal.
        fs::write(desk.path("cut/shard-1-of-1.ndjson"), format!("{}\n{whole}", &whole[..end])).unwrap();
        desk.run("report cut", 0);
    }
}
