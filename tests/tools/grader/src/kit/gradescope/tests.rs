//! Tests the autograder's zip file, `results.json` and schedule. See `.ci/gradescope` for the end-to-end test.

use std::collections::BTreeMap;
use std::io::Read;
use std::time::Duration;

use serde_json::Value;

use super::results_file::{self, Outcome, TEXT_BYTES_MAX};
use super::*;
use crate::grade::{AssignedPart, Assignment, Example, Grade, PartGrade, TestGrade};
use crate::status::Status;
use crate::submission::{Account, Identity};

const SECRET_SEED: u64 = 4_711_000_000_000;

/// Returns the outcome of two parts and an optional part, each of 20 points.
fn outcome(first_seed: u64, tenths: [u64; 3], headline: &str) -> Outcome {
    let names = ["2a", "2b", "1a"];
    let assigned =
        |name: &str| AssignedPart { name: name.into(), title: "title".into(), of: 20, is_in_total: name != "1a" };
    let (tests, toolchain, framework) = Default::default();
    let assignment =
        Assignment { parts: names.map(assigned).into(), first_seed, seed_count: None, tests, toolchain, framework };
    let earned = |(name, tenths): (&str, u64)| {
        let arguments = vec![format!("test_{name}"), "--seed".into(), (first_seed + 3).to_string()];
        let failure = (tenths < 200).then(|| Example { headline: headline.into(), arguments });
        let test = TestGrade { name: format!("test_{name}"), passed: 19, failed: failure.is_some().into(), failure };
        PartGrade {
            name: name.into(),
            tenths,
            has_safety_violation: false,
            is_capped: false,
            runs_without_harm: None,
            is_provisional: false,
            tests: vec![test],
        }
    };
    let grade = Grade {
        submission: Identity::new("key".into(), "name".into(), Account::None),
        status: Status::Graded,
        notes: Vec::new(),
        advice: Vec::new(),
        parts: names.into_iter().zip(tenths).map(earned).collect(),
        findings: Vec::new(),
        has_page: false,
        cpu_ms: 0,
    };
    Outcome { assignment, grade: Some(grade), report: format!("{headline} under {first_seed}") }
}

/// Returns the results that a student sees immediately, and the tests that are shown after grades are published.
fn split(public: &Outcome, secret: &Outcome) -> (Value, Vec<Value>) {
    let mut file: Value = serde_json::from_str(&results_file::text(public, secret)).unwrap();
    let tests = file["tests"].as_array().unwrap().iter().cloned();
    let (later, now): (Vec<_>, Vec<_>) = tests.partition(|test| test["visibility"] == "after_published");
    file["tests"] = now.into();
    (file, later)
}

#[test]
fn nothing_that_is_shown_immediately_depends_on_the_secret_runs() {
    let public = outcome(0, [200, 150, 200], "a public mistake");
    let unfinished = Outcome { grade: None, report: String::new(), ..outcome(SECRET_SEED, [0; 3], "") };
    let secrets =
        [outcome(SECRET_SEED, [200; 3], ""), outcome(SECRET_SEED + 99, [0, 13, 7], "a secret mistake"), unfinished];
    let [(visible, _), others @ ..] = secrets.map(|secret| split(&public, &secret));
    for (other, later) in &others {
        assert_eq!(*other, visible);
        assert!(!later.is_empty(), "only a hidden test hides the total");
    }
    assert!(others[1].1.iter().all(|test| test["output"].as_str().unwrap().starts_with("Autograder fault")));
    assert_eq!((visible.get("score"), &visible["stdout_visibility"]), (None, &"hidden".into()));
    let text = visible.to_string();
    assert!(
        text.contains("cargo lab run test_2b --seed 3") && !text.contains("4711") && !text.contains("To save time")
    );
}

