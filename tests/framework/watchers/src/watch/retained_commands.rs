//! Counts the test's commands that are still in memory, to check that a snapshot frees the log.
//!
//! After taking a snapshot, a server must discard the commands that the snapshot covers, both in memory and on disk. A
//! test can inspect only the disk directly. However, the leader's log holds the same allocation that the test
//! submitted, not a copy, so the test can detect when the command's last owner drops it.
//!
//! The other servers receive copies over the network, and those copies are not counted.

use std::sync::Arc;

use raft_interface::Bytes;

/// Creates test commands and counts those still in memory. Each command holds a clone of the `Arc` until it is dropped.
#[derive(Clone, Debug, Default)]
pub struct Memory(Arc<()>);

/// The bytes of one command, with a handle that keeps the command counted until it is dropped.
struct Counted {
    bytes: Vec<u8>,
    _held: Memory,
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Memory {
    /// Creates a command that is counted until its last clone is dropped.
    pub fn command(&self, bytes: Vec<u8>) -> Bytes {
        Bytes::from_owner(Counted { bytes, _held: self.clone() })
    }

    /// Returns the number of commands that are still in memory.
    pub fn held(&self) -> u64 {
        Arc::strong_count(&self.0) as u64 - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_held_until_its_last_clone_is_dropped() {
        let memory = Memory::default();
        let (first, second) = (memory.command(b"x".to_vec()), memory.command(b"y".to_vec()));
        let clone = first.clone();
        assert_eq!((memory.held(), &clone[..], &second[..]), (2, &b"x"[..], &b"y"[..]));
        drop(first);
        assert_eq!(memory.held(), 2);
        drop(clone);
        assert_eq!(memory.held(), 1);
    }
}
