//! Tests support for other operating systems, as far as that is possible on Linux. `.ci/systems` emulates those
//! systems.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use course::cli_testing::Cli;
use course::habits::{load, programs};
use course_config::{COURSE_FILE, Course};
use serde_json::Value;
use starter::{Files, Sources, Starter, collect, write_over};

use super::lab_command::solution;
use super::root;
use super::starter::{Workspace, starter};

/// Returns the repository files that a starter is generated from, plus `.gitattributes`.
fn repository() -> Files {
    let course = Course::read(root()).unwrap_or_else(|error| panic!("{error}"));
    let mut files =
        collect(root(), course.starter.copied.iter().map(String::as_str).chain([".gitattributes", starter::CHANGELOG]))
            .unwrap();
    let untracked = Sources::read(root()).unwrap().untracked.unwrap_or_default();
    files.retain(|path, _| !untracked.contains(path));
    files
}

/// Commits `files`, and returns a clone with the settings of Git for Windows.
fn cloned_on_windows(files: &Files) -> Workspace {
    let (origin, clone) = (Workspace::empty(), Workspace::empty());
    write_over(files, origin.0.path()).unwrap();
    origin.git(&["init", "--quiet"]);
    origin.git(&["add", "--all", "--force"]);
    origin.git(&["commit", "--quiet", "--no-gpg-sign", "--message", "all"]);
    let from = origin.0.path().to_str().unwrap();
    clone.git(&["clone", "--quiet", "-c", "core.symlinks=false", "-c", "core.autocrlf=true", from, "."]);
    clone
}

#[track_caller]
fn assert_makes_the_same_starter(clone: &Workspace) {
    let expected = starter("");
    let names = Vec::from_iter(expected.parts().iter().map(|part| &part.name));
    let made = Starter::new(&Sources::read(clone.0.path()).unwrap(), &names).unwrap();
    let paths = made.files().keys().chain(expected.files().keys());
    let differ = BTreeSet::from_iter(paths.filter(|path| made.files().get(*path) != expected.files().get(*path)));
    assert!(differ.is_empty(), "{differ:?}");
}

/// If a Windows clone has identical bytes, it also builds like the original.
#[test]
#[ignore = "takes several seconds"]
fn a_clone_by_git_for_windows_has_the_same_files_and_makes_the_same_starter() {
    for (files, is_repository) in [(repository(), true), (starter("").files().clone(), false)] {
        let clone = cloned_on_windows(&files);
        for (path, bytes) in &files {
            assert!(fs::read(clone.0.path().join(path)).unwrap() == *bytes, "{} differs", path.display());
        }
        if is_repository {
            assert_makes_the_same_starter(&clone);
        }
    }
}

/// An instructor's clone may predate `.gitattributes`, and may contain symbolic links that Git stored as text files.
#[test]
#[ignore = "takes more than a second"]
fn a_clone_with_crlf_and_without_links_makes_the_same_starter() {
    let mut files = repository();
    files.remove(Path::new(".gitattributes"));
    files.insert("raft/skeleton/src/interface.rs".into(), b"../../src/interface.rs".to_vec());
    let clone = cloned_on_windows(&files);
    assert!(fs::read_to_string(clone.0.path().join("Makefile")).unwrap().contains("\r\n"));
    #[cfg(unix)]
    std::os::unix::fs::symlink("nowhere", clone.0.path().join("raft/src/.#lib.rs")).unwrap();
    assert_makes_the_same_starter(&clone);
}

#[test]
fn every_file_can_exist_on_windows_and_macos() {
    const DEVICES: [&str; 8] = ["con", "prn", "aux", "nul", "com1", "com2", "lpt1", "lpt2"];
    let mut lower_case = BTreeSet::new();
    for path in repository().keys() {
        let name = path.to_str().unwrap().to_lowercase();
        assert!(
            !path.ancestors().any(|above| root().join(above).is_symlink() && above != Path::new("")),
            "{name} is a link"
        );
        let is_device = |word: &str| DEVICES.contains(&word.split('.').next().unwrap_or_default());
        assert!(!name.split('/').any(is_device) && !name.contains(['<', '>', ':', '"', '\\', '|', '?', '*']), "{name}");
        assert!(lower_case.insert(name), "{} differs from another name only in case", path.display());
    }
}

