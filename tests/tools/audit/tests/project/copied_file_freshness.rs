//! Tests that copies of source files match their originals, and that files generated from `tests/course.toml` are
//! current.
//!
//! The skeletons have copies of the files that students are given whole. The tests have their own copy of Raft's types,
//! so that any other Raft can take the place of the solution.

use std::fs;
use std::path::Path;

use course_config::Course;
use starter::{rust_files, write_over};

use super::root;

/// The duplicated source files: the folder of the originals, the folder of the copies, and the file names.
const COPIES: [(&str, &str, &[&str]); 7] = [
    ("raft", "raft/skeleton", &["clippy.toml", "src/interface.rs", "src/message.rs", "src/publish.rs", "src/view.rs"]),
    ("kvraft", "kvraft/skeleton", &["clippy.toml", "src/interface.rs"]),
    ("kvraft/shards", "kvraft/shards/skeleton", &["src/interface.rs"]),
    ("kvraft/shards/src", "tests/suites/shards/solutions/handout", &["interface.rs"]),
    ("kvraft/versioned", "kvraft/single/skeleton", &["src/interface.rs"]),
    ("kvraft/versioned/src", "tests/suites/single/solutions/handout", &["interface.rs"]),
    ("raft", "tests/suites/raft/interface", &["src/interface.rs", "src/message.rs", "src/view.rs"]),
];

#[test]
fn copies_and_generated_files_are_up_to_date() {
    let course = Course::read(root()).unwrap_or_else(|error| panic!("{error}"));
    let steps = Vec::from_iter(tests::suites::handout_steps().map(|step| step.test.name));
    let mut files = rust_files(&Vec::from_iter(&course.parts), &steps);
    for (originals, copies, names) in COPIES {
        let original = |name| fs::read(root().join(originals).join(name)).expect("the original is there");
        files.extend(names.iter().map(|name| (Path::new(copies).join(name), original(name))));
    }
    // Git may check text out with CRLF.
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).replace("\r\n", "\n");
    files.retain(|path, wanted| !fs::read(root().join(path)).is_ok_and(|there| text(&there) == text(wanted)));
    if std::env::var_os("UPDATE_COPIES").is_some() {
        return write_over(&files, root()).expect("the files can be written");
    }
    assert!(
        files.is_empty(),
        "{:?} are out of date. Make your change in raft/, kvraft/ or tests/course.toml, and then run: \
         UPDATE_COPIES=1 cargo test -p course --test project copied_file",
        files.keys()
    );
}
