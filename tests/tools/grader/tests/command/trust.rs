//! Tests that only a submission's sources affect its grade, wherever the command is run and whatever its flags name.

use std::os::unix::fs::{PermissionsExt, symlink};

use super::*;

/// Returns a desk on which `class/ada` and `starter` are workspaces.
fn desk_with_workspaces() -> Desk {
    let desk = Desk::new();
    for folder in ["class/ada", "starter"] {
        for name in ["Cargo.toml", "raft/Cargo.toml", "raft/src/lib.rs", "tests/Cargo.toml"] {
            desk.write(&format!("{folder}/{name}"), "");
        }
    }
    desk
}

#[test]
fn the_tests_never_come_from_the_current_folder() {
    let desk = desk_with_workspaces();
    desk.write("class/ada/tests/course.toml", "this is the student's");
    let mut grade = desk.command("grade --kit gradescope --parts 2a --out ../../kit");
    expect(grade.current_dir(desk.path("class/ada")).output().unwrap(), 0);
    let mut kit = zip::ZipArchive::new(fs::File::open(desk.path("kit/autograder.zip")).unwrap()).unwrap();
    let course = std::io::read_to_string(kit.by_name("workspace/tests/course.toml").unwrap()).unwrap();
    assert!(course.contains("safety_cap_percent"), "{course}");
}

#[test]
fn nothing_that_the_grader_trusts_may_be_in_a_submission() {
    let desk = desk_with_workspaces();
    symlink(desk.path("class/ada"), desk.path("into")).unwrap();
    symlink(desk.path("starter"), desk.path("class/ada/chosen")).unwrap();
    desk.write("class/ada/secret", "the student knows this secret");
    // A command that was wrongly accepted fails at this cache, instead of building the tests.
    desk.write("file", "");
    for (words, what) in [
        ("class/ada --workspace class/ada --cache file", "the workspace"),
        ("class --workspace class/ada --cache file", "the workspace"),
        ("class --workspace class/ada --cache file --kit slurm --shards 1", "the workspace"),
        ("class --workspace into --cache file", "the workspace"),
        ("class --workspace class/ada/chosen --cache file", "the workspace"),
        ("class --secret class/ada/secret --cache file", "the secret"),
        ("class --cache class/ada/secret/cache", "the cache"),
    ] {
        let errors = desk.run(&format!("grade {words}"), 2);
        assert!(errors.contains(&format!("{what} is inside the submissions folder")), "{words}: {errors}");
    }
    let mut grade = desk.command("grade class --cache file");
    let errors = expect(grade.env("TMPDIR", desk.path("class/ada")).output().unwrap(), 2);
    assert!(errors.contains("the temporary folder is inside the submissions folder"), "{errors}");
    assert!(!desk.path("grades").exists());
}

#[test]
fn a_workspace_is_not_trusted_with_its_own_sources() {
    let desk = Desk::new();
    let starter = starter::Starter::new(&starter::Sources::read(&root()).unwrap(), &["2a".to_owned()]).unwrap();
    desk.submission("ada", starter.files());
    desk.write("file", "");
    let errors = desk.run("grade class/ada/raft --workspace class/ada --cache file", 2);
    assert!(errors.contains("class/ada/raft is part of the workspace"), "{errors}");
}

#[test]
fn the_environment_does_not_override_the_profiles_of_the_workspace() {
    const OVERRIDES: [&str; 4] =
        ["CARGO_PROFILE_DEV_DEBUG_ASSERTIONS", "RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS", "CARGO_BUILD_RUSTFLAGS"];
    let desk = Desk::new();
    desk.submission("ada", &correct());
    // A shell writes the mock, because another test's child process could inherit this process's handle to it.
    let script = r#"mkdir bin && printf '#!/bin/sh\nenv | grep -E "INCREMENTAL|=false" >&2\nexit 1\n' >bin/cargo"#;
    assert!(Command::new("sh").args(["-c", script]).current_dir(desk.path("")).status().unwrap().success());
    for name in ["", "bin/cargo"] {
        fs::set_permissions(desk.path(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let mut grade = desk.command("grade class --parts 2a --cache cache --allow-missing-guards");
    grade.env("PATH", format!("{}:{}", desk.path("bin").display(), std::env::var("PATH").unwrap()));
    let errors = expect(grade.envs(OVERRIDES.map(|name| (name, "false"))).output().unwrap(), 2);
    assert!(errors.contains("CARGO_INCREMENTAL=0"), "the mock has not run");
    assert_eq!(OVERRIDES.map(|name| errors.contains(&format!("{name}=false"))), [false; 4]);
}
