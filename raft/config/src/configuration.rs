//! A configuration (§6): the servers of a cluster, as a command in its log.
//!
//! They are stored, so their format never changes without a new version.

use std::collections::BTreeMap;
use std::fmt;

use labrpc::ClientEnd;
use serde::{Deserialize, Serialize};

/// A configuration's command begins with this, and its last byte is the format's version. No text in UTF-8 begins with
/// 0xFF, and no encoded enum, string or list does.
const PREFIX: &[u8] = b"\xFFconfiguration\x01";

/// Servers by their numbers, each with its [address](ClientEnd::address). A number is never given to another server.
pub type Servers = BTreeMap<u32, String>;

/// The servers of a cluster. A change takes three entries: `CatchingUp`, `Joint` and `Stable`.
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
    /// No change is under way: the paper's C-old, or C-new.
    Stable(Servers),
    /// A change was asked for. The servers of both sets get entries, and only the old ones count.
    CatchingUp {
        /// The servers before the change.
        old: Servers,
        /// The servers after it.
        new: Servers,
    },
    /// The paper's C-old,new: an election or a commit needs a majority of each set.
    Joint {
        /// The servers before the change.
        old: Servers,
        /// The servers after it.
        new: Servers,
    },
}

impl Configuration {
    /// The configuration before the first entry: all servers that these ends lead to.
    pub fn first(ends: &[ClientEnd]) -> Self {
        Self::Stable((0..).zip(ends.iter().map(ClientEnd::address)).collect())
    }

    /// Its bytes as a command.
    pub fn to_command(&self) -> Vec<u8> {
        [PREFIX, &labrpc::encode(self)].concat()
    }

    /// The configuration that a command is; None for any other command, at once.
    pub fn from_command(command: &[u8]) -> Option<Self> {
        labrpc::decode(command.strip_prefix(PREFIX)?).ok()
    }

    /// The next step of its change, if one is under way.
    pub fn next(&self) -> Option<Self> {
        match self {
            Self::Stable(_) => None,
            Self::CatchingUp { old, new } => Some(Self::Joint { old: old.clone(), new: new.clone() }),
            Self::Joint { new, .. } => Some(Self::Stable(new.clone())),
        }
    }

    /// The servers before its change, and after it. Both are the same if it is stable.
    pub fn old_and_new(&self) -> (&Servers, &Servers) {
        match self {
            Self::Stable(servers) => (servers, servers),
            Self::CatchingUp { old, new } | Self::Joint { old, new } => (old, new),
        }
    }

    /// The sets of which a decision needs a majority each: one, or two.
    pub fn voters(&self) -> impl Iterator<Item = &Servers> {
        let (old, new) = self.old_and_new();
        std::iter::once(old).chain(matches!(self, Self::Joint { .. }).then_some(new))
    }

    /// True if that server's vote and log count.
    pub fn is_voter(&self, server: u32) -> bool {
        self.voters().any(|voters| voters.contains_key(&server))
    }

    /// Each server that gets entries, once, with its address.
    pub fn members(&self) -> impl Iterator<Item = (u32, &str)> {
        let (old, new) = self.old_and_new();
        let added = new.iter().filter(|(id, _)| !old.contains_key(id));
        old.iter().chain(added).map(|(id, address)| (*id, address.as_str()))
    }

    /// True if that server gets entries.
    pub fn is_member(&self, server: u32) -> bool {
        self.address(server).is_some()
    }

    /// The address of a member.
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
