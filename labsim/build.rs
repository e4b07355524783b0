//! The build script of a student's crate whose manifest is of an earlier release, and names this file. labsim itself
//! has no build script.

include!("../tests/build/source_list.rs");
