//! A second correct solution to labs 1A and 1B, which differs from `kvraft/single` wherever the handouts allow. The
//! tests must accept it.
//!
//! The server handles all requests with one RPC method, splits its keys into four separately locked buckets, and keeps
//! counters. The clerk reads a key before writing it, sends each get twice in parallel, and backs off between retries.
//! The lock uses a new ID for each attempt, never trusts a put's result, and stores a special word when it is free.

mod interface;

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
use labsim::sync::RwLock;
use labsim::sync::atomic::{AtomicU64, Ordering};
use labsim::time::Duration;
use labsim::{channel, rand, thread};
use serde::{Deserialize, Serialize};

pub use interface::{KeyValue, PutError, Version, Versioned};

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Request {
    Read(String),
    Swap(String, Version, Vec<u8>),
}

/// What the key had when the request came. Version 0 stands for a missing key.
#[derive(Clone, Default, Debug, Serialize, Deserialize)]
struct Found(Version, Vec<u8>);

/// The server.
#[derive(Default, Debug)]
pub struct Server {
    buckets: [RwLock<BTreeMap<String, Found>>; 4],
    requests: AtomicU64,
}

impl Server {
    /// Creates a server without keys.
    pub fn new() -> Arc<Self> {
        Arc::default()
    }

    /// Returns the server's only method.
    pub fn service(self: &Arc<Self>) -> Service {
        let server = Arc::clone(self);
        Service::new().method_later("do", move |request, responder| responder.send(server.execute(request)))
    }

    fn execute(&self, request: Request) -> Found {
        self.requests.fetch_add(1, Ordering::Relaxed);
        let bucket = |key: &str| &self.buckets[key.bytes().map(usize::from).sum::<usize>() % self.buckets.len()];
        match request {
            Request::Read(key) => bucket(&key).read().get(&key).cloned().unwrap_or_default(),
            Request::Swap(key, expected, bytes) => {
                let mut bucket = bucket(&key).write();
                let found = bucket.get(&key).map_or(0, |found| found.0);
                if found == expected {
                    bucket.insert(key, Found(found + 1, bytes));
                }
                Found(found, Vec::new())
            }
        }
    }
}

/// The client.
pub struct Clerk(ClientEnd);

impl Clerk {
    /// Creates a clerk that calls `server`.
    pub fn new(server: ClientEnd) -> Self {
        Self(server)
    }

    /// Sends `copies` requests at once, again and again. Returns the first reply, and the number of failed rounds.
    fn ask(&self, request: &Request, copies: usize) -> (Found, u32) {
        let mut failures = 0;
        loop {
            let (replies_tx, replies) = channel::unbounded();
            for replies_tx in vec![replies_tx; copies] {
                self.0.call_then("ask", "do", request.clone(), move |_, reply| _ = replies_tx.send(reply));
            }
            if let Some(found) = replies.iter().find_map(Result::ok) {
                return (found, failures);
            }
            failures += 1;
            thread::sleep(Duration::from_millis(200.min(25 << failures.min(4))));
        }
    }
}

impl KeyValue for Clerk {
    fn get(&mut self, key: &str) -> Option<Versioned> {
        let (Found(version, bytes), _) = self.ask(&Request::Read(key.into()), 2);
        (version > 0).then(|| Versioned { value: String::from_utf8(bytes).expect("it was a text"), version })
    }

    fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), PutError> {
        // A put that is refused here has sent nothing that could take effect.
        let (Found(mut found, _), mut failures) = (self.ask(&Request::Read(key.into()), 1).0, 0);
        if found == version {
            (Found(found, _), failures) = self.ask(&Request::Swap(key.into(), version, value.into()), 1);
        }
        match (found, failures) {
            _ if found == version => Ok(()),
            (0, _) => Err(PutError::NoKey),
            (_, 0) => Err(PutError::WrongVersion),
            _ => Err(PutError::Maybe),
        }
    }
}

/// A handle to a lock.
pub struct Lock {
    clerk: Box<dyn KeyValue>,
    key: String,
    ticket: String,
}

impl Lock {
    /// Creates a handle, and the lock's key if that is missing.
    pub fn new(mut clerk: Box<dyn KeyValue>, name: &str) -> Self {
        let key = format!("locks/{name}");
        let _ = clerk.put(&key, "open", 0);
        Self { clerk, key, ticket: String::new() }
    }

    /// Waits until this handle holds the lock.
    pub fn acquire(&mut self) {
        self.ticket = format!("ticket {}", rand::next_u64());
        loop {
            match self.look() {
                found if found.value == self.ticket => return,
                found if found.value == "open" => _ = self.clerk.put(&self.key, &self.ticket, found.version),
                _ => thread::sleep(rand::between(Duration::from_millis(100)..Duration::from_millis(200))),
            }
        }
    }

    /// Frees the lock.
    pub fn release(&mut self) {
        while let Some(found) = Some(self.look()).filter(|found| found.value == self.ticket) {
            let _ = self.clerk.put(&self.key, "open", found.version);
        }
    }

    fn look(&mut self) -> Versioned {
        self.clerk.get(&self.key).expect("`new` has created the key")
    }
}
