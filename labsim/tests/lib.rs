//! The tests of labsim from outside, each in a file or folder here.
//!
//! They are a package, so that they can be compiled with less effort than labsim itself.
