//! The service that clients call.
//!
//! Boundary: messages in, answers out. Order and waiting are in `replica.rs`, what
//! commands do in `store.rs`.

use std::sync::Arc;

use labrpc::{ClientEnd, Message, Responder, Service};
use labsim::channel;
use labsim::disk::Disk;
use raft::{Raft, ReadError, ServerId};
use serde::Serialize;

use crate::interface::{Reads, Settings};
use crate::message::{Command, Refusal, Request, SessionId, WriteOutcome};
use crate::replica::{Replica, SubmitError};
use crate::store::{Answer, Store};

/// Answers a clerk.
type Reply<T> = Responder<Result<T, Refusal>>;

/// One server of the key-value service.
pub struct KvServer {
    replica: Arc<Replica<Store>>,
    reads: Reads,
}

impl KvServer {
    /// Starts server `me` of the cluster that `ends` lead to, with what its disk has kept.
    /// The caller has to offer [`service`](Self::service) to the others and to clients.
    /// The threads belong to the calling thread's node.
    ///
    /// # Panics
    ///
    /// As [`Raft::new`]; if `sessions_max` is 0.
    pub fn new(ends: Vec<ClientEnd>, me: ServerId, disk: Disk, settings: Settings) -> Arc<Self> {
        let (apply_tx, apply_rx) = channel::unbounded();
        let raft = Raft::new(ends, me, disk, apply_tx, settings.raft);
        let store = Store::new(settings.sessions_max);
        let replica = Replica::new(raft, apply_rx, store, settings.max_raft_state);
        Arc::new(Self { replica, reads: settings.reads })
    }

    /// What this server offers: to clients, and Raft's own to the other servers.
    pub fn service(self: &Arc<Self>) -> Service {
        let [opens, reads, writes] = [(); 3].map(|()| Arc::clone(self));
        let raft = self.raft().service();
        raft.method_later("OpenSession", move |(), reply| opens.open_session(reply))
            .method_later("Get", move |key, reply| reads.get(key, reply))
            .method_later("Write", move |request, reply| writes.write(request, reply))
    }

    /// Its Raft.
    pub fn raft(&self) -> &Arc<Raft> {
        self.replica.raft()
    }

    /// Tells this server's threads to end. What others ask is still answered, mostly by
    /// a refusal.
    pub fn kill(&self) {
        self.raft().kill();
    }

    fn open_session(&self, reply: Reply<SessionId>) {
        self.submit(&Command::OpenSession, reply, |answer| match answer {
            Answer::Opened(id) => id,
            answer => panic!("a session was opened, and the answer is {answer:?}"),
        });
    }

    fn write(&self, request: Request, reply: Reply<WriteOutcome>) {
        self.submit(&Command::Write(request), reply, |answer| match answer {
            Answer::Written(outcome) => outcome,
            answer => panic!("a key was written, and the answer is {answer:?}"),
        });
    }

    fn get(self: &Arc<Self>, key: String, reply: Reply<String>) {
        if self.reads == Reads::Log {
            return self.get_through_log(key, reply);
        }
        // Weak, since the server keeps this function.
        let (server, asked) = (Arc::downgrade(self), key.clone());
        let answer = move |read| match (read, server.upgrade()) {
            (Ok(value), _) => reply.send(Ok(value)),
            (Err(ReadError::NothingCommitted), Some(server)) => server.get_through_log(key, reply), // A new leader.
            (Err(ReadError::TimedOut), _) => reply.send(Err(Refusal::TimedOut)),
            (Err(_), _) => reply.send(Err(Refusal::NotLeader)),
        };
        self.replica.read_then(move |store| store.get(&asked), answer);
    }

    fn get_through_log(&self, key: String, reply: Reply<String>) {
        self.submit(&Command::Get { key }, reply, |answer| match answer {
            Answer::Value(value) => value,
            answer => panic!("a key was read, and the answer is {answer:?}"),
        });
    }

    /// Replies with what `unpack` makes of the command's answer.
    fn submit<T: Serialize + Message>(&self, command: &Command, reply: Reply<T>, unpack: fn(Answer) -> T) {
        self.replica.submit_then(command, move |answer| {
            reply.send(answer.map(unpack).map_err(|error| match error {
                SubmitError::NotTaken => Refusal::NotLeader,
                SubmitError::Lost => Refusal::Lost,
                SubmitError::Unknown => Refusal::TimedOut,
            }));
        });
    }
}
