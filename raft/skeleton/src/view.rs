//! What a peer shows of itself: its state, and how its log has changed.
//!
//! `publish.rs` fills them in, and the tests read them.

use labsim::time::Instant;

use crate::message::{Entry, EntryId, Index, ServerId, Term};

/// A role without what belongs to it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RoleName {
    /// Answers candidates and leaders.
    Follower,
    /// Asks for votes.
    Candidate,
    /// Was elected for its term.
    Leader,
}

/// What a leader knows of one other server's log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PeerProgress {
    /// Whose log.
    pub server: ServerId,
    /// Figure 2's `nextIndex`: the first entry to send.
    pub next: Index,
    /// Figure 2's `matchIndex`: the last entry known to be stored there.
    pub matched: Index,
}

/// What a peer has published: its state at the end of a critical section, and how its
/// log has changed since its last one.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct View {
    /// The server.
    pub server: ServerId,
    /// Its current term.
    pub term: Term,
    /// What it is in that term.
    pub role: RoleName,
    /// The candidate that it voted for in that term.
    pub voted_for: Option<ServerId>,
    /// Its last entry.
    pub last: EntryId,
    /// The last entry that is in its snapshot.
    pub base: EntryId,
    /// The highest entry that it knows to be committed.
    pub commit_index: Index,
    /// The last entry that its service was, or is being, told of.
    pub last_applied: Index,
    /// The first index whose entry is another one than in this peer's last view, or is
    /// gone; one more than the last if nothing has changed.
    pub changed_from: Index,
    /// The entries from there on, up to `last`.
    pub changed: Vec<Shown>,
    /// What a leader knows of the others.
    pub progress: Vec<PeerProgress>,
    /// When it becomes a candidate unless it hears of a leader.
    pub election_deadline: Option<Instant>,
}

/// An entry as a view has it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Shown {
    /// The term in which a leader received it.
    pub term: Term,
    /// The command's digest: two that differ have different ones, for all that matters.
    pub digest: u64,
}

impl Shown {
    /// How a view shows `entry`.
    pub fn of(entry: &Entry) -> Self {
        Self { term: entry.term, digest: digest(&entry.command) }
    }
}

/// FNV-1a over words of eight bytes.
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
