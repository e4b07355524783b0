//! The client, which runs both phases of Paxos for each of its calls.

use labrpc::ClientEnd;
use labsim::channel::{self, Receiver};
use labsim::disk::Disk;
use labsim::time::{Duration, Instant};
use labsim::{rand, thread};
use paxos_interface::{
    ACCEPT, Accept, AcceptReply, Ballot, KeyValue, PREPARE, Prepare, PrepareReply, PutError, State, Version, Versioned,
};

/// A client of the store. It makes one call at a time.
pub struct Clerk {
    id: u64,
    acceptors: Vec<ClientEnd>,
}

impl Clerk {
    /// Creates a clerk. `id` is unique among running clerks. After a crash, the tests create a new clerk with the same
    /// `id` and `disk`. If you follow the handout, you do not need the disk.
    pub fn new(id: u64, acceptors: Vec<ClientEnd>, disk: Disk) -> Self {
        Self { id, acceptors }
    }

    /// Sends a `Prepare` to all acceptors in parallel and returns a channel that receives their replies. If a request
    /// or reply is lost, the channel receives nothing for that acceptor. The channel closes once every RPC has
    /// finished.
    fn send_prepares(&self, request: &Prepare) -> Receiver<PrepareReply> {
        let (reply_tx, reply_rx) = channel::unbounded();
        for acceptor in &self.acceptors {
            let acceptor = acceptor.clone();
            let request = request.clone();
            let reply_tx = reply_tx.clone();
            thread::spawn("prepare", move || {
                if let Ok(reply) = acceptor.call::<Prepare, PrepareReply>(PREPARE, &request) {
                    let _ = reply_tx.send(reply); // The clerk may have stopped listening.
                }
            });
        }
        reply_rx
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        panic!("PX: not implemented yet: labs/paxos/docs/px.md")
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        panic!("PX: not implemented yet: labs/paxos/docs/px.md")
    }
}
