//! Decides which commands an installed `lab` that contains the grader may forward to the workspace around it.
//!
//! An instructor's current folder may be a submission, and forwarding a command builds the workspace, which runs its
//! build scripts outside the sandbox. So a command is forwarded only if its purpose is to work on that workspace. A
//! question or a typing mistake never is.

use std::ffi::OsString;
use std::path::Path;

use plumbing::{commands, launch};

use crate::journal;

/// The flags of the `report` command that merges sweeps.
const SWEEP_FLAGS: [&str; 4] = ["--json", "--verbose", "-v", "--search-harm"];

/// Returns true if the command in `words` may build the workspace around the current folder.
pub fn may_build_workspace(words: &[OsString]) -> bool {
    match words {
        [verb, arguments @ ..] if verb == "report" => is_about_sweeps(arguments),
        [verb, ..] => verb.to_str().and_then(commands::find).is_some() && !launch::is_question(words),
        [] => false,
    }
}

/// Returns true if these `lab report` arguments clearly name sweeps, and not a graded class.
fn is_about_sweeps(arguments: &[OsString]) -> bool {
    let mut names = arguments.iter().filter(|word| !SWEEP_FLAGS.iter().any(|flag| word == flag)).peekable();
    names.peek().is_some() && names.all(|name| is_sweep(Path::new(name)))
}

/// Returns true for a sweep's number, and for a JSON file outside the output folders of `lab grade`.
fn is_sweep(path: &Path) -> bool {
    if !path.exists() {
        return path.to_str().is_some_and(|word| word.parse::<u64>().is_ok());
    }
    let is_json = path.extension().is_some_and(|extension| extension == "json" || extension == "ndjson");
    let folder = Path::new(".").join(path.parent().unwrap_or(path));
    is_json && path.is_file() && journal::find(&folder).is_ok_and(|journals| journals.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_command_that_works_on_the_workspace_may_build_it() {
        let desk = tempfile::tempdir().unwrap();
        let names = ["sweep.ndjson", "sheet.csv", "grades/grades.json", "grades/shard-1-of-1.ndjson"];
        starter::write_over(&names.map(|name| (name.into(), Vec::new())).into(), desk.path()).unwrap();
        let may_build = |line: &str| {
            let word = |word: &str| word.strip_prefix('@').map_or(word.into(), |name| desk.path().join(name).into());
            may_build_workspace(&Vec::from_iter(line.split(' ').map(word)))
        };
        for line in ["run 2a", "watch", "submit", "report 12", "report --json @sweep.ndjson 3 -v"] {
            assert!(may_build(line), "{line}");
        }
        let questions = ["--version", "-V", "help report", "help run", "run 2a -h", "explain Leaders.4", "list"];
        let reports = ["report --help", "report 12 -h", "report @grades", "report 12 --sheet=x", "report --json"];
        let mistakes = ["grde class", "report", "report grdes", "report @sheet.csv", "report @grades/grades.json"];
        for line in [&questions[..], &reports, &mistakes].concat() {
            assert!(!may_build(line), "{line}");
        }
    }
}
