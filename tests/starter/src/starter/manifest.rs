//! The `Cargo.toml` files of a workspace, and its `Cargo.lock`.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use toml_edit::{Array, ArrayOfTables, DocumentMut, InlineTable, Item, Table, Value, value};

use super::course::Files;

/// Which demands a workspace has to meet: those of the handout that its student was given. A workspace that does not
/// say so has the first one.
const HANDOUT: i64 = 3;
/// Lists of programs, tests and the like, each with the folder of its files.
const TARGETS: [(&str, &str); 4] =
    [("bin", "src/bin"), ("test", "tests"), ("bench", "benches"), ("example", "examples")];

/// Makes these files a workspace of their own: the manifests name only packages and programs that are there.
pub(crate) fn for_students(files: &mut Files) -> Result<(), String> {
    let has = |folder: &str| files.contains_key(&Path::new(folder).join("Cargo.toml"));
    let mut workspace = read(files, Path::new("Cargo.toml"))?;
    let root = table(&mut workspace, "workspace")?;
    root.remove("exclude");
    if let Some(members) = root.get_mut("members").and_then(Item::as_array_mut) {
        members.retain(|member| member.as_str().is_some_and(has));
    }
    let dependencies = table(root, "dependencies")?;
    dependencies.retain(|_, needed| needed.get("path").and_then(Item::as_str).is_none_or(has));
    let metadata = table(root, "metadata").map_err(|error| format!("Cargo.toml: {error}"))?;
    metadata.set_implicit(true);
    let raftlab = table(metadata, "raftlab").map_err(|error| format!("Cargo.toml: {error}"))?;
    raftlab.decor_mut().clear(); // Its comment is about the repository.
    raftlab.insert("handout", value(HANDOUT));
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

    let manifests: Vec<PathBuf> = files.keys().filter(|path| path.ends_with("Cargo.toml")).cloned().collect();
    for path in manifests.into_iter().skip(1) {
        let mut manifest = read(files, &path)?;
        let folder = path.parent().unwrap_or(Path::new(""));
        keep_targets(&mut manifest, &|file| files.contains_key(&within(folder, file)));
        write(files, &path, &manifest);
    }
    Ok(())
}

/// The path from the workspace to a file that the manifest in `folder` names, without any `..`.
pub(crate) fn within(folder: &Path, file: &Path) -> PathBuf {
    let mut path = folder.to_owned();
    for component in file.components() {
        if component != Component::ParentDir || !path.pop() {
            path.push(component);
        }
    }
    path
}

/// The manifest of a package whose examples are not written yet.
pub(crate) fn without_examples_in_docs(text: &str) -> String {
    let Ok(mut manifest) = text.parse::<DocumentMut>() else { return text.to_owned() };
    if let Ok(library) = table(&mut manifest, "lib") {
        library.insert("doctest", value(false));
    }
    manifest.to_string()
}

/// A newer `Cargo.toml` or `Cargo.lock` with everything that somebody has added to the older one. `has` says whether a
/// file or folder is there, seen from the manifest.
pub(crate) fn merged(newer: &str, older: &str, has: &dyn Fn(&Path) -> bool) -> Result<String, String> {
    let parsed = |text: &str| text.parse::<DocumentMut>().map_err(|error| error.to_string());
    let (mut merged, older) = (parsed(newer)?, parsed(older)?);
    add(&mut merged, &older, has);
    keep_targets(&mut merged, has);
    // The packages of a lock have an order. Cargo drops those that nothing needs.
    if let Some(packages) = merged.get_mut("package").and_then(Item::as_array_of_tables_mut) {
        let mut sorted: Vec<Table> = packages.iter().cloned().collect();
        sorted.sort_by_key(name_of);
        *packages = listed(sorted);
    }
    // The demands stay those that the student was given.
    let keys = ["workspace", "metadata", "raftlab", "handout"];
    let metadata = merged.get_mut("workspace").and_then(|root| root.get_mut("metadata"));
    if let Some(metadata) = metadata.and_then(Item::as_table_mut) {
        match keys.iter().try_fold(older.as_item(), |item, key| item.get(key)) {
            Some(handout) => metadata["raftlab"]["handout"] = handout.clone(),
            None => drop(metadata.remove("raftlab")),
        }
    }
    // The order of the lines in a table is no reason to replace a file.
    let (merged, older) = (merged.to_string(), older.to_string());
    Ok(if lines_by_table(&merged) == lines_by_table(&older) { older } else { merged })
}

fn lines_by_table(text: &str) -> Vec<BTreeSet<&str>> {
    text.split("\n[").map(|table| table.lines().collect()).collect()
}

/// Adds to a table what only `other` has.
fn add(to: &mut Table, other: &Table, has: &dyn Fn(&Path) -> bool) {
    for (name, item) in other {
        let (key, _) = other.get_key_value(name).expect("it was listed just now");
        match (to.get_mut(name), item) {
            (Some(to), _) if item.get("features").is_some_and(Item::is_array) => add_features(to, item),
            (None, _) => _ = to.insert_formatted(key, item.clone()),
            (Some(Item::Table(to)), Item::Table(other)) => add(to, other, has),
            (Some(Item::ArrayOfTables(to)), Item::ArrayOfTables(other)) => {
                let known: BTreeSet<String> = to.iter().map(name_of).collect();
                other.iter().filter(|table| !known.contains(&name_of(table))).for_each(|table| to.push(table.clone()));
            }
            (Some(Item::Value(Value::Array(to))), Item::Value(Value::Array(other))) => add_members(to, other, has),
            // The newer value holds.
            (Some(_), _) => {}
        }
    }
}

