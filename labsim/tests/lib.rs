//! The root of the package that holds labsim's integration tests, each in a file or folder here.
//!
//! They are a package of their own, so that they can be compiled without optimisation.