#[test]
fn the_project_and_the_starter_have_the_same_valid_container() {
    let (path, starter) = (".devcontainer/devcontainer.json", starter("2a"));
    let bytes = fs::read(root().join(path)).unwrap();
    assert!(bytes == starter.files()[Path::new(path)], "the copy in tests/starter/templates differs");
    let container: Value = serde_json::from_slice(&bytes).unwrap();
    // These properties are in the reference at containers.dev.
    let known = "name image capAdd hostRequirements onCreateCommand updateContentCommand waitFor customizations";
    assert!(container.as_object().unwrap().keys().all(|key| known.split(' ').any(|own| own == key)), "{container}");
    // The image's default toolchain has a fixed version, which may be too old and which `rustup update` would keep.
    let setup = container["onCreateCommand"].as_str().unwrap_or_default();
    assert!(setup.starts_with("rustup toolchain install stable") && setup.ends_with("&& rustup default stable"));
    // A Codespaces prebuild stops after this command. Without a prebuild, the editor opens before the build has ended.
    assert!(container["updateContentCommand"].as_str().is_some_and(|command| command.starts_with("cargo build")));
    assert_eq!(container["waitFor"], "onCreateCommand");
    // The image must use glibc, because labsim intercepts calls to std only with glibc.
    assert!(container["image"].as_str().unwrap().ends_with("-bookworm"), "{container}");
}

#[cfg(unix)]
#[test]
fn workers_start_through_an_emulator() {
    use std::os::unix::fs::PermissionsExt;

    let lab = solution();
    lab.write("emulator", "#!/bin/sh\necho \"$2\" >started\nexec \"$@\"\n");
    let emulator = lab.folder.join("emulator");
    fs::set_permissions(&emulator, fs::Permissions::from_mode(0o755)).unwrap();
    lab.with("LAB_EMULATOR", emulator).run("run initial_election_2a --seeds 2 --jobs 1").exits(0);
    assert_eq!(lab.read("started").trim(), runner::run::VERB);
}

