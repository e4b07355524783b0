//! Trims the `Cargo.toml` files and `Cargo.lock` so that they refer only to the crates and targets included in a
//! starter or package.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};

use course_config::Part;
use toml_edit::{Array, ArrayOfTables, DocumentMut, Item, Table, Value, value};

use crate::Files;
use crate::sources::with_slashes;

/// The version of the lab assignment that is written into a new student workspace's `Cargo.toml`. It selects which
/// requirements the tests enforce there.
const HANDOUT: i64 = 4;
/// The kinds of Cargo targets, each with the folder in which cargo looks for their files.
const TARGETS: [(&str, &str); 4] =
    [("bin", "src/bin"), ("test", "tests"), ("bench", "benches"), ("example", "examples")];

const LOCKED_PACKAGE: &str = "[[package]]";

/// The manifest tables in which a lab's crate can appear as a dependency.
const DEPENDENCY_KINDS: [&str; 2] = ["dependencies", "dev-dependencies"];

/// Removes from all manifests every `path` dependency whose crate is not in `files`. Returns the names and folders of
/// those crates.
pub(crate) fn unlink_absent(files: &mut Files) -> Result<BTreeMap<String, PathBuf>, String> {
    let mut absent = BTreeMap::new();
    let manifests = Vec::from_iter(files.keys().filter(|path| path.ends_with("Cargo.toml")).cloned());
    for path in manifests {
        let manifest = read(files, &path)?;
        let folder = path.parent().unwrap_or(Path::new(""));
        let tables = DEPENDENCY_KINDS.iter().filter_map(|kind| manifest.get(kind)?.as_table_like());
        for (name, needed) in tables.flat_map(|all| all.iter()) {
            let target = needed.get("path").and_then(Item::as_str).map(|target| within(folder, Path::new(target)));
            if let Some(target) = target.filter(|target| !files.contains_key(&target.join("Cargo.toml"))) {
                unlink(files, &path, name)?;
                absent.insert(name.to_owned(), target);
            }
        }
    }
    Ok(absent)
}

/// Returns the crate folders that match `pattern`, an entry in `workspace.members`. A `*` matches one path component.
fn members_named(files: &Files, pattern: &str) -> Vec<String> {
    let folders = files.keys().filter(|path| path.ends_with("Cargo.toml")).filter_map(|path| path.parent());
    let matches = |folder: &String| {
        folder.split('/').count() == pattern.split('/').count()
            && folder.split('/').zip(pattern.split('/')).all(|(name, wanted)| wanted == "*" || wanted == name)
    };
    folders.map(with_slashes).filter(matches).collect()
}

/// Removes the dependency `name` from the manifest at `path`, and from that package in the lock file.
pub(crate) fn unlink(files: &mut Files, path: &Path, name: &str) -> Result<(), String> {
    let is_other = |word: &Value| word.as_str().is_none_or(|word| word.trim_start_matches("dep:") != name);
    let mut manifest = read(files, path)?;
    for kind in DEPENDENCY_KINDS {
        if let Some(all) = manifest.get_mut(kind).and_then(Item::as_table_like_mut) {
            all.remove(name);
        }
    }
    let features = manifest.get_mut("features").and_then(Item::as_table_mut).into_iter().flat_map(Table::iter_mut);
    for enabled in features.filter_map(|(_, list)| list.as_array_mut()) {
        enabled.retain(is_other);
        enabled.fmt();
    }
    write(files, path, &manifest);

    let user = name_of(table(&mut manifest, "package")?);
    let lock = files.get_mut(Path::new("Cargo.lock")).ok_or("Cargo.lock does not exist")?;
    // Parsing the whole lock file for each dependency would take a quarter of the time of `lab starter`.
    let mut packages = Vec::from_iter(String::from_utf8_lossy(lock).split(LOCKED_PACKAGE).map(str::to_owned));
    for text in packages.iter_mut().filter(|text| text.contains(&format!("name = \"{user}\""))) {
        let mut package: DocumentMut = text.parse().map_err(|error| format!("Cargo.lock: {error}"))?;
        package.get_mut("dependencies").and_then(Item::as_array_mut).into_iter().for_each(|all| all.retain(is_other));
        *text = package.to_string();
    }
    *lock = packages.join(LOCKED_PACKAGE).into_bytes();
    Ok(())
}

