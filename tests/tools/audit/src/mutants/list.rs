//! Reads a solution's list of mutants, and records their results in it.
//!
//! The list for the solution in `FOLDER` is the file `FOLDER.mutants`. It starts with a line that names the folder, and
//! a comment that explains how the mutants were sampled. Each mutant then has a header and an [`Edit`]. Every list
//! numbers its mutants from 1. If a mutant survives the tests, its header also explains why it is harmless.
//!
//! ```text
//! # Mutant 7: replace > with >= in State::advance_commit
//! # Result: survives 900 runs
//! # Harmless: The commit index is set to the value that it has already.
//! in tests/suites/raft/solutions/handout/state.rs
//! replace  if by_majority > self.commit_index
//! with     if by_majority >= self.commit_index
//! ```

use std::fs;
use std::path::{Path, PathBuf};

use crate::catalog::{Edit, header_parser};
use crate::habits::{Program, programs};

const MUTANT: &str = "# Mutant ";
const RESULT: &str = "# Result: ";

/// The outcome of running the graded tests on a mutant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// At least one run fails.
    Fails,
    /// No run fails, but a run has a warning.
    Warned,
    /// All runs pass without a warning.
    Survives,
    /// The compiler rejects the mutant, so it says nothing about the tests.
    DoesNotCompile,
}

impl Verdict {
    /// All verdicts, in the order of the summary.
    pub const ALL: [Self; 4] = [Self::Fails, Self::Warned, Self::Survives, Self::DoesNotCompile];

    /// Returns the words that start a `# Result:` line with this verdict.
    pub fn words(self) -> &'static str {
        match self {
            Self::Fails => "fails",
            Self::Warned => "is warned",
            Self::Survives => "survives",
            Self::DoesNotCompile => "does not compile",
        }
    }
}

/// One change to a solution, with the verdict that its list records.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mutant {
    /// The mutant's position in its list, starting at 1.
    pub number: usize,
    /// The description of the change from cargo-mutants.
    pub title: String,
    /// The recorded verdict.
    pub verdict: Verdict,
    /// The explanation of why the change is harmless. Every surviving mutant must have one.
    pub harmless: Option<String>,
    /// The source edits that create the mutant.
    pub edits: Vec<Edit>,
}

/// The list of mutants of one solution.
#[derive(Debug)]
pub struct MutantList {
    /// The solution that the mutants change.
    pub solution: Program,
    /// The mutants, in the order in which they were sampled.
    pub mutants: Vec<Mutant>,
    path: PathBuf,
}

impl MutantList {
    /// Reads the list of every solution that has one, in the order of the course.
    ///
    /// # Errors
    ///
    /// If [`Self::load`] rejects a list, or there is no list.
    pub fn load_all(workspace: &Path) -> Result<Vec<Self>, String> {
        let mut lists = Vec::new();
        for solution in programs() {
            if workspace.join(list_file(solution)).exists() {
                lists.push(Self::load(workspace, solution)?);
            }
        }
        if lists.is_empty() {
            return Err("no solution has a `.mutants` file beside its folder".to_owned());
        }
        Ok(lists)
    }

    /// Reads the list of one solution.
    ///
    /// # Errors
    ///
    /// If the list is missing or malformed, or a mutant's edit no longer applies to the source.
    pub fn load(workspace: &Path, solution: &Program) -> Result<Self, String> {
        let file = list_file(solution);
        let path = workspace.join(&file);
        let text = fs::read_to_string(&path).map_err(|error| format!("{file}: {error}"))?;
        // A list from an earlier release may name the solution's old folder, so translate it to the current path.
        let present = |line: &str| Vec::from_iter(line.split(' ').map(course_config::present_path)).join(" ");
        let first_line = format!("# Mutants of {}, for `cargo lab mutants`. Version 1", solution.folder);
        if text.lines().next().map(present).as_ref() != Some(&first_line) {
            return Err(format!("{file} must begin with the line: {first_line}"));
        }
        let read = |(number, (line, block)): (usize, (usize, String))| {
            let mutant = Mutant::parse(number, &block, line);
            let mutant = mutant.and_then(|mutant| check_fit(&mutant.edits, workspace).map(|()| mutant));
            mutant.map_err(|error| format!("{file}:{line}: mutant {number}: {error}"))
        };
        let mutants = (1..).zip(blocks(&text)).map(read).collect::<Result<_, _>>()?;
        Ok(Self { solution: *solution, mutants, path })
    }

    /// Returns the path of this list, relative to the workspace root.
    pub fn file(&self) -> String {
        list_file(&self.solution)
    }

    /// Returns the recorded result of the mutant `number`, such as `fails: panic in basic_agree_2b --seed 0`.
    pub(super) fn result(&self, number: usize) -> Result<String, String> {
        let text = fs::read_to_string(&self.path).map_err(|error| format!("{}: {error}", self.file()))?;
        Ok(text.lines().filter_map(|line| line.strip_prefix(RESULT)).nth(number - 1).unwrap_or_default().to_owned())
    }

