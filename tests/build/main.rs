//! Lists the sources that a crate is compiled from, so that `lab` can tell whether it runs the Raft that lies
//! around it: `tests/runner/src/run/sources.rs` says how it could be another one.
//!
//! Most crates of the workspace share this script, and `tests` gets the lists of the others through their `links`
//! keys. It runs when cargo finds its crate changed, as the compiler does. So a list says what was compiled, also
//! where cargo misses a change and reuses an old build of one crate for a new one of another.

include!("source_list.rs");
