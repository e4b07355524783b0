//! Tells clusters apart, by their initial addresses and by the random tokens that identify their servers' data folders.
//!
//! Each folder has a random token. A server knows the tokens of the servers that it has met, and of the servers that
//! those have met. Two processes are of the same cluster unless they know different tokens of one first server.
//!
//! The servers need not agree on any further number. A first leader needs the votes of a majority of the first servers,
//! so a server that has accepted an entry knows the tokens of such a majority. Two majorities have a server in common.
//! So if two clusters have begun on the same addresses with other folders, any two of their servers with entries
//! disagree.
//!
//! The tokens of servers that joined later decide nothing here. Such a server has its token in its name, so no other
//! folder can answer for it, and it gets a new number if it joins again.
//!
//! `kvraft/cluster/docs/identity.md` has the whole argument.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClusterId {
    /// The addresses of the cluster's initial servers, in the order of their ids. They stay the same when the members
    /// change.
    pub(crate) first: Vec<String>,
    /// For each known server id, the random number that identifies that server's data folder. A wiped folder gets a new
    /// number, which reveals the loss of data.
    pub(crate) tokens: BTreeMap<u32, u32>,
}

impl ClusterId {
    /// Returns true if a majority of the cluster's initial servers have met, which shows in this cluster id holding the
    /// random ids of their data folders. No log entry can exist before that.
    pub(crate) fn is_formed(&self) -> bool {
        2 * self.first_tokens().count() > self.first.len()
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
        // A restored cluster may have no server of that number, so the address names it.
        let address = &self.first[*self.disputed(other).first()? as usize];
        Some(format!(
            "they disagree about the identity of {address}: that server's data folder was wiped, restored or recreated"
        ))
    }

    /// Merges `other`, a peer's id of the same cluster, into this one. It adds the random ids of the servers' data
    /// folders that this one lacks, and returns true if there were any.
    pub(crate) fn learn(&mut self, other: &Self) -> bool {
        let before = self.tokens.len();
        other.tokens.iter().for_each(|(id, token)| _ = self.tokens.entry(*id).or_insert(*token));
        self.tokens.len() > before
    }

    fn first_tokens(&self) -> impl Iterator<Item = (&u32, &u32)> {
        self.tokens.range(..self.first.len() as u32)
    }
}

/// The handshake message in which each side of a new connection identifies itself. It is JSON, so that later releases
/// can add fields.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Introduction {
    /// The sender's cluster, or None for a client that has not found its cluster yet.
    pub(crate) cluster: Option<ClusterId>,
    /// The sender's server id, or `None` for a client.
    pub(crate) server: Option<u32>,
    /// The term in which the sender is the leader, or `None` if it is not the leader.
    pub(crate) leads: Option<u64>,
}

impl Introduction {
    /// Decodes a handshake message. An empty one, from a program that sends none, counts as a client without a cluster.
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
