//! Models a server's log and Raft's majorities, for the rule checks, the event recorder and the failure reports.
//!
//! | file | contents |
//! |---|---|
//! | `log.rs` | a copy of a server's log |
//! | `quorum.rs` | majority calculations for any configuration |
//!
//! The ordering of `EntryId` matches §5.4.1, so the log with the greater [`Log::last`] is the more up-to-date one.
//!
//! Boundary: this module contains only data types and arithmetic. It shares no code with the solution that it helps to
//! check.

mod log;
pub mod quorum;

pub use self::log::Log;
pub(crate) use self::log::item_after;
