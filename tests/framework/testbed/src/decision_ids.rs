//! Allocates the ranges of owner IDs that identify a test's decisions during shrinking.
//!
//! A decision is identified by its kind, its owner and a number. Saved `.run` files contain these identifiers, so the
//! ranges must never change.

/// The number of owners, called lanes, that each round of a test has for its threads. Each thread numbers its faults and
/// commands in its own lane, so that their names do not depend on the other threads.
pub const LANES: u64 = 0x100;

/// The owner of the decision whether a client takes part.
pub(crate) const PARTICIPANTS: u64 = 1;

/// The first owner of a client's calls. It is above the lanes of a test's rounds.
pub(crate) const CLIENTS: u64 = 0xc00_0000;

/// The distance between the owners of the groups' sizes. It is above the owners of clients.
pub const GROUPS: u64 = 0x1000_0000;

/// The first owner of the messages that a fault rule hits. The owners of links are lower.
pub(crate) const MESSAGES: u64 = 1 << 63;

/// The distance between the owners of two injected fault rules, each of which has an owner for each node.
pub(crate) const RULES: u64 = 1 << 32;
