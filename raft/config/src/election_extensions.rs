//! Defines optional election features from Ongaro's thesis. Real clusters use them, but the labs do not require them.

/// Selects optional election features from Ongaro's thesis. All of them are disabled by default.
///
/// Enable both features or neither. With pre-vote, followers will not elect a new leader while they still hear from the
/// current one, so a leader that has lost its majority must step down on its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Extensions {
    /// Whether a server checks that a majority would vote for it before incrementing its term (§9.6 of the thesis).
    pub pre_vote: bool,
    /// Whether a leader steps down if it does not hear from a majority for an election timeout (§6.2 of the thesis).
    pub check_quorum: bool,
}

impl Extensions {
    /// Returns the extensions for a cluster on real machines: both pre-vote and check-quorum.
    pub fn real_cluster() -> Self {
        Self { pre_vote: true, check_quorum: true }
    }
}

/// The name of the RPC that asks a leader to transfer leadership to a follower (§3.10 of the thesis).
///
/// The RPC takes `()` and returns a `bool`. The server replies once another server has become the leader, or after an
/// election timeout. The reply is true if the server is not the leader at that point. Implementing this RPC is
/// optional.
pub const TRANSFER_LEADERSHIP: &str = "TransferLeadership";
