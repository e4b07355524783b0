//! A build script that lists a crate's source files and their digests. The `lab` command detects a stale build by
//! comparing this list with the files in the workspace. See `tests/tools/runner/src/run/sources.rs` for how a build can
//! become stale.
//!
//! All student crates share this script, and each crate passes its list to its dependents through the `links` key.
//! Cargo reruns the script, along with the compiler, when it detects that the crate has changed. The list therefore
//! describes the code that was actually compiled, even if cargo misses a change and links an old build of one crate
//! into a new build of another.
//!
//! Cargo compiles a build script with the same optimizations as its crate, so this script is kept small. The lists are
//! combined in `framework.rs`.

include!("own_list.rs");
