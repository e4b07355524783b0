//! Grades the hand-ins of a class: `lab grade`.
//!
//! Boundary: links neither a student's code nor the tests.

#![warn(missing_docs, unreachable_pub)]
#![forbid(unsafe_code)]
#![allow(dead_code)]

mod grade;
mod hand_in;
mod results;
