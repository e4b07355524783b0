//! An empty crate whose manifest enables every feature of shared dependencies that any crate of the workspace needs.
//!
//! Cargo builds a package again for each set of features, with all that uses it. The crates of the workspace depend on
//! this crate, so a single build serves `cargo lab`, `cargo test` and `cargo test -p labsim`. labsim and labrpc have it
//! only as a dev-dependency, which their packages leave out.
//!
//! Boundary: depends on no crate of the workspace.
