//! Tests that a student's `debug_assert!` runs in every build of the tests.
//!
//! The tests give the profiles of a real manifest to a tiny workspace, and read the flags that cargo passes to rustc.

#![cfg(unix)]

use std::fs;

use plumbing::cargo;
use starter::Files;

use super::starter::{Workspace, sources, succeeds};
use super::{project_file, root};

/// Returns those of the `packages` that cargo would compile with debug assertions. Nothing is compiled.
fn with_assertions(manifest: &str, packages: &[String], build: &[&str]) -> Vec<String> {
    let profiles = &manifest[manifest.find("\n[profile.").expect("it has profiles")..];
    let mut files = Files::new();
    files.insert("Cargo.toml".into(), format!("[workspace]\nresolver = '3'\nmembers = {packages:?}{profiles}").into());
    for name in packages {
        files.insert(format!("{name}/Cargo.toml").into(), format!("package.name = '{name}'").into());
        files.insert(format!("{name}/src/lib.rs").into(), Vec::new());
    }
    let folder = tempfile::tempdir().unwrap();
    starter::write_over(&files, folder.path()).unwrap();

    let mut command = cargo::command();
    command.current_dir(folder.path()).args(build).args(["--verbose", "--offline", "--keep-going"]);
    command.env("CARGO_TARGET_DIR", folder.path().join("target"));
    command.env("RUSTC_WRAPPER", root().join("tests/tools/audit/tests/compile-nothing"));
    let log = String::from_utf8(command.output().unwrap().stderr).unwrap();
    let has_assertions = |name: &&String| {
        let flags = log.lines().find(|line| line.contains(&format!("--crate-name {name} ")));
        let flags = flags.unwrap_or_else(|| panic!("{log}"));
        // Cargo passes the flag only where it differs from rustc's default, which depends on the optimization level.
        let is_on_by_default = !flags.contains("-C opt-level=");
        flags.contains("debug-assertions=on") || is_on_by_default && !flags.contains("debug-assertions=off")
    };
    packages.iter().filter(has_assertions).cloned().collect()
}

/// Asserts that students' crates have debug assertions in every profile, and that the simulator does not pay for them.
fn assert_students_have_assertions(manifest: &str) {
    let parts = sources().course().unwrap().parts;
    let of_labs = parts.iter().map(|part| part.package.rsplit('/').next().unwrap());
    // A student's own tests are in the package `tests`.
    let mut students = Vec::from_iter(of_labs.chain(["tests", "a_later_lab"]).map(str::to_owned));
    students.sort();
    students.dedup();
    let all = [students.clone(), ["labsim", "labrpc", "watchers"].map(str::to_owned).into()].concat();
    for profile in ["dev", "test", "release"] {
        assert_eq!(with_assertions(manifest, &all, &["build", "--profile", profile]), students, "{profile}");
    }
}

#[test]
fn the_repository_has_debug_assertions_in_students_crates() {
    assert_students_have_assertions(&project_file("Cargo.toml"));
}

#[test]
#[ignore = "takes more than a second"]
fn an_update_turns_debug_assertions_on() {
    let workspace = Workspace::empty();
    succeeds(&mut workspace.command());
    let path = workspace.0.path().join("Cargo.toml");
    let current = fs::read_to_string(&path).unwrap();
    assert_students_have_assertions(&current);
    fs::write(&path, current.replace("debug-assertions = true", "debug-assertions = false")).unwrap();
    workspace.git(&["commit", "--quiet", "--all", "--message", "an older release"]);

    succeeds(workspace.command().arg("--update"));
    assert_students_have_assertions(&fs::read_to_string(&path).unwrap());
}
