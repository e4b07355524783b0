//! The two Paxos RPCs (section 2.2 of "Paxos Made Simple"). Construct messages with `new`, and read their
//! fields directly.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::interface::Versioned;

/// The RPC method for phase 1. Its request is a [`Prepare`], and its reply is a [`PrepareReply`].
pub const PREPARE: &str = "Prepare";
/// The RPC method for phase 2. Its request is an [`Accept`], and its reply is an [`AcceptReply`].
pub const ACCEPT: &str = "Accept";

/// The state of one key. `None` means that the key does not exist.
pub type State = Option<Versioned>;
/// An acceptor's answer in phase 1.
pub type PrepareReply = Result<Promise, Refusal>;
/// An acceptor's answer in phase 2. `Ok` means that the proposal is accepted.
pub type AcceptReply = Result<(), Refusal>;

/// A proposal number. Ballots are ordered by round, then by proposer. The default value is the lowest ballot. A ballot
/// is displayed as `round.proposer`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Ballot {
    /// The proposer's counter, which begins at 1.
    pub round: u64,
    /// The clerk's ID, which ensures that different clerks never use the same ballot.
    pub proposer: u64,
}

/// A state with the ballot under which it was proposed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Proposal {
    /// The ballot of the proposal.
    pub ballot: Ballot,
    /// The proposed state of the key.
    pub state: State,
}

/// Asks an acceptor to promise that it will not accept any lower ballot for a key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Prepare {
    /// The key. Each key has its own promises and proposals.
    pub key: String,
    /// The ballot to promise.
    pub ballot: Ballot,
}

/// Asks an acceptor to accept a state for a key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Accept {
    /// The key.
    pub key: String,
    /// A ballot that a majority has promised.
    pub ballot: Ballot,
    /// The proposed state of the key.
    pub state: State,
}

/// An acceptor's positive reply to a [`Prepare`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Promise {
    /// The proposal with the highest ballot that the acceptor has accepted for the key, if it has accepted any.
    pub accepted: Option<Proposal>,
}

/// An acceptor's negative reply to a [`Prepare`] or an [`Accept`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Refusal {
    /// The highest ballot that the acceptor has promised or accepted for the key.
    pub promised: Ballot,
}

impl Ballot {
    /// Creates a ballot from a round number and a proposer ID.
    pub const fn new(round: u64, proposer: u64) -> Self {
        Self { round, proposer }
    }
}

impl Proposal {
    /// Creates a proposal.
    pub const fn new(ballot: Ballot, state: State) -> Self {
        Self { ballot, state }
    }
}

impl Prepare {
    /// Creates a phase 1 request.
    pub fn new(key: impl Into<String>, ballot: Ballot) -> Self {
        Self { key: key.into(), ballot }
    }
}

impl Accept {
    /// Creates a phase 2 request.
    pub fn new(key: impl Into<String>, ballot: Ballot, state: State) -> Self {
        Self { key: key.into(), ballot, state }
    }
}

impl Promise {
    /// Creates a promise that reports this proposal.
    pub const fn new(accepted: Option<Proposal>) -> Self {
        Self { accepted }
    }
}

impl Refusal {
    /// Creates a refusal that reports the ballot that the proposer must exceed.
    pub const fn new(promised: Ballot) -> Self {
        Self { promised }
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.round, self.proposer)
    }
}

impl fmt::Debug for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
