//! Tests that the habits' edits, which add student quirks to the sample programs, apply cleanly in sequence.
//!
//! `cargo lab habits` measures the penalty for each habit.

use std::fs;
use std::path::{Path, PathBuf};

use course::habits::{Effect, load, programs};
use starter::Files;

use super::root;

#[test]
fn all_habits_of_a_program_find_their_places() {
    let habits = load(root()).unwrap();
    for program in programs().iter().copied() {
        let own = habits.iter().filter(|habit| habit.program == program);
        let edited = own.clone().flat_map(|habit| &habit.edits).map(|edit| PathBuf::from(&edit.file));
        let paths = edited.chain([Path::new(program.folder).join("lib.rs")]);
        let mut files: Files = paths.map(|path| (path.clone(), fs::read(root().join(path)).unwrap())).collect();
        let of_solution = Path::new(program.replaces).join("solution.rs");
        files.insert(of_solution.clone(), Vec::new());

        program.stand_in(&mut files, &habits).unwrap();
        let is_solution = program.folder == program.replaces;
        assert_eq!(files.contains_key(&of_solution), is_solution, "another program keeps nothing of the solution");
        files.retain(|path, _| path.starts_with(program.replaces));
        let sources = String::from_utf8(files.into_values().flatten().collect()).unwrap();
        assert!(own.clone().any(|habit| habit.effect == Effect::Bug), "{} has no mistake", program.name);
        for habit in own {
            assert!(sources.contains(&format!("has_habit({:?})", habit.name)), "{} has lost its switch", habit.name);
        }
    }
}
