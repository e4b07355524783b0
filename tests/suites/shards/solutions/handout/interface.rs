//! Server settings, errors, and the requests that move a shard. This file is provided; the tests rely on it.

use std::fmt;

use serde::{Deserialize, Serialize};
use shard_config::{ConfigNumber, ShardId};

/// The settings with which a server is started.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// The approximate log size, in bytes, at which the server takes a snapshot. `None` turns snapshots off.
    pub max_raft_state: Option<usize>,
    /// The settings of the server's Raft peer.
    pub raft: raft::Settings,
}

/// A change to the value of a key.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Write {
    /// Replaces the key's value with this string.
    Put(String),
    /// Appends this string to the key's value.
    Append(String),
}

/// The first phase of a move: the group stops serving the shard and returns its data. The reply is a [`FreezeReply`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct FreezeArgs {
    /// The shard that moves.
    pub shard: ShardId,
    /// The number of the configuration that assigns the shard to another group.
    pub number: ConfigNumber,
}

/// The data of a frozen shard. The encoding is private to the groups.
pub type FreezeReply = Result<Vec<u8>, Refusal>;

/// The second phase of a move: the group stores the shard and starts serving it. The reply is a [`StepReply`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct InstallArgs {
    /// The shard that moves.
    pub shard: ShardId,
    /// The number of the configuration that assigns the shard to this group.
    pub number: ConfigNumber,
    /// The bytes of the [`FreezeReply`], unchanged.
    pub data: Vec<u8>,
}

/// The third phase of a move: the group discards its frozen copy of the shard. The reply is a [`StepReply`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DeleteArgs {
    /// The shard that has moved.
    pub shard: ShardId,
    /// The number of the configuration that assigns the shard to another group.
    pub number: ConfigNumber,
}

/// `Ok` means that the group has executed the phase, in response to either this request or an earlier copy of it.
pub type StepReply = Result<(), Refusal>;

/// The reason why a server could not return a result for a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Refusal {
    /// The server is not the leader, or timed out waiting for a result. The request may still take effect. Send it to
    /// another server of the group.
    NotLeader,
    /// The group does not serve the shard because the shard is frozen or belongs to another group.
    WrongGroup,
    /// The group has already executed a later phase for this shard: either one with a higher configuration number, or
    /// the Delete that follows this Freeze. The rejected request had no effect.
    Outdated,
    /// The shard has evicted the clerk's session. A store that remembers all clerks never returns this.
    SessionExpired,
}

/// Returned by a write if the shard has evicted the clerk's session. The write took effect either once or not at all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SessionExpired;

impl fmt::Display for SessionExpired {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            "the session expired on this shard; the write may have been executed, so check the value before retrying",
        )
    }
}

impl std::error::Error for SessionExpired {}
