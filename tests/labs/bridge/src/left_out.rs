//! Determines which parts a workspace contains, and which of those parts are tested only on request.
//!
//! `tests/framework/grading/src/suites/parts_and_points.rs` makes the same decision for `cargo lab run`.
//!
//! The build script of the `lab-tests` package also includes this file. Cargo would compile any dependency of that
//! script a second time, so this file uses only std and extracts the few TOML keys that it needs by hand. Errors in the
//! TOML files are reported later, when the tests run.

#[path = "../../../tools/course-config/src/progress.rs"]
#[allow(unreachable_pub, reason = "the file is a public module of course-config")]
mod progress;

use std::fs;
use std::path::{Path, PathBuf};

/// The default course, which applies if `tests/course.toml` lists no parts.
const DEFAULT_COURSE: &str = include_str!("../../../tools/course-config/src/defaults.toml");

/// The state of the workspace's parts, which determines the lab tests that a plain `cargo test` runs.
#[derive(Debug, Default)]
pub(crate) struct LeftOut {
    pub(crate) parts: Vec<String>,
    /// The optional parts that still contain a stub, and the bonus parts that have not been started.
    pub(crate) unimplemented: Vec<String>,
    /// The parts that have no stub left.
    pub(crate) implemented: Vec<String>,
    /// The files that the other fields were computed from. Cargo reruns the build script when any of them changes.
    pub(crate) inputs: Vec<PathBuf>,
}

impl LeftOut {
    /// Reads the course and the student's sources in the workspace at `root`.
    pub(crate) fn read(root: &Path) -> Self {
        let text_of = |file: &PathBuf| fs::read_to_string(file).unwrap_or_default();
        let own_files = [root.join("Cargo.toml"), root.join("tests/course.toml")];
        let [manifest, course] = own_files.each_ref().map(text_of);
        let lab_files = lab_manifests(root);
        let course = parts_of_course(&course, &Vec::from_iter(lab_files.iter().map(text_of)));
        // Also track `linked_labs.rs`, which changes when a lab is added.
        let inputs = own_files.into_iter().chain(lab_files).chain([root.join("tests/src/linked_labs.rs")]);
        let chosen = chosen_parts(&manifest);
        let sources = |part: &Part| root.join(&part.package).join("src");
        let has_stub = |part: &Part| progress::has_stub(&sources(part), &part.name.to_uppercase());

        let mut found = Self { inputs: inputs.filter(|file| file.is_file()).collect(), ..Self::default() };
        for part in &course {
            add_rust_files(&sources(part), &mut found.inputs);
            let is_chosen = match &chosen {
                Some(chosen) => chosen.iter().any(|name| name.eq_ignore_ascii_case(&part.name)),
                None => sources(part).is_dir(),
            };
            if !is_chosen {
                continue;
            }
            found.parts.push(part.name.clone());
            let mut needed = course.iter().filter(|other| other.name == part.name || part.needs.contains(&other.name));
            if part.bonus && !progress::uses(&sources(part), &part.begun_with) || part.optional && needed.any(has_stub)
            {
                found.unimplemented.push(part.name.clone());
            }
            if !has_stub(part) {
                found.implemented.push(part.name.clone());
            }
        }
        found.inputs.sort();
        found.inputs.dedup();
        found
    }
}

/// Adds the Rust files at or below `path` to `files`. Tracking whole folders instead would rerun the build script
/// whenever an editor creates a temporary file.
fn add_rust_files(path: &Path, files: &mut Vec<PathBuf>) {
    if let Ok(entries) = fs::read_dir(path) {
        entries.flatten().for_each(|entry| add_rust_files(&entry.path(), files));
    } else if path.extension().is_some_and(|extension| extension == "rs") && path.is_file() {
        files.push(path.to_owned());
    }
}

/// The subset of a `[[part]]` table that this module needs.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Part {
    name: String,
    package: String,
    needs: Vec<String>,
    optional: bool,
    bonus: bool,
    begun_with: Vec<String>,
}

impl Part {
    /// Overwrites each field that is set in `keys`, the tokens of a `[[part]]` table.
    fn update(&mut self, keys: &[&str]) {
        for key in ["name", "crate", "needs", "optional", "bonus", "begun_with"] {
            let Some(items) = value(keys, key) else { continue };
            match key {
                "name" => self.name = items.concat(),
                "crate" => self.package = items.concat(),
                "needs" => self.needs = items,
                "optional" => self.optional = items == ["true"],
                "bonus" => self.bonus = items == ["true"],
                _ => self.begun_with = items,
            }
        }
    }
}

