//! The view that a server publishes for the tests, which holds its state and the changes to its log.
//!
//! `publish.rs` fills the views in, and the tests read them.

use labsim::time::Instant;

use crate::message::{Entry, EntryId, Index, ServerId, Term};

/// A server's role, without the data that belongs to the role.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RoleName {
    /// The server is a follower, which replies to candidates and leaders.
    Follower,
    /// The server is a candidate, which asks for votes.
    Candidate,
    /// The server is the elected leader of its term.
    Leader,
}

/// What a leader knows of one other server's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PeerProgress {
    /// The follower that these indexes describe.
    pub server: ServerId,
    /// Figure 2's `nextIndex`: the first entry to send.
    pub next: Index,
    /// Figure 2's `matchIndex`: the last entry that the follower is known to have stored.
    pub matched: Index,
}

/// A server's state at the moment its lock was released, with the changes to its log since its previous view.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct View {
    /// The id of the server.
    pub server: ServerId,
    /// The server's current term.
    pub term: Term,
    /// The server's role in its current term.
    pub role: RoleName,
    /// The candidate that the server voted for in its current term, if any.
    pub voted_for: Option<ServerId>,
    /// The last entry of the server's log.
    pub last: EntryId,
    /// The last entry that the server's snapshot includes.
    pub base: EntryId,
    /// The highest log index that the server knows to be committed.
    pub commit_index: Index,
    /// The index of the last entry that the server has delivered, or is delivering, to its service.
    pub last_applied: Index,
    /// The first log index whose entry was added, replaced or removed since the previous view. It is `last.index + 1`
    /// if nothing has changed.
    pub changed_from: Index,
    /// The log entries from `changed_from` up to `last`.
    pub changed: Vec<Shown>,
    /// A leader's next and match index for each follower.
    pub progress: Vec<PeerProgress>,
    /// When the server becomes a candidate unless it hears from a leader.
    pub election_deadline: Option<Instant>,
}

/// A log entry as it appears in a `View`, with a hash in place of its command.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Shown {
    /// The term in which a leader received the entry.
    pub term: Term,
    /// A hash of the command. In practice, different commands have different hashes.
    pub digest: u64,
}

impl Shown {
    /// Returns the term of `entry` and the hash of its command.
    pub fn of(entry: &Entry) -> Self {
        Self { term: entry.term, digest: digest(&entry.command) }
    }
}

/// Hashes `bytes` with a variant of FNV-1a that takes eight bytes at a time.
fn digest(bytes: &[u8]) -> u64 {
    const OFFSET: u64 = 0xcbf2_9ce4_8422_2325;
    const PRIME: u64 = 0x0000_0100_0000_01b3;
    let (words, rest) = bytes.as_chunks::<8>();
    let mixed =
        words.iter().fold(OFFSET, |hash, word| (hash ^ u64::from_le_bytes(*word)).wrapping_mul(PRIME).rotate_left(29));
    let rest = rest.iter().fold(mixed, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(PRIME));
    (rest ^ bytes.len() as u64).wrapping_mul(PRIME)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_commands_have_other_digests_2b() {
        let mut digests: Vec<u64> = (0..64).map(|len| digest(&vec![0; len])).collect();
        digests.extend([&b"x"[..], b"y", b"12345678", b"12345679", b"123456789"].map(digest));
        let count = digests.len();
        digests.sort_unstable();
        digests.dedup();
        assert_eq!(digests.len(), count);
    }
}
