//! Merges a student's additions to `Cargo.toml` or `Cargo.lock` into the new release's version of the file.

use std::collections::BTreeSet;
use std::path::Path;

use toml_edit::{Array, DocumentMut, InlineTable, Item, Table, Value, value};

use crate::manifest_trimming::{keep_targets, listed, name_of};

/// Lists a manifest's dotted keys, such as `dependencies.serde`. Targets are listed by name, as in `bench.workloads`.
pub(crate) fn keys(manifest: &Table) -> Vec<String> {
    let mut keys = Vec::new();
    retain(&mut manifest.clone(), "", &mut |key| {
        keys.push(key);
        true
    });
    keys
}

/// Filters a TOML table recursively: `keep` gets each entry's dotted key, as [`keys`] lists it. Tables left empty are
/// removed.
fn retain(table: &mut Table, prefix: &str, keep: &mut dyn FnMut(String) -> bool) {
    table.retain(|name, item| match item {
        Item::Table(table) if !prefix.ends_with("dependencies.") => {
            let was_empty = table.is_empty();
            retain(table, &format!("{prefix}{name}."), keep);
            was_empty || !table.is_empty()
        }
        Item::ArrayOfTables(targets) => {
            targets.retain(|target| keep(format!("{prefix}{name}.{}", name_of(target))));
            !targets.is_empty()
        }
        _ => keep(format!("{prefix}{name}")),
    });
}

/// Returns the `newer` text of a `Cargo.toml` or `Cargo.lock`, with the student's additions to `older` merged in.
///
/// `is_ours` returns true for a key in `older` that was handed out rather than added by the student. `has` returns true
/// if a path, relative to the manifest, exists.
pub(crate) fn merged(
    newer: &str,
    older: &str,
    is_ours: &dyn Fn(&str) -> bool,
    has: &dyn Fn(&Path) -> bool,
) -> Result<String, String> {
    let parsed = |text: &str| text.parse::<DocumentMut>().map_err(|error| error.to_string());
    let (mut merged, older) = (parsed(newer)?, parsed(older)?);
    let (current, mut added) = (keys(&merged), older.clone());
    retain(&mut added, "", &mut |key| current.contains(&key) || !is_ours(&key));
    add(&mut merged, &added, has);
    keep_targets(&mut merged, has);
    // A lock file lists its packages sorted by name. Unused packages can stay, because cargo removes them.
    if let Some(packages) = merged.get_mut("package").and_then(Item::as_array_of_tables_mut) {
        let mut sorted: Vec<Table> = packages.iter().cloned().collect();
        sorted.sort_by_key(name_of);
        *packages = listed(sorted);
    }
    // Keep the old text if the merge has only reordered lines within tables.
    let (merged, older) = (merged.to_string(), older.to_string());
    Ok(if lines_by_table(&merged) == lines_by_table(&older) { older } else { merged })
}

fn lines_by_table(text: &str) -> Vec<BTreeSet<&str>> {
    text.split("\n[").map(|table| table.lines().collect()).collect()
}

/// Merges the student's old TOML table `other` into the new release's table `to`, by recursively copying the entries
/// that `to` lacks. `has` says whether a file exists, so that workspace members that are gone are not copied.
fn add(to: &mut Table, other: &Table, has: &dyn Fn(&Path) -> bool) {
    for (name, item) in other {
        let (key, _) = other.get_key_value(name).expect("it was listed just now");
        match (to.get_mut(name), item) {
            // A `tracing` entry with default features was written by the student, whose code may need `#[instrument]`.
            (Some(to), _) if name == "tracing" && item.get("default-features").is_none() => *to = item.clone(),
            // Cargo rejects any other lints beside inherited ones.
            (Some(to), _) if name == "lints" && item.get("workspace").is_some() => *to = item.clone(),
            (Some(to), _) if item.get("features").is_some_and(Item::is_array) => add_features(to, item),
            (None, _) => _ = to.insert_formatted(key, item.clone()),
            (Some(Item::Table(to)), Item::Table(other)) => add(to, other, has),
            (Some(Item::ArrayOfTables(to)), Item::ArrayOfTables(other)) => {
                let known: BTreeSet<String> = to.iter().map(name_of).collect();
                other.iter().filter(|table| !known.contains(&name_of(table))).for_each(|table| to.push(table.clone()));
            }
            (Some(Item::Value(Value::Array(to))), Item::Value(Value::Array(other))) => add_members(to, other, has),
            // Otherwise, the new release's value wins.
            (Some(_), _) => {}
        }
    }
}

/// Adds the features of the old dependency `other` to the new dependency `to`.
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

/// Adds the workspace members of the old list `other` to the new list `to`, if their packages still exist.
fn add_members(to: &mut Array, other: &Array, has: &dyn Fn(&Path) -> bool) {
    let known: Vec<String> = to.iter().filter_map(Value::as_str).map(str::to_owned).collect();
    let is_new = |word: &&str| !known.iter().any(|known| known == word);
    let there = |word: &&str| has(&Path::new(word).join("Cargo.toml"));
    other.iter().filter_map(Value::as_str).filter(is_new).filter(there).for_each(|word| to.push(word));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_users_entry_for_tracing_keeps_its_default_features() {
        let newer = "[dependencies]\ntracing = { version = '0.1', default-features = false }\n";
        let own = "[dependencies]\ntracing = '0.1'\n";
        assert_eq!(merged(newer, own, &|_| false, &|_| true).as_deref(), Ok(own));
    }

    #[test]
    fn a_user_who_inherits_the_workspaces_lints_gets_no_others() {
        let newer = "[lints.cargo]\nunused_dependencies = 'allow'\n";
        let own = "[lints]\nworkspace = true\n";
        assert_eq!(merged(newer, own, &|_| false, &|_| true).as_deref(), Ok(own));
        assert_eq!(merged(newer, own, &|_| true, &|_| true).as_deref(), Ok(newer));
    }

    #[test]
    fn features_and_the_order_of_lines_stay() {
        let newer = "[dependencies]\nrand = \"2\"\nserde = { version = \"1\", features = [\"derive\"] }\nbytes.workspace = true\n";
        let own = newer.replace("\"derive\"", "\"derive\", \"rc\"").replace("rand", "log = \"1\"\nrand");
        assert_eq!(merged(newer, &own, &|_| false, &|_| true), Ok(own));
        let older = "[dependencies]\nrand = { version = \"1\", features = [\"a\"] }\nbytes = { workspace = true, features = [\"b\"] }";
        let both = merged(newer, older, &|_| false, &|_| true).expect("both are TOML");
        assert!(
            both.contains(r#"rand = { version = "2", features = ["a"] }"#)
                && both.contains(r#"bytes.features = ["b"]"#),
            "{both}"
        );
    }
}
