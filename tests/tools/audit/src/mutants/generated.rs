//! Writes and reads the lists of generated mutants, on which reports and listings are measured.
//!
//! The list for the solution in `FOLDER` is the file `FOLDER.generated.mutants`. Unlike the lists of `list.rs`, it
//! records no results. Instead, each mutant belongs to a [`Set`], which was drawn before any mutant was run.
//!
//! ```text
//! # Mutant 7: change a comparison in count_vote
//! # Set: tuning
//! in tests/suites/raft/solutions/event-loop/election.rs
//! replace
//!         if votes.len() >= self.network.majority() {
//! with
//!         if votes.len() > self.network.majority() {
//! ```

use std::fs;
use std::path::Path;

use clap::ValueEnum;
use rand::SeedableRng;
use rand::seq::SliceRandom;

use super::generator::mutants_of;
use super::list::{blocks, check_fit};
use crate::catalog::{Edit, header_parser};
use crate::habits::Program;

/// The files that come with a skeleton, or only define types.
const PROVIDED_FILES: [&str; 5] = ["interface.rs", "message.rs", "publish.rs", "types.rs", "view.rs"];

/// What a generated mutant is used for. A figure is only meaningful for mutants that nobody has tuned a tool on.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub enum Set {
    /// Read these while you change reports or listings
    Tuning,
    /// Measures what reports mark, and what the decisive reaction shows
    Marks,
    /// Measures how listings follow values
    Values,
}

impl Set {
    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

/// A mutant in a generated list.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Generated {
    /// The mutant's position in its list, starting at 1.
    pub number: usize,
    /// The kind of the change, and its function.
    pub title: String,
    /// What the mutant is used for.
    pub set: Set,
    /// The source edits that create the mutant.
    pub edits: Vec<Edit>,
}

impl Generated {
    /// Returns the path of the list of `solution`, relative to the workspace root.
    pub fn file_of(solution: &Program) -> String {
        format!("{}.generated.mutants", solution.folder)
    }

    /// Returns the text of a list with `count` random mutants of `solution`, or with all if there are fewer.
    ///
    /// # Errors
    ///
    /// If a source file cannot be read or parsed.
    pub fn draw(workspace: &Path, solution: &Program, count: usize, seed: u64) -> Result<String, String> {
        let mut mutants = Vec::new();
        for (path, bytes) in starter::collect(workspace, [solution.folder])? {
            if !PROVIDED_FILES.iter().any(|name| path.ends_with(name)) {
                let file = path.to_string_lossy().replace('\\', "/");
                mutants.extend(mutants_of(&file, &String::from_utf8_lossy(&bytes))?);
            }
        }
        mutants.shuffle(&mut rand_chacha::ChaCha8Rng::seed_from_u64(seed));

        let command = format!("cargo lab mutants --solution {} --generate {count} --draw {seed}", solution.name);
        let mut text = format!("{}\n#\n# `{command}` drew these from {}.\n", first_line(solution), mutants.len());
        let sets = Set::value_variants().iter().cycle();
        for ((number, (title, edit)), set) in (1..=count).zip(mutants).zip(sets) {
            text += &format!("\n# Mutant {number}: {title}\n# Set: {}\n", set.name());
            text += format!("in {}\nreplace\n{}\nwith\n{}", edit.file, edit.replace, edit.with).trim_end();
            text.push('\n');
        }
        Ok(text)
    }

    /// Reads the list of `solution`.
    ///
    /// # Errors
    ///
    /// If the list is missing or malformed, or a mutant's edit no longer applies to the source.
    pub fn load(workspace: &Path, solution: &Program) -> Result<Vec<Self>, String> {
        let file = Self::file_of(solution);
        let text = fs::read_to_string(workspace.join(&file));
        let text = text.map_err(|error| format!("{file}: {error}; create it with --generate COUNT"))?;
        if text.lines().next() != Some(&first_line(solution)) {
            return Err(format!("{file} must begin with the line: {}", first_line(solution)));
        }
        let read = |(number, (line, block)): (usize, (usize, String))| {
            let mutant = Self::parse(number, &block, line);
            let mutant = mutant.and_then(|mutant| check_fit(&mutant.edits, workspace).map(|()| mutant));
            mutant.map_err(|error| format!("{file}:{line}: mutant {number}: {error}"))
        };
        (1..).zip(blocks(&text)).map(read).collect()
    }

    fn parse(number: usize, text: &str, first_line: usize) -> Result<Self, String> {
        let (title, [set]) = header_parser::parse(text, &format!("Mutant {number}"), ["Set:"])?;
        let set = Set::from_str(&set, false).map_err(|_| "the set must be tuning, marks or values")?;
        Ok(Self { number, title, set, edits: Edit::parse(text, first_line)? })
    }
}

fn first_line(solution: &Program) -> String {
    format!("# Generated mutants of {}, for `cargo lab mutants --set`. Version 1", solution.folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_drawn_list_is_read_back_with_its_mutants_spread_over_the_sets() {
        let solution = Program { name: "raft", folder: "solution", replaces: "raft/src", parts: &[] };
        let root = tempfile::tempdir().unwrap();
        let source = "fn f() {\n    save();\n    if a < b {\n        send();\n    }\n}\n";
        fs::create_dir(root.path().join("solution")).unwrap();
        fs::write(root.path().join("solution/lib.rs"), source).unwrap();
        fs::write(root.path().join("solution/view.rs"), source).unwrap();
        let list = Generated::draw(root.path(), &solution, 9, 0).unwrap();
        fs::write(root.path().join(Generated::file_of(&solution)), &list).unwrap();

        let mutants = Generated::load(root.path(), &solution).unwrap();
        let sets = Vec::from_iter(mutants.iter().map(|mutant| mutant.set));
        assert_eq!(sets, [Set::Tuning, Set::Marks, Set::Values, Set::Tuning, Set::Marks]);
        let mut edits = Vec::from_iter(mutants_of("solution/lib.rs", source).unwrap().into_iter().map(|it| it.1));
        edits.retain(|edit| mutants.iter().all(|mutant| mutant.edits != [edit.clone()]));
        assert_eq!(edits, []);

        fs::write(root.path().join(Generated::file_of(&solution)), list.replace("tuning", "other")).unwrap();
        assert!(Generated::load(root.path(), &solution).unwrap_err().contains(":5: mutant 1: the set must be"));
    }
}
