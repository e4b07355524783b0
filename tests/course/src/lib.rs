//! For whoever maintains a course: what students neither need nor should see.
//!
//! | module | is |
//! |---|---|
//! | [`bank`] | mistakes that are put into a copy of the solution, and the tests that find them |
//! | [`habits`] | harmless habits that are put into programs like those of students, and what they cost |
//!
//! The tests of this package are about the project as a whole: its commands, pages, crates, and programs that are bad on
//! purpose (`src/hostile`).
//!
//! Boundary: uses the tests as everybody can; nothing depends on it.

pub mod bank;
pub mod habits;
pub mod hostile;
