//! Finds a student's own tests without compiling them.
//!
//! They are in `tests/tests`, or in a crate that the student writes. The search reads only text, so it may report a
//! test that is never compiled, and it cannot know the names that a macro generates.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use toml_edit::{Document, Item};

use crate::layout::FILE_LIST;
use crate::{Course, Metadata};

/// The name and the folder of the package that provides the API for writing lab tests.
const TESTS: &str = "tests";
/// The test target through which a student's crate runs the lab tests.
const BRIDGE: &str = "bridge";
/// The flag that selects a crate's unit tests.
const LIBRARY: &str = "--lib";
/// The prefix of a name that is a macro variable, as in `fn $name()`.
const GENERATED: &str = "$";

/// A test program that may contain tests written by the student.
#[derive(Clone, Debug)]
pub struct TestTarget {
    /// The arguments that select the program for `cargo test`, such as `--package=raft` and `--lib`.
    pub selection: [String; 2],
    /// True if the program contains a test that was not handed out.
    pub has_added_test: bool,
    /// The names of the program's tests and modules.
    names: BTreeSet<String>,
    source: String,
}

impl TestTarget {
    /// Returns the test programs of the workspace at `root`. Unreadable or invalid files are left for cargo to report.
    pub fn all(root: &Path, course: &Course) -> Vec<Self> {
        let assigned = Metadata::read(root).unwrap_or_default().parts;
        let parts = assigned.and_then(|names| course.select(&names).ok());
        let parts = parts.unwrap_or_else(|| course.parts.iter().collect());
        let crates = BTreeSet::from_iter(parts.iter().map(|part| (part.package_name(), part.package.as_str())));
        let file_list = fs::read_to_string(root.join(FILE_LIST)).ok();

        let mut targets = Vec::new();
        for (package, folder) in crates.into_iter().chain([(TESTS, TESTS)]) {
            // A clone of the repository has no file list. There, the crates' tests belong to the reference solution.
            let provided = file_list.as_deref().map(|list| fields_below(list, folder));
            let is_added = |name: &str| package == TESTS || provided.as_ref().is_some_and(|all| !all.contains(name));

            let folder = root.join(folder);
            let library = (package != TESTS).then(|| (LIBRARY.to_owned(), read_below(&folder.join("src"))));
            for (flag, source) in library.into_iter().chain(integration_tests(&folder)) {
                let mut names = BTreeSet::from_iter(test_names(&source).map(str::to_owned));
                if names.is_empty() {
                    if flag == LIBRARY {
                        continue;
                    }
                    names.insert(GENERATED.to_owned());
                }
                let has_added_test = names.iter().any(|name| is_added(name));
                names.extend(names_after("mod ", &source).map(str::to_owned));
                targets.push(Self { selection: [format!("--package={package}"), flag], has_added_test, names, source });
            }
        }
        targets
    }

    /// Returns true if a filter of `cargo test` may select one of the program's tests.
    pub fn may_match(&self, filter: &str) -> bool {
        // A test name that is passed to a macro could be any word in the source.
        let has_generated_name = self.names.iter().any(|name| name.starts_with(GENERATED));
        filter.split(':').all(|piece| {
            self.names.iter().any(|name| name.contains(piece)) || has_generated_name && self.source.contains(piece)
        })
    }

    /// Returns true if the program may run a `LabTest` in a `#[should_panic]` test.
    pub fn may_expect_failure(&self) -> bool {
        self.source.contains("cargo_test_of") && self.source.contains("should_panic")
    }

    /// Returns true if the program may run a `LabTest` with this name.
    pub fn may_define_lab_test(&self, name: &str) -> bool {
        let has = |text: &str| self.source.contains(text);
        // A macro may name a lab test after its function.
        let is_generated = (has("lab_test!") || has("stringify!")) && has(&format!("fn {name}("));
        has("cargo_test_of") && (has(&format!("\"{name}\"")) || is_generated)
    }
}

/// Returns the names of the functions in `source` that have an attribute such as `#[test]` or `#[rstest]`.
pub fn test_names(source: &str) -> impl Iterator<Item = &str> {
    source.match_indices("#[").filter_map(|(start, _)| {
        let (before, rest) = source.split_at(start);
        let attribute = rest.split([']', '(', '=']).next()?;
        let is_comment = || before.rsplit('\n').next().is_some_and(|line| line.trim_start().starts_with("//"));
        if attribute.contains("test") && !is_comment() { names_after("fn ", rest).next() } else { None }
    })
}

fn names_after<'a>(keyword: &'a str, source: &'a str) -> impl Iterator<Item = &'a str> {
    let ends_name = |char: char| !char.is_alphanumeric() && !"_$#".contains(char);
    let rests = source.match_indices(keyword).map(|(start, _)| source[start + keyword.len()..].trim_start());
    rests.filter_map(move |rest| rest.split(ends_name).next()).filter(|name| !name.is_empty())
}

/// Returns the fields, such as test names, that the list of handed-out files records for the files in `folder`.
fn fields_below<'a>(file_list: &'a str, folder: &str) -> BTreeSet<&'a str> {
    file_list.lines().filter(|line| line.starts_with(folder)).flat_map(|line| line.split('\t').skip(1)).collect()
}

/// Returns cargo's flag and the source code for each integration test of the package in `folder`.
fn integration_tests(folder: &Path) -> Vec<(String, String)> {
    let mut names = BTreeMap::new();
    for path in entries(&folder.join("tests")) {
        let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        names.insert(if path.is_dir() { path.join("main.rs") } else { path }, name);
    }

    // The manifest may rename these targets, and add others.
    let manifest = fs::read_to_string(folder.join("Cargo.toml")).ok().and_then(|text| Document::parse(text).ok());
    for target in manifest.iter().filter_map(|manifest| manifest.get("test")?.as_array_of_tables()).flatten() {
        if let [Some(name), Some(path)] = ["name", "path"].map(|key| target.get(key).and_then(Item::as_str)) {
            names.insert(folder.join(path), name.to_owned());
        }
    }
    names.retain(|path, name| name != BRIDGE && is_rust(path) && path.is_file());
    names.iter().map(|(path, name)| (format!("--test={name}"), read_with_modules(path))).collect()
}

/// Returns the text of a crate's root file, followed by that of the modules beside it.
fn read_with_modules(file: &Path) -> String {
    let source = read_below(file);
    let names = names_after("mod ", &source).flat_map(|name| [name.to_owned(), format!("{name}.rs")]);
    let modules = String::from_iter(names.map(|name| read_below(&file.with_file_name(name))));
    source + &modules
}

fn read_below(path: &Path) -> String {
    if is_rust(path) {
        return String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned() + "\n";
    }
    entries(path).map(|entry| read_below(&entry)).collect()
}

fn is_rust(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "rs")
}

/// Lists a folder, skipping hidden files as cargo does.
fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> {
    let all = fs::read_dir(folder).into_iter().flatten().flatten();
    all.filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b".")).map(|entry| entry.path())
}
