//! Explains a name that selects no test, because it belongs to MIT's course or to a part that the workspace lacks.
//!
//! Each lab's manifest lists MIT's names for its parts. The test names are in a separate file, because an older
//! installed `lab` would reject a manifest with a new key.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use crate::{Alias, Course};

/// The file in a workspace that maps MIT's test names to their counterparts.
const MIT_TESTS: &str = "tests/suites/mit-tests.txt";

impl Course {
    /// Explains what `name` refers to, and how to run it or add it to the workspace. Returns `None` for an unknown
    /// name. Case is ignored.
    ///
    /// `parts` are the parts of the workspace at `root`. `command` is the test command, such as `cargo test`.
    pub fn name_hint(&self, root: &Path, name: &str, parts: &[&str], command: &str) -> Option<String> {
        let name = name.to_lowercase();
        let mut defined = self.labs.iter().flat_map(|lab| &lab.parts);
        let named =
            defined.find(|part| part.name == name || part.tests.contains_key(&name) || part.steps.contains(&name));
        let mut lines = Vec::from_iter(named.and_then(|part| self.why_dropped(&part.name)));
        let own_part = self.parts.iter().find(|part| part.name == name || part.tests.contains_key(&name));
        if let Some(part) = own_part.filter(|part| !parts.contains(&part.name.as_str())) {
            lines.push(self.how_to_add(&part.name, parts));
        }

        let mit_tests = fs::read_to_string(root.join(MIT_TESTS)).unwrap_or_default();
        // MIT has used some names for different labs in different years.
        for (meaning, counterpart) in self.meanings_at_mit(&name, &mit_tests) {
            // The name of a test ends with the name of its part.
            let part = counterpart.rsplit('_').next().unwrap_or_default();
            if parts.contains(&part) {
                // The user most likely means the part that is in the workspace, so list it first.
                lines.insert(0, format!("{meaning}: {command} {counterpart}"));
            } else {
                lines.push(format!("{meaning}."));
                lines.push(self.how_to_add(part, parts));
            }
        }
        (!lines.is_empty()).then(|| lines.join("\n"))
    }

    /// Returns a sentence for each meaning of the lowercase `name`, together with the corresponding part or test.
    fn meanings_at_mit<'a>(&'a self, name: &str, mit_tests: &'a str) -> Vec<(String, &'a str)> {
        let mut meanings = Vec::new();
        for lab in &self.labs {
            for Alias { is, part, .. } in lab.aliases.iter().filter(|alias| alias.name == name) {
                meanings.push((format!("At MIT, {name} is {is}; in Raftlab, that is part {part}"), part.as_str()));
            }
        }
        for (alias, test) in mit_tests.lines().filter_map(|line| line.split_once(" = ")) {
            // The `Test` prefix is optional, as it is for `go test -run`.
            if alias.to_lowercase().trim_start_matches("test") == name.trim_start_matches("test") {
                meanings.push((format!("MIT's {alias} corresponds to {test}"), test));
            }
        }
        meanings
    }

    /// Says how to add the part `name` and its prerequisites to a workspace that contains `parts`.
    fn how_to_add(&self, name: &str, parts: &[&str]) -> String {
        let Some(part) = self.part(name) else { return format!("Your course does not include part {name}") };

        // A part needs only earlier parts, so one backward pass finds all prerequisites.
        let mut needed = BTreeSet::from([&part.name]);
        for other in self.parts.iter().rev() {
            if needed.contains(&other.name) {
                needed.extend(&other.needs);
            }
        }

        // A crate can be provided with its solution only if the student writes none of its parts.
        let mut provided = BTreeSet::from_iter(&self.starter.given_solved);
        for written in parts.iter().filter_map(|name| self.part(name)).chain([part]) {
            provided.remove(&written.package);
        }

        let required =
            self.parts.iter().filter(|part| needed.contains(&part.name) && !provided.contains(&part.package));
        let missing = required.map(|part| part.name.as_str()).filter(|name| !parts.contains(name));
        format!(
            "Part {name}, {}, is not in this workspace; if your course includes it, run: lab starter . --update --add {}",
            part.title,
            Vec::from_iter(missing).join(",")
        )
    }
}
