//! Identifies a cluster by its initial addresses and by its servers' data folders.
//!
//! Each data folder has a random id, called its *token*. A server learns the tokens of the servers that it connects to,
//! along with all the tokens that they know. Two processes with the same initial addresses belong to the same cluster
//! unless they have different tokens for one of the initial servers.
//!
//! The servers do not need to agree on any other identifier. The first leader needs votes from a majority of the
//! initial servers, so any server that has accepted an entry knows the tokens of such a majority. Suppose that two
//! clusters were started on the same addresses with different folders. Because any two majorities overlap, a server
//! with entries in one cluster always disagrees about some token with a server with entries in the other.
//!
//! Overlap does not help while the servers that remember are down, because a majority with wiped folders would look
//! like a new cluster. A new folder therefore *waits*: its server exchanges no Raft RPCs until it knows the token of
//! every initial server.
//!
//! The tokens of servers that joined later are not compared. Such a server's token is part of its name, so a server
//! with a different folder cannot answer in its place. If it joins again, it gets a new id.
//!
//! See `kvraft/cluster/docs/identity.md` for the full argument.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClusterId {
    /// The addresses of the cluster's initial servers, in the order of their ids. They stay the same when the members
    /// change.
    pub(crate) first: Vec<String>,
    /// The token of each known server's data folder, keyed by server id. A wiped folder gets a new random token, which
    /// reveals the data loss.
    pub(crate) tokens: BTreeMap<u32, u32>,
    /// True if the holder of this id must know every initial server's token before it takes part in Raft.
    #[serde(default)]
    pub(crate) waits_for_all: bool,
}

impl ClusterId {
    /// Returns true if enough of the initial servers have exchanged tokens, directly or through a peer: all of them
    /// for a folder that waits, and otherwise a majority. The holder of this id has no log entry before then.
    pub(crate) fn is_formed(&self) -> bool {
        2 * self.first_tokens().count() > self.first.len() && self.waits_for().is_empty()
    }

    /// Returns the initial servers whose tokens the holder of this id is still waiting for.
    pub(crate) fn waits_for(&self) -> Vec<u32> {
        (0..self.first.len() as u32).filter(|id| self.waits_for_all && !self.tokens.contains_key(id)).collect()
    }

    /// Returns the ids of the initial servers for which this cluster id and `other` record different data folders, as
    /// happens after a folder is wiped or restored.
    pub(crate) fn disputed(&self, other: &Self) -> Vec<u32> {
        let differs = |(id, token): &(&u32, &u32)| other.tokens.get(id).is_some_and(|known| known != *token);
        self.first_tokens().filter(differs).map(|(id, _)| *id).collect()
    }

    /// Compares this cluster id with `other`. Returns a message for the operator if they belong to different clusters,
    /// or `None` if they may belong to the same one.
    pub(crate) fn difference(&self, other: &Self) -> Option<String> {
        if self.first != other.first {
            let (own, other) = (self.first.join(","), other.first.join(","));
            return Some(format!("they were created with different --cluster lists, {own} and {other}"));
        }
        // Identify the server by its address, because a restored cluster may have no server with this id.
        let address = &self.first[*self.disputed(other).first()? as usize];
        Some(format!(
            "they disagree about the identity of {address}: that server's data folder was wiped, restored or recreated"
        ))
    }

    /// Adds any missing tokens from `other`, which must identify the same cluster. Returns true if any were added.
    pub(crate) fn learn(&mut self, other: &Self) -> bool {
        let before = self.tokens.len();
        other.tokens.iter().for_each(|(id, token)| _ = self.tokens.entry(*id).or_insert(*token));
        self.tokens.len() > before
    }

    fn first_tokens(&self) -> impl Iterator<Item = (&u32, &u32)> {
        self.tokens.range(..self.first.len() as u32)
    }
}

/// Formats server ids as a list, such as `S1, S2`.
pub(crate) fn names(ids: &[u32]) -> String {
    Vec::from_iter(ids.iter().map(|id| format!("S{id}"))).join(", ")
}

/// The handshake message in which each side of a new connection identifies itself. It is JSON, so that later releases
/// can add fields.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Introduction {
    /// The sender's cluster, or `None` for a client that has not found its cluster yet.
    pub(crate) cluster: Option<ClusterId>,
    /// The sender's server id, or `None` for a client.
    pub(crate) server: Option<u32>,
    /// The term in which the sender is the leader, or `None` if it is not the leader.
    pub(crate) leads: Option<u64>,
}

impl Introduction {
    /// Decodes a handshake message. A program that sends no message is treated as a client without a cluster.
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, String> {
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        serde_json::from_slice(bytes).map_err(|_| "the peer is not a `cluster` process".to_owned())
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("its keys are numbers")
    }
}
