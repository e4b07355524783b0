//! Explains a recorded run for reports and HTML pages. The explanation is a [`Story`], which contains the steps that
//! led to the failure, two facts that contradict each other, and the state of each server. Read `assembly.rs` first.
//!
//! A story states only what the record proves. Guesses about the student's code appear only in [`Story::hint`]. An
//! [`Origin`] is the source line that a report marks, and says whether the bug is proven to be there.
//!
//! | Module | Purpose | Uses |
//! |---|---|---|
//! | [`events`] | Decodes, links and describes events, and reads and writes event files | |
//! | `rpcs` | Follows each RPC from its request to its result | `events` |
//! | `facts` | Answers questions about a run, such as where an entry came from | `events` |
//! | `walk` | Tells the story of a broken rule, and finds its origin | `facts` |
//! | `stall` | Finds what is blocked, what repeats and what is silent while a run makes no progress | `facts`, `rpcs` |
//! | `time` | Follows the life of a log entry, and measures where a slow run's time went | `facts` |
//! | `explain` | Explains deadlocks, timeouts, timers, traffic and panics | `walk` |
//! | `overview` | Describes a run as a whole: its faults, its servers and its highlights | `facts` |
//! | `assembly.rs` | Combines these into a story | all |
//!
//! Boundary: This crate selects and describes events. It does not decide whether a run is correct, and it does not
//! parse a finding's message text.

/// Creates a closure that tests whether an event matches a pattern of [`What`](crate::events::What).
macro_rules! is {
    ($pattern:pat $(if $guard:expr)?) => {
        |event| matches!(event.what, $pattern $(if $guard)?)
    };
}

mod assembly;
mod compat;
pub mod events;
mod explain;
mod facts;
mod findings;
mod origin;
mod overview;
mod rpcs;
mod stall;
mod story;
#[cfg(test)]
mod tests;
mod time;
mod walk;

use self::findings::codes_like;
pub use self::findings::is_above_raft;
pub use self::origin::Origin;
pub use self::overview::diagram_labels::labelled;
pub use self::overview::fault_summary::{between_faults, repairs};
pub use self::overview::run_divergence::{diff, first_effect};
pub use self::rpcs::{explain_call, write_calls};
use self::story::step;
pub use self::story::{Fact, Field, LockOrder, NamedLock, Relation, Step, Story, stepped};
#[doc(hidden)]
pub use self::time::{TimeAccount, explain_entry};
#[doc(hidden)]
pub use self::walk::Judgments;
