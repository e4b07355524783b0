//! The service's state machine, which holds the key-value pairs and the clerks' sessions.
//!
//! The store is deterministic. The same commands in the same order lead to the same store and the same answers, on
//! every server and after every restart.

use raft::{Bytes, Index};
use replica::{Freshness, Machine, SessionId, Sessions};
use serde::{Deserialize, Serialize};

use crate::extensions::CowMap;
use crate::message::{Command, Request, Write, WriteOutcome};

/// The store's answer to a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    /// The id of the session that was opened.
    Opened(SessionId),
    /// The value that was read. It is empty if the key was never written.
    Value(String),
    /// The result of a write.
    Written(WriteOutcome),
}

/// The key-value state machine. It holds the key-value pairs, and the client sessions used to detect duplicate writes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Store {
    /// A map from keys to values that is cheap to clone for a snapshot.
    values: CowMap,
    pub(crate) sessions: Sessions,
}

impl Store {
    /// Returns an empty store that keeps at most `sessions_max` sessions.
    pub fn new(sessions_max: usize) -> Self {
        Self { values: CowMap::default(), sessions: Sessions::new(sessions_max) }
    }

    /// Returns the value of a key, which is empty if the key was never written.
    pub fn get(&self, key: &str) -> String {
        self.values.get(key).cloned().unwrap_or_default()
    }

    /// Executes a write, unless an earlier log entry contained the same request (§8).
    fn write_once(&mut self, index: Index, request: Request) -> WriteOutcome {
        match self.sessions.use_number(request.session, request.number, index) {
            Freshness::New => {
                self.write(request.key, request.write);
                WriteOutcome::Done
            }
            Freshness::Seen => WriteOutcome::Done,
            Freshness::Expired => WriteOutcome::SessionExpired,
        }
    }

    fn write(&mut self, key: String, write: Write) {
        match write {
            Write::Put(value) => *self.values.get_or_default(key) = value,
            Write::Append(value) => self.values.get_or_default(key).push_str(&value),
        }
    }
}

impl Machine for Store {
    type Command = Command;
    type Answer = Answer;

    fn apply(&mut self, index: Index, command: Command) -> Answer {
        match command {
            Command::OpenSession => Answer::Opened(self.sessions.open(index)),
            Command::Get { key } => Answer::Value(self.get(&key)),
            Command::Write(request) => Answer::Written(self.write_once(index, request)),
        }
    }

    fn snapshot(&self) -> Bytes {
        labrpc::encode(self).into()
    }

    fn snapshot_later(&mut self) -> Box<dyn FnOnce() -> Bytes + Send> {
        let store = Self { values: self.values.share(), sessions: self.sessions.clone() };
        Box::new(move || store.snapshot())
    }

    fn restore(&mut self, snapshot: &[u8]) {
        self.values = CowMap::default(); // Free the old values first, to avoid holding two stores in memory.
        *self = labrpc::decode(snapshot).expect("a store has encoded the snapshot");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(session: SessionId, number: u64, write: Write) -> Command {
        Command::Write(Request { session, number, key: "k".to_owned(), write })
    }

    /// Returns a store with one open session, in which the key `k` has the value "ab".
    fn store() -> (Store, SessionId) {
        let mut store = Store::new(2);
        let Answer::Opened(session) = store.apply(1, Command::OpenSession) else { panic!("it opens") };
        store.apply(2, write(session, 1, Write::Put("a".to_owned())));
        store.apply(3, write(session, 2, Write::Append("b".to_owned())));
        (store, session)
    }

    #[test]
    fn a_command_is_executed_once_3a() {
        let (mut store, session) = store();
        assert_eq!(store.get("k"), "ab");
        for index in 4..6 {
            let answer = store.apply(index, write(session, 2, Write::Append("b".to_owned())));
            assert_eq!(answer, Answer::Written(WriteOutcome::Done));
        }
        assert_eq!(store.apply(6, Command::Get { key: "k".to_owned() }), Answer::Value("ab".to_owned()));
        assert_eq!(store.apply(7, Command::Get { key: "other".to_owned() }), Answer::Value(String::new()));
    }

    #[test]
    fn a_snapshot_preserves_duplicate_detection_3b() {
        let (mut store, session) = store();
        let mut other = Store::new(2);
        other.restore(&store.snapshot());
        assert_eq!(other, store);
        for machine in [&mut store, &mut other] {
            machine.apply(4, write(session, 2, Write::Append("b".to_owned())));
            assert_eq!(machine.get("k"), "ab");
        }
    }

    #[test]
    fn an_expired_session_changes_nothing_3a() {
        let (mut store, session) = store();
        store.apply(4, Command::OpenSession);
        store.apply(5, Command::OpenSession);
        let answer = store.apply(6, write(session, 3, Write::Put("c".to_owned())));
        assert_eq!((answer, store.get("k")), (Answer::Written(WriteOutcome::SessionExpired), "ab".to_owned()));
    }
}
