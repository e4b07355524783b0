//! The build script for the framework's crates.
//!
//! Like `main.rs`, this script lists a crate's source files. It also lists the sources of any workspace dependencies
//! that no other list covers, and forwards the lists that it receives from dependencies. The `tests` crate embeds all
//! of these lists.
//!
//! A manifest can name this file directly, or use `precompiled.rs`. The latter needs a build dependency, and saves
//! time mainly for optimized crates.

include!("source_list.rs");

/// Prints the lists for the package in the current folder, as instructions to cargo.
pub fn main() {
    let Some((root, package)) = locate() else { return };
    let mut lists = received_lists();
    let is_listed = |folder: &String| lists.iter().any(|(_, list)| list.contains(&format!(" {folder}/Cargo.toml")));
    let mut unlisted = dependency_folders(&root, &package);
    unlisted.retain(|folder| !is_listed(folder));
    // What is left at the top, such as a crate with an old manifest, is listed as it is now and under its own name.
    if package == "tests" {
        for folder in unlisted.drain(..) {
            insert(&mut lists, &folder, list(&root, &folder, &[]));
        }
    }
    let mut all = vec![list(&root, &package, &unlisted)];
    all.extend(lists.into_iter().map(|(_, list)| list));
    if package == "tests" {
        println!("cargo::rustc-env=LAB_SOURCES={}", all.join("\t"));
    }
    println!("cargo::metadata=SOURCES={}", all.join(SEPARATOR));
}

/// The text between two lists that a build script passes on.
const SEPARATOR: &str = "\t\t";

/// Returns the lists that the build scripts of this package's dependencies have passed on, by the folders of their packages.
fn received_lists() -> SortedMap<String> {
    let variables =
        std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let mut lists = SortedMap::new();
    for (_, value) in variables.filter(|(name, _)| name.starts_with("DEP_RAFTLAB_") && name.ends_with("_SOURCES")) {
        for list in value.split(SEPARATOR) {
            // The folder is followed by a space and a time.
            let head = list.split('\t').next().and_then(|head| head.rsplit_once(' '));
            if let Some((folder, _)) = head {
                insert(&mut lists, folder, list.to_owned());
            }
        }
    }
    lists
}

/// Returns the folders of all crates of the workspace that the library of `package` is built from.
fn dependency_folders(root: &Path, package: &str) -> Vec<String> {
    let table = |folder: &str, heading: &str| {
        let manifest = fs::read_to_string(root.join(folder).join("Cargo.toml")).unwrap_or_default();
        let lines = manifest.lines().map(str::trim).skip_while(|line| *line != heading).skip(1);
        let entry = |line: &str| {
            let name = line.split([' ', '.', '=']).next()?.to_owned();
            let path = line.split_once("path = \"").and_then(|(_, rest)| rest.split('"').next());
            Some((name, path.map(|path| joined(folder, path))))
        };
        Vec::from_iter(lines.take_while(|line| !line.starts_with('[')).filter_map(entry))
    };
    let shared = table("", "[workspace.dependencies]");
    let shared_path = |name: &str| shared.iter().find(|(known, _)| known == name)?.1.clone();
    let mut found = Vec::new();
    let mut due = vec![package.to_owned()];
    while let Some(user) = due.pop() {
        for (name, path) in table(&user, "[dependencies]") {
            if let Some(Some(folder)) = path.or_else(|| shared_path(&name))
                && !found.contains(&folder)
            {
                found.push(folder.clone());
                due.push(folder);
            }
        }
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
