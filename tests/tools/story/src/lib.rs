//! Explains a recorded run for reports and HTML pages. The explanation is a [`Story`], which contains the steps that
//! led to the failure, two facts that contradict each other, and the state of each server. Read `assembly.rs` first.
//!
//! A story states only what the record proves. Guesses about the student's code appear only in [`Story::hint`]. A
//! [`Mark`] is the source line that a report marks as a place to start debugging.
//!
//! An event flows one way: from the record, through the model and the analyses, to the choice and the text.
//!
//! | Stage | Module | Purpose |
//! |---|---|---|
//! | Record | [`events`] | Decodes and describes events, and reads and writes event files |
//! | Model | `facts` | Answers questions about a run, such as what a server holds. Only this module infers such answers |
//! | Analyses | `walk` | Tells the story of a broken rule, and finds its origin |
//! | | `stall` | Finds what is blocked, what repeats and what is silent while a run makes no progress |
//! | | `time` | Follows the life of a log entry, and measures where a slow run's time went |
//! | | `rpcs` | Follows each RPC from its request to its result |
//! | | `switches` | Lists and explains the scheduler's thread switches |
//! | | `explain` | Explains deadlocks, timeouts, timers, traffic and panics |
//! | | `overview` | Describes a run as a whole: its faults, its servers and its highlights |
//! | Choice | `choice.rs` | Chooses what a report says, from the candidates that the analyses return |
//! | | `frames.rs` | Replaces a line that only dispatches, as in an event loop, with a more specific one |
//! | | `turns/` | Chooses the code that `lab why --lines` lists for a report |
//! | Text | `story.rs`, `derived_fields.rs` | Hold the result for reports, and the model's answers for the page and for event files |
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
mod choice;
mod derived_fields;
pub mod events;
mod explain;
mod facts;
mod findings;
mod frames;
mod mark;
mod overview;
mod rpcs;
mod stall;
mod story;
mod switches;
#[cfg(test)]
mod tests;
mod time;
mod turns;
mod view_field;
mod walk;

use std::collections::BTreeMap;

use self::findings::codes_like;
pub use self::findings::is_above_raft;
pub use self::mark::{Dispatcher, Mark, MarkKind};
pub use self::overview::diagram_labels::labelled;
pub use self::overview::fault_summary::{between_faults, repairs};
pub use self::overview::run_divergence::{diff, first_effect};
pub use self::rpcs::{CallFault, FaultKind, explain_call, faults_of_call, result_of_call, write_calls};
use self::story::step;
pub use self::story::{Fact, Field, LockOrder, NamedLock, Relation, Step, Story, stepped};
pub use self::switches::{explain_preemptions, explain_switch, preemption_before, write_switches};
pub use self::time::{TimeAccount, explain_entry};
pub use self::turns::Turns;
pub use self::view_field::ViewField;
pub use self::walk::Judgments;

/// Collects the values that share a key. The values of each key keep their order.
fn grouped<K: Ord, V>(pairs: impl IntoIterator<Item = (K, V)>) -> BTreeMap<K, Vec<V>> {
    let mut groups = BTreeMap::<K, Vec<V>>::new();
    for (key, value) in pairs {
        groups.entry(key).or_default().push(value);
    }
    groups
}
