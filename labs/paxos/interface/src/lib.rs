//! The types provided to acceptors and clerks. `interface.rs` defines the client operations, which are the same as in
//! part 1A. `message.rs` defines the Paxos messages, which the tests inspect on the network.
//!
//! Boundary: contains only types and traits, and no protocol logic.

mod interface;
mod message;

pub use self::interface::{KeyValue, PutError, Version, Versioned};
pub use self::message::{
    ACCEPT, Accept, AcceptReply, Ballot, PREPARE, Prepare, PrepareReply, Promise, Proposal, Refusal, State,
};

/// Makes cargo rebuild this crate for each workspace that shares a build folder; see `.cargo/config.toml`.
const _: Option<&str> = option_env!("RAFTLAB_WORKSPACE");
