//! A build script that runs `framework.rs` through the `source-list` build dependency.
//!
//! Cargo compiles a build script separately for each crate, with that crate's optimizations. A build dependency is
//! compiled only once, and without optimization.

fn main() {
    source_list::main();
}
