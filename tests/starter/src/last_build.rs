//! Runs informational commands, such as `help`, using the workspace's last successful build, so that they work even
//! when the student's code does not compile.
//!
//! Commands that run the student's code never use an old build, because their results would be misleading.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use plumbing::cargo::Program;
use plumbing::commands::{self, Subcommand};

/// If `words` request help for a command, as in `run 2a --help` or `help run`, returns that command.
pub(crate) fn help_topic(words: &[OsString]) -> Option<&'static Subcommand> {
    let has_flag = words.iter().take_while(|word| *word != "--").any(|word| word == "--help" || word == "-h");
    match words {
        [first, name] if first == "help" => commands::find(name.to_str()?),
        [name, ..] if has_flag => commands::find(name.to_str()?),
        _ => None,
    }
}

/// Returns true if the command in `words` runs none of the student's code.
pub(crate) fn can_answer(words: &[OsString]) -> bool {
    words.first().is_some_and(|word| ["explain", "history", "--version", "-V"].iter().any(|name| word == name))
}

/// Returns an executable in cargo's folder `target` that implements the commands of `program`. A failed build leaves
/// the previous executable in place.
pub(crate) fn find(program: Program, target: &Path) -> Option<PathBuf> {
    let file = target.join("debug").join(program.binary).with_extension(std::env::consts::EXE_EXTENSION);
    match program {
        _ if file.is_file() => Some(file),
        Program::GUIDE => find(Program::LAB, target), // The guide is also linked into `lab`.
        _ => None,
    }
}
