//! Enforces a budget on the total size of the commands that a leader has appended but not yet applied.
//!
//! These rules keep the budget from blocking a server forever:
//!
//! - A command of any size is accepted as long as usage is below the limit. Even a command larger than the limit is
//!   therefore accepted eventually, and usage exceeds the limit by at most one command.
//! - A command's bytes are released when its index is applied, even if another entry or a snapshot has replaced it.
//! - A command's bytes are also released when its term ends. Its entry may have been replaced, and even if the entry is
//!   still in the log, it can be committed only together with a new command (§5.4.2).
//! - The limit applies to small and large commands separately, so neither kind can starve the other.
//! - Clerks with large writes wait in a first-come, first-served queue. A clerk loses its place if it stops polling.

use std::collections::BTreeMap;

use labsim::time::Instant;
use raft::Index;
use replica::{LogPosition, SessionId};

use super::admission::{CommandSummary, WriteId};

/// The estimated memory used by a command in addition to its key and value. It is added to each command's size, so that
/// even empty commands count toward the limit on uncommitted bytes.
const OVERHEAD_BYTES: usize = 128;

/// The maximum number of queued large writes. While the queue is full, additional clerks keep polling without being
/// queued.
const QUEUE_MAX: usize = 1024;

/// The result of [`Budget::charge`]: whether a command fits within the limit on uncommitted bytes or is already in the
/// log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Charge {
    /// The command fits and now counts toward the limit on uncommitted bytes. The caller must call [`Budget::record`]
    /// once Raft has appended the command, or [`Budget::refund`] if Raft rejects it.
    Accepted,
    /// An earlier attempt at the same write is already in the log at this position.
    AlreadyInLog(LogPosition),
    NoRoom,
}

/// A large write that is waiting to be sent to the leader. Its clerk has asked for permission with the `Admit` RPC, but
/// has not sent the data yet.
struct QueuedWrite {
    session: SessionId,
    bytes: usize,
    expiry: Instant,
}

/// Limits the total size of the commands that a leader has appended but not yet applied.
///
/// Invariant: `small_bytes + large_bytes` equals the total size of `commands` plus any accepted commands that have not
/// yet been recorded or refunded. Each size includes a fixed overhead.
pub(super) struct Budget {
    limit_bytes: usize,
    small_bytes: usize,
    large_bytes: usize,
    commands: BTreeMap<LogPosition, CommandSummary>,
    /// The log position of each write that has been appended but not yet applied. This lets a retry find the entry from
    /// its earlier attempt.
    writes: BTreeMap<WriteId, LogPosition>,
    /// A lower bound on the terms in `commands`. It avoids a scan for commands from past terms every time a command is
    /// rejected.
    oldest_term: u64,
    queue: Vec<QueuedWrite>,
}

impl Budget {
    pub(super) fn new(limit_bytes: usize) -> Self {
        Self {
            limit_bytes: limit_bytes.max(1), // A limit of 0 still allows one command at a time.
            small_bytes: 0,
            large_bytes: 0,
            commands: BTreeMap::new(),
            writes: BTreeMap::new(),
            oldest_term: 0,
            queue: Vec::new(),
        }
    }

    /// Counts a command toward the leader's limit on uncommitted bytes, before it is appended to the log. Counts
    /// nothing if the command is already in the log or the limit is reached.
    pub(super) fn charge(&mut self, command: CommandSummary, last_applied: Index) -> Charge {
        self.release_up_to(last_applied);
        if let Some(position) = self.position_of(command) {
            return Charge::AlreadyInLog(position);
        }
        if *self.bytes_in_use(command) >= self.limit_bytes {
            return Charge::NoRoom;
        }
        *self.bytes_in_use(command) += command.bytes + OVERHEAD_BYTES;
        if let Some(id) = command.write.filter(|_| command.is_large()) {
            self.queue.retain(|queued| queued.session != id.session);
        }
        Charge::Accepted
    }

    /// Records the log position that Raft assigned to an accepted command.
    pub(super) fn record(&mut self, command: CommandSummary, position: LogPosition) {
        self.commands.insert(position, command);
        self.oldest_term = self.oldest_term.min(position.term);
        if let Some(id) = command.write {
            self.writes.insert(id, position);
        }
    }

    /// Subtracts a command's size from the leader's count of uncommitted bytes, which undoes `charge`.
    pub(super) fn refund(&mut self, command: CommandSummary) {
        *self.bytes_in_use(command) -= command.bytes + OVERHEAD_BYTES;
    }

    /// Returns true if there is room for a clerk to send `command` now.
    ///
    /// Large writes are served in order of arrival. This call adds a large write to the queue, or renews its place
    /// there, until `expiry`. The writes ahead of it count toward the limit.
    pub(super) fn take_turn(
        &mut self,
        command: CommandSummary,
        last_applied: Index,
        now: Instant,
        expiry: Instant,
    ) -> bool {
        self.release_up_to(last_applied);
        if self.position_of(command).is_some() {
            return true; // A retry reuses the existing entry, so it needs no extra room.
        }
        let bytes_ahead = match command.write {
            Some(id) if command.is_large() => {
                self.queue.retain(|queued| queued.expiry > now);
                self.enqueue(QueuedWrite { session: id.session, bytes: command.bytes, expiry })
            }
            _ => 0,
        };
        self.bytes_in_use(command).saturating_add(bytes_ahead) < self.limit_bytes
    }

    /// Releases the bytes of all commands that this server appended before `term`.
    pub(super) fn release_terms_before(&mut self, term: u64) {
        if term <= self.oldest_term {
            return;
        }
        self.oldest_term = term;
        for (position, command) in std::mem::take(&mut self.commands) {
            if position.term < term {
                self.release(position, command);
            } else {
                self.commands.insert(position, command);
            }
        }
    }

