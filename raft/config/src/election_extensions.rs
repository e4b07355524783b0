//! Defines optional election features from Ongaro's thesis. The labs do not ask for them; a real cluster uses them.

/// The optional election features from Ongaro's thesis that a server uses. By default it uses none.
///
/// Use both or neither. With pre-vote, followers that hear a leader elect no other leader, so a leader that has lost
/// its majority has to step down by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Extensions {
    /// Whether a server raises its term only after a majority has said that it would vote for it (§9.6 of the thesis).
    pub pre_vote: bool,
    /// Whether a leader steps down when no majority has replied for an election timeout (§6.2 of the thesis).
    pub check_quorum: bool,
}

impl Extensions {
    /// Returns the extensions for a cluster on real machines: both pre-vote and check-quorum.
    pub fn real_cluster() -> Self {
        Self { pre_vote: true, check_quorum: true }
    }
}

/// The name of the RPC that asks a leader to hand its leadership to a follower (§3.10 of the thesis).
///
/// Its argument is `()`, and its reply is a `bool`. The reply comes when another server leads, or after an election
/// timeout, and is true if the server does not lead then. A Raft need not offer this RPC.
pub const TRANSFER_LEADERSHIP: &str = "TransferLeadership";
