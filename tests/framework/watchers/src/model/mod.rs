//! Models a server's log and Raft's majorities, for the rule checks, the event recorder and the failure reports.
//!
//! | file | has |
//! |---|---|
//! | `log.rs` | a mirror of a server's log |
//! | `quorum.rs` | what a majority is, in any configuration |
//!
//! Of two logs, the one with the greater [`Log::last`] is more up to date (§5.4.1): that is the order of `EntryId`.
//!
//! Boundary: data and arithmetic. It shares no code with the solution, which it helps to judge.

mod log;
pub mod quorum;

pub use self::log::Log;
pub use self::log::item_after;
