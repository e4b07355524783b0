//! A build script that lists a crate's source files with their digests. The `lab` command compares the list with the
//! files in the workspace, to detect a stale build. `tests/tools/runner/src/run/sources.rs` says how a build gets stale.
//!
//! The crates that students write share this script, and each passes its list on through its `links` key. It runs when
//! cargo finds its crate changed, as the compiler does. So a list says what was compiled, also where cargo misses a
//! change and reuses an old build of one crate for a new one of another.
//!
//! Cargo optimises a build script like its crate, so this script is kept small. `framework.rs` joins the lists.

include!("own_list.rs");
