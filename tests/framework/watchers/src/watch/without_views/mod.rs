//! Checks a Raft that publishes no views, so that hiding its state does not hide its bugs.
//!
//! Messages give two bounds on a server's log. It contains at most what was delivered to it (`deliveries.rs`), and at least
//! what it has acknowledged (`promises.rs`). Its disk is checked by asking a restarted copy for votes (`vote_probe.rs`).

mod deliveries;
mod promises;
mod vote_probe;

pub(super) use self::deliveries::Deliveries;
pub(super) use self::promises::Promises;