    fn release_up_to(&mut self, last_applied: Index) {
        while let Some(first) = self.commands.first_entry().filter(|first| first.key().index <= last_applied) {
            let (position, command) = first.remove_entry();
            self.release(position, command);
        }
    }

    fn release(&mut self, position: LogPosition, command: CommandSummary) {
        self.refund(command);
        // Two concurrent attempts at the same write may both be appended, but `writes` records only one of them.
        if let Some(id) = command.write.filter(|id| self.writes.get(id) == Some(&position)) {
            self.writes.remove(&id);
        }
    }

    /// Adds a large write to the queue, or updates its session's existing entry in place. Returns the total size of the
    /// writes ahead of it.
    fn enqueue(&mut self, write: QueuedWrite) -> usize {
        let place = self.queue.iter().position(|queued| queued.session == write.session).unwrap_or(self.queue.len());
        if place < self.queue.len() {
            self.queue[place] = write;
        } else if place < QUEUE_MAX {
            self.queue.push(write);
        }
        self.queue[..place].iter().map(|queued| queued.bytes).fold(0, usize::saturating_add)
    }

    fn position_of(&self, command: CommandSummary) -> Option<LogPosition> {
        self.writes.get(&command.write?).copied()
    }

    /// Returns the counter that `command` is charged to: either `small_bytes` or `large_bytes`.
    fn bytes_in_use(&mut self, command: CommandSummary) -> &mut usize {
        if command.is_large() { &mut self.large_bytes } else { &mut self.small_bytes }
    }
}

#[cfg(test)]
mod tests {
    use labsim::time::Duration;

    use super::super::admission::LARGE_BYTES;
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn write(session: Index, bytes: usize) -> CommandSummary {
        CommandSummary { bytes, write: Some(WriteId { session: SessionId(session), number: 1 }) }
    }

    fn append(budget: &mut Budget, command: CommandSummary, index: Index, term: u64) {
        assert_eq!(budget.charge(command, 0), Charge::Accepted);
        budget.record(command, LogPosition { index, term });
    }

    #[test]
    fn any_one_command_fits_and_makes_room_when_its_index_is_applied_3a() {
        for limit_bytes in [0, 100] {
            for command in [CommandSummary::OPEN_SESSION, CommandSummary::of_get("key"), write(1, 999)] {
                let mut budget = Budget::new(limit_bytes);
                append(&mut budget, command, 5, 1);
                assert_eq!(budget.charge(write(2, 1), 4), Charge::NoRoom);
                assert_eq!(budget.charge(write(2, 1), 9), Charge::Accepted, "a snapshot has passed over index 5");
                budget.refund(write(2, 1));
                assert_eq!((budget.small_bytes, budget.commands.len(), budget.writes.len()), (0, 0, 0));
            }
        }
    }

    #[test]
    fn a_retry_finds_its_entry_until_the_term_is_over_3a() {
        let (mut budget, now) = (Budget::new(300), Instant::now());
        append(&mut budget, write(1, 100), 9, 1);
        append(&mut budget, write(2, 100), 7, 3);
        assert_eq!(budget.charge(write(1, 100), 0), Charge::AlreadyInLog(LogPosition { index: 9, term: 1 }));
        assert!(budget.take_turn(write(1, 100), 0, now, now) && !budget.take_turn(write(3, 100), 0, now, now));
        budget.release_terms_before(3);
        assert_eq!(budget.charge(write(1, 100), 0), Charge::Accepted);
        assert_eq!(budget.charge(write(2, 100), 0), Charge::AlreadyInLog(LogPosition { index: 7, term: 3 }));
    }

    #[test]
    fn small_and_large_commands_have_separate_budgets_3a() {
        for (first, second) in [(1, LARGE_BYTES), (LARGE_BYTES, 1)] {
            let mut budget = Budget::new(100);
            append(&mut budget, write(1, first), 1, 1);
            assert_eq!(budget.charge(write(2, first), 0), Charge::NoRoom);
            assert_eq!(budget.charge(write(2, second), 0), Charge::Accepted);
        }
    }

    #[test]
    fn large_writes_take_turns_and_a_silent_clerk_loses_its_place_3a() {
        let (mut budget, start) = (Budget::new(LARGE_BYTES), Instant::now());
        let asks = |budget: &mut Budget, session, last_applied, now| {
            budget.take_turn(write(session, LARGE_BYTES), last_applied, now, now + 2 * SECOND)
        };
        assert_eq!([1, 2, 3, 4].map(|session| asks(&mut budget, session, 0, start)), [true, false, false, false]);
        append(&mut budget, write(1, LARGE_BYTES), 1, 1);
        assert!(!asks(&mut budget, 2, 0, start), "the first write is not applied yet");
        assert!(asks(&mut budget, 2, 1, start));
        assert_eq!([4, 3].map(|session| asks(&mut budget, session, 1, start + SECOND)), [false, false]);
        assert_eq!([4, 3].map(|session| asks(&mut budget, session, 1, start + 2 * SECOND)), [false, true]);
    }

    #[test]
    fn the_queue_is_bounded_3a() {
        let (mut budget, now) = (Budget::new(usize::MAX), Instant::now());
        for session in 0..=QUEUE_MAX as Index {
            assert!(budget.take_turn(write(session, LARGE_BYTES), 0, now, now + SECOND));
        }
        assert_eq!(budget.queue.len(), QUEUE_MAX);
    }
}