#[test]
fn the_scores_add_up_to_the_grade_and_each_lost_point_has_its_command() {
    let (public, secret) = (outcome(0, [200; 3], ""), outcome(SECRET_SEED, [200, 133, 200], "two leaders"));
    let (visible, later) = split(&public, &secret);
    let all = || visible["tests"].as_array().unwrap().iter().chain(&later);
    let sum = |key: &str| all().map(|test| test[key].as_f64().unwrap()).sum::<f64>();
    assert_eq!(((sum("score") * 10.0).round(), sum("max_score")), (333.0, 40.0));
    assert_eq!(Vec::from_iter(later.iter().map(|test| &test["status"])), ["passed", "failed", "passed", "failed"]);
    let output = later[1]["output"].as_str().unwrap();
    assert!(output.contains("two leaders\n  cargo lab run test_2b --seed 4711000000003\n"), "{output}");
    assert!(output.ends_with("cargo lab run 2b --seeds 4711000000000.."), "{output}");
}

#[test]
fn a_students_text_stays_short_plain_text_and_fewer_seeds_are_named() {
    let mut public = outcome(0, [0; 3], &"<b>\"\0\u{1b}é".repeat(100_000));
    public.assignment.seed_count = Some(4);
    let (visible, _) = split(&public, &outcome(SECRET_SEED, [200; 3], ""));
    assert_eq!([&visible["output_format"], &visible["test_output_format"]], ["text", "text"]);
    for output in visible["tests"].as_array().unwrap().iter().map(|test| test["output"].as_str().unwrap()) {
        assert!(output.len() < TEXT_BYTES_MAX + 100 && output.contains("<b>\"  é") && !output.contains('\0'));
    }
    let output = visible["output"].as_str().unwrap();
    assert!(
        output.contains("only 4 of the public seeds. To run them all: cargo lab run 2a 2b 1a --seeds 0..\n"),
        "{output}"
    );
}

#[test]
fn the_autograder_ends_early_and_a_short_time_out_is_named() {
    let (schedule, seconds) = (Schedule::new(10), Duration::from_secs);
    assert!(schedule.runs + seconds(15) < schedule.report && schedule.end + seconds(2) < seconds(300));
    assert!(schedule.public_share(seconds(40)) <= seconds(60) && Schedule::new(1).end < seconds(30));
    let warning = |minutes, parts: &str, seeds| {
        let course = course_config::Course::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")).unwrap();
        schedule::warning(minutes, &course, &Vec::from_iter(parts.split(',').map(str::to_owned)), Some(seeds))
            .unwrap_or_default()
    };
    assert_eq!([warning(10, "2a,2b,2c,2d", 20), warning(30, "3a,3b", 20)], ["", ""]);
    assert!(warning(10, "2a,2b,2c,2d", 60).contains("--timeout 20") && warning(10, "3a,3b", 20).contains("--timeout"));
    assert!(warning(10, "4a,4b,4c", 20).contains("--timeout 20"));
    assert!(warning(40, "3a,3b", 200).contains("fewer --parts"));
    assert_eq!(release("rustc 1.95.0 (59807616e 2026-04-14)").unwrap(), "1.95.0");
    assert!(release("rustc 1.97.0-nightly (0123abcde 2026-05-01)").is_err());
}

