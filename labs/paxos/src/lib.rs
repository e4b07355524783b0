//! A linearizable key-value store without a leader, after Lamport, "Paxos Made Simple" (2001), and Rystsov, "CASPaxos:
//! Replicated State Machines without logs" (2018). The sections and the rules in the comments are those of Lamport.
//!
//! Each key is one instance of Paxos. A clerk gets a majority of acceptors to promise its ballot, takes the state with the
//! highest accepted ballot, changes that state, and gets a majority to accept the result. Any two majorities share an
//! acceptor, so each state that a majority has accepted is an ancestor of all later proposals. Plain Paxos is the special
//! case in which no proposer changes a state that it finds.
//!
//! | file | has | in §2.2 |
//! |---|---|---|
//! | `acceptor.rs` | promises and accepted proposals, on disk | phases 1b and 2b |
//! | `proposer.rs` | ballots, majorities and retries | phases 1a and 2a |
//! | `clerk.rs` | gets and puts as changes of a state | |
//!
//! # What is left out
//!
//! Keys are never deleted, and the acceptors never change. Each call takes two round trips, although a proposer could
//! prepare its next ballot with its last accept. An acceptor syncs once for each yes, and shares no sync between keys.

mod acceptor;
mod clerk;
mod proposer;

pub use self::acceptor::Acceptor;
pub use self::clerk::Clerk;
