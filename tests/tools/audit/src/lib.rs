//! Tools for the maintainers of a course, which students neither need nor should see.
//!
//! | module | is |
//! |---|---|
//! | [`bank`] | mistakes that are put into a copy of the solution, and the tests that find them |
//! | [`book`] | the manual as a book, for students and for instructors |
//! | [`cli_testing`] | helpers with which the tests of this package run a command |
//! | [`hostile`] | programs that are bad on purpose, and the report that each must get |
//! | [`habits`] | harmless habits that are put into programs like those of students, and what they cost |
//! | [`mutants`] | a random sample of mechanical changes of a correct Raft, and what the tests make of them |
//!
//! The tests of this package are about the project as a whole: its commands, pages, crates, and programs that are bad on
//! purpose.
//!
//! Boundary: uses the tests as everybody can; nothing depends on it.

pub mod book;
pub mod catalog;
pub mod cli_testing;
pub mod habits;
pub mod hostile;
pub mod mutants;
