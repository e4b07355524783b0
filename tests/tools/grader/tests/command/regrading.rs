//! Tests that grading into a used folder stops, before it changes anything, if a new grade might be wrong or unfair.

use sha2::{Digest, Sha256};

use super::*;

fn raft(text: &str) -> Files {
    [("raft/src/lib.rs".into(), text.into())].into()
}

/// Returns the digest that journals of format version 1 store for these sources.
fn digest(files: &Files) -> String {
    let mut hasher = Sha256::new();
    for piece in files.iter().flat_map(|(path, bytes)| [path.to_str().unwrap().as_bytes(), bytes]) {
        hasher.update((piece.len() as u64).to_le_bytes());
        hasher.update(piece);
    }
    String::from_iter(hasher.finalize()[..16].iter().map(|byte| format!("{byte:02x}"))) + "0123abcd"
}

/// Writes a Canvas download in which Ada's upload has the file ID `id`.
fn download(desk: &Desk, id: u32, sources: &Files) {
    desk.write("canvas.zip", zip(&[(format!("ada_11_{id}_a.zip").into(), zip(sources))].into()));
}

/// Returns a desk on which an earlier release has graded the `sources` in place of Ada's upload 901.
fn desk_with_grade(sources: &Files) -> Desk {
    let desk = Desk::new();
    let attachment = r#"{"owner":"11","id":901,"name":"a.zip"}"#;
    desk.write(JOURNAL, stored_journal("ada-11", CANVAS, attachment, &digest(sources)));
    desk.write("short", "raft");
    desk
}

/// Returns the error of `lab grade`. If nothing else stops the command, its short secret does, before any build.
fn error(desk: &Desk, words: &str) -> String {
    desk.run(&format!("grade {words} --parts 2a --secret short"), 2)
}

#[track_caller]
fn assert_stops(desk: &Desk, words: &str, flag: &str) {
    let before = desk.files("grades");
    let errors = error(desk, words);
    assert!(errors.contains("ada-11") && errors.contains(flag), "{errors}");
    assert!(desk.files("grades") == before);
    let errors = error(desk, &format!("{words} {flag}"));
    assert!(errors.contains("could be guessed"), "{errors}");
}

#[test]
fn an_old_repair_does_not_hide_a_newer_upload() {
    let desk = desk_with_grade(&raft("repaired"));
    desk.write("repairs/ada-11/raft/src/lib.rs", "repaired");
    download(&desk, 1001, &raft("correct"));
    assert_stops(&desk, "canvas.zip repairs/ada-11", "--as-given");
}

#[test]
fn a_resubmission_is_not_graded_on_revealed_seeds() {
    let desk = desk_with_grade(&raft("faulty"));
    download(&desk, 1001, &raft("tuned"));
    assert_stops(&desk, "canvas.zip", "--same-seeds");
    assert!(error(&desk, "canvas.zip").contains("--out"));
}

#[test]
fn a_resubmission_is_recognized_in_another_shard() {
    let desk = desk_with_grade(&raft("faulty"));
    fs::rename(desk.path(JOURNAL), desk.path("grades/shard-2-of-2.ndjson")).unwrap();
    download(&desk, 1001, &raft("tuned"));
    assert_stops(&desk, "canvas.zip --shard 1/2", "--same-seeds");
}

#[test]
fn a_slurm_kit_is_not_written_for_a_resubmission() {
    let desk = desk_with_grade(&raft("faulty"));
    download(&desk, 1001, &raft("tuned"));
    assert_stops(&desk, "canvas.zip --kit slurm --shards 1", "--same-seeds");
}

#[test]
fn a_first_submission_is_not_graded_on_the_seeds_that_classmates_have_seen() {
    for flags in ["", " --shard 1/2", " --kit slurm --shards 1"] {
        let desk = Desk::new();
        let account = CANVAS.replace("11", "12");
        let journal = if flags.contains("1/2") { "grades/shard-2-of-2.ndjson" } else { JOURNAL };
        desk.write(journal, stored_journal("bob-12", &account, "null", "d"));
        desk.write("short", "raft");
        download(&desk, 1001, &raft("tuned"));
        assert_stops(&desk, &format!("canvas.zip{flags}"), "--same-seeds");
    }
}

#[test]
fn an_upload_that_replaces_an_empty_one_is_not_graded_on_revealed_seeds() {
    let desk = desk_with_grade(&Files::new());
    let classmate = stored_journal("bob-12", &CANVAS.replace("11", "12"), "null", "d");
    desk.write(JOURNAL, classmate + &desk.read(JOURNAL).replace("\"graded\"", "\"empty\""));
    download(&desk, 1001, &raft("tuned"));
    assert_stops(&desk, "canvas.zip", "--same-seeds");
}

#[test]
fn a_student_whose_turn_has_not_come_or_whose_seeds_are_public_is_graded() {
    let journal = stored_journal("bob-12", &CANVAS.replace("11", "12"), "null", "d");
    let interrupted = journal.replace(r#"["bob-12"]"#, r#"["ada-11","bob-12"]"#).replace("\"finished\"", "");
    for journal in [interrupted, journal.replace("\"first_seed\":7", "\"first_seed\":0")] {
        let desk = desk_with_grade(&Files::new());
        desk.write(JOURNAL, journal);
        download(&desk, 1001, &raft("punctual"));
        assert!(error(&desk, "canvas.zip").contains("could be guessed"));
    }
}

#[test]
#[ignore = "builds the framework"]
fn a_repair_holds_until_the_student_resubmits() {
    const FLAGS: &str = "--parts 2a --seeds 1";
    let desk = Desk::new();
    let grade = |words: &str, code| desk.run(&format!("grade canvas.zip {words}{FLAGS}"), code);
    download(&desk, 901, &raft("fn"));
    grade("", 0);
    desk.write("repairs/ada-11/raft/src/lib.rs", "fn repaired");
    grade("repairs/ada-11 ", 0);
    assert!(!grade("repairs/ada-11 ", 0).contains(" ada-11: "), "nothing is regraded");
    assert!(grade("", 2).contains("was graded from a repair"));

    download(&desk, 1001, &correct());
    assert!(grade("repairs/ada-11 ", 2).contains("--as-given"));
    assert!(grade("", 2).contains("--same-seeds"));
    grade("--same-seeds ", 0);
    grade("", 0);
    assert!(grade("repairs/ada-11 ", 2).contains("--as-given"));
    desk.check("ada-11", "graded", 20.0, &[]);

    grade("--kit slurm --shards 1 --same-seeds --as-given ", 0);
    let script = desk.read("grades/slurm/grade.sbatch");
    assert!(script.contains(" --same-seeds") && script.contains(" --as-given"), "{script}");
}
