//! The RPC handlers of a key-value server. Each turns a request into a command, and the command's result into a reply.
//!
//! Handlers never wait for a result. Each registers a callback with the [`Replica`], and the callback sends the reply.

use std::sync::Arc;

use labrpc::{ClientEnd, Message, Responder, Service};
use labsim::channel;
use labsim::disk::Disk;
use raft::{Raft, ReadError, ServerId};
use replica::{Replica, SessionId, SubmitError};
use serde::Serialize;

use crate::extensions::Admission;
use crate::interface::{Reads, Settings};
use crate::message::{Command, Refusal, Request, WriteOutcome};
use crate::store::{Answer, Store};

/// A handle for replying to a clerk's request.
type Reply<T> = Responder<Result<T, Refusal>>;

/// One server of the key-value service.
pub struct KvServer {
    replica: Arc<Replica<Store>>,
    reads: Reads,
    /// The admission control that enforces size and load limits in a real cluster. The labs do not need it.
    admission: Admission,
}

impl KvServer {
    /// Starts server `me` from the state on `disk`. `ends` are the RPC endpoints of the cluster's servers.
    ///
    /// The caller must expose [`service`](Self::service) to the other servers and to clients. The server's threads
    /// belong to the calling thread's node.
    ///
    /// # Panics
    ///
    /// Panics if [`Raft::new`] panics, or if `sessions_max` is 0.
    pub fn new(ends: Vec<ClientEnd>, me: ServerId, disk: Disk, settings: Settings) -> Arc<Self> {
        let (apply_tx, apply_rx) = channel::unbounded();
        let raft = Raft::new(ends, me, disk, apply_tx, settings.raft);
        let store = Store::new(settings.sessions_max);
        let replica = Replica::new(raft, apply_rx, store, settings.max_raft_state);
        let admission = Admission::new(Arc::clone(&replica), labsim::environment::get().unwrap_or_default());
        Arc::new(Self { replica, reads: settings.reads, admission })
    }

    /// Returns this server's RPC methods: Raft's own, plus the key-value methods that clerks call.
    pub fn service(self: &Arc<Self>) -> Service {
        let [opener, reader, writer, admitter] = std::array::from_fn(|_| Arc::clone(self));
        self.raft()
            .service()
            .method_later("OpenSession", move |(), reply| opener.open_session(reply))
            .method_later("Get", move |key, reply| reader.get(key, reply))
            .method_later("Write", move |request, reply| writer.write(request, reply))
            .method_later("Admit", move |command, reply| reply.send(admitter.admission.verdict(command)))
    }

    /// Returns the Raft peer of this server.
    pub fn raft(&self) -> &Arc<Raft> {
        self.replica.raft()
    }

    /// Tells this server's threads to exit. Any later requests from clerks are rejected.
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
        match self.reads {
            Reads::Log => self.get_through_log(key, reply),
            Reads::Index => self.get_by_read_index(key, reply),
        }
    }

    fn get_through_log(&self, key: String, reply: Reply<String>) {
        self.submit(&Command::Get { key }, reply, |answer| match answer {
            Answer::Value(value) => value,
            answer => panic!("a key was read, and the answer is {answer:?}"),
        });
    }

    /// Answers a Get from the store, without an entry in the log (§8).
    fn get_by_read_index(self: &Arc<Self>, key: String, reply: Reply<String>) {
        // The server owns the callback, so a strong reference would create a cycle.
        let server = Arc::downgrade(self);
        let key_to_read = key.clone();
        let send_reply = move |result| match (result, server.upgrade()) {
            (Ok(value), _) => reply.send(Ok(value)),
            // A new leader does not know which entries are committed until it has committed an entry of its own.
            (Err(ReadError::NothingCommitted), Some(server)) => server.get_through_log(key, reply),
            (Err(ReadError::TimedOut), _) => reply.send(Err(Refusal::TimedOut)),
            (Err(_), _) => reply.send(Err(Refusal::NotLeader)),
        };
        self.replica.read_then(move |store| store.get(&key_to_read), send_reply);
    }

    /// Submits a command to the log, and replies with its result. `unpack` extracts the reply's value from the store's
    /// answer.
    fn submit<T: Serialize + Message>(&self, command: &Command, reply: Reply<T>, unpack: fn(Answer) -> T) {
        let send_reply = move |result: Result<Answer, SubmitError>| {
            reply.send(match result {
                Ok(answer) => Ok(unpack(answer)),
                Err(SubmitError::NotTaken) => Err(Refusal::NotLeader),
                Err(SubmitError::Lost) => Err(Refusal::Lost),
                Err(SubmitError::Unknown) => Err(Refusal::TimedOut),
            });
        };
        if self.admission.has_limits() {
            return self.admission.submit_then(command, Box::new(send_reply));
        }
        self.replica.submit_then(command, send_reply);
    }
}
