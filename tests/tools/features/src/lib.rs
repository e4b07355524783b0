//! An empty crate that unifies the features of shared dependencies. The file to read is `Cargo.toml`, which enables
//! every feature that any workspace crate needs.
//!
//! Cargo rebuilds a package and all of its dependents for each distinct feature set. Because the workspace's crates
//! depend on this one, `cargo lab`, `cargo test` and `cargo test -p labsim` can share a single build. labsim and labrpc
//! use this crate only as a dev-dependency, so it is omitted when they are packaged.
//!
//! Boundary: this crate does not depend on any other workspace crate.
