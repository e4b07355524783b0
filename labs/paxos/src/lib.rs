//! A leaderless, linearizable key-value store, based on Lamport, "Paxos Made Simple" (2001), and Rystsov, "CASPaxos:
//! Replicated State Machines without logs" (2018). Section and rule numbers in the comments refer to Lamport's paper.
//!
//! Each key is a separate Paxos instance. A clerk obtains promises for its ballot from a majority of the acceptors,
//! takes the state with the highest accepted ballot, modifies it, and asks a majority to accept the result. Any two
//! majorities overlap, so once a majority has accepted a state, all later proposals build on that state. Classic Paxos
//! is the special case in which proposers never modify an existing state.
//!
//! | File | Contents | In §2.2 |
//! |---|---|---|
//! | `acceptor.rs` | promises and accepted proposals, stored on disk | phases 1b and 2b |
//! | `proposer.rs` | ballots, majorities and retries | phases 1a and 2a |
//! | `clerk.rs` | gets and puts, expressed as state changes | |
//!
//! # What is left out
//!
//! Keys are never deleted, and the set of acceptors is fixed. Each call takes two round trips, although a proposer
//! could piggyback its next `Prepare` on the previous `Accept`. An acceptor syncs once for every request that it
//! grants, and does not batch syncs across keys.

mod acceptor;
mod clerk;
mod proposer;

pub use self::acceptor::Acceptor;
pub use self::clerk::Clerk;