    /// Replaces the result of the mutant `number` in the file.
    pub fn record(&self, number: usize, result: &str) -> Result<(), String> {
        let file = self.file();
        let text = fs::read_to_string(&self.path).map_err(|error| format!("{file}: {error}"))?;
        let (mut lines, new_line) = (Vec::from_iter(text.lines()), format!("{RESULT}{result}"));
        let line = lines.iter_mut().filter(|line| line.starts_with(RESULT)).nth(number - 1);
        *line.ok_or_else(|| format!("{file} contains no result for mutant {number}"))? = &new_line;
        fs::write(&self.path, lines.join("\n") + "\n").map_err(|error| format!("{file}: {error}"))
    }
}

fn list_file(solution: &Program) -> String {
    format!("{}.mutants", solution.folder)
}

impl Mutant {
    fn parse(number: usize, text: &str, first_line: usize) -> Result<Self, String> {
        let label = format!("Mutant {number}");
        let (title, result, harmless) = match header_parser::parse(text, &label, ["Result:", "Harmless:"]) {
            Ok((title, [result, reason])) => (title, result, Some(reason)),
            Err(_) => header_parser::parse(text, &label, ["Result:"]).map(|(title, [result])| (title, result, None))?,
        };
        let verdict = Verdict::ALL.into_iter().find(|verdict| result.starts_with(verdict.words()));
        let unknown = || format!("a result must begin with one of: {}", Verdict::ALL.map(Verdict::words).join(", "));
        Ok(Self {
            number,
            title,
            verdict: verdict.ok_or_else(unknown)?,
            harmless,
            edits: Edit::parse(text, first_line)?,
        })
    }
}

/// Returns the text of each mutant in a list, with the number of its first line.
pub(super) fn blocks(list: &str) -> Vec<(usize, String)> {
    let lines = Vec::from_iter(list.lines());
    let starts = Vec::from_iter((0..lines.len()).filter(|at| lines[*at].starts_with(MUTANT)));
    let ends = starts.iter().copied().skip(1).chain([lines.len()]);
    let block = |(&start, end): (&usize, usize)| (start + 1, lines[start..end].join("\n").trim_end().to_owned());
    starts.iter().zip(ends).map(block).collect()
}

/// Checks that `edits` still apply to the sources in `workspace`.
pub(super) fn check_fit(edits: &[Edit], workspace: &Path) -> Result<(), String> {
    edits.iter().try_for_each(|edit| {
        let source = fs::read_to_string(workspace.join(&edit.file));
        let changed = edit.apply(&source.map_err(|error| format!("{}: {error}", edit.file))?);
        changed.map(drop).map_err(|error| format!("{error}\nupdate the edit to match the source, or draw a new sample"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const RAFT: Program =
        Program { name: "raft", folder: "tests/suites/raft/solutions/handout", replaces: "raft/src", parts: &[] };
    const FILE: &str = "tests/suites/raft/solutions/handout.mutants";
    const FIRST_LINE: &str = "# Mutants of tests/suites/raft/solutions/handout, for `cargo lab mutants`. Version 1";
    const TWO_MUTANTS: &str = "
# Mutant 1: replace < with > in f
# Result: fails: no-leader in reelection_2a --seed 0
in f.rs
replace  a < b
with     a > b

# Mutant 2: replace < with <= in f
# Result: survives
# Harmless: The two numbers
#           always differ.
in f.rs
replace  a < b
with     a <= b
";

    fn workspace(list: &str, source: &str) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("tests/suites/raft/solutions")).unwrap();
        fs::write(root.path().join(FILE), list).unwrap();
        fs::write(root.path().join("f.rs"), source).unwrap();
        root
    }

    #[test]
    fn recording_a_result_changes_only_its_line() {
        let text = format!("{FIRST_LINE}\n{TWO_MUTANTS}");
        let root = workspace(&text, "if a < b {}");
        let list = MutantList::load(root.path(), &RAFT).unwrap();
        let read = Vec::from_iter(list.mutants.iter().map(|mutant| (mutant.verdict, mutant.harmless.as_deref())));
        assert_eq!(read, [(Verdict::Fails, None), (Verdict::Survives, Some("The two numbers always differ."))]);

        list.record(2, "is warned: somewhere").unwrap();
        let recorded = fs::read_to_string(root.path().join(FILE)).unwrap();
        assert_eq!(recorded, text.replace("survives", "is warned: somewhere"));
    }

    #[test]
    fn a_list_that_is_malformed_or_does_not_fit_is_rejected() {
        let text = format!("{FIRST_LINE}\n{TWO_MUTANTS}");
        for (list, source, expected) in [
            (text.clone(), "if b > a {}", ":3: mutant 1: f.rs contains 0 matches"),
            (text.clone(), "a < b && a < b", "update the edit"),
            (text.replace("Version 1", "Version 2"), "a < b", "must begin with the line"),
            (text.replace("survives", "lives"), "a < b", ":9: mutant 2: a result must begin with"),
            (text.replace("Mutant 2", "Mutant 3"), "a < b", "must have the form `# Mutant 2"),
        ] {
            let error = MutantList::load(workspace(&list, source).path(), &RAFT).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
