//! Parses a lab's `.stages` file, which fills in the lab's skeleton one handout task at a time.
//!
//! The file is in the lab's `habits` folder. Its edits add the code of all tasks, each behind a run-time switch:
//!
//! ```text
//! # raft: Raft, built up one task after the other
//! #
//! # Parts:          2a 2b
//! # Mistakes:       tests/suites/raft/habits/steps
//! # Variants:       short long
//! # Final variants: none
//! # Graded:         reelection_2a 2b
//! in raft/skeleton/src/peer.rs
//! replace  // 2A: start the election timer.
//! with     if crate::has_habit("2a.2") { state.restart_timer(); }
//! ```
//!
//! `crate::has_habit("2a.2")` is true once task 2 of part 2A is done. Until then, the skeleton's panics stay in place.
//! A *stage* is the program in which all tasks up to a certain one are done. It must pass the steps of those tasks and
//! fail all later steps. Bugs are applied as edits to the resulting code, so a task can include a comment for a bug's
//! edit to match.
//!
//! | Key | Value |
//! |---|---|
//! | `Parts` | The parts covered, which must share one crate. The skeleton is in that crate's `skeleton` folder |
//! | `Mistakes` | A folder with one file of bugs per part, such as `2a.edit`, in the [`StepBug`] format |
//! | `Variants` | Switches for other valid designs. Every stage must pass its steps without warnings in each variant |
//! | `Final variants` | Switches for valid designs that are tested against the steps only in the finished program |
//! | `Graded` | The graded tests that the finished program must pass, written as arguments to `lab run` |
//!
//! The `Mistakes` folder may also contain `handouts.txt`, which lists the [promises](Promise) of the handouts, and
//! `handouts.edit`, with the bugs that only the handouts mention. If those bugs edit an alternative solution, this file
//! can add the final variants to that solution too.
//!
//! The `handout_stages` tests check these requirements for each lab that has such a file.

use std::fs;
use std::path::Path;

use ::tests::suites::{HandoutStep, handout_steps};
use course_config::layout::HABITS;
use grading::suites::course;
use starter::Files;

use super::{Program, Promise, StepBug};
use crate::catalog::{Edit, header_parser, make_edits, replaced_by};

/// A lab's skeleton, with edits that implement its tasks and edits that add the bugs that its steps mention.
#[derive(Clone, Debug)]
pub struct StagedSkeleton {
    /// The skeleton's source folder, the solution folder that it replaces, and the lab parts that it covers.
    pub program: Program,
    /// The switches that select other valid designs, which are tested at every stage.
    pub variants: Vec<String>,
    /// The switches that select other valid designs, which are tested only when all tasks are done.
    pub final_variants: Vec<String>,
    /// The graded tests that the finished program must pass.
    pub graded: Vec<String>,
    /// The bugs that the steps and the handouts mention, in the order in which their edits are applied.
    pub bugs: Vec<StepBug>,
    /// What the handouts promise or require. It is empty if the lab has no such inventory.
    pub promises: Vec<Promise>,
    edits: Vec<Edit>,
}

impl StagedSkeleton {
    /// Reads the staged skeletons of all labs.
    ///
    /// # Errors
    ///
    /// If a file is missing or malformed. The error names the file.
    pub fn load_all(workspace: &Path) -> Result<Vec<Self>, String> {
        header_parser::read_all(workspace, HABITS, "stages", |name, text| Self::parse(workspace, name, text))
    }

    fn parse(workspace: &Path, name: &str, text: &str) -> Result<Self, String> {
        let keys = ["Parts:", "Mistakes:", "Variants:", "Final variants:", "Graded:"];
        let (_, [parts, folder, variants, final_variants, graded]) = header_parser::parse(text, name, keys)?;
        let program = skeleton_of(name, &words(&parts))?;

        let mut bugs = Vec::new();
        for part in program.parts {
            bugs.extend(read(workspace, &format!("{folder}/{part}.edit"), StepBug::parse_all)?);
        }
        let mut promises = Vec::new();
        let inventory = format!("{folder}/handouts.txt");
        if workspace.join(&inventory).exists() {
            promises = read(workspace, &inventory, Promise::parse_all)?;
            bugs.extend(read(workspace, &format!("{folder}/handouts.edit"), StepBug::parse_all)?);
        }
        Ok(Self {
            program,
            variants: words(&variants),
            final_variants: words(&final_variants),
            graded: words(&graded),
            bugs,
            promises,
            edits: Edit::parse(text, 1)?,
        })
    }

