//! Tests that every crate enables the same features in its dependencies, so that all crates can share one build.
//!
//! Cargo rebuilds a package and all its dependents for each distinct set of features. If the features differed, running
//! a labsim example after `cargo lab run` would trigger a minute-long rebuild.

use std::collections::BTreeSet;
use std::process::Command;

use runner::run::sources;

use super::crate_graph::PACKAGES;
use super::root;

/// Returns the packages, with their features, that a build of the crates in `selection` and their tests needs.
fn packages(selection: &[&str]) -> BTreeSet<String> {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--offline", "--locked", "--edges", "normal,build,dev", "--prefix", "none"]);
    let told = cargo.args(["--format", "{p} {f}"]).args(selection).current_dir(root()).output().expect("cargo starts");
    assert!(told.status.success(), "{}", String::from_utf8_lossy(&told.stderr));
    let tree = String::from_utf8(told.stdout).expect("cargo prints text");
    tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
#[ignore = "takes several seconds"]
fn every_crate_wants_what_all_of_them_want() {
    let whole = packages(&["--workspace"]);
    // Testing these crates rebuilds a few small packages. That is cheap, because none of our crates depends on those.
    let exempt = ["linear", "history-reader", "course-config", "scenario-file", "plumbing", "std-uses", "starter"];
    let programs = ["course", "cluster", "grader", "submit", "probed"];
    let crates = programs.iter().flat_map(|name| PACKAGES[*name].linked_members()).chain(programs);
    let crates = crates.filter(|name| !PACKAGES[*name].dependencies.is_empty());
    let is_checked = |name: &&str| !exempt.contains(name) && !PACKAGES[*name].folder().starts_with("labs");
    for name in BTreeSet::from_iter(crates.filter(is_checked)) {
        let own = packages(&["--package", name]);
        assert!(own.len() > 10, "{name}: {own:?}");
        // The features of `labs-bridge` differ on purpose: they identify the packages under test. Only tests link it.
        let is_shared = |package: &&String| !package.starts_with("labs-bridge ");
        let others: Vec<_> = own.difference(&whole).filter(is_shared).collect();
        assert!(others.is_empty(), "`cargo test -p {name}` builds these again: {others:?}; see tests/tools/features");
    }
}

/// The lists of source files that the build script compiled into this test binary match the files in the workspace.
/// `lab` uses these lists to detect a stale build.
#[test]
fn a_program_knows_its_own_sources() {
    let packages = sources::listed_packages();
    let names: Vec<_> = packages.iter().map(|(name, _)| *name).collect();
    for lab in &grading::suites::course().labs {
        let checks = format!("{}/checks", lab.folder);
        let crates = lab.parts.iter().map(|part| part.package.as_str()).chain([checks.as_str()]);
        crates.for_each(|folder| assert!(names.contains(&folder), "{folder} is not among {names:?}"));
    }
    for folder in
        ["labsim", "tests/framework/testbed", "tests/framework/watchers", "tests/tools/story", "kvraft/replica"]
    {
        assert!(sources::is_listed(&format!("{folder}/src/lib.rs")), "{folder} is in no list");
    }
    let count: usize = packages.iter().map(|(_, files)| files).sum();
    assert!(packages.iter().all(|(_, files)| *files > 1) && count > 200, "{packages:?}");
    // Tolerate some differences, because files may be edited while this test runs.
    let differ = sources::difference().map_or(0, |difference| difference.count());
    assert!(differ < count / 2, "{differ} of {count} files differ");
}

/// If a crate sets `test = false` to avoid a second optimized build, another package must build its unit tests.
#[test]
fn every_unit_test_is_built_somewhere() {
    let mut elsewhere = BTreeSet::new();
    for folder in ["tests/tools/audit/unit-tests", "labsim/tests", "labrpc/tests"].map(|folder| root().join(folder)) {
        let manifest = std::fs::read_to_string(folder.join("Cargo.toml")).unwrap();
        let paths = manifest.split('"').filter(|path| path.ends_with("/src/lib.rs"));
        elsewhere.extend(paths.map(|path| folder.join(path).canonicalize().unwrap()));
    }
    let files = starter::collect(root(), ["kvraft", "labrpc", "labs", "labsim", "raft", "tests"]).unwrap();
    let has = |bytes: &[u8], text: &str| String::from_utf8_lossy(bytes).contains(text);
    let mut moved = BTreeSet::new();
    for (path, _) in
        files.iter().filter(|(path, bytes)| path.ends_with("Cargo.toml") && has(bytes, "[lib]\ntest = false"))
    {
        let sources = path.with_file_name("src");
        if files.iter().any(|(path, bytes)| path.starts_with(&sources) && has(bytes, "#[test]\n")) {
            moved.insert(root().join(sources).join("lib.rs").canonicalize().unwrap());
        }
    }
    assert_eq!(moved, elsewhere);
}
