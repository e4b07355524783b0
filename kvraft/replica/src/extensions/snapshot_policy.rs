//! Decides when the log has grown long enough for the service to take a snapshot.
//!
//! In lab part 3B, a snapshot is due when the commands applied since the last snapshot total `max_raft_state` bytes.
//! With that rule alone, the snapshot cost per command would grow with the size of the store. A real cluster therefore
//! also lets the log grow to a percentage of the last snapshot's size (§5.1.2 of Ongaro's thesis).

/// The estimated size of a log entry in bytes, not counting its command.
const ENTRY_OVERHEAD_BYTES: usize = 8;

pub(crate) struct SnapshotPolicy {
    /// The log size, in bytes, at which a snapshot is due. `None` turns snapshots off.
    max_raft_state: Option<usize>,
    /// The log size at which a snapshot is due, as a percentage of the last snapshot's size. This threshold applies
    /// only if it is higher than `max_raft_state`.
    log_percent: usize,
    /// The total size of the log entries applied since the service started its last snapshot.
    log_bytes: usize,
    /// The size of the last snapshot.
    snapshot_bytes: usize,
    /// True while a snapshot is being encoded or saved.
    is_in_progress: bool,
}

impl SnapshotPolicy {
    pub(crate) fn new(max_raft_state: Option<usize>, log_percent: usize) -> Self {
        Self { max_raft_state, log_percent, log_bytes: 0, snapshot_bytes: 0, is_in_progress: false }
    }

    pub(crate) fn count_command(&mut self, command_bytes: usize) {
        self.log_bytes += command_bytes + ENTRY_OVERHEAD_BYTES;
    }

    /// Records that the service has restored a snapshot of `snapshot_bytes` bytes from Raft, and resets the log size to
    /// 0.
    pub(crate) fn count_installed_snapshot(&mut self, snapshot_bytes: usize) {
        self.log_bytes = 0;
        self.snapshot_bytes = snapshot_bytes;
    }

    pub(crate) fn is_due(&self) -> bool {
        let Some(max_raft_state) = self.max_raft_state else { return false };
        let limit = max_raft_state.max(self.snapshot_bytes / 100 * self.log_percent);
        !self.is_in_progress && self.log_bytes > 0 && self.log_bytes >= limit
    }

    pub(super) fn begin_snapshot(&mut self) {
        self.log_bytes = 0;
        self.is_in_progress = true;
    }

    pub(super) fn finish_snapshot(&mut self, snapshot_bytes: usize) {
        self.snapshot_bytes = snapshot_bytes;
        self.is_in_progress = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_is_due_when_the_log_reaches_its_limit_3b() {
        // Columns: the limit, the log size, the last snapshot's size, and whether a snapshot is due.
        let rows = [
            (Some(30), 29, 0, false),
            (Some(30), 30, 0, true),
            (Some(30), 99, 400, false),
            (Some(30), 100, 400, true),
            (Some(0), 0, 0, false),
            (None, 999, 0, false),
        ];
        for (max_raft_state, log_bytes, snapshot_bytes, is_due) in rows {
            let mut policy = SnapshotPolicy { log_bytes, snapshot_bytes, ..SnapshotPolicy::new(max_raft_state, 25) };
            assert_eq!(policy.is_due(), is_due, "{log_bytes} bytes");
            policy.begin_snapshot();
            policy.log_bytes = log_bytes;
            assert!(!policy.is_due(), "only one snapshot is made at a time");
        }
    }
}
