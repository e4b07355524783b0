//! Tests the `clippy.toml` files that are generated from the table of what escapes the simulator.

use std::fs;
use std::path::Path;
use std::process::Command;

use course_config::Course;
use starter::Files;
use std_uses::{CLIPPY_FILE, clippy_configuration};

use super::{project_file, root};

#[test]
fn the_generated_lists_are_up_to_date() {
    let is_fresh = project_file(CLIPPY_FILE) == clippy_configuration();
    assert!(is_fresh, "{CLIPPY_FILE} is out of date; run `cargo lab generate`");
}

/// An instructor's own lab may have other lists, so this test checks only the provided labs.
#[test]
fn the_lists_apply_to_the_crate_of_every_provided_part() {
    let course = Course::read(root()).unwrap();
    for name in ["1a", "2a", "3a", "4a", "mr", "px", "rsm", "tk"] {
        let part = course.lab_of(name).and_then(|lab| lab.part(name)).unwrap();
        let folder = root().join(&part.package);
        let nearest = folder.ancestors().find_map(|folder| fs::read_to_string(folder.join("clippy.toml")).ok());
        assert!(nearest == Some(clippy_configuration()), "{} has other lists, or none", part.package);
    }
}

#[test]
fn a_copy_of_a_copy_is_updated_in_one_pass() {
    let copy = tempfile::tempdir().unwrap();
    let mut files = super::markdown_pages::repository();
    files.insert(CLIPPY_FILE.into(), b"# Changed.".to_vec());
    let manifest = project_file("labs/paxos/lab.toml").replace("from = \"raft\"", "from = \"kvraft\"");
    files.insert("labs/paxos/lab.toml".into(), manifest.into_bytes());
    starter::write_over(&files, copy.path()).unwrap();

    let outdated = starter::outdated_files(copy.path()).unwrap();
    assert_eq!(outdated.get(Path::new("labs/paxos/clippy.toml")), Some(&b"# Changed.".to_vec()));
}

/// Clippy ignores a path whose crate it does not know, so only a warning shows that a path is right.
#[test]
#[ignore = "runs clippy on labsim and its dependencies"]
fn clippy_flags_every_listed_path_and_no_harmless_code() {
    let workspace = project_file("Cargo.toml");
    let is_library = |line: &&str| {
        ["crossbeam-channel", "parking_lot", "rand"].iter().any(|name| line.starts_with(&format!("{name} = \"")))
    };
    let libraries = Vec::from_iter(workspace.lines().filter(is_library)).join("\n");
    let manifest = format!(
        "[workspace]\n[package]\nname = 'samples'\nedition = '2024'\n[dependencies]\nlabsim.path = {:?}\n{libraries}",
        root().join("labsim")
    );
    let files = [
        ("Cargo.toml", manifest),
        ("Cargo.lock", project_file("Cargo.lock")),
        ("clippy.toml", clippy_configuration()),
        ("src/lib.rs", "mod escaping;\nmod harmless;\n".to_owned()),
        ("src/escaping.rs", project_file("tests/tools/std-uses/samples/escaping.rs")),
        ("src/harmless.rs", project_file("tests/tools/std-uses/samples/harmless.rs")),
    ];
    let folder = tempfile::tempdir().unwrap();
    starter::write_over(&Files::from(files.map(|(path, text)| (path.into(), text.into_bytes()))), folder.path())
        .unwrap();

    let mut clippy = Command::new(env!("CARGO"));
    clippy.args(["clippy", "--quiet", "--offline", "--message-format=short"]).current_dir(&folder);
    clippy.env("CARGO_TARGET_DIR", concat!(env!("CARGO_TARGET_TMPDIR"), "/clippy-lists"));
    let output = clippy.env_remove("CARGO_BUILD_WARNINGS").output().unwrap();
    let printed = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{printed}");

    let configuration = clippy_configuration();
    let paths = Vec::from_iter(configuration.lines().filter_map(|line| line.split('"').nth(1)));
    assert!(paths.contains(&"std::thread::sleep"), "{paths:?}");
    for path in paths {
        let is_flagged = |line: &str| line.contains("use of a disallowed") && line.contains(&format!("`{path}`"));
        assert!(printed.lines().any(is_flagged), "clippy does not flag {path}:\n{printed}");
    }
    for line in printed.lines() {
        assert!(!line.contains("clippy.toml") && !(line.contains("harmless") && line.contains("disallowed")), "{line}");
    }
}
