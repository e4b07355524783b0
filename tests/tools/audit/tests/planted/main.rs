//! Tests what the tools tell a student whose program has a bug.
//!
//! The bugs are the files in `bugs` and a few from the catalog. They are compiled into two builds, one of the reference
//! solutions and one of the alternative solutions. The scratch copy holds one build at a time, and tests run in the
//! order of their names, so each build has its own module.
//!
//! Each report is compared with its file in `snapshots`. After an intended change, run these tests with
//! `LAB_UPDATE=1`, and read the diff of that folder as a student would read the reports.

mod alternative {
    mod blame;
    mod causes;
    mod claims;
    mod debugger;
    mod expectations;
    mod no_ops;
    mod origins;
    mod sentences;
    mod slow_programs;
    mod snapshot_waste;
    mod stalls;
    mod statements;
    mod without_views;
}
mod listings;
mod masking;
mod reference {
    mod debugger;
    mod origins;
    mod scenarios;
    mod shrinking;
}
mod report;
mod workspace;

use std::path::Path;

/// Returns the root folder of the repository.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(3).expect("this package is three folders below it")
}
