//! The server, which offers one [`Store`] to all clerks.
//!
//! Each request runs on a thread of its own, and takes the lock once. That critical section is the moment at which the
//! call takes effect, so all calls are linearizable.

use std::sync::Arc;

use labrpc::Service;
use labsim::sync::Mutex;

use crate::message::{GET, GetArgs, GetReply, PUT, PutArgs, PutReply};
use crate::store::Store;

/// A key-value server. It remembers nothing about its clients (NoClientState).
#[derive(Debug)]
pub struct Server {
    store: Mutex<Store>,
}

impl Server {
    /// Creates a server without keys.
    pub fn new() -> Arc<Self> {
        Arc::new(Self { store: Mutex::new(Store::default()) })
    }

    /// Returns the methods that clerks call.
    pub fn service(self: &Arc<Self>) -> Service {
        let (for_get, for_put) = (Arc::clone(self), Arc::clone(self));
        Service::new().method(GET, move |args| for_get.get(args)).method(PUT, move |args| for_put.put(args))
    }

    fn get(&self, args: GetArgs) -> GetReply {
        self.store.lock().get(&args.key).cloned()
    }

    fn put(&self, args: PutArgs) -> PutReply {
        // One critical section compares the version and writes. Otherwise two puts could both find their version.
        self.store.lock().put(args.key, args.value, args.version)
    }
}
