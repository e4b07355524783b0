// Code shared by the build scripts. See `main.rs` for an overview.

use std::fs;
use std::hash::Hasher;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

/// Makes this build script depend on an environment variable that identifies the workspace (set in
/// `.cargo/config.toml`). Cargo then reruns the script when another workspace uses the same target folder.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");

/// The text between two lists that a build script passes on.
const SEPARATOR: &str = "\t\t";

/// Pairs sorted by their unique keys. A `BTreeMap` would make each crate's build script much slower to compile.
type SortedMap<T> = Vec<(String, T)>;

/// Adds a pair to `map`, or replaces the value of an existing key.
fn insert<T>(map: &mut SortedMap<T>, key: &str, value: T) {
    match map.binary_search_by(|(other, _)| other.as_str().cmp(key)) {
        Ok(position) => map[position].1 = value,
        Err(position) => map.insert(position, (key.to_owned(), value)),
    }
}

/// Returns the root of the workspace and the folder of this package in it. For a crate outside of a workspace of the labs,
/// it returns `None`, and tells cargo that there is nothing to watch.
fn locate() -> Option<(PathBuf, String)> {
    let here = std::env::current_dir().expect("cargo starts this in the package's folder");
    let Some(root) = here.ancestors().find(|folder| folder.join("tests/build/source_list.rs").is_file()) else {
        println!("cargo::rerun-if-changed=Cargo.toml");
        return None;
    };
    let package = here.strip_prefix(root).expect("it is in there").to_string_lossy().replace('\\', "/");
    Some((root.to_owned(), package))
}

/// Builds the list of a package's source files with which `lab` later detects a stale build. It is one tab-separated
/// string: the package's name and the current time, then each file's hash and path. It also has the files of the
/// crates in the folders `further`.
fn list(root: &Path, package: &str, further: &[String]) -> String {
    #[allow(clippy::disallowed_methods, reason = "a build script is never simulated")]
    let now = UNIX_EPOCH.elapsed().map_or(0, |time| time.as_millis()); // What is saved from now on may be missing.
    let mut files = SortedMap::new();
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

/// Adds the entry `$settings` to the `list` of a student's crate. It is a digest of the compiler's inputs that are not the
/// crate's files: those that `settings` describes, and environment variables.
fn with_settings(root: &Path, list: &str, mut settings: String) -> String {
    for (_, source) in sources_in(root, list) {
        settings += &variables_in(&source);
    }
    format!("{list}\t{:016x} $settings", digest(settings.as_bytes()))
}

/// Returns the path and the text of each file in `list`.
fn sources_in<'a>(root: &Path, list: &'a str) -> Vec<(&'a str, String)> {
    let mut sources = Vec::new();
    for (_, file) in list.split('\t').skip(1).filter_map(|entry| entry.split_once(' ')) {
        sources.push((file, fs::read_to_string(root.join(file)).unwrap_or_default()));
    }
    sources
}

/// Describes the variables that `source` reads with `env!` or `option_env!`. Cargo's own variables are left out, because
/// they are paths or come from the manifest.
fn variables_in(source: &str) -> String {
    let mut text = String::new();
    for name in literals_after(source, "env!") {
        if !name.starts_with("CARGO_") && !["CARGO", "OUT_DIR", "RAFTLAB_WORKSPACE"].contains(&name) {
            println!("cargo::rerun-if-env-changed={name}");
            text += &format!(" {name}={:?}", std::env::var_os(name));
        }
    }
    text
}

