//! A build script that lists a crate's source files with their digests. The `lab` command compares the list with the
//! files in the workspace, to detect a stale build. `tests/tools/runner/src/run/sources.rs` says how a build gets stale.
//!
//! Most crates of the workspace share this script, and each passes the lists of its dependencies on through its `links`
//! key. It runs when cargo finds its crate changed, as the compiler does. So a list says what was compiled, also
//! where cargo misses a change and reuses an old build of one crate for a new one of another.

include!("source_list.rs");
