//! Tests that copies of given files match their originals, and that the files generated from the labs' manifests are current.
//!
//! The skeletons have copies of the files that students are given whole. The tests have their own copy of Raft's types,
//! so that any other Raft can take the place of the solution.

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
