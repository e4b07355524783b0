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
            insert(&mut lists, &folder, with_settings(&root, &list(&root, &folder, &[]), String::new()));
        }
    }
    let mut all = vec![list(&root, &package, &unlisted)];
    all.extend(lists.into_iter().map(|(_, list)| list));
    if package == "tests" {
        println!("cargo::rustc-env=LAB_SOURCES={}", all.join("\t"));
    }
    println!("cargo::metadata=SOURCES={}", all.join(SEPARATOR));
}

/// Returns the folders of all crates of the workspace that the library of `package` is built from.
fn dependency_folders(root: &Path, package: &str) -> Vec<String> {
    let shared = dependencies(root, "");
    let mut found = Vec::new();
    let mut due = vec![package.to_owned()];
    while let Some(user) = due.pop() {
        for (name, folder) in dependencies(root, &user) {
            let inherited = || shared.iter().filter(|(known, _)| *known == name).find_map(|(_, folder)| folder.clone());
            if let Some(folder) = folder.or_else(inherited)
                && !found.contains(&folder)
            {
                found.push(folder.clone());
                due.push(folder);
            }
        }
    }
    found
}

/// Returns a pair for each line about a dependency in the manifest in `folder`: the name of the dependency, and its folder
/// if the line has a path. Dependencies of tests and of build scripts are left out.
fn dependencies(root: &Path, folder: &str) -> Vec<(String, Option<String>)> {
    let manifest = fs::read_to_string(root.join(folder).join("Cargo.toml")).unwrap_or_default();
    let mut found = Vec::new();
    let mut table = "";
    for line in manifest.lines().map(str::trim).filter(|line| !line.starts_with('#')) {
        if let Some(heading) = line.strip_prefix('[') {
            table = heading.split(']').next().unwrap_or_default();
            continue;
        }
        // A dependency has the same dotted key, whether it has a line or a table.
        let key = format!("{table}.{line}");
        let Some((scope, entry)) = key.split_once("dependencies.") else { continue };
        if !scope.ends_with('-') {
            let name = entry.split([' ', '.', '=']).next().unwrap_or_default();
            let path = literals_after(entry, "path").first().and_then(|path| joined(folder, path));
            found.push((name.to_owned(), path));
        }
    }
    found
}
