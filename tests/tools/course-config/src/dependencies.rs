//! Finds dependencies that a student has added to a crate but that the grader does not provide.

use std::fs;
use std::path::Path;

use toml_edit::{Document, Item};

use crate::SubmissionRules;
use crate::layout::FILE_LIST;

const TRACING: &str = "tracing";
/// The prefix of the field that records the features of `tracing` in the list of handed-out files.
const FEATURES_FIELD: &str = "features of tracing: ";

impl SubmissionRules {
    /// Returns the name of each dependency of the crate in `folder` that the grader lacks, with advice on how to fix
    /// it. The list is empty unless `root` is a starter.
    pub fn unavailable_dependencies(&self, root: &Path, folder: &str) -> Vec<(String, String)> {
        let path = format!("{folder}/Cargo.toml");
        let Ok(list) = fs::read_to_string(root.join(FILE_LIST)) else { return Vec::new() };
        // A missing or invalid manifest is ignored here, because cargo will report it.
        let text = fs::read_to_string(root.join(&path)).unwrap_or_default();
        let Ok(manifest) = Document::parse(text) else { return Vec::new() };

        let given_keys = list.lines().find_map(|line| line.strip_prefix(&path)).unwrap_or_default();
        let given = given_keys.split('\t').filter_map(|key| key.strip_prefix("dependencies."));
        let available = Vec::from_iter(given.chain(self.dependencies.iter().map(String::as_str)));

        let targets = manifest.get("target").and_then(Item::as_table_like).into_iter().flat_map(|table| table.iter());
        let sections = targets.map(|(_, target)| target).chain([manifest.as_item()]);
        let tables = sections.filter_map(|section| section.get("dependencies")?.as_table_like());
        let mut unavailable = Vec::new();
        for (name, entry) in tables.flat_map(|table| table.iter()) {
            if !available.contains(&name) {
                unavailable.push((name.to_owned(), self.advice(&path, name)));
            } else if name == TRACING {
                unavailable.extend(check_tracing(root, &list, &path, entry).map(|advice| (name.to_owned(), advice)));
            }
        }
        unavailable
    }

    fn advice(&self, path: &str, name: &str) -> String {
        let is_for_logging = name.starts_with("tracing") || name.ends_with("log") || name.ends_with("logger");
        let logging = if is_for_logging {
            ". You need no logger or subscriber: the tests show the records of the `log` crate, and `labsim::note!`"
        } else {
            ""
        };
        format!(
            "{path}: the grader does not have the crate `{name}`; remove it, or move it to [dev-dependencies] if \
             only your tests use it. Besides the starter's crates, you may use: {}{logging}",
            self.dependencies.join(", ")
        )
    }
}

/// Returns advice if the `tracing` entry in the manifest at `path` enables different features than the grader uses.
/// The features determine whether an event's fields are evaluated, so the student's runs could differ from graded runs.
fn check_tracing(root: &Path, file_list: &str, path: &str, entry: &Item) -> Option<String> {
    let given = file_list.split(['\t', '\r', '\n']).find(|field| field.starts_with(FEATURES_FIELD))?;
    if given.contains("default") {
        return None; // The course has customized the entry, so this advice does not apply.
    }
    let manifest = Document::parse(fs::read_to_string(root.join("Cargo.toml")).ok()?).ok()?;
    let step = if entry.get("workspace").is_none() || entry.get("features").is_some() {
        format!("{path}: replace your entry for `tracing` with `tracing.workspace = true`")
    } else if tracing_features(manifest.as_item()).as_deref() != Some(given) {
        let features = &given[FEATURES_FIELD.len()..];
        format!("Cargo.toml: set `default-features = false, features = {features}` for `tracing`")
    } else {
        return None;
    };
    Some(format!("{step}. The grader uses that entry, which does not support `#[instrument]`"))
}

/// Describes the features that a workspace's manifest enables for `tracing`, for the list of handed-out files.
pub fn tracing_features(manifest: &Item) -> Option<String> {
    let entry = manifest.get("workspace")?.get("dependencies")?.get(TRACING)?;
    let listed = entry.get("features").and_then(Item::as_array).into_iter().flatten();
    let mut features = Vec::from_iter(listed.filter_map(|feature| feature.as_str()));
    if entry.get("default-features").and_then(Item::as_bool) != Some(false) {
        features.push("default");
    }
    features.sort_unstable();
    Some(format!("{FEATURES_FIELD}{features:?}"))
}

#[cfg(test)]
mod tests {
    use crate::Course;

    #[test]
    fn the_advice_for_a_logging_crate_names_the_alternatives() {
        let advice = |name| Course::default().submission.advice("raft/Cargo.toml", name);
        for name in ["tracing", "tracing-subscriber", "slog", "env_logger"] {
            assert!(advice(name).contains("`log` crate") && advice(name).contains("`labsim::note!`"), "{name}");
        }
        assert!(!advice("anyhow").contains("note!"));
    }
}