/// `LAB_STD_USES=1` makes Linux show the warnings about std that other systems show by default.
#[test]
fn uses_of_std_are_reported_and_cost_nothing() {
    let lab = solution();
    let run = |lab: &Cli| lab.run("run initial_election_2a --seeds 1 --json").exits(0);
    // Run `lab` in a copy of its own sources, and later add a crate to the course that misuses std in two ways.
    write_over(&repository(), &lab.folder).unwrap();
    let asked = lab.with("LAB_STD_USES", "1");
    assert!(!run(&asked).stderr.contains("warning"), "the solution has no such use");
    lab.write(COURSE_FILE, lab.read(COURSE_FILE) + "[[part]]\nname = '3b'\ncrate = 'mine'");
    lab.write("mine/src/lib.rs", "use std::thread::sleep as nap;\nmod timer;\nfn f() { nap(D) }");
    lab.write("mine/src/timer.rs", "fn f() {\n    super::nap(D);\n    std::time::Instant::now();\n}");

    let warned = run(&asked).warns(&[
        "warning[std-sleep]",
        "--> mine/src/lib.rs:3:10",
        "fn f() { nap(D) }",
        "also at: mine/src/timer.rs:2:5",
        "help: use labsim::thread::sleep",
        "--> mine/src/timer.rs:3:5",
        "help: use labsim::time::Instant",
    ]);
    let quiet = run(&lab.with("LAB_STD_USES", if cfg!(target_os = "linux") { "" } else { "0" }));
    assert!(!quiet.stderr.contains("warning"), "{quiet}");
    assert!(
        quiet.json()[1]["points"].is_number() && quiet.json()[1]["points"] == warned.json()[1]["points"],
        "{quiet}"
    );

    // A lock from std is reported on every system, even without `LAB_STD_USES`.
    lab.write("mine/src/timer.rs", "struct Votes(std::sync::Mutex<u8>);");
    run(&lab.with("LAB_STD_USES", "")).warns(&[
        "warning[std-lock]",
        "--> mine/src/timer.rs:1:14",
        "use labsim::sync::",
    ]);

    // So are the other uses that no system intercepts.
    lab.write(
        "mine/src/timer.rs",
        "use std::{sync::atomic::AtomicI64, thread};\nstatic ID: AtomicI64 = AtomicI64::new(0);\n\
         fn f() { thread::yield_now(); thread::current(); std::process::id(); }",
    );
    let codes = ["warning[std-static]", "warning[std-yield]", "warning[std-thread-local]", "warning[machine-value]"];
    run(&lab.with("LAB_STD_USES", "")).warns(&codes);
    lab.write("mine/src/timer.rs", "struct Votes(std::sync::Mutex<u8>);");
    run(&lab.with("LAB_STD_USES", "")).warns(&["warning[std-lock]"]);

    // The warning is repeated from the cache, and neither a damaged nor a stale entry hides it.
    let lab = lab.with("LAB_STD_USES", "");
    let entry = "target/lab-cache-1/std-uses-mine";
    let modified = || lab.folder.join(entry).metadata().unwrap().modified().unwrap();
    let scanned_at = modified();
    run(&lab).warns(&["--> mine/src/timer.rs:1:14"]);
    assert_eq!(modified(), scanned_at, "the sources were scanned again");
    lab.write(entry, format!("{}\"result\":[]}}", lab.read(entry).split_once("\"result\"").unwrap().0));
    run(&lab).warns(&["--> mine/src/timer.rs:1:14"]);
    lab.write("mine/src/timer.rs", "struct Vote(std::sync::RwLock<u8>);");
    run(&lab).warns(&["--> mine/src/timer.rs:1:13"]);
}

/// Checks for false positives in the solutions, the habits, the skeletons and the adapter for raft-rs.
#[test]
fn no_correct_program_is_warned_of() {
    let course = Course::read(root()).unwrap();
    let packages = BTreeSet::from_iter(course.parts.iter().map(|part| &part.package));
    let own = packages.iter().flat_map(|package| [format!("{package}/src"), format!("{package}/skeleton/src")]);
    let others = programs().iter().map(|program| program.folder).chain(["tests/tools/audit/raft-rs"]);
    for folder in BTreeSet::from_iter(own.chain(others.map(str::to_owned))) {
        let read = |path: &str| fs::read_to_string(root().join(path)).ok();
        let lib = format!("{folder}/lib.rs");
        assert!(read(&lib).is_some(), "{lib} is missing");
        assert_eq!(std_uses::find(&lib, &read), [], "{folder}");
        // As a control, replace labsim with std. Each solution uses locks, clocks or threads, so it must be flagged.
        let with_std = |path: &str| read(path).map(|text| text.replace("labsim::", "std::"));
        assert!(folder.contains("skeleton") || !std_uses::find(&lib, &with_std).is_empty(), "{folder}");
    }

    let habits = load(root()).unwrap();
    for program in programs() {
        let own = habits.iter().filter(|habit| habit.program == *program);
        let edited = own.flat_map(|habit| &habit.edits).map(|edit| edit.file.as_str());
        let mut files = collect(root(), edited.chain([program.folder])).unwrap();
        program.stand_in(&mut files, &habits).unwrap();
        let read = |path: &str| String::from_utf8(files.get(Path::new(path))?.clone()).ok();
        let lib = format!("{}/lib.rs", program.replaces);
        assert!(read(&lib).is_some(), "{lib} is missing");
        // A habit may use std on purpose only in ways that Linux intercepts.
        assert_eq!(std_uses::find_unintercepted(&lib, &read), [], "{} with its habits", program.name);
    }
}
