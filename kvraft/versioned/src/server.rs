//! The server, which gives all clerks access to a single [`Store`].
//!
//! Each request runs on its own thread and acquires the lock once. The call takes effect atomically in that critical
//! section, so all calls are linearizable.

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
    /// Creates an empty server.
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
        // Check the version and write in one critical section, or two puts with the same version could both succeed.
        self.store.lock().put(args.key, args.value, args.version)
    }
}
