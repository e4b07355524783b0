//! The files that a student begins with.
//!
//! A student's crates begin with the files of `raft/skeleton` and `kvraft/skeleton`, which are crates of the repository
//! too: so the given code is known to compile. All other files are copied.

use std::path::{Path, PathBuf};

use super::course::{Course, Files, TEMPLATES};
use super::{manifest, pages};

/// The parts of the labs, in their order: 2A to 2E are about Raft, and the others about the service on it.
pub const PARTS: [&str; 7] = ["2a", "2b", "2c", "2d", "2e", "3a", "3b"];
/// The part that no other one needs.
const BONUS: &str = "2e";

/// The list of the parts that have tests.
const PARTS_FILE: &str = "tests/grading/src/suites/mod.rs";
/// The tests as cargo sees them.
const LABS_FILE: &str = "tests/labs/tests/labs.rs";
/// A page that shows the solution in a debugger.
const DEBUGGER: &str = "labsim/docs/debugger.md";

/// A student's workspace that is not written yet.
#[derive(Clone, Debug)]
pub struct Starter {
    files: Files,
    parts: Vec<&'static str>,
}

impl Starter {
    /// A workspace for these parts, which must follow each other. It has the tests up to the last of them. If none of
    /// them is of Raft, it has the solution's Raft.
    ///
    /// # Errors
    ///
    /// If the parts do not begin with 2A or 3A, or leave one out; or if these are not the files of a repository with
    /// the solution.
    pub fn new(course: &Course, parts: &[&str]) -> Result<Self, String> {
        refuse_marks(&course.files)?;
        let mut starter = Self { files: course.files.clone(), parts: in_a_row(parts)? };
        starter.place_skeletons()?;
        starter.keep_tests()?;
        starter.keep_pages()?;
        starter.place_templates()?;
        manifest::for_students(&mut starter.files)?;
        Ok(starter)
    }

    /// Its files.
    pub fn files(&self) -> &Files {
        &self.files
    }

    /// The parts that its student writes, in their order.
    pub fn parts(&self) -> &[&'static str] {
        &self.parts
    }

    /// Puts the files that students begin with in the place of the solution.
    fn place_skeletons(&mut self) -> Result<(), String> {
        let gives_raft = !self.parts.iter().any(is_of_raft);
        for package in ["raft", "kvraft"] {
            let given = self.take(&format!("{package}/skeleton/src"));
            drop(self.take(&format!("{package}/skeleton")));
            if given.is_empty() {
                return Err("there is no solution here to take out; this workspace may be a starter itself".to_owned());
            }
            if package == "raft" && gives_raft {
                continue;
            }
            let sources = format!("{package}/src");
            drop(self.take(&sources));
            self.files.extend(given.into_iter().map(|(path, bytes)| (Path::new(&sources).join(path), bytes)));
        }
        Ok(())
    }

    /// Removes all files of a folder, and returns them by their paths from there.
    fn take(&mut self, folder: &str) -> Files {
        let (taken, kept): (Files, Files) =
            std::mem::take(&mut self.files).into_iter().partition(|(path, _)| path.starts_with(folder));
        self.files = kept;
        let inside = |path: PathBuf| path.strip_prefix(folder).expect("it is in there").to_owned();
        taken.into_iter().map(|(path, bytes)| (inside(path), bytes)).collect()
    }

    /// Removes the tests of other parts.
    fn keep_tests(&mut self) -> Result<(), String> {
        let list = |parts: &[&str]| {
            let names: Vec<String> = parts.iter().map(|part| format!("PART_{}", part.to_uppercase())).collect();
            format!("pub const PARTS: &[Part] = &[{}];", names.join(", "))
        };
        let targets = |parts: &[&str]| format!("PARTS := {}\n", parts.join(" "));
        let parts = self.parts.clone();
        self.replace("Makefile", &targets(&PARTS), &targets(&parts))?;
        self.replace(PARTS_FILE, &list(&PARTS), &list(&parts))?;
        self.edit(LABS_FILE, |text| {
            let is_kept = |paragraph: &&str| {
                let part = test_in(paragraph).and_then(|name| name.rsplit('_').next());
                part.is_none_or(|part| parts.contains(&part))
            };
            let kept: Vec<&str> = text.trim_end().split("\n\n").filter(is_kept).collect();
            kept.join("\n\n") + "\n"
        })
    }

