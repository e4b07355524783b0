//! The root of the package that holds labrpc's integration tests, which are the other files and folders here.
//!
//! The tests are a separate package, so that they can be compiled with less optimization than labrpc itself.
