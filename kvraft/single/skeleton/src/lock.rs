//! A lock for clients on different machines, which you write in lab 1B.

use labsim::time::Duration;
use labsim::{rand, thread};

use crate::interface::KeyValue;

/// One client's handle to a lock. Handles with the same name refer to the same lock.
pub struct Lock {
    /// All communication with the server and other clients goes through `self.clerk.get(..)` and `self.clerk.put(..)`.
    clerk: Box<dyn KeyValue>,
    name: String,
}

impl Lock {
    /// Creates a handle to the lock called `name`, without acquiring the lock.
    pub fn new(clerk: Box<dyn KeyValue>, name: &str) -> Self {
        Self { clerk, name: name.to_owned() }
    }

    /// Blocks until this handle holds the lock. The tests never call this on a handle that already holds it.
    pub fn acquire(&mut self) {
        panic!("1B: not implemented yet: kvraft/single/docs/1b.md")
    }

    /// Frees the lock. The tests call this only on the handle that holds the lock.
    pub fn release(&mut self) {
        panic!("1B: not implemented yet: kvraft/single/docs/1b.md")
    }
}
