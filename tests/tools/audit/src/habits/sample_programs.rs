//! Defines the sample student programs to which harmless quirks (habits) are added for grading.

use std::path::Path;
use std::sync::LazyLock;

use course_config::OtherSolution;

use super::Habit;
use crate::catalog::{make_edits, substitute, switch};
use starter::Files;

/// A correct program that was written from the handouts, and can stand in for a crate of the solution.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Program {
    /// The program's name in the output of `lab habits`.
    pub name: &'static str,
    /// The folder with the program's sources. For a small lab, this may be the reference solution's own folder.
    pub folder: &'static str,
    /// The source folder of the solution that this program replaces in the scratch copy.
    pub replaces: &'static str,
    /// The lab parts whose tests grade this program.
    pub parts: &'static [&'static str],
}

/// Returns the sample programs that the lab manifests list, in course order.
pub fn programs() -> &'static [Program] {
    static PROGRAMS: LazyLock<Vec<Program>> = LazyLock::new(|| {
        let solutions = grading::suites::course().labs.iter().flat_map(|lab| &lab.solutions);
        let program = |OtherSolution { name, folder, replaces, parts, .. }: &'static OtherSolution| Program {
            name,
            folder,
            replaces,
            parts: Vec::from_iter(parts.iter().map(String::as_str)).leak(),
        };
        solutions.map(program).collect()
    });
    &PROGRAMS
}

impl Program {
    /// Returns the program that the `[[solution]]` table with this `name` describes.
    ///
    /// # Errors
    ///
    /// If no lab manifest has such a table.
    pub fn named(name: &str) -> Result<&'static Self, String> {
        programs().iter().find(|program| program.name == name).ok_or_else(|| {
            let names = Vec::from_iter(programs().iter().map(|program| program.name));
            format!("there is no solution `{name}`; the lab manifests list {}", names.join(", "))
        })
    }

    /// Applies this program's `habits` to the workspace copy in `files`, and then replaces the reference solution's
    /// sources with this program.
    pub fn stand_in(&self, files: &mut Files, habits: &[Habit]) -> Result<(), String> {
        for habit in habits.iter().filter(|habit| habit.program == *self) {
            make_edits(files, &habit.edits).map_err(|error| format!("cannot apply {}: {error}", habit.name))?;
        }
        substitute(files, self.folder, self.replaces);
        switch::define_in(files, &Path::new(self.replaces).join("lib.rs"))
    }
}
