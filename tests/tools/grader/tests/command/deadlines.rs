//! Tests that `--due` never treats a Gradescope submission without a time as punctual.

use super::*;

const DUE: &str = "--due 2026-12-19T23:59Z";

#[test]
fn grading_stops_if_a_submission_has_no_time() {
    const RECORD: &str = "submission_1:\n  :submitters:\n  - :name: ada\n";
    const OTHER: &str = "submission_2:\n  :created_at: 2026-12-19 10:00:00 Z\n";
    for metadata in [
        Some(format!("{RECORD}{OTHER}")),
        Some(format!("{RECORD}  :created_at: 12/20/2026 07:59\n{OTHER}")),
        Some(format!("{RECORD}  :created_at: *9\n{OTHER}")),
        Some(OTHER.to_owned()),
        None,
    ] {
        let desk = Desk::new();
        desk.submission("submission_1", &correct());
        desk.submission("submission_2", &correct());
        metadata.iter().for_each(|text| desk.write("class/submission_metadata.yml", &**text));
        // A command that was wrongly accepted fails at this cache, instead of building the tests.
        desk.write("file", "");
        for flags in ["", " --shard 1/2", " --kit slurm --shards 1"] {
            let errors = desk.run(&format!("grade class --parts 2a --cache file {DUE}{flags}"), 2);
            assert!(errors.contains("--due") && errors.contains(":created_at"), "{metadata:?}: {errors}");
            assert!(!desk.path("grades").exists());
        }
    }
}

#[test]
fn a_report_stops_if_a_submission_has_no_time() {
    let desk = Desk::new();
    desk.write(JOURNAL, stored_journal("ada-11", r#"{"platform":"gradescope","submitters":[]}"#, "null", "d"));
    let before = desk.files("grades");
    let errors = desk.run(&format!("report grades {DUE}"), 2);
    assert!(errors.contains("ada-11") && desk.files("grades") == before, "{errors}");

    // An earlier release has accepted the deadline, so its folder must still open.
    desk.write("grades/result-settings.json", r#"{"version":1,"column":null,"due":1900000000,"sheet":"unused"}"#);
    let text = desk.output("report grades");
    assert!(text.contains("may be late (1): ada-11"), "{text}");
}
