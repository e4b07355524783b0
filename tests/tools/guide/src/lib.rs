//! Leads a student through the course: `lab watch` and `lab next`.
//!
//! A *round* builds the workspace, and finds the first test that the student's program fails. `lab` contains the
//! program that it was built with, so each round starts a new `lab`. That process follows the [`route`], and writes
//! [`message`]s. The process of `watch` or `next` only shows them, so no mistake in a student's code can stop it.
//!
//! | module | job |
//! |---|---|
//! | [`message`] | defines what a round reports |
//! | [`route`], [`memory`] | decide which tests a round runs, by what earlier rounds have found |
//! | `child`, `round` | run cargo and the new `lab` |
//! | `running_program` | lets cargo replace a running `lab` on Windows |
//! | `saves` | notices that a source file has changed |
//! | [`stub`] | recognizes a failure that only means that a part is not implemented |
//! | `markdown`, `text`, `screen`, `terminal` | turn a result into lines, and show them |
//! | `watch`, `next` | are the commands; `lab hint` is a form of `lab next` |
//!
//! Boundary: depends on no student's crate and on no test, so it builds even if they do not.

mod child;
mod markdown;
pub mod memory;
pub mod message;
mod next;
mod round;
pub mod route;
mod running_program;
mod saves;
mod screen;
pub mod stub;
mod terminal;
mod text;
mod watch;

use workspace_features as _;

pub use self::markdown::plain_text;
pub use self::next::{Hint, Next};
pub use self::watch::Watch;

/// The hidden subcommand of `lab` that runs the tests of one round.
pub const ROUND_VERB: &str = "round";

/// The environment variable that passes `--jobs` to the `lab` of a round.
pub const JOBS_VARIABLE: &str = "RAFTLAB_JOBS";

/// The exit code for an invalid command line or unreadable input, as in all commands of the labs.
pub const USAGE: u8 = 2;
