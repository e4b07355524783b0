//! Checks how many points are lost for habits, the harmless ways in which students' programs differ from the solution.
//!
//! The bug catalog shows that the tests catch bugs. Habits show that the tests are also fair: a harmless program keeps
//! nearly all of its points, each warning points to the right function, and warnings do not hide a real bug.
//!
//! Each habit is a file in its lab's `habits` folder that edits a program written from the handouts. Building each
//! habit separately would take too long, so all of a program's edits are applied together, each behind a run-time
//! switch. An environment variable lists the enabled switches. The tasks of a [`StagedSkeleton`] and the bugs that its
//! steps mention are enabled in the same way.
//!
//! Boundary: this module reads files and the JSON output of `lab run`. It contains nothing specific to any one habit.

mod expected_grades;
mod grade;
mod habit;
mod promise;
mod sample_programs;
mod staged_skeleton;
mod step_bug;

pub use self::expected_grades::Case;
pub use self::grade::{Grade, Grader, Report};
pub use self::habit::{Effect, Expectation, Habit, load};
pub use self::promise::Promise;
pub use self::sample_programs::{Program, programs};
pub use self::staged_skeleton::StagedSkeleton;
pub use self::step_bug::{Detection, StepBug};