#[test]
fn the_zip_has_what_gradescope_needs_and_no_solution() {
    let clone = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").canonicalize().unwrap();
    let sources = Sources::read(&clone).unwrap();
    let mut workspace = Workspace::read(&clone, &[]).unwrap();
    let parts = vec!["3a".to_owned(), "3b".to_owned()];
    let settings = Settings {
        version: VERSION,
        parts,
        seed_count: None,
        timeout_minutes: 10,
        memory_mib: 448,
        allow_missing_guards: false,
    };
    let bytes = pack(&contents(&settings, "1.90.0", b"hush".into(), &workspace, &sources).unwrap()).unwrap();
    let (mut zip, mut entries) = (zip::ZipArchive::new(Cursor::new(bytes)).unwrap(), BTreeMap::new());
    for position in 0..zip.len() {
        let (mut entry, mut bytes) = (zip.by_index(position).unwrap(), Vec::new());
        entry.read_to_end(&mut bytes).unwrap();
        entries
            .insert(String::from_utf8(entry.name_raw().into()).unwrap(), (entry.unix_mode().unwrap() & 0o777, bytes));
    }
    let text = |name: &str| String::from_utf8_lossy(&entries[name].1);
    for (name, value) in [("setup.sh", "\nrelease=1.90.0\n"), ("run_autograder", "\nseconds=296\n")] {
        assert!(entries[name].0 == 0o755 && text(name).starts_with("#!/") && !text(name).contains('\r'), "{name}");
        assert!(text(name).contains(value), "{name}");
    }
    assert_eq!(entries["secret"], (0o600, b"hush".into()));
    assert_eq!(Settings::parse(&entries["settings.json"].1), Ok(settings));
    assert!(Settings::parse(text("settings.json").replace("\"version\": 1", "\"version\": 2").as_bytes()).is_err());
    for name in [
        "lab/Cargo.lock",
        "lab/tests/tools/grader/src/lib.rs",
        "workspace/.cargo/config.toml",
        "workspace/raft/src/lib.rs",
    ] {
        assert!(entries.contains_key(name), "{name}");
    }

    assert!(Sources::unpack(&entries["lab/course.tar.gz"].1).unwrap().files.is_empty());
    let crates = workspace.student_crates().into_iter().collect();
    let solved = sources.files.iter().filter(|(path, _)| crate::workspace::is_source_of(&crates, path));
    let is_given = |bytes: &Vec<u8>| {
        sources.files.iter().any(|(path, given)| given == bytes && path.iter().any(|piece| piece == "skeleton"))
    };
    let solution = Vec::from_iter(solved.filter(|(_, bytes)| !is_given(bytes)));
    assert!(solution.len() > 10);
    for (path, bytes) in &solution {
        assert!(entries.values().all(|(_, entry)| entry != *bytes), "{}", path.display());
    }
    assert_eq!(changed_skeletons(&workspace, &sources), [""; 0]);
    workspace.files.insert(solution[0].0.clone(), solution[0].1.clone());
    assert_eq!(changed_skeletons(&workspace, &sources).len(), 1);

    #[cfg(target_os = "linux")]
    assert_a_missing_grader_is_a_fault(&text("run_autograder"));
}

#[cfg(target_os = "linux")]
fn assert_a_missing_grader_is_a_fault(script: &str) {
    let root = tempfile::tempdir().unwrap();
    let folders = ["AUTOGRADER", "LAB_PREFIX"].map(|name| (name, root.path()));
    assert!(std::process::Command::new("bash").args(["-c", script]).envs(folders).output().unwrap().status.success());
    let file: Value =
        serde_json::from_slice(&std::fs::read(root.path().join("results/results.json")).unwrap()).unwrap();
    assert!(file["score"] == 0 && file["output"].as_str().unwrap().contains("Ask the instructor"), "{file}");
}

#[test]
fn the_name_of_a_test_says_that_the_sandbox_has_stopped_the_submission() {
    let mut secret = outcome(SECRET_SEED, [0; 3], "a panic");
    secret.grade.as_mut().unwrap().status = Status::Stopped;
    let text = results_file::text(&outcome(0, [0; 3], "a panic"), &secret);
    assert!(
        text.contains("Part 2a, title (graded): stopped by the sandbox") && text.contains("(public seeds)\""),
        "{text}"
    );
}

#[test]
fn provisional_points_are_marked_in_the_name_of_the_test() {
    let mut secret = outcome(SECRET_SEED, [170; 3], "");
    secret.grade.as_mut().unwrap().parts[0].is_provisional = true;
    let (_, later) = split(&outcome(0, [200; 3], ""), &secret);
    assert!(later[0]["name"].as_str().unwrap().ends_with(": provisional"), "{later:?}");
}

#[test]
fn the_default_seeds_of_raft_fit_the_default_timeout() {
    let course = course_config::Course::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..")).unwrap();
    assert_eq!(schedule::warning(10, &course, &["2a", "2b", "2c", "2d"].map(str::to_owned), None), None);
}
