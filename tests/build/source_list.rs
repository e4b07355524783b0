// The code of the build script. `main.rs` describes it, and `labsim/build.rs` includes it too.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{DefaultHasher, Hasher};
use std::path::Path;
use std::time::UNIX_EPOCH;

/// Makes this build script depend on an environment variable that identifies the workspace (set in
/// `.cargo/config.toml`). Cargo then reruns the script when another workspace uses the same target folder.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");

fn main() {
    let here = std::env::current_dir().expect("cargo starts this in the package's folder");
    let Some(root) = here.ancestors().find(|folder| folder.join("tests/build/source_list.rs").is_file()) else {
        return println!("cargo::rerun-if-changed=Cargo.toml"); // The crate lies outside of a workspace of the labs.
    };
    let package = here.strip_prefix(root).expect("it is in there").to_string_lossy().replace('\\', "/");
    let mut lists = received_lists();
    let is_listed = |folder: &String| lists.values().any(|list| list.contains(&format!(" {folder}/Cargo.toml")));
    let mut unlisted = Vec::from_iter(dependency_folders(root, &package).into_iter().filter(|folder| !is_listed(folder)));
    // A crate of the framework lists the crates below it that have no list. A student's crate lists only itself, so that an
    // edit reads few files. What is left at the top is listed as it is now, such as a crate with an old manifest.
    if package == "tests" {
        lists.extend(unlisted.drain(..).map(|folder| (folder.clone(), list(root, &folder, &[]))));
    }
    unlisted.retain(|_| package.starts_with("tests/"));
    let own = list(root, &package, &unlisted);
    let all = Vec::from_iter([own].into_iter().chain(lists.into_values()));
    if package == "tests" {
        println!("cargo::rustc-env=LAB_SOURCES={}", all.join("\t"));
    }
    println!("cargo::metadata=SOURCES={}", all.join(SEPARATOR));
}

/// The text between two lists that a build script passes on.
const SEPARATOR: &str = "\t\t";

/// Returns the lists that the build scripts of this package's dependencies have passed on, by the folders of their packages.
fn received_lists() -> BTreeMap<String, String> {
    let variables = std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let mut lists = BTreeMap::new();
    for (_, value) in variables.filter(|(name, _)| name.starts_with("DEP_RAFTLAB_") && name.ends_with("_SOURCES")) {
        for list in value.split(SEPARATOR) {
            // The folder is followed by a space and a time.
            let head = list.split('\t').next().and_then(|head| head.rsplit_once(' '));
            lists.extend(head.map(|(folder, _)| (folder.to_owned(), list.to_owned())));
        }
    }
    lists
}

/// Returns the folders of all crates of the workspace that the library of `package` is built from.
fn dependency_folders(root: &Path, package: &str) -> BTreeSet<String> {
    let table = |folder: &str, heading: &str| {
        let manifest = fs::read_to_string(root.join(folder).join("Cargo.toml")).unwrap_or_default();
        let lines = manifest.lines().map(str::trim).skip_while(|line| *line != heading).skip(1);
        let entry = |line: &str| {
            let name = line.split([' ', '.', '=']).next()?.to_owned();
            let path = line.split_once("path = \"").and_then(|(_, rest)| rest.split('"').next());
            Some((name, path.map(|path| joined(folder, path))))
        };
        BTreeMap::from_iter(lines.take_while(|line| !line.starts_with('[')).filter_map(entry))
    };
    let shared = table("", "[workspace.dependencies]");
    let mut found = BTreeSet::new();
    let mut due = vec![package.to_owned()];
    while let Some(user) = due.pop() {
        let entries = table(&user, "[dependencies]").into_iter();
        let folders = entries.filter_map(|(name, path)| path.or_else(|| shared.get(&name).cloned()?)?);
        due.extend(folders.filter(|folder| found.insert(folder.clone())));
    }
    found
}

/// Joins a folder and a path from its manifest. Returns `None` if that path leaves the workspace.
fn joined(folder: &str, path: &str) -> Option<String> {
    let mut names = Vec::from_iter(folder.split('/').filter(|name| !name.is_empty()));
    for name in path.split('/').filter(|name| !["", "."].contains(name)) {
        match name {
            ".." => _ = names.pop()?,
            _ => names.push(name),
        }
    }
    Path::new(path).is_relative().then(|| names.join("/"))
}

/// Builds the list of a package's source files with which `lab` later detects a stale build. It is one tab-separated
/// string: the package's name and the current time, then each file's hash and path. It also has the files of the
/// crates in the folders `further`.
fn list(root: &Path, package: &str, further: &[String]) -> String {
    let now = UNIX_EPOCH.elapsed().map_or(0, |time| time.as_millis()); // What is saved from now on may be missing.
    let mut files = BTreeMap::new();
    for folder in [package].into_iter().chain(further.iter().map(String::as_str)) {
        read(root, &format!("{folder}/Cargo.toml"), &mut files);
        read_below(root, &format!("{folder}/src"), &mut files);
    }
    if package == "tests" {
        read(root, "Cargo.toml", &mut files);
        read(root, "Cargo.lock", &mut files);
    }
    // A copy of the workspace may have a copy of what was built here.
    let up =
        "../".repeat(std::env::current_dir().map_or(1, |here| here.components().count() - root.components().count()));
    let mut list = format!("{package} {now}");
    for (name, bytes) in &files {
        println!("cargo::rerun-if-changed={up}{name}");
        list += &format!("\t{:016x} {name}", digest(bytes));
    }
    list
}

/// Reads a crate's sources below `folder` into `files`: all `.rs` files, and any other file whose name they mention, as
/// in `include_str!`. Skips hidden files such as those of editors, and `src/bin`, which is not part of the library.
fn read_below(root: &Path, folder: &str, files: &mut BTreeMap<String, Vec<u8>>) {
    let mut folders = vec![folder.to_owned()];
    let mut others = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder)).into_iter().flatten().flatten() {
            let Ok(name) = entry.file_name().into_string() else { continue };
            let path = format!("{folder}/{name}");
            match () {
                () if name.starts_with('.') || path.ends_with("/src/bin") => {}
                () if entry.path().is_dir() => folders.push(path),
                () if name.ends_with(".rs") => read(root, &path, files),
                () => others.push((name, path)),
            }
        }
    }
    others.retain(|(name, _)| files.values().any(|text| String::from_utf8_lossy(text).contains(name)));
    others.iter().for_each(|(_, path)| read(root, path, files));
}

fn read(root: &Path, path: &str, files: &mut BTreeMap<String, Vec<u8>>) {
    if let Ok(bytes) = fs::read(root.join(path)) {
        files.insert(path.to_owned(), bytes);
    }
}

/// Hashes a file's bytes without carriage returns, since line endings make no difference to the compiler.
fn digest(bytes: &[u8]) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(&bytes.iter().copied().filter(|byte| *byte != b'\r').collect::<Vec<_>>());
    hasher.finish()
}
