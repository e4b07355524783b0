//! Parses `lab.toml`, the manifest that describes a lab to the tools.

use std::collections::BTreeSet;
use std::path::Path;

use serde::Deserialize;

use crate::Part;
use crate::layout::{self, LAB_FILE};
use crate::toml_file::TomlFile;

const VERSION: u32 = 1;

/// The manifest of a lab. Its paths are relative to the workspace root.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Lab {
    /// The folder that contains the manifest.
    #[serde(skip)]
    pub folder: String,
    version: u32,
    /// The lab's position in the course. Labs without a number come last, sorted by name.
    #[serde(default)]
    pub number: Option<u32>,
    /// The package that the `tests` crate must link for the lab to register its tests.
    pub linked: String,
    /// The files and folders to omit from a starter, in addition to those that are omitted for every lab.
    #[serde(default)]
    pub left_out: Vec<String>,
    /// The lab's parts, in the order in which students solve them.
    #[serde(rename = "part")]
    pub parts: Vec<Part>,
    /// The names that other courses use for this lab's parts.
    #[serde(default, rename = "alias")]
    pub aliases: Vec<Alias>,
    /// The provided files that are duplicated in several folders.
    #[serde(default, rename = "copy")]
    pub copies: Vec<CopiedFiles>,
    /// Alternative solutions, written from the lab's handouts, that `lab habits` also tests.
    #[serde(default, rename = "solution")]
    pub solutions: Vec<OtherSolution>,
}

/// The name that another course uses for a part.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alias {
    /// The name in the other course.
    pub name: String,
    /// The name in this course.
    pub part: String,
    /// What the name means in the other course. It completes the sentence "At MIT, NAME is ...".
    pub is: String,
}

/// Files that are copied from one folder to another, such as from a solution to its skeleton.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CopiedFiles {
    /// The folder of the originals.
    pub from: String,
    /// The folder of the copies.
    pub to: String,
    /// The paths of the files, relative to both `from` and `to`.
    pub files: Vec<String>,
}

/// An alternative solution that can replace one crate of the reference solution.
#[derive(Clone, PartialEq, Eq, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OtherSolution {
    /// The program's name in the output of `lab habits`.
    pub name: String,
    /// The folder with the program's sources.
    pub folder: String,
    /// The source folder of the solution that this program replaces.
    pub replaces: String,
    /// The parts whose tests grade this program.
    pub parts: Vec<String>,
}

impl Lab {
    /// Reads the manifests of all labs in the workspace at `root`.
    ///
    /// # Errors
    ///
    /// If a manifest is unreadable or invalid. The message identifies the file and the problem.
    pub fn read_all(root: &Path) -> Result<Vec<Self>, String> {
        let read = |folder: String| {
            crate::read(&root.join(&folder).join(LAB_FILE), |bytes| Self::parse(&folder, bytes.unwrap_or_default()))
        };
        layout::lab_folders(root).into_iter().map(read).collect()
    }

    /// Parses the manifest of the lab in `folder`.
    ///
    /// # Errors
    ///
    /// If the manifest is invalid.
    pub fn parse(folder: &str, bytes: &[u8]) -> Result<Self, String> {
        let file = TomlFile::parse(bytes)?;
        match file.version()? {
            Some(VERSION) => {}
            Some(other) => return Err(format!("unsupported version {other} (expected {VERSION}); update Raftlab")),
            None => return Err(format!("the file has no version; begin it with `version = {VERSION}`")),
        }
        let mut lab = Self { folder: folder.to_owned(), ..file.get()? };
        crate::migration::update_names(&mut lab);
        lab.check().map(|()| lab)
    }

    /// Returns the lab's name, which is the name of its folder.
    pub fn name(&self) -> &str {
        self.folder.rsplit('/').next().unwrap_or_default()
    }

    /// Returns the named part as the manifest defines it, without the overrides from `course.toml`.
    pub fn part(&self, name: &str) -> Option<&Part> {
        self.parts.iter().find(|part| part.name == name)
    }

    fn check(&self) -> Result<(), String> {
        if self.parts.is_empty() {
            return Err("a lab needs at least one `[[part]]`".to_owned());
        }
        let copied = self.copies.iter().flat_map(|copy| [&copy.from, &copy.to].into_iter().chain(&copy.files));
        crate::check_paths(copied.chain(&self.left_out).chain(self.parts.iter().map(|part| &part.package)))?;
        let is_word = |name: &str, more: &str| {
            !name.is_empty() && name.chars().all(|char| matches!(char, 'a'..='z' | '0'..='9') || more.contains(char))
        };
        let mut names = BTreeSet::new();
        for Part { name, tests, steps, seeds, test_needs, .. } in &self.parts {
            let mut named =
                seeds.keys().map(|test| ("seeds", test)).chain(test_needs.keys().map(|test| ("test_needs", test)));
            if let Some((key, test)) = named.find(|(_, test)| !tests.contains_key(*test) && !steps.contains(test)) {
                return Err(format!("`{key}` of part {name} names `{test}`, which is not one of its tests"));
            }
            if !is_word(name, "") {
                return Err(format!("`{name}` is not a valid part name; use only lowercase letters and digits"));
            }
            // The suffix lets `cargo test 2a` select a part's tests, since cargo filters only by name.
            for test in tests.keys().chain(steps) {
                let is_function = is_word(test, "_") && !test.starts_with(|char: char| char.is_ascii_digit());
                if !is_function || !test.ends_with(&format!("_{name}")) {
                    return Err(format!("`{test}` must be a lowercase function name that ends in `_{name}`"));
                }
                if !names.insert(test) {
                    return Err(format!("`{test}` is listed twice; remove the duplicate"));
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "version = 1\nlinked = 'c'\n[[part]]\nname = 'mr'\ntitle = 't'\ncrate = 'labs/mr'\npage = 'p'\n\
                        steps = ['step_one_mr']\ntests = { count_mr = 4 }\n";

    #[test]
    fn former_package_and_folder_names_are_accepted() {
        let copy = "[[copy]]\nfrom = 'raft'\nto = 'tests/suites/raft/interface'\nfiles = []";
        let text = TEXT.replace("'c'", "'shard-adapter'") + copy;
        let lab = Lab::parse("tests/suites/shards", text.as_bytes()).unwrap();
        assert_eq!(lab.linked, "shard-tests");
        assert_eq!(lab.copies[0].to, "tests/framework/raft-interface");
        assert_eq!(Lab::parse("labs/own", text.as_bytes()).unwrap().linked, "shard-adapter");
    }

    #[test]
    fn a_manifest_is_read_or_rejected_with_the_reason() {
        let lab = Lab::parse("labs/mr", format!("\u{feff}{}", TEXT.replace('\n', "\r\n")).as_bytes()).unwrap();
        assert_eq!((lab.name(), lab.parts[0].tests["count_mr"]), ("mr", 4));
        for (right, wrong, reason) in [
            ("version = 1", "", "begin it with `version = 1`"),
            ("version = 1", "version = 2\nnew = 1", "unsupported version 2"),
            ("linked", "link", "unknown field `link`"),
            ("'mr'", "'M R'", "not a valid part name"),
            ("count_mr", "count", "ends in `_mr`"),
            ("count_mr", "2count_mr", "function name"),
            ("step_one_mr", "count_mr", "listed twice"),
            ("'labs/mr'", "'../mr'", "without `.` or `..`"),
        ] {
            let error = Lab::parse("labs/mr", TEXT.replace(right, wrong).as_bytes()).unwrap_err();
            assert!(error.contains(reason), "{wrong}: {error}");
        }
    }
}
