//! Reads and prints scenario files. Each file is a [`Script`]: the settings of a cluster, and steps that inject faults.
//!
//! People write such files, and the swarm tests generate them. `tests/docs/scenarios.md` explains the language.
//!
//! ```text
//! servers 5
//! wait for a leader as A
//! when A sends entries to S1: drop
//! give A 3 commands
//! wait until a follower commits: crash it for 20ms
//! ```
//!
//! Boundary: text and data. The crate `grading` plays a script.

mod parse;
mod print;
mod script;
mod step;
#[cfg(test)]
mod tests;
mod thread_stall;
mod validate;
mod words;

pub use self::parse::ParseError;
pub use self::script::{Part, Script, Setting};
pub use self::step::{Action, Change, Event, Link, Moment, Network, Phase, Repeat, Rpc, Step, Target};
pub use self::thread_stall::{StateField, ThreadStall, Threads};
