//! Tests of the readers: each form by example, the errors for wrong files, and random histories.

mod errors;
mod forms;
mod random;
