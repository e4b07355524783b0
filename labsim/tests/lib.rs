//! The root of the package that contains labsim's integration tests.
//!
//! The tests are in a separate package so that they can be compiled without optimization.