    /// Returns the steps of the skeleton's parts, in the order of the handouts.
    pub fn steps(&self) -> impl Iterator<Item = &'static HandoutStep> {
        handout_steps().filter(|step| self.program.parts.contains(&step.test.part.name))
    }

    /// Returns the name of the switch that enables the task of `step`, such as `2a.3`.
    pub fn task_of(step: &HandoutStep) -> String {
        format!("{}.{}", step.test.part.name, step.task)
    }

    /// Returns the switches of all tasks that have steps, in the order of the handouts.
    pub fn tasks(&self) -> Vec<String> {
        let mut tasks = Vec::from_iter(self.steps().map(Self::task_of));
        tasks.dedup();
        tasks
    }

    /// Returns the programs in which the bug called `name` is planted: the skeleton, or some of the lab's solutions.
    pub fn programs_with(&self, name: &str) -> Vec<Program> {
        let edits = self.bugs.iter().filter(|bug| bug.name == name).flat_map(|bug| &bug.edits);
        let mut programs = Vec::new();
        for program in edits.map(|edit| self.program_of(edit)) {
            if !programs.contains(&program) {
                programs.push(program);
            }
        }
        programs
    }

    fn program_of(&self, edit: &Edit) -> Program {
        match edit.file.rsplit_once('/') {
            Some((folder, _)) if replaced_by(folder) == Some(self.program.replaces) => {
                let folder: &str = folder.to_owned().leak();
                Program { name: folder.rsplit('/').next().unwrap_or(folder), folder, ..self.program }
            }
            Some((folder, _)) if folder == self.program.replaces => {
                Program { name: "reference", folder: self.program.replaces, ..self.program }
            }
            _ => self.program,
        }
    }

    /// Adds the code for all tasks and bugs to `program` in `files`, and then replaces the reference solution with the
    /// result. `program` is the skeleton or a solution.
    ///
    /// # Errors
    ///
    /// If an edit does not apply.
    pub fn stand_in(&self, program: Program, files: &mut Files) -> Result<(), String> {
        let own =
            |edits: &[Edit]| Vec::from_iter(edits.iter().filter(|edit| self.program_of(edit) == program).cloned());
        make_edits(files, &own(&self.edits))?;
        for bug in &self.bugs {
            make_edits(files, &own(&bug.edits)).map_err(|error| format!("cannot apply {}: {error}", bug.name))?;
        }
        program.stand_in(files, &[])
    }
}

/// Reads and parses the file at `path` in the workspace. An error names the file.
fn read<T>(workspace: &Path, path: &str, parse: fn(&str) -> Result<T, String>) -> Result<T, String> {
    let text = fs::read_to_string(workspace.join(path)).map_err(|error| error.to_string());
    text.and_then(|text| parse(&text)).map_err(|error| format!("{path}: {error}"))
}

/// Returns the skeleton of the crate in which students implement `parts`.
fn skeleton_of(name: &str, parts: &[String]) -> Result<Program, String> {
    let mut known = Vec::new();
    for part in parts {
        known.push(course().part(part).ok_or_else(|| format!("`{part}` is not a part of the course"))?);
    }
    let package = &known.first().ok_or("`Parts:` must list at least one part")?.package;
    if known.iter().any(|part| part.package != *package) {
        return Err("the parts must be implemented in the same crate".to_owned());
    }
    Ok(Program {
        name: name.to_owned().leak(),
        folder: format!("{package}/skeleton/src").leak(),
        replaces: format!("{package}/src").leak(),
        parts: Vec::from_iter(known.iter().map(|part| part.name.as_str())).leak(),
    })
}

/// Splits a list in the header into its words. An empty list is written as `none`.
fn words(list: &str) -> Vec<String> {
    list.split_whitespace().filter(|word| *word != "none").map(str::to_owned).collect()
}
