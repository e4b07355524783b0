//! Checks how many points are lost for habits, the harmless ways in which students' programs differ from the solution.
//!
//! The bug bank shows that mistakes are found. The habits show the opposite: a program that does no harm keeps nearly
//! all of its points, each warning leads to the right function, and warnings do not hide a real mistake.
//!
//! A habit is a file in its lab's folder `habits`, an edit of a program that was written from the handouts. A build for each
//! habit would take too long. So all edits of one program are made at once, each behind a switch, and an environment
//! variable names the switches that are on. The tasks of a [`StagedSkeleton`], and the mistakes that its steps name, are
//! switched in the same way.
//!
//! Boundary: knows files, and the JSON that `lab run` prints. Knows no habit.

mod expected_grades;
mod grade;
mod habit;
mod sample_programs;
mod staged_skeleton;
mod step_bug;

pub use self::expected_grades::Case;
pub use self::grade::{Grade, Grader, Report};
pub use self::habit::{Effect, Expectation, Habit, load};
pub use self::sample_programs::{Program, programs};
pub use self::staged_skeleton::StagedSkeleton;
pub use self::step_bug::{Detection, StepBug};
