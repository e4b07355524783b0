//! Tests the support for a student's own tests and dependencies. `.ci/own-tests` uses them in a real starter.

use course_config::Course;
use course_config::own_tests::{TestTarget, test_names};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use runner::run::{Job, Mode, Run};
use tempfile::TempDir;
use tests::check::Code;
use tests::harness::Lab;
use tests::suites::{self, LabTest};

use super::starter::{starter, text};

/// Writes a default starter to a temporary folder. Each addition is a file path and the text to append to that file.
fn workspace(additions: &[(&str, &str)]) -> TempDir {
    let mut files = starter("").files().clone();
    for (path, text) in additions {
        files.entry(path.into()).or_default().extend(text.bytes());
    }
    let folder = tempfile::tempdir().unwrap();
    starter::write_over(&files, folder.path()).unwrap();
    folder
}

fn added_targets(additions: &[(&str, &str)]) -> Vec<TestTarget> {
    let folder = workspace(additions);
    let all = TestTarget::all(folder.path(), &Course::read(folder.path()).unwrap());
    all.into_iter().filter(|target| target.has_added_test).collect()
}

#[test]
fn editing_a_file_with_provided_tests_adds_no_test() {
    let edit = "// #[test] fn later() {}\n#[cfg(test)]\nfn helper() {}";
    assert_eq!(added_targets(&[("raft/src/message.rs", edit)]).len(), 0);
}

#[test]
fn an_added_test_is_found_in_every_kind_of_target() {
    let test = "\u{feff}#[test]\r\n#[should_panic]\r\nfn mine() {}";
    let targets = added_targets(&[
        ("kvraft/tests/file.rs", test),
        ("raft/src/message.rs", test),
        ("tests/Cargo.toml", "[[test]]\nname = 'renamed'\npath = 'tests/other.rs'"),
        ("tests/tests/.#hidden.rs", test),
        ("tests/tests/common/mod.rs", "macro_rules! case { ($name:ident) => { #[test] fn $name() {} } }"),
        ("tests/tests/folder/cases.rs", test),
        ("tests/tests/folder/main.rs", "mod cases;"),
        ("tests/tests/generated.rs", "#[macro_use] mod common; case!(mine);"),
        ("tests/tests/included.rs", "include!(\"../mine.rs\");"),
        ("tests/tests/notes.txt", test),
        ("tests/tests/other.rs", test),
    ]);
    let expected = [
        "--package=kvraft --test=file",
        "--package=raft --lib",
        "--package=tests --test=folder",
        "--package=tests --test=generated",
        "--package=tests --test=included",
        "--package=tests --test=renamed",
    ];
    assert_eq!(Vec::from_iter(targets.iter().map(|target| target.selection.join(" "))), expected);
    assert!(targets.iter().all(|target| target.may_match("mine") && !target.may_match("reelection")));
    assert!(targets[2].may_match("cases::mi"));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Default::default() })]

    #[test]
    fn a_test_is_found_after_any_text(before in "(#\\[|test|fn |//|\\PC|\n){0,20}", name in "[a-zé][a-z0-9_]{0,9}") {
        let source = format!("{before}\n#[test]\npub fn {name}() {{}}");
        prop_assert_eq!(test_names(&source).last(), Some(&*name));
    }
}

#[test]
fn an_unmet_expectation_is_reported_at_the_line_of_the_test() {
    let first_line = line!() + 2;
    let bodies: [fn(&Lab); 3] = [
        |lab| lab.with_client(|client| client.expect("k", "never written")),
        |lab| lab.check(false, String::new),
        |lab| lab.expect(false, "Leaders.4", String::new),
    ];
    for (line, body) in (first_line..).zip(bodies) {
        let test = Box::leak(Box::new(LabTest { body, ..*suites::find("basic_3a").unwrap() }));
        let run = Run::once(Job::new(test, 0), Mode::Simulated);
        let finding = run.finding().unwrap();
        assert_eq!(finding.code, Code::ExpectationMissed);
        assert!(finding.place.as_ref().unwrap().contains(&format!("own_tests.rs:{line}:")), "{finding:?}");
    }
}

#[test]
fn a_students_manifests_list_the_allowed_crates_and_inherit_no_lints() {
    let starter = starter("");
    for folder in ["raft", "kvraft", "kvraft/single"] {
        let manifest = text(&starter, &format!("{folder}/Cargo.toml"));
        assert!(manifest.contains(", tracing\n[dependencies]") && !manifest.contains("[lints]"), "{manifest}");
    }
    assert!(!text(&starter, "tests/Cargo.toml").contains("[lints]"));
    // Cargo warns about a package that has no lints at all, and about the dependencies that only later parts need.
    for folder in ["raft", "kvraft", "kvraft/single", "tests"] {
        let manifest = text(&starter, &format!("{folder}/Cargo.toml"));
        assert!(manifest.contains("\n[lints.cargo]\nunused_dependencies = \"allow\""), "{manifest}");
    }
    for lint in ["unused_dependencies", "unused_workspace_dependencies"] {
        assert!(text(&starter, "Cargo.toml").contains(&format!("\n{lint} = \"allow\"")), "{lint}");
    }
}

#[test]
fn tracing_is_accepted_only_with_the_features_of_the_grader() {
    let folder = workspace(&[]);
    let rules = Course::read(folder.path()).unwrap().submission;
    let errors = |entry: &str| {
        std::fs::write(folder.path().join("raft/Cargo.toml"), format!("dependencies.tracing = {entry}")).unwrap();
        rules.unavailable_dependencies(folder.path(), "raft")
    };
    assert_eq!(errors("{ workspace = true }"), []);
    for entry in ["'0.1'", "{ workspace = true, features = ['attributes'] }"] {
        assert!(errors(entry)[0].1.contains("does not support `#[instrument]`"), "{entry}");
    }
    let edited = text(&starter(""), "Cargo.toml").replace(r#"["log", "std"]"#, r#"["attributes", "log", "std"]"#);
    std::fs::write(folder.path().join("Cargo.toml"), edited).unwrap();
    assert!(errors("{ workspace = true }")[0].1.contains(r#"features = ["log", "std"]"#));
}

#[test]
fn a_helper_function_is_not_taken_for_a_lab_test() {
    let source = "fn figure8(lab: &Lab) {}\n#[test] fn mine() { cargo_test_of(&test(\"mine_2c\", figure8)) }";
    let targets = added_targets(&[("tests/tests/mine.rs", source)]);
    assert!(targets[0].may_define_lab_test("mine_2c") && !targets[0].may_define_lab_test("figure8"));
}

#[test]
fn a_lab_test_may_be_named_after_its_function() {
    let source = "fn mine_2c(lab: &Lab) {}\n#[test] fn mine() { cargo_test_of(&lab_test!(PART_2C, mine_2c)) }";
    assert!(added_targets(&[("tests/tests/mine.rs", source)])[0].may_define_lab_test("mine_2c"));
}