/// Reads a crate's sources below `folder` into `files`: all `.rs` files, and any other file whose name they mention, as
/// in `include_str!`. Skips hidden files such as those of editors, and `src/bin`, which is not part of the library.
fn read_below(root: &Path, folder: &str, files: &mut SortedMap<Vec<u8>>) {
    let mut folders = vec![folder.to_owned()];
    let mut others = Vec::new();
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(root.join(&folder)).into_iter().flatten().flatten() {
            let Ok(name) = entry.file_name().into_string() else { continue };
            let path = format!("{folder}/{name}");
            match () {
                () if name.starts_with('.') || path.ends_with("/src/bin") => {}
                () if entry.path().is_dir() => folders.push(path),
                () if name.ends_with(".rs") => read_source(root, &path, files),
                () => others.push((name, path)),
            }
        }
    }
    others.retain(|(name, _)| files.iter().any(|(_, text)| String::from_utf8_lossy(text).contains(name)));
    others.iter().for_each(|(_, path)| read(root, path, files));
}

/// Reads a Rust file into `files`, with the files that it names in `#[path]` attributes and `include!` macros.
///
/// Handouts are left out, because only rustdoc reads them. So are the files that the framework names, mostly for its tests.
fn read_source(root: &Path, path: &str, files: &mut SortedMap<Vec<u8>>) {
    let Ok(bytes) = fs::read(root.join(path)) else { return };
    let source = String::from_utf8_lossy(&bytes).into_owned();
    insert(files, path, bytes);
    if path.starts_with("tests/") {
        return;
    }
    for keyword in ["path", "include!", "include_str!", "include_bytes!"] {
        for name in literals_after(&source, keyword) {
            let Some(named) = joined(path, &format!("../{name}")) else { continue };
            if !name.ends_with(".md") && !files.iter().any(|(known, _)| *known == named) {
                read_source(root, &named, files);
            }
        }
    }
}

/// Returns the string literals that directly follow `keyword`, as in `include!("a.rs")` or `path = 'a'`.
fn literals_after<'a>(text: &'a str, keyword: &str) -> Vec<&'a str> {
    let mut literals = Vec::new();
    for rest in text.split(keyword).skip(1) {
        let rest = rest.trim_start_matches(|letter: char| letter.is_whitespace() || "=([{r#".contains(letter));
        let Some(quote) = rest.chars().next().filter(|first| ['"', '\''].contains(first)) else { continue };
        literals.extend(rest.split(quote).nth(1));
    }
    literals
}

/// Joins a folder and a relative path. Returns `None` if that path leaves the workspace.
fn joined(folder: &str, path: &str) -> Option<String> {
    let mut names = Vec::new();
    for name in format!("{folder}/{path}").split('/') {
        match name {
            "" | "." => {}
            ".." => _ = names.pop()?,
            _ => names.push(name.to_owned()),
        }
    }
    Path::new(path).is_relative().then(|| names.join("/"))
}

/// Returns the lists that the build scripts of this package's dependencies have passed on, by the folders of their packages.
fn received_lists() -> SortedMap<String> {
    let mut lists = SortedMap::new();
    for (name, value) in std::env::vars_os() {
        let name = name.to_string_lossy();
        if !name.starts_with("DEP_RAFTLAB_") || !name.ends_with("_SOURCES") {
            continue;
        }
        for list in value.to_string_lossy().split(SEPARATOR) {
            // The folder is followed by a space and a time.
            let head = list.split('\t').next().and_then(|head| head.rsplit_once(' '));
            if let Some((folder, _)) = head {
                insert(&mut lists, folder, list.to_owned());
            }
        }
    }
    lists
}

fn read(root: &Path, path: &str, files: &mut SortedMap<Vec<u8>>) {
    if let Ok(bytes) = fs::read(root.join(path)) {
        insert(files, path, bytes);
    }
}

/// Hashes a file's bytes without carriage returns, since line endings make no difference to the compiler.
fn digest(bytes: &[u8]) -> u64 {
    #[expect(deprecated, reason = "this is std's only hash with a fixed algorithm, and the script has no dependencies")]
    let mut hasher = std::hash::SipHasher::new();
    hasher.write(&bytes.iter().copied().filter(|byte| *byte != b'\r').collect::<Vec<_>>());
    hasher.finish()
}
