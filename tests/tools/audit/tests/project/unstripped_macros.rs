//! Tests that no build strips a procedural macro, because macOS 27 cannot load some stripped ones.
//!
//! Each test gives the profiles of a real manifest to a tiny workspace, and reads the flags that cargo passes to rustc.

#![cfg(unix)]

use std::fs;
use std::path::Path;

use plumbing::cargo;
use starter::Package;

use super::starter::{Workspace, sources, starter, succeeds, text};
use super::{project_file, root};

/// Returns cargo's command for a macro that is outside the workspace, as `serde_derive` is. Nothing is compiled.
fn command_for_macro(manifest: &str, build: &[&str]) -> String {
    let profiles = &manifest[manifest.find("\n[profile.").expect("it has profiles")..];
    let package = |name: &str| format!("[package]\nname = '{name}'\nversion = '0.1.0'\nedition = '2024'\n");
    let files = [
        ("user/Cargo.toml", package("user") + "[workspace]\n[dependencies]\nderive.path = '../derive'\n" + profiles),
        ("user/src/main.rs", "fn main() {}".to_owned()),
        ("derive/Cargo.toml", package("derive") + "[workspace]\n[lib]\nproc-macro = true\n"),
        ("derive/src/lib.rs", String::new()),
    ];
    let folder = tempfile::tempdir().unwrap();
    starter::write_over(&files.map(|(path, text)| (path.into(), text.into_bytes())).into(), folder.path()).unwrap();

    let mut command = cargo::command();
    command.current_dir(folder.path().join("user")).args(build).args(["--verbose", "--offline"]);
    command.env("CARGO_TARGET_DIR", folder.path().join("target")).env("CARGO_INSTALL_ROOT", folder.path());
    command.env("RUSTC_WRAPPER", root().join("tests/tools/audit/tests/compile-nothing"));
    let log = String::from_utf8(command.output().unwrap().stderr).unwrap();
    log.lines().find(|line| line.contains("--crate-name derive ")).unwrap_or_else(|| panic!("{log}")).to_owned()
}

fn assert_is_not_stripped(manifest: &str, build: &[&str]) {
    let command = command_for_macro(manifest, build);
    assert!(!command.contains("-C strip="), "{command}");
}

#[test]
fn the_repository_and_a_new_starter_strip_no_macro() {
    for manifest in [project_file("Cargo.toml"), text(&starter(""), "Cargo.toml")] {
        assert_is_not_stripped(&manifest, &["build"]);
        assert_is_not_stripped(&manifest, &["build", "--release"]);
    }
}

#[test]
fn an_update_stops_a_starter_from_stripping_macros() {
    let workspace = Workspace::empty();
    succeeds(&mut workspace.command());
    let path = workspace.0.path().join("Cargo.toml");
    let older = fs::read_to_string(&path).unwrap().replace(", strip = false", "").replace("strip = false\n", "");
    assert!(command_for_macro(&older, &["build"]).contains("-C strip="));
    fs::write(&path, older).unwrap();
    workspace.git(&["commit", "--quiet", "--all", "--message", "an older release"]);

    succeeds(workspace.command().arg("--update"));
    let updated = fs::read_to_string(&path).unwrap();
    assert_is_not_stripped(&updated, &["build"]);
    assert_is_not_stripped(&updated, &["build", "--release"]);
}

#[test]
fn cargo_install_strips_no_macro() {
    let package = Package::for_course(&sources(), &["2a"]).unwrap();
    let packaged = String::from_utf8_lossy(&package.files()[Path::new("Cargo.toml")]).into_owned();
    for manifest in [project_file("tests/starter/Cargo.toml"), packaged] {
        assert_is_not_stripped(&manifest, &["install", "--path", "."]);
    }
}
