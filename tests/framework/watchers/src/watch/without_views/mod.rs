//! Checks Raft servers that publish no views, so that hiding their state does not hide their bugs.
//!
//! Messages give an upper and a lower bound on a server's log. The log contains at most the entries delivered to the
//! server (`deliveries.rs`), and at least the entries that the server has acknowledged (`promises.rs`). The disk is
//! checked by restarting a copy of the server and requesting its vote (`vote_probe.rs`).

mod deliveries;
mod promises;
mod vote_probe;

pub(super) use self::deliveries::Deliveries;
pub(super) use self::promises::Promises;
