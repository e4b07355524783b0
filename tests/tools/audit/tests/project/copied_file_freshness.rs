//! Tests that copies of the provided files match their originals, and that the files generated from the lab manifests
//! are up to date.
//!
//! The skeletons contain copies of the files that students receive fully implemented. The test framework has its own
//! copy of Raft's types, so that any other Raft implementation can replace the solution.

use super::root;

#[test]
fn copies_and_generated_files_are_up_to_date() {
    let files = starter::outdated_files(root()).unwrap_or_else(|error| panic!("{error}"));
    if std::env::var_os("UPDATE_COPIES").is_some() {
        return starter::write_over(&files, root()).expect("the files can be written");
    }
    assert!(
        files.is_empty(),
        "{:?} are out of date. Make your change in the original or in the lab's lab.toml, and then run: cargo lab generate",
        files.keys()
    );
}
