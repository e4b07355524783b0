//! Locates the labs in a workspace, and classifies source files by path as either provided code or user code.
//!
//! The compiler usually refers to workspace files by paths relative to the workspace root, and to all other files by
//! absolute paths. A workspace file is recognized in both forms.
//!
//! The code under test is not always in one of the course's crates, because a custom test can supply its own. This
//! module therefore recognizes the provided code and treats everything else as user code.

use std::path::Path;

use crate::migration::FORMER_SOLUTION_FOLDERS;

/// The provided libraries that the code under test depends on.
const LIBRARIES: [&str; 2] = ["labsim", "labrpc"];
/// The folder of the test framework. It is a crate itself, and contains other crates.
const FRAMEWORK: &str = "tests";
/// The parent folder of additional labs, with one subfolder per lab.
pub const LABS: &str = "labs";
/// The parent folder of the labs whose student crates are stored elsewhere.
pub const SUITES: &str = "tests/suites";
/// The list of the files handed out in a starter. `tests/starter/generator/src/file_list.rs` defines its format.
pub const FILE_LIST: &str = "tests/handed-out.txt";
/// The manifest in a lab's folder.
pub const LAB_FILE: &str = "lab.toml";
/// The subfolder of a lab that contains the known bugs that its tests must find.
pub const BUGS: &str = "bugs";
/// The subfolder of a lab that contains habits: harmless edits to a solution, used to evaluate the tests.
pub const HABITS: &str = "habits";
/// The subfolders of a lab that are omitted from every starter.
const KEPT_BACK: [&str; 4] = [BUGS, HABITS, "solutions", "browser"];
/// The guide for lab authors, which is omitted from every starter.
const AUTHORS_PAGE: &str = "tests/docs/write-a-lab.md";
/// The subfolder of a lab that contains the crate with its tests and watchers.
pub const CHECKS: &str = "checks";

/// Returns the folders that contain a lab manifest in the workspace at `root`.
pub fn lab_folders(root: &Path) -> Vec<String> {
    let mut folders = Vec::new();
    for parent in [SUITES, LABS] {
        let entries = std::fs::read_dir(root.join(parent)).into_iter().flatten().flatten();
        let labs = entries.filter(|entry| entry.path().join(LAB_FILE).is_file());
        folders.extend(labs.map(|entry| format!("{parent}/{}", entry.file_name().to_string_lossy())));
    }
    folders.sort();
    folders
}

/// Returns `path` relative to its lab's folder, or `None` if it is not inside a lab.
fn within_lab(path: &Path) -> Option<&Path> {
    let mut names = [SUITES, LABS].iter().find_map(|parent| path.strip_prefix(parent).ok())?.components();
    names.next().map(|_| names.as_path())
}

/// Returns true for the manifest of a lab.
pub fn is_lab_manifest(path: &Path) -> bool {
    within_lab(path) == Some(Path::new(LAB_FILE))
}

/// Returns true for a file or folder that students never receive, regardless of `course.toml`. A `course.toml` that
/// predates a lab would otherwise hand out that lab's solution.
pub fn is_kept_back(path: &Path) -> bool {
    within_lab(path).is_some_and(|inside| KEPT_BACK.iter().any(|folder| inside.starts_with(folder)))
        || FORMER_SOLUTION_FOLDERS.iter().chain([&AUTHORS_PAGE]).any(|name| path.starts_with(name))
}

/// Makes cargo rebuild this crate in each workspace that shares a target folder, so that [`from_root`] stays correct.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");

/// Removes the root of the workspace in which this crate was compiled from the start of `path`.
fn from_root(path: &str) -> &str {
    let Some(root) = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3) else { return path };
    Path::new(path).strip_prefix(root).ok().and_then(Path::to_str).unwrap_or(path)
}

/// Returns the path components of the crate folder whose `src` contains this file.
fn crate_of(path: &str) -> Option<Vec<&str>> {
    let names = Vec::from_iter(from_root(path).split(['/', '\\']));
    let end = names.iter().position(|name| *name == "src")?;
    Some(names[..end].to_vec())
}

/// Returns true for a source file of the framework or of a lab's checks. A line and a column may follow the path.
pub fn is_of_checks(path: &str) -> bool {
    match crate_of(path).as_deref() {
        // These folders contain code under test: the audit's deliberately faulty programs, and alternative solutions.
        Some([FRAMEWORK, "tools", "audit", ..] | [FRAMEWORK, "suites", _, "solutions", ..]) => false,
        Some([FRAMEWORK, ..] | [LABS, _, CHECKS]) => true,
        _ => false,
    }
}

/// Returns true for a source file of the checks, of labsim or of labrpc. A report never blames a line of such a file.
pub fn is_given(path: &str) -> bool {
    is_of_checks(path) || matches!(crate_of(path).as_deref(), Some([folder]) if LIBRARIES.contains(folder))
}

/// Returns true for test code: a source file of the checks, or a user's test in any crate's `tests` folder.
///
/// A `tests` module inside `src` counts as code under test, not as test code.
pub fn is_of_a_test(path: &str) -> bool {
    let mut folders = from_root(path).split(['/', '\\']).take_while(|name| *name != "src");
    is_of_checks(path) || folders.any(|name| name == "tests")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_solutions_of_a_lab_are_kept_back() {
        let secret =
            ["labs/a/bugs/1.bug", "tests/suites/raft/solutions", "labs/a/habits/b.habit", "tests/bugs/own.bug"];
        assert_eq!(secret.map(|path| is_kept_back(Path::new(path))), [true; 4]);
        let given = ["labs/bugs/src/lib.rs", "labs/a/checks/src/bugs/mod.rs", "labs/a/lab.toml", "labs"];
        assert_eq!(given.map(|path| is_kept_back(Path::new(path))), [false; 4]);
    }

    #[test]
    fn a_path_says_whose_code_it_is() {
        // The columns are `is_of_checks`, `is_given` and `is_of_a_test`.
        let rows = [
            ("tests/suites/raft/checks/src/part_2a.rs:7:1", [true, true, true]),
            ("tests/suites/shards/checks/src/driver.rs", [true, true, true]),
            (r"tests\src\student_adapter.rs:1:1", [true, true, true]),
            ("labs/paxos/checks/src/lib.rs", [true, true, true]),
            ("labsim/src/sync/mutex.rs", [false, true, false]),
            ("labs/paxos/src/checks/mod.rs", [false, false, false]),
            ("raft/src/tests/helpers.rs", [false, false, false]),
            ("kvraft/shards/src/server.rs", [false, false, false]),
            ("/home/tests-of-ada/.cargo/registry/src/bytes/src/lib.rs", [false, false, false]),
            ("raft/tests/mine.rs", [false, false, true]),
            ("tests/tools/audit/src/hostile/locks.rs", [false, false, true]),
            ("labsim/tests/machines/mod.rs", [false, false, true]),
        ];
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).unwrap();
        for (relative, expected) in rows {
            for path in [relative, root.join(relative).to_str().unwrap()] {
                assert_eq!([is_of_checks(path), is_given(path), is_of_a_test(path)], expected, "{path}");
            }
        }
    }
}
