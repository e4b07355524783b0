//! Guides a student through the course with the `lab watch` and `lab next` commands. Start with `route.rs`.
//!
//! Both commands work in *rounds*. A round builds the workspace and finds the first test that the student's code fails.
//! Because that code is compiled into the `lab` executable, each round starts the newly built `lab` as a child process.
//! The child runs the tests that [`route`] selects and reports back with [`message`]s. The `watch` or `next` process
//! only displays those messages, so a bug in the student's code cannot crash or hang it.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`message`] | Defines the messages in which a round reports its progress and results |
//! | [`route`], [`memory`] | Choose which tests a round runs, based on the results of earlier rounds |
//! | `child`, `round` | Run cargo and the newly built `lab` |
//! | [`api_docs`] | Implements `cargo docs` |
//! | `editor` | Opens a line in the student's editor |
//! | `saves` | Detects changes to source files |
//! | [`stub`] | Recognizes failures caused by code that is not implemented yet |
//! | `markdown`, `text`, `screen`, `terminal` | Format and display results |
//! | `watch`, `next` | Implement the commands, including `lab hint`, which is a variant of `lab next` |
//!
//! Boundary: This crate does not depend on the student's crates or on the tests, so it builds even when they do not.
//! That is why its binary is the one that `cargo lab` starts.

pub mod api_docs;
mod child;
mod editor;
mod listing;
mod markdown;
pub mod memory;
pub mod message;
mod next;
mod round;
pub mod route;
mod saves;
mod screen;
pub mod stub;
mod terminal;
mod text;
mod watch;

use workspace_features as _;

pub use self::markdown::plain_text;
pub use self::next::{Hint, Next};
pub use self::round::{built_folder, workspace};
pub use self::watch::Watch;

/// The hidden subcommand of `lab` that runs the tests of one round.
pub const ROUND_VERB: &str = "round";

/// The environment variable that passes `--jobs` to the `lab` child process.
pub const JOBS_VARIABLE: &str = "RAFTLAB_JOBS";

/// The exit code for an invalid command line or unreadable input, as in all commands of the labs.
pub const USAGE: u8 = 2;
