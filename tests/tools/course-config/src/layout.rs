//! Tells from the path of a source file whose code it is.
//!
//! The compiler names a file of the workspace by its path from the root, and any other file by an absolute path. A
//! program under test need not lie in a crate of the course, since a user's own test may bring its own program. So this
//! module knows the given code, and takes all other code for the user's.

/// The crates on which programs under test are built.
const LIBRARIES: [&str; 2] = ["labsim", "labrpc"];
/// The folder of the framework. It is a crate itself, and has further crates in it.
const FRAMEWORK: &str = "tests";
/// The folder that has a folder for each further lab.
const LABS: &str = "labs";
/// The crate in a lab's folder that has the lab's tests and watchers.
const CHECKS: &str = "checks";

/// Returns the folder of the crate whose `src` has this file, as a list of names.
fn crate_of(path: &str) -> Option<Vec<&str>> {
    let names = Vec::from_iter(path.split(['/', '\\']));
    let end = names.iter().position(|name| *name == "src")?;
    Some(names[..end].to_vec())
}

/// Returns true for a source file of the framework or of a lab's checks. A line and a column may follow the path.
pub fn is_of_checks(path: &str) -> bool {
    match crate_of(path).as_deref() {
        // The audit has programs that are bad on purpose.
        Some([FRAMEWORK, "tools", "audit", ..] | [FRAMEWORK, "suites", _, "solutions", ..]) => false,
        Some([FRAMEWORK, ..] | [LABS, _, CHECKS]) => true,
        _ => false,
    }
}

/// Returns true for a source file of the checks, of labsim or of labrpc. A report never blames a line of such a file.
pub fn is_given(path: &str) -> bool {
    is_of_checks(path) || matches!(crate_of(path).as_deref(), Some([folder]) if LIBRARIES.contains(folder))
}

/// Returns true for a source file of a test: of the checks, or of a user's test in a folder `tests` of any crate.
///
/// A module `tests` inside the `src` of a program under test belongs to that program.
pub fn is_of_a_test(path: &str) -> bool {
    let mut folders = path.split(['/', '\\']).take_while(|name| *name != "src");
    is_of_checks(path) || folders.any(|name| name == "tests")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_says_whose_code_it_is() {
        // Each row has: is of the checks, is given, is of a test.
        let rows = [
            ("tests/suites/raft/harness/src/suites/part_2a.rs:7:1", [true, true, true]),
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
        for (path, expected) in rows {
            assert_eq!([is_of_checks(path), is_given(path), is_of_a_test(path)], expected, "{path}");
        }
    }
}
