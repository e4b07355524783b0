//! The table that detects duplicate writes (§8: "if it receives a command whose serial number has already been
//! executed, it responds immediately without re-executing").
//!
//! The table is part of the state machine: it is changed only by commands, in log order, and it is included in
//! snapshots. As a result, every server has the same table at a given index, even after installing a snapshot.

use std::collections::{BTreeMap, BTreeSet};

use raft::Index;
use serde::{Deserialize, Serialize};

/// The id of a clerk's session, which is the index of the command that opened the session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct SessionId(pub Index);

/// Whether a write is new, is a duplicate, or belongs to an expired session. The store executes only new writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Freshness {
    /// The write has not been executed before.
    New,
    /// The write must not be executed, because it was executed before or its clerk has since sent a later write.
    Seen,
    /// The session was evicted, or was never opened.
    Expired,
}

/// A bounded table of client sessions, which remembers each session's last write in order to detect duplicates.
///
/// The table orders commands by an *index*, which must increase with every call. This is normally the log index. If the
/// table moves from one log to another, its owner must use its own command counter instead.
///
/// Invariant: `by_use` contains each session exactly once, paired with the index of its last use.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Sessions {
    max: usize,
    sessions: BTreeMap<SessionId, Session>,
    /// The sessions, least recently used first. The first one is the next to be evicted.
    by_use: BTreeSet<(Index, SessionId)>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Session {
    /// The sequence number of the session's last executed write. A clerk makes one call at a time, so all of its
    /// earlier calls have finished.
    number: u64,
    /// The log index of the last command that used this session. The session with the lowest such index is evicted
    /// first.
    used: Index,
}

impl Sessions {
    /// Returns an empty table that keeps at most `max` sessions.
    ///
    /// # Panics
    ///
    /// Panics if `max` is 0.
    pub fn new(max: usize) -> Self {
        assert!(max >= 1, "the session limit must be at least 1");
        Self { max, sessions: BTreeMap::new(), by_use: BTreeSet::new() }
    }

    /// Opens a session for the command at `index`. If the table is full, evicts the least recently used session.
    pub fn open(&mut self, index: Index) -> SessionId {
        let id = SessionId(index);
        self.sessions.insert(id, Session { number: 0, used: index });
        self.by_use.insert((index, id));
        if self.sessions.len() > self.max
            && let Some((_, oldest)) = self.by_use.pop_first()
        {
            self.sessions.remove(&oldest);
        }
        id
    }

    /// Checks whether a session's write with sequence number `number` is new, and records it as executed. `index` is
    /// the write's log index.
    pub fn use_number(&mut self, id: SessionId, number: u64, index: Index) -> Freshness {
        let Some(session) = self.sessions.get_mut(&id) else { return Freshness::Expired };
        self.by_use.remove(&(session.used, id));
        self.by_use.insert((index, id));
        session.used = index;
        if number <= session.number {
            return Freshness::Seen;
        }
        session.number = number;
        Freshness::New
    }

    /// Returns true if the session is open and its write with sequence number `number` is a duplicate. Unlike
    /// [`use_number`](Self::use_number), it changes nothing.
    pub fn has_executed(&self, id: SessionId, number: u64) -> bool {
        self.sessions.get(&id).is_some_and(|session| number <= session.number)
    }

    /// The number of open sessions.
    pub fn count(&self) -> usize {
        self.sessions.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn a_repeated_sequence_number_is_a_duplicate_3a() {
        let mut sessions = Sessions::new(10);
        let (a, b) = (sessions.open(1), sessions.open(2));
        assert_eq!(sessions.use_number(a, 1, 3), Freshness::New);
        assert_eq!(sessions.use_number(a, 1, 4), Freshness::Seen);
        assert_eq!(sessions.use_number(b, 1, 5), Freshness::New, "the number belongs to another clerk");
        assert_eq!(sessions.use_number(a, 2, 6), Freshness::New);
        assert_eq!(sessions.use_number(a, 1, 7), Freshness::Seen, "an old copy arrives late");
    }

    #[test]
    fn the_least_recently_used_session_is_evicted_3a() {
        let mut sessions = Sessions::new(2);
        let (a, b) = (sessions.open(1), sessions.open(2));
        sessions.use_number(a, 1, 3);
        let c = sessions.open(4);
        assert_eq!(sessions.use_number(b, 1, 5), Freshness::Expired);
        assert_eq!((sessions.use_number(a, 1, 6), sessions.use_number(c, 1, 7)), (Freshness::Seen, Freshness::New));
        assert_eq!(sessions.count(), 2);
    }

    proptest! {
        /// For any order of writes, the session table lets each write execute at most once, and never holds more
        /// sessions than its limit.
        #[test]
        fn no_write_is_executed_twice_3a(calls in prop::collection::vec((0_u64..6, 1_u64..5), 0..60)) {
            let mut sessions = Sessions::new(3);
            let mut executed = BTreeSet::new();
            for (index, (who, number)) in (1..).zip(calls) {
                // Only some of the indexes 1 to 5 open a session, so some writes use a session that is not open.
                if number == 4 {
                    sessions.open(index);
                } else if sessions.use_number(SessionId(who), number, index) == Freshness::New {
                    prop_assert!(executed.insert((who, number)), "session {} number {}", who, number);
                }
                prop_assert!(sessions.count() <= 3 && sessions.by_use.len() == sessions.count());
            }
        }
    }
}