/// A dependency keeps the features that it had.
fn add_features(to: &mut Item, other: &Item) {
    if let Some(version) = to.as_str() {
        *to = value(InlineTable::from_iter([("version", version)]));
    }
    let features = to.as_table_like_mut().map(|to| to.entry("features").or_insert(value(Array::new())));
    let Some(features) = features.and_then(Item::as_array_mut) else { return };
    for feature in other["features"].as_array().into_iter().flatten().filter_map(Value::as_str) {
        if features.iter().all(|known| known.as_str() != Some(feature)) {
            features.push(feature);
        }
    }
}

/// Packages of the older list that are still there.
fn add_members(to: &mut Array, other: &Array, has: &dyn Fn(&Path) -> bool) {
    let known: Vec<String> = to.iter().filter_map(Value::as_str).map(str::to_owned).collect();
    let is_new = |word: &&str| !known.iter().any(|known| known == word);
    let there = |word: &&str| has(&Path::new(word).join("Cargo.toml"));
    other.iter().filter_map(Value::as_str).filter(is_new).filter(there).for_each(|word| to.push(word));
}

/// Removes programs, tests and the like without a file.
fn keep_targets(manifest: &mut DocumentMut, has: &dyn Fn(&Path) -> bool) {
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

/// A `Cargo.lock` with only these packages of the workspace, and what they need.
fn pruned(mut lock: DocumentMut, members: &BTreeSet<String>) -> Result<DocumentMut, String> {
    let all = lock.get("package").and_then(Item::as_array_of_tables).into_iter().flatten();
    let all: Vec<Table> = all.cloned().collect();
    // A package is named with its version where there are several.
    let is_meant = |package: &Table, word: &str| {
        let mut words = word.split(' ');
        let text = |key: &str| package.get(key).and_then(Item::as_str).unwrap_or_default();
        words.next() == Some(text("name")) && words.next().is_none_or(|version| version == text("version"))
    };
    let mut is_kept = vec![false; all.len()];
    let mut due: Vec<String> = members.iter().cloned().collect();
    while let Some(word) = due.pop() {
        let meant = all.iter().position(|package| is_meant(package, &word));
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

/// The names of the packages with these files.
fn names_in(files: &Files) -> Result<BTreeSet<String>, String> {
    let mut names = BTreeSet::new();
    for path in files.keys().filter(|path| path.ends_with("Cargo.toml")) {
        let manifest = read(files, path)?;
        names.extend(manifest.get("package").and_then(Item::as_table).map(name_of));
    }
    Ok(names)
}

fn name_of(table: &Table) -> String {
    table.get("name").and_then(Item::as_str).unwrap_or_default().to_owned()
}

fn listed(tables: Vec<Table>) -> ArrayOfTables {
    let mut list = ArrayOfTables::new();
    for mut table in tables {
        table.set_position(None); // It comes where the list is.
        list.push(table);
    }
    list
}

fn table<'a>(parent: &'a mut Table, name: &str) -> Result<&'a mut Table, String> {
    let item = parent.entry(name).or_insert_with(|| Item::Table(Table::new()));
    item.as_table_mut().ok_or_else(|| format!("{name} is no table"))
}

fn read(files: &Files, path: &Path) -> Result<DocumentMut, String> {
    let bytes = files.get(path).ok_or_else(|| format!("{} is not there", path.display()))?;
    let text = String::from_utf8_lossy(bytes);
    text.parse().map_err(|error| format!("{}: {error}", path.display()))
}

fn write(files: &mut Files, path: &Path, document: &DocumentMut) {
    files.insert(path.to_owned(), document.to_string().into_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn features_and_the_order_of_lines_stay() {
        let newer = "[dependencies]\nrand = \"2\"\nserde = { version = \"1\", features = [\"derive\"] }\nbytes.workspace = true\n";
        let own = newer.replace("\"derive\"", "\"derive\", \"rc\"").replace("rand", "log = \"1\"\nrand");
        assert_eq!(merged(newer, &own, &|_| true), Ok(own));
        let older = "[dependencies]\nrand = { version = \"1\", features = [\"a\"] }\nbytes = { workspace = true, features = [\"b\"] }";
        let both = merged(newer, older, &|_| true).expect("both are TOML");
        assert!(
            both.contains(r#"rand = { version = "2", features = ["a"] }"#)
                && both.contains(r#"bytes.features = ["b"]"#),
            "{both}"
        );
    }

    #[test]
    fn an_error_names_its_file() {
        for (metadata, error) in [("metadata", "metadata"), ("metadata.raftlab", "raftlab")] {
            let manifest = format!("[workspace]\n{metadata} = 1");
            let mut files = Files::from([("Cargo.toml".into(), manifest.into_bytes())]);
            assert_eq!(for_students(&mut files), Err(format!("Cargo.toml: {error} is no table")));
        }
    }
}
