//! Chooses the scoring rules based on the version of the course handout that the student's workspace came from.
//!
//! A new requirement must not deduct points from a program that was correct when it was written. The workspace's
//! `Cargo.toml` therefore records its handout version, and requirements from later versions carry no penalty:
//!
//! ```toml
//! [workspace.metadata.raftlab]
//! handout = 4
//! ```
//!
//! | handout | penalties, other than for failed runs |
//! |---|---|
//! | 1, or unspecified | none |
//! | 2 | each measurement above its soft limit deducts a tenth of the test's points |
//! | 3 | warnings (including inefficiency), safety violations and harm, weighted as in `tests/course.toml` |
//! | 4 | as for 3, including the warning about a key-value server's threads after `kill` |

use course_config::Weights;

use super::parts_and_points::{check_course, workspace};

/// The scoring rules, which determine the penalties other than those for failed runs.
#[derive(Clone, Copy, PartialEq, Debug)]
#[non_exhaustive]
pub enum Scoring {
    /// Only failed runs cost points, and warnings cost none. Workspaces that began with version 1 of the starter code
    /// (`handout = 1`) are scored this way.
    FailuresOnly,
    /// Besides failed runs, each exceeded soft limit on resources costs a tenth of the test's points. Workspaces that
    /// began with version 2 of the starter code (`handout = 2`) are scored this way.
    Thrift,
    /// Besides failed runs, warnings and safety violations cost points, by these weights from `tests/course.toml`.
    /// Workspaces that began with version 3 or 4 of the starter code are scored this way.
    ByHarm(Weights),
}

impl Scoring {
    /// Returns the scoring rules of the workspace that contains the working directory.
    ///
    /// # Errors
    ///
    /// Fails if the workspace's `Cargo.toml` or `tests/course.toml` is invalid. The message names the file and
    /// describes the error.
    pub fn of_workspace() -> Result<Self, String> {
        check_course()?;
        Ok(match workspace().handout {
            Some(3..) => Self::ByHarm(workspace().course.weights),
            Some(2) => Self::Thrift,
            _ => Self::FailuresOnly,
        })
    }
}

/// Returns true if exceeding a soft limit on resources costs points in the current workspace.
pub fn demands_thrift() -> bool {
    Scoring::of_workspace() != Ok(Scoring::FailuresOnly)
}

/// Returns true if the current workspace's handout says that a key-value server's threads must exit after `kill`.
pub fn demands_service_shutdown() -> bool {
    workspace().handout >= Some(4)
}