/// Rewrites the manifests and the lock file in `files`, so that they name only packages and targets that are present.
pub(crate) fn for_students(files: &mut Files, parts: &[&Part]) -> Result<(), String> {
    let has = |folder: &str| files.contains_key(&Path::new(folder).join("Cargo.toml"));
    let mut workspace = read(files, Path::new("Cargo.toml"))?;
    let root = table(&mut workspace, "workspace")?;
    root.remove("exclude");
    if let Some(members) = root.get_mut("members").and_then(Item::as_array_mut) {
        // Expand the globs, because cargo rejects a glob that matches nothing or that matches a folder left behind by
        // an update.
        let folders = members.iter().filter_map(Value::as_str).flat_map(|pattern| members_named(files, pattern));
        *members = Array::from_iter(folders.map(|folder| Value::from(folder).decorated("\n    ", "")));
        members.set_trailing("\n");
        members.set_trailing_comma(true);
    }
    let dependencies = table(root, "dependencies")?;
    dependencies.retain(|_, needed| needed.get("path").and_then(Item::as_str).is_none_or(has));
    allow_cargo_lint(root, "unused_workspace_dependencies", "Your crates may use any workspace dependency.")?;
    allow_unused_dependencies(root)?; // For a crate that inherits the workspace's lints.
    let metadata = table(root, "metadata").map_err(|error| format!("Cargo.toml: {error}"))?;
    metadata.set_implicit(true);
    let raftlab = table(metadata, "raftlab").map_err(|error| format!("Cargo.toml: {error}"))?;
    raftlab.decor_mut().clear(); // The comment above this table applies only to the repository.
    raftlab.insert("handout", value(HANDOUT));
    raftlab.insert("parts", value(Array::from_iter(parts.iter().map(|part| &part.name))));
    write(files, Path::new("Cargo.toml"), &workspace);
    trim_lock(files)?;
    keep_all_targets(files)
}

/// Rewrites the manifests and lock file for a package whose root crate was moved there from the repository's `folder`.
/// Dependencies whose crates are not in `files` are removed.
pub(crate) fn for_package(files: &mut Files, folder: &str) -> Result<(), String> {
    let root = Path::new("Cargo.toml");
    let (mut manifest, mut absent) = (read(files, root)?, Vec::new());
    for kind in ["dependencies", "build-dependencies"] {
        for (name, needed) in table(&mut manifest, kind)?.iter_mut() {
            let Some(path) = needed.get("path").and_then(Item::as_str) else { continue };
            let path = within(Path::new(folder), Path::new(path));
            if !files.contains_key(&path.join(root)) {
                absent.push(name.to_owned());
            }
            needed["path"] = value(with_slashes(&path));
        }
    }
    // Exclude the other crates from the workspace, or the lock file would have to list their dev-dependencies.
    table(&mut manifest, "workspace")?.insert("exclude", value(Array::from_iter(["tests"])));
    write(files, root, &manifest);
    absent.iter().try_for_each(|name| unlink(files, root, name))?;
    trim_lock(files)?;
    keep_all_targets(files)
}

/// Removes the packages that no manifest in `files` needs from the lock file and from the workspace's profiles.
fn trim_lock(files: &mut Files) -> Result<(), String> {
    let mut workspace = read(files, Path::new("Cargo.toml"))?;
    let lock = pruned(read(files, Path::new("Cargo.lock"))?, &names_in(files)?)?;
    let locked = lock.get("package").and_then(Item::as_array_of_tables).into_iter().flatten();
    let locked: BTreeSet<String> = locked.map(name_of).collect();
    for (_, profile) in table(&mut workspace, "profile")?.iter_mut() {
        if let Some(packages) = profile.get_mut("package").and_then(Item::as_table_mut) {
            packages.retain(|package, _| package == "*" || locked.contains(package));
        }
    }
    write(files, Path::new("Cargo.lock"), &lock);
    write(files, Path::new("Cargo.toml"), &workspace);
    Ok(())
}

