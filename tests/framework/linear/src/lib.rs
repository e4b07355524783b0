//! Checks histories for linearizability, that is, whether a service appeared to its clients as a single store that
//! handles one call at a time. Read `checker.rs` first.
//!
//! A history is linearizable if each call can be assigned a point in time between its invocation and its return, such
//! that executing the calls one by one at those points gives the same results (Herlihy and Wing, 1990). This is the
//! guarantee that a replicated service offers: servers may crash, change leaders and resend messages, but no client can
//! tell that there is more than one server.
//!
//! [`check`] searches for such an ordering of the calls. The problem is hard in general, but easy for most histories,
//! because only a few calls overlap at any time.
//!
//! - The search (`search.rs`) uses Wing and Gong's algorithm (1993). It repeatedly picks an operation that may come
//!   next, and backtracks at a dead end.
//! - The search is memoized (Lowe, 2017), because two orderings of the same operations are interchangeable if they end
//!   in the same state. For ten overlapping writes, this reduces 10! orderings to at most 2^10 sets.
//! - Keys are independent, so each is checked separately. [Horn and Kroening](https://arxiv.org/abs/1504.00204) (2015)
//!   call this P-compositionality, and Porcupine popularized it.
//! - An operation that directly contradicts earlier ones is found without a search (`obvious_violations.rs`).
//! - The search skips choices that are equivalent to another choice (`search.rs`). In a history of gets and appends of
//!   distinct strings, this eliminates nearly all choices.
//! - Each state is represented by a number, regardless of the length of the stored string (`model.rs`).
//!
//! [`Limits`] bounds the search steps, time and memory. If a limit is exceeded, the result is [`Verdict::Unknown`],
//! never a pass. The problem is NP-complete, so any limit can be exceeded by a history with many overlapping writes and
//! few reads that reveal their order.
//!
//! An unanswered call may take effect at any time after its invocation, or never. The search includes it only where
//! another operation depends on it.
//!
//! If no valid ordering exists, a [`Breach`] identifies the return event at which the history fails, lists the
//! operations that could be ordered up to that point, and describes two operations that contradict each other.
//! [`disputed_write`] finds the write involved in an incorrect result.
//!
//! If every put specifies a version, no search is needed. The [`versioned`] module checks such histories.
//!
//! The `history-reader` crate reads histories from files. It is a separate crate because no lab test needs it, which
//! allows it to be compiled with less optimization.
//!
//! The only supported models are registers, mutexes and key-value stores of strings. Operations that read one key and
//! write another are not supported.
//!
//! Sources: M. Herlihy and J. Wing, *Linearizability: a correctness condition for concurrent objects*, 1990. J. Wing
//! and C. Gong, *Testing and verifying concurrent objects*, 1993. G. Lowe, *Testing for linearizability*, 2017.
//!
//! Boundary: this crate has no side effects and depends only on std, not on Raft, the simulator or anything else in
//! `tests`. It reads the clock only to enforce a deadline.

mod answer_sources;
mod checker;
mod explain;
mod explain_get;
mod history;
mod initial_value_guess;
mod model;
mod obvious_violations;
mod search;
mod search_tables;
#[cfg(test)]
mod tests;
pub mod versioned;
mod visited_states;
mod written_pieces;

pub use answer_sources::{DisputedWrite, disputed_write};
pub use checker::{Breach, BreachKind, Judgement, Limits, Verdict, check};
pub use history::{Call, Clock, Model, Operation, Outcome, abbreviated, quoted};
pub use initial_value_guess::missing_initial;
pub use model::may_end_in;

/// Makes cargo rebuild this crate for each workspace that shares a build folder; see `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");
