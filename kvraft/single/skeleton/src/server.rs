//! The server, which you write in lab 1A.

use std::collections::BTreeMap;
use std::sync::Arc;

use labrpc::Service;
use labsim::sync::Mutex;

use crate::interface::{PutError, Versioned};
use crate::message::GetArgs;

/// A key-value server. Keep all of its state in this struct and derive `Debug`, because the tests estimate memory use
/// from the length of the `Debug` output.
#[derive(Debug)]
pub struct Server {
    state: Mutex<State>,
}

/// The state shared by all request handlers.
#[derive(Default, Debug)]
struct State {
    // Your keys go here, for example in a `BTreeMap`.
}

impl Server {
    /// Creates an empty server.
    pub fn new() -> Arc<Self> {
        Arc::new(Self { state: Mutex::new(State::default()) })
    }

    /// Returns the RPC methods that your clerk calls. Start with `Service::new()` and chain one `.method(name,
    /// handler)` per method.
    pub fn service(self: &Arc<Self>) -> Service {
        panic!("1A: not implemented yet: kvraft/single/docs/1a.md")
    }
}