    /// Removes the pages of other parts, and what the pages say about them.
    fn keep_pages(&mut self) -> Result<(), String> {
        let parts = self.parts.clone();
        for part in PARTS.iter().filter(|part| !parts.contains(part)) {
            let package = if is_of_raft(part) { "raft" } else { "kvraft" };
            drop(self.take(&format!("{package}/docs/{part}.md")));
            self.edit(&format!("{package}/README.md"), |text| pages::without_row_of(text, part))?;
        }
        if parts.iter().any(is_of_raft) {
            self.edit(DEBUGGER, pages::without_source)?;
        } else {
            self.edit("raft/README.md", pages::of_given_raft)?;
        }
        if parts.iter().all(is_of_raft) {
            self.edit("kvraft/README.md", |_| pages::NO_SERVICE.to_owned())?;
            // Its examples are as unwritten as the rest.
            self.edit("kvraft/Cargo.toml", manifest::without_examples_in_docs)?;
            drop(self.take("kvraft/tests"));
        }
        Ok(())
    }

    /// Puts the student's first page and the settings for editors in their places.
    fn place_templates(&mut self) -> Result<(), String> {
        let templates = self.take(TEMPLATES);
        self.files.extend(templates);
        let (raft, service): (Vec<_>, Vec<_>) = self.parts.iter().copied().partition(is_of_raft);
        self.edit("README.md", |text| pages::fill(text, &raft, &service))
    }

    fn replace(&mut self, path: &str, from: &str, to: &str) -> Result<(), String> {
        let mut is_there = false;
        self.edit(path, |text| {
            is_there = text.contains(from);
            text.replace(from, to)
        })?;
        if is_there { Ok(()) } else { Err(format!("{path} has no line `{}`", from.trim_end())) }
    }

    fn edit(&mut self, path: &str, change: impl FnOnce(&str) -> String) -> Result<(), String> {
        let bytes = self.files.get_mut(Path::new(path)).ok_or_else(|| format!("{path} is not there"))?;
        let text = std::str::from_utf8(bytes).map_err(|_| format!("{path} is no text in UTF-8"))?;
        *bytes = change(text).into_bytes();
        Ok(())
    }
}

/// Refuses marks around what students write. In earlier releases a solution had them, and instructors may have added
/// their own.
fn refuse_marks(files: &Files) -> Result<(), String> {
    let is_mark = |line: &str| {
        let comment = ["// BEGIN ", "# BEGIN ", "<!-- BEGIN "].iter().find_map(|mark| line.trim().strip_prefix(mark));
        let name = comment.map(|comment| comment.strip_suffix(" -->").unwrap_or(comment)).unwrap_or_default();
        !name.is_empty() && name.chars().all(|char| char.is_ascii_uppercase() || char.is_ascii_digit())
    };
    let marked = files.iter().find_map(|(path, bytes)| {
        let text = std::str::from_utf8(bytes).ok()?;
        Some((path, (1..).zip(text.lines()).find(|(_, line)| is_mark(line))?))
    });
    let Some((path, (number, line))) = marked else { return Ok(()) };
    Err(format!(
        "{}, line {number}: `{}`: there are no marks in a solution any more; what students begin with is in \
         raft/skeleton and kvraft/skeleton: take the marks out, and change the files there",
        path.display(),
        line.trim()
    ))
}

/// The name of the test in a paragraph of code, after any comments and attributes.
fn test_in(paragraph: &str) -> Option<&str> {
    let (_, test) = paragraph.split_once("#[test]\n")?;
    test.split_once("fn ")?.1.split('(').next()
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "iterators over parts pass references")]
fn is_of_raft(part: &&str) -> bool {
    part.starts_with('2')
}

/// The parts in their order, if they begin with 2A or 3A and leave none out but the bonus.
fn in_a_row(parts: &[&str]) -> Result<Vec<&'static str>, String> {
    let chosen: Vec<_> = PARTS.into_iter().filter(|part| parts.contains(part)).collect();
    let Some(first) = chosen.first() else { return Err("name at least one part".to_owned()) };
    let all = PARTS.into_iter().filter(|part| *part != BONUS || parts.contains(part));
    let row: Vec<_> = all.skip_while(|part| part != first).take(chosen.len()).collect();
    if !first.ends_with('a') || row != chosen {
        return Err(format!(
            "{} is no row of parts: name 2a and what follows it, up to where you like, or 3a (Raft is given then) and \
             what follows",
            chosen.join(",")
        ));
    }
    Ok(chosen)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_is_known_with_a_comment_above_it() {
        assert_eq!(test_in("#[test]\nfn a_2a() {\n    f();\n}"), Some("a_2a"));
        assert_eq!(test_in("/// Says fn.\n#[test]\n#[ignore]\nfn a_2b() {}"), Some("a_2b"));
        assert_eq!(test_in("/// No test.\nfn a_2b() {}"), None);
    }
}
