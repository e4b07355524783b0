//! What acceptors and clerks are given. `interface.rs` has the calls of a client, which are those of part 1A.
//! `message.rs` has the messages of Paxos, which the tests read on the network.
//!
//! Boundary: types only. Decides nothing.

mod interface;
mod message;

pub use self::interface::{KeyValue, PutError, Version, Versioned};
pub use self::message::{
    ACCEPT, Accept, AcceptReply, Ballot, PREPARE, Prepare, PrepareReply, Promise, Proposal, Refusal, State,
};
