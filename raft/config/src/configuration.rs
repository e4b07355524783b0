//! Defines a cluster's membership configuration (§6), and its encoding as a command in the log.
//!
//! Configurations are stored on disk, so any change to their format requires a new version number.

use std::collections::BTreeMap;
use std::fmt;

use labrpc::ClientEnd;
use serde::{Deserialize, Serialize};

/// The prefix that marks a log command as a membership configuration. Its last byte is the format's version. It begins
/// with 0xFF so that other commands cannot match: no UTF-8 text and no encoded enum, string or list begins with that
/// byte.
const PREFIX: &[u8] = b"\xFFconfiguration\x01";

/// A map from server id to [address](ClientEnd::address). An id is never reused for another server.
pub type Servers = BTreeMap<u32, String>;

/// The membership of a cluster. A membership change takes three log entries: `CatchingUp`, `Joint` and `Stable`.
///
/// ```
/// use raft_config::{Configuration, Servers};
/// let servers = |ids: [u32; 2]| Servers::from(ids.map(|id| (id, format!("S{id}"))));
/// let offered = Configuration::CatchingUp { old: servers([0, 1]), new: servers([1, 2]) };
/// assert_eq!(Configuration::from_command(&offered.to_command()), Some(offered.clone()));
/// assert_eq!(Configuration::from_command(b"put x 1"), None);
///
/// let joint = offered.next().unwrap();
/// assert!(!offered.is_voter(2) && joint.is_voter(2) && joint.is_voter(0));
/// assert_eq!(joint.next(), Some(Configuration::Stable(servers([1, 2]))));
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Configuration {
    /// The servers of a cluster in which no membership change is in progress: the paper's C-old or C-new.
    Stable(Servers),
    /// The first phase of a membership change: both the old and the new servers receive entries, but only the old ones
    /// count toward a majority.
    CatchingUp {
        /// The servers before the membership change.
        old: Servers,
        /// The servers after the membership change.
        new: Servers,
    },
    /// The paper's C-old,new: an election or a commit needs a majority of each set.
    Joint {
        /// The servers before the membership change.
        old: Servers,
        /// The servers after the membership change.
        new: Servers,
    },
}

impl Configuration {
    /// Returns a cluster's initial configuration, in which server `i` has the address of `ends[i]`.
    pub fn first(ends: &[ClientEnd]) -> Self {
        Self::Stable((0..).zip(ends.iter().map(ClientEnd::address)).collect())
    }

    /// Encodes this configuration as a command for the log.
    pub fn to_command(&self) -> Vec<u8> {
        [PREFIX, &labrpc::encode(self)].concat()
    }

    /// Decodes a configuration from a log command. Returns `None` for any other command, without decoding it.
    #[inline]
    pub fn from_command(command: &[u8]) -> Option<Self> {
        Self::decode(command.strip_prefix(PREFIX)?)
    }

    #[cold]
    fn decode(bytes: &[u8]) -> Option<Self> {
        labrpc::decode(bytes).ok()
    }

    /// Returns the configuration for the next phase of a membership change, or `None` if this one is `Stable`.
    pub fn next(&self) -> Option<Self> {
        match self {
            Self::Stable(_) => None,
            Self::CatchingUp { old, new } => Some(Self::Joint { old: old.clone(), new: new.clone() }),
            Self::Joint { new, .. } => Some(Self::Stable(new.clone())),
        }
    }

    /// Returns the servers before and after the membership change. For `Stable` the two sets are the same.
    pub fn old_and_new(&self) -> (&Servers, &Servers) {
        match self {
            Self::Stable(servers) => (servers, servers),
            Self::CatchingUp { old, new } | Self::Joint { old, new } => (old, new),
        }
    }

    /// Returns the sets of voting servers: two for `Joint`, and one otherwise. An election or a commit needs a majority
    /// of each set.
    pub fn voters(&self) -> impl Iterator<Item = &Servers> {
        let (old, new) = self.old_and_new();
        std::iter::once(old).chain(matches!(self, Self::Joint { .. }).then_some(new))
    }

    /// Returns whether `server` counts toward the majority in elections and commits.
    pub fn is_voter(&self, server: u32) -> bool {
        self.voters().any(|voters| voters.contains_key(&server))
    }

    /// Returns the id and address of each server that receives log entries, without duplicates.
    pub fn members(&self) -> impl Iterator<Item = (u32, &str)> {
        let (old, new) = self.old_and_new();
        let added = new.iter().filter(|(id, _)| !old.contains_key(id));
        old.iter().chain(added).map(|(id, address)| (*id, address.as_str()))
    }

    /// Returns whether `server` receives log entries in this configuration, as a voter or while it catches up.
    pub fn is_member(&self, server: u32) -> bool {
        self.address(server).is_some()
    }

    /// Returns the address of `server`, or `None` if it is not a member.
    pub fn address(&self, server: u32) -> Option<&str> {
        let (old, new) = self.old_and_new();
        old.get(&server).or_else(|| new.get(&server)).map(String::as_str)
    }
}

impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |servers: &Servers| servers.keys().map(|id| format!("S{id}")).collect::<Vec<_>>().join(" ");
        match self {
            Self::Stable(servers) => write!(f, "Stable({})", names(servers)),
            Self::CatchingUp { old, new } => write!(f, "CatchingUp({} -> {})", names(old), names(new)),
            Self::Joint { old, new } => write!(f, "Joint({} -> {})", names(old), names(new)),
        }
    }
}
