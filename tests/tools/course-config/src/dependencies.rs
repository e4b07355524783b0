//! Finds dependencies that a student has added to a crate but that the grader does not provide.

use std::fs;
use std::path::Path;

use toml_edit::{Document, Item};

use crate::SubmissionRules;
use crate::layout::FILE_LIST;

impl SubmissionRules {
    /// Returns the name of each unavailable dependency of the crate in `folder`, with a message that gives the next step.
    /// The list is empty unless `root` is a starter.
    pub fn unavailable_dependencies(&self, root: &Path, folder: &str) -> Vec<(String, String)> {
        let path = format!("{folder}/Cargo.toml");
        let Ok(list) = fs::read_to_string(root.join(FILE_LIST)) else { return Vec::new() };
        // Cargo reports a manifest that is missing or invalid.
        let text = fs::read_to_string(root.join(&path)).unwrap_or_default();
        let Ok(manifest) = Document::parse(text) else { return Vec::new() };

        let given_keys = list.lines().find_map(|line| line.strip_prefix(&path)).unwrap_or_default();
        let given = given_keys.split('\t').filter_map(|key| key.strip_prefix("dependencies."));
        let available = Vec::from_iter(given.chain(self.dependencies.iter().map(String::as_str)));

        let targets = manifest.get("target").and_then(Item::as_table_like).into_iter().flat_map(|table| table.iter());
        let sections = targets.map(|(_, target)| target).chain([manifest.as_item()]);
        let tables = sections.filter_map(|section| section.get("dependencies")?.as_table_like());
        let missing = tables.flat_map(|table| table.iter()).filter(|(name, _)| !available.contains(name));
        missing.map(|(name, _)| (name.to_owned(), self.advice(&path, name))).collect()
    }

    fn advice(&self, path: &str, name: &str) -> String {
        let is_for_logging = name.starts_with("tracing") || name.ends_with("log") || name.ends_with("logger");
        let logging =
            if is_for_logging { ". To log, use the `log` crate without a logger, or `labsim::note!`" } else { "" };
        format!(
            "{path}: the grader does not have the crate `{name}`; remove it, or move it to [dev-dependencies] if \
             only your tests use it. Besides the starter's crates, you may use: {}{logging}",
            self.dependencies.join(", ")
        )
    }
}

#[cfg(test)]
mod tests {
    use crate::Course;

    #[test]
    fn the_advice_for_a_logging_crate_names_the_alternatives() {
        let advice = |name| Course::default().hand_in.advice("raft/Cargo.toml", name);
        for name in ["tracing", "tracing-subscriber", "slog", "env_logger"] {
            assert!(advice(name).contains("`log` crate") && advice(name).contains("`labsim::note!`"), "{name}");
        }
        assert!(!advice("anyhow").contains("note!"));
    }
}