fn lab_manifests(root: &Path) -> Vec<PathBuf> {
    let folders = ["tests/suites", "labs"].iter().filter_map(|parent| fs::read_dir(root.join(parent)).ok()).flatten();
    folders.flatten().map(|folder| folder.path().join("lab.toml")).filter(|file| file.is_file()).collect()
}

/// Returns a course's parts, given the text of `course.toml` and of each `lab.toml`. This mirrors `course_config`.
fn parts_of_course(course: &str, labs: &[String]) -> Vec<Part> {
    let course_tokens = tokens(course);
    let has_overrides = value(&course_tokens, "version").is_some_and(|version| version == ["2"]);
    let mut parts =
        if has_overrides { labs.iter().flat_map(|lab| listed_parts(lab)).collect() } else { listed_parts(course) };
    if parts.is_empty() {
        parts = listed_parts(DEFAULT_COURSE);
    }
    if has_overrides {
        for keys in part_tables(&course_tokens) {
            let Some(at) =
                parts.iter().position(|part| value(keys, "name").is_some_and(|name| name.concat() == part.name))
            else {
                continue;
            };
            parts[at].update(keys);
            if value(keys, "dropped").is_some_and(|dropped| dropped == ["true"]) {
                parts.remove(at);
            }
        }
    } else {
        let later_labs = labs.iter().filter(|lab| value(&tokens(lab), "number").is_none());
        for later in later_labs.flat_map(|lab| listed_parts(lab)) {
            if parts.iter().all(|part| part.name != later.name) {
                parts.push(later);
            }
        }
    }
    let lacks_need =
        |part: &Part, all: &[Part]| part.needs.iter().any(|name| all.iter().all(|other| other.name != *name));
    while let Some(at) = parts.iter().position(|part| lacks_need(part, &parts)) {
        parts.remove(at);
    }
    parts
}

/// Parses the parts listed in the text of a `course.toml` or `lab.toml` file.
fn listed_parts(text: &str) -> Vec<Part> {
    let part = |keys| {
        let mut part = Part::default();
        part.update(keys);
        part
    };
    let tokens = tokens(text);
    part_tables(&tokens).into_iter().map(part).collect()
}