/// Applies [`keep_targets`] to each manifest below the root.
fn keep_all_targets(files: &mut Files) -> Result<(), String> {
    let manifests: Vec<PathBuf> = files.keys().filter(|path| path.ends_with("Cargo.toml")).cloned().collect();
    for path in manifests.into_iter().skip(1) {
        let mut manifest = read(files, &path)?;
        let folder = path.parent().unwrap_or(Path::new(""));
        keep_targets(&mut manifest, &|file| files.contains_key(&within(folder, file)));
        write(files, &path, &manifest);
    }
    Ok(())
}

/// Joins `folder` and the relative path `file`, resolving each `..` without accessing the file system.
pub(crate) fn within(folder: &Path, file: &Path) -> PathBuf {
    let mut path = folder.to_owned();
    for component in file.components() {
        if component != Component::ParentDir || !path.pop() {
            path.push(component);
        }
    }
    path
}

/// Returns the text of a manifest with the unit tests and the doctests of its library turned off.
pub(crate) fn without_library_tests(text: &str) -> String {
    let Ok(mut manifest) = text.parse::<DocumentMut>() else { return text.to_owned() };
    if let Ok(library) = table(&mut manifest, "lib") {
        for key in ["test", "doctest"] {
            // Rewriting a key would drop its comment, and a changed manifest makes cargo rebuild the crate.
            if library.get(key).and_then(Item::as_bool) != Some(false) {
                library.insert(key, value(false));
            }
        }
    }
    manifest.to_string()
}

/// Removes each target from a manifest if its source file is missing. `has` says whether a file exists.
pub(crate) fn keep_targets(manifest: &mut DocumentMut, has: &dyn Fn(&Path) -> bool) {
    for (kind, folder) in TARGETS {
        let Some(list) = manifest.get_mut(kind).and_then(Item::as_array_of_tables_mut) else { continue };
        let is_there = |target: &&Table| {
            let file = |name: String| has(&Path::new(folder).join(name));
            match target.get("path").and_then(Item::as_str) {
                Some(path) => has(Path::new(path)),
                None => file(format!("{}.rs", name_of(target))) || file(format!("{}/main.rs", name_of(target))),
            }
        };
        let kept: Vec<Table> = list.iter().filter(is_there).cloned().collect();
        if kept.is_empty() {
            manifest.remove(kind);
        } else if kept.len() < list.len() {
            *list = listed(kept);
        }
    }
}

/// Returns the `Cargo.lock` with only the packages in `members` and their transitive dependencies.
fn pruned(mut lock: DocumentMut, members: &BTreeSet<String>) -> Result<DocumentMut, String> {
    let all = lock.get("package").and_then(Item::as_array_of_tables).into_iter().flatten();
    let all: Vec<Table> = all.cloned().collect();
    // The lock file refers to a package as `name`, or as `name version` if it lists several versions.
    let mut positions = BTreeMap::new();
    for (position, package) in all.iter().enumerate() {
        let version = package.get("version").and_then(Item::as_str).unwrap_or_default();
        positions.entry(format!("{} {version}", name_of(package))).or_insert(position);
        positions.entry(name_of(package)).or_insert(position);
    }
    let mut is_kept = vec![false; all.len()];
    let mut due: Vec<String> = members.iter().cloned().collect();
    while let Some(word) = due.pop() {
        let meant = word.split(" (").next().and_then(|without_source| positions.get(without_source)).copied();
        let meant = meant.ok_or_else(|| format!("Cargo.lock has no package {word}"))?;
        if !std::mem::replace(&mut is_kept[meant], true) {
            let needed = all[meant].get("dependencies").and_then(Item::as_array);
            due.extend(needed.into_iter().flatten().filter_map(Value::as_str).map(str::to_owned));
        }
    }
    let kept = all.into_iter().zip(is_kept).filter(|(_, is_kept)| *is_kept).map(|(package, _)| package).collect();
    lock.insert("package", Item::ArrayOfTables(listed(kept)));
    Ok(lock)
}

