//! A build script for students' crates whose manifest, from an earlier release, names this file. labsim does not use
//! it.

include!("../tests/build/source_list.rs");