/// Splits `tokens` into one slice per part. Each slice extends to the start of the next part.
fn part_tables<'a>(tokens: &'a [&'a str]) -> Vec<&'a [&'a str]> {
    // A part begins with `[[part]]`, or with the brace of an inline table in `part = [..]`.
    let begins = |at: &usize| matches!(tokens[*at..], ["[", "[", "part", "]", "]", ..] | ["[" | ",", "{", ..]);
    let bounds = Vec::from_iter((0..tokens.len()).filter(begins).chain([tokens.len()]));
    bounds.array_windows().map(|&[start, end]| &tokens[start..end]).collect()
}

/// Returns the `parts` list in the manifest's `[workspace.metadata.raftlab]` table, if there is one.
fn chosen_parts(manifest: &str) -> Option<Vec<String>> {
    let tokens = tokens(manifest);
    let table = tokens.iter().position(|token| *token == "raftlab")?;
    value(&tokens[table..], "parts")
}

/// Returns the value of the first occurrence of `key`, as a list. A scalar value becomes a list with one item.
fn value(tokens: &[&str], key: &str) -> Option<Vec<String>> {
    let unquoted = |token: &&str| token.trim_matches(['"', '\'']).to_owned();
    let at = tokens.windows(2).position(|pair| unquoted(&pair[0]) == key && pair[1] == "=")?;
    Some(match &tokens[at + 2..] {
        ["[", items @ ..] => {
            items.iter().take_while(|item| **item != "]").filter(|item| **item != ",").map(unquoted).collect()
        }
        rest => rest.iter().take(1).map(unquoted).collect(),
    })
}

/// Splits TOML into bare words, quoted strings and single punctuation characters. Comments are dropped.
fn tokens(text: &str) -> Vec<&str> {
    let is_in_word = |char: char| char.is_ascii_alphanumeric() || "_-".contains(char);
    let mut tokens = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = rest.chars().next() {
        let length = match first {
            '#' => rest.find('\n').unwrap_or(rest.len()),
            '"' | '\'' => string_length(rest),
            _ if is_in_word(first) => rest.find(|char| !is_in_word(char)).unwrap_or(rest.len()),
            _ => first.len_utf8(),
        };
        if first != '#' {
            tokens.push(&rest[..length]);
        }
        rest = rest[length..].trim_start();
    }
    tokens
}

/// Returns the length in bytes of the string literal at the start of `text`, including its quotes.
fn string_length(text: &str) -> usize {
    let is_long = text.starts_with("\"\"\"") || text.starts_with("'''");
    let quote = &text[..if is_long { 3 } else { 1 }];
    let mut chars = text.char_indices().skip(quote.len());
    while let Some((at, char)) = chars.next() {
        if text[at..].starts_with(quote) {
            return at + quote.len();
        }
        if char == '\\' && quote.starts_with('"') {
            chars.next();
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use course_config::Course;

    use super::*;

    /// A course that uses unusual TOML syntax, with decoy keys inside comments and strings.
    const COURSE: &str = r#"version = 1
        [[part]] # optional = false
        title = "a \" # name = 'x'"
        "name" = '1a'
        crate = "one"
        page = """a "b" [[part]] c"""
        optional = true
        tests = { a_1a = 1 }
        [[ part ]]
        name = "1b"
        title = 'b\'
        crate = "one"
        page = "b"
        needs = [
            "1a", # ]
        ]
        optional = true
        [part.tests]
        [[part]]
        name = "2e"
        title = "é"
        crate = "two"
        page = "c"
        bonus = true
        begun_with = ["Joint", "voters"]
        tests = {}
        [[part]]
        name = "3a"
        title = "d"
        crate = "three"
        page = "d"
        tests = {}
    "#;

    /// A temporary workspace folder that is removed when dropped.
    struct Workspace(PathBuf);

    impl Workspace {
        fn new(name: &str) -> Self {
            Self(std::env::temp_dir().join(format!("raftlab-left-out-{name}-{}", std::process::id())))
        }

        fn write(&self, file: &str, text: &str) -> LeftOut {
            let path = self.0.join(file);
            fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(&path, text)).unwrap();
            LeftOut::read(&self.0)
        }
    }

    impl Drop for Workspace {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    #[test]
    fn the_parts_are_those_that_a_full_parser_reads() {
        let inline = "version = 1\npart = [{ name = '1a', title = 'a', crate = 'a', page = 'a', tests = { a_1a = 1 } },
            { name = '1b', title = 'b', crate = 'b', page = 'b', optional = true, tests = {} }]";
        let workspace = Workspace::new("parser");
        let repository =
            Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().find(|root| root.join("tests/labs").is_dir());
        let mut labs = Vec::new();
        for (number, manifest) in lab_manifests(repository.unwrap()).iter().enumerate() {
            labs.push(fs::read_to_string(manifest).unwrap());
            workspace.write(&format!("labs/lab{number}/lab.toml"), &labs[number]);
        }
        let overrides = "version = 2\n[[part]]\nname = '2a'\noptional = true\n[[part]]\nname = '2d'\ndropped = true";
        for text in [include_str!("../../../course.toml"), DEFAULT_COURSE, COURSE, inline, overrides] {
            workspace.write("tests/course.toml", text);
            let parsed = Course::read(&workspace.0).unwrap().parts.into_iter().map(|part| Part {
                name: part.name,
                package: part.package,
                needs: part.needs,
                optional: part.optional,
                bonus: part.bonus,
                begun_with: part.begun_with,
            });
            let mut both = [parts_of_course(&text.replace('\n', "\r\n"), &labs), Vec::from_iter(parsed)];
            both.iter_mut().for_each(|parts| parts.sort_by_key(|part| part.name.clone()));
            assert_eq!(both[0], both[1]);
        }
    }

    #[test]
    fn a_part_is_left_out_until_it_is_written_or_if_the_manifest_lacks_it() {
        let workspace = Workspace::new("stubs");
        let stub = |part: &str| format!("panic!(\"{part}: not implemented yet\")");
        workspace.write("tests/course.toml", COURSE);
        workspace.write("one/src/deep/server.rs", &stub("1A"));
        workspace.write("two/src/lib.rs", "// Joint voters");
        let new = workspace.write("three/src/lib.rs", &stub("3A"));
        assert_eq!(new.parts, ["1a", "1b", "2e", "3a"]);
        assert_eq!(new.unimplemented, ["1a", "1b", "2e"]);
        assert!(
            !new.implemented.contains(&"3a".into()) && new.inputs.contains(&workspace.0.join("one/src/deep/server.rs"))
        );

        assert_eq!(workspace.write("one/src/deep/server.rs", &stub("1B")).unimplemented, ["1b", "2e"]);
        assert_eq!(workspace.write("two/src/lib.rs", "Joint { voters }").unimplemented, ["1b"]);
        assert!(workspace.write("three/src/lib.rs", "").implemented.contains(&"3a".into()));
        let chosen = workspace.write("Cargo.toml", "[workspace.metadata.raftlab]\n# parts = []\nparts = [\"2E\"]");
        assert!(
            chosen.parts == ["2e"] && chosen.unimplemented.is_empty() && chosen.implemented == ["2e"],
            "{chosen:?}"
        );
    }
}
