//! Allocates the ranges of owner IDs that identify a test's decisions during shrinking.
//!
//! A decision is identified by its kind, its owner and a number. Saved `.run` files contain these identifiers, so the
//! ranges must never change.

/// The number of owner IDs, called lanes, that are reserved for each round of a test. Each test thread numbers its
/// faults and commands in its own lane, so that their identifiers do not depend on the other threads.
pub const LANES: u64 = 0x100;

/// The owner ID of the decisions to keep or omit an entire client.
pub(crate) const PARTICIPANTS: u64 = 1;

/// The owner ID of client 0's calls. Client `n` uses `CLIENTS + n`. The range starts above the lanes of all rounds.
pub(crate) const CLIENTS: u64 = 0xc00_0000;

/// Decisions about the size of group `n` use the owner ID `n * GROUPS`. The stride exceeds the clients' owner IDs.
pub const GROUPS: u64 = 0x1000_0000;

/// The first owner ID for message faults that a fault rule injects. Random link faults use lower IDs.
pub(crate) const MESSAGES: u64 = 1 << 63;

/// The number of owner IDs that are reserved for each injected fault rule, which uses one ID per calling node.
pub(crate) const RULES: u64 = 1 << 32;
