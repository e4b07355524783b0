//! An empty library, which makes labrpc's integration tests in this folder a Cargo package.
//!
//! The tests are a separate package, so that they can be compiled with less optimization than labrpc itself.