/// Returns the names of the packages whose manifests are in `files`.
fn names_in(files: &Files) -> Result<BTreeSet<String>, String> {
    let mut names = BTreeSet::new();
    for path in files.keys().filter(|path| path.ends_with("Cargo.toml")) {
        let manifest = read(files, path)?;
        names.extend(manifest.get("package").and_then(Item::as_table).map(name_of));
    }
    Ok(names)
}

pub(crate) fn name_of(table: &Table) -> String {
    table.get("name").and_then(Item::as_str).unwrap_or_default().to_owned()
}

pub(crate) fn listed(tables: Vec<Table>) -> ArrayOfTables {
    let mut list = ArrayOfTables::new();
    for mut table in tables {
        table.set_position(None); // Print the table at the position of the list, not at its old one.
        list.push(table);
    }
    list
}

/// Defines `cargo docs`, which documents the first lab's crate and its libraries. A plain `cargo doc` takes minutes for
/// the whole framework.
pub(crate) fn add_docs_alias(files: &mut Files, parts: &[&Part]) -> Result<(), String> {
    let path = Path::new(".cargo/config.toml");
    let mut config = if files.contains_key(path) { read(files, path)? } else { DocumentMut::new() };
    let aliases = table(&mut config, "alias")?;
    if let Some(first) = parts.iter().find(|part| !part.optional).or(parts.first()) {
        aliases["docs"] = value(format!("lab docs {}", first.package_name()));
    }
    write(files, path, &config);
    Ok(())
}

/// Stops cargo from advising a student to remove dependencies. `parent` is a manifest or its `workspace` table.
pub(crate) fn allow_unused_dependencies(parent: &mut Table) -> Result<(), String> {
    allow_cargo_lint(parent, "unused_dependencies", "Your code may not need some dependencies until a later part.")
}

/// Turns off one of cargo's own lints, unless it already has a level in `parent`.
fn allow_cargo_lint(parent: &mut Table, lint: &str, reason: &str) -> Result<(), String> {
    let lints = table(parent, "lints")?;
    lints.set_implicit(true);
    let level = Value::from("allow").decorated(" ", format!(" # {reason}"));
    table(lints, "cargo")?.entry(lint).or_insert(level.into());
    Ok(())
}

fn table<'a>(parent: &'a mut Table, name: &str) -> Result<&'a mut Table, String> {
    let item = parent.entry(name).or_insert_with(|| Item::Table(Table::new()));
    item.as_table_mut().ok_or_else(|| format!("{name} is not a table"))
}

pub(crate) fn read(files: &Files, path: &Path) -> Result<DocumentMut, String> {
    let bytes = files.get(path).ok_or_else(|| format!("{} does not exist", path.display()))?;
    let text = String::from_utf8_lossy(bytes);
    text.parse().map_err(|error| format!("{}: {error}", path.display()))
}

pub(crate) fn write(files: &mut Files, path: &Path, document: &DocumentMut) {
    files.insert(path.to_owned(), document.to_string().into_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_names_its_file() {
        for (metadata, error) in [("metadata", "metadata"), ("metadata.raftlab", "raftlab")] {
            let manifest = format!("[workspace]\n{metadata} = 1");
            let mut files = Files::from([("Cargo.toml".into(), manifest.into_bytes())]);
            assert_eq!(for_students(&mut files, &[]), Err(format!("Cargo.toml: {error} is not a table")));
        }
    }
}
