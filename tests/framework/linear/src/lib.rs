//! Checks histories for linearizability: whether the clients saw one store that handles one call at a time.
//!
//! A history is linearizable if each call can be given a moment between its invocation and its return, so that the
//! calls, carried out one at a time at those moments, give the same results (Herlihy and Wing, 1990). This is what a
//! replicated service guarantees its clients: the servers may crash, change their leader and resend, but no client can
//! see that there is more than one server.
//!
//! [`check`] looks for such moments, or rather for the order that they make. That is
//! hard in general, and easy for most histories, because few calls overlap at a time:
//!
//! - The search (`search.rs`) is Wing and Gong's (1993): place an operation that may come next, go
//!   on, and backtrack when there is no way forward.
//! - It is memoised (Lowe, 2017): two orders of the same operations that end in the
//!   same state have the same future. Without that, ten writes that overlap cost ten
//!   factorial orders; with it, 2^10 sets at most.
//! - It goes key by key ([Horn and Kroening](https://arxiv.org/abs/1504.00204), 2015, call it
//!   P-compositionality; porcupine made it popular): keys do not affect each other.
//! - An operation that contradicts earlier ones by itself (`obvious_violations.rs`) needs no search.
//! - It leaves out an operation that has the same effect as another one (`search.rs`). In a history
//!   of gets and of appends with different texts, that is nearly all operations.
//! - A state (`model.rs`) is a number, however long the text is.
//!
//! [`Limits`] bounds steps, time and memory. A history that exceeds them gets [`Verdict::Unknown`],
//! and never a pass. The problem is NP-complete, so for any limit some history exceeds it: one with
//! many writes that overlap, and few reads that show their order.
//!
//! A call without an answer may take effect at any time after it, or never. So it is placed only
//! where another operation needs it.
//!
//! If there is no such order, the [`Breach`] names the return that breaks the history, lists the
//! operations that could be placed up to there, and describes two operations that contradict each
//! other. [`disputed_write`] finds the write behind a wrong answer.
//!
//! A store whose puts name a version needs no search. The module [`versioned`] checks its histories.
//!
//! The crate `history-reader` reads histories from files. It is apart from this crate because no lab test needs it, so
//! it need not be optimised as much.
//!
//! Left out: further models besides registers, mutexes and texts by key; and operations that read one
//! key and write another.
//!
//! Sources: M. Herlihy and J. Wing, *Linearizability: a correctness condition for
//! concurrent objects*, 1990. J. Wing and C. Gong, *Testing and verifying concurrent
//! objects*, 1993. G. Lowe, *Testing for linearizability*, 2017.
//!
//! Boundary: pure, and std only. Knows no raft, no simulator, and nothing else of `tests`. Reads
//! the clock only for a deadline.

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
