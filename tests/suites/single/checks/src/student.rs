//! The interface that the tests use to run a student's server, clerk and lock (parts 1A and 1B).
//!
//! It is implemented in `tests/src/single_adapter`, so that editing the student's crate does not recompile the tests.

use std::fmt::Debug;
use std::sync::Arc;

use labrpc::{ClientEnd, Service};
pub use linear::versioned::Answer;

/// The registered implementations. The adapter adds one at link time.
#[linkme::distributed_slice]
pub static SINGLE_SERVERS: [&'static dyn Programs];

/// Returns the programs under test, if the workspace has any. The framework's own tests substitute other programs
/// through the run's environment.
pub(crate) fn programs() -> Option<&'static dyn Programs> {
    labsim::environment::get().or(SINGLE_SERVERS.first().copied())
}

/// The constructors of a student's server, clerk and lock.
pub trait Programs: Sync {
    /// Creates a server, and returns it with its RPC service.
    fn server(&self) -> (Arc<dyn Debug + Send + Sync>, Service);
    /// Creates a clerk that calls `server`.
    fn clerk(&self, server: ClientEnd) -> Box<dyn Clerk>;
    /// Creates a handle to the lock called `name`, which makes its calls through `clerk`.
    fn lock(&self, clerk: Box<dyn Clerk>, name: &str) -> Box<dyn Lock>;
}

/// A client of the single server.
pub trait Clerk: Send {
    /// Reads a key. The answer is `Found` or `Missing`.
    fn get(&mut self, key: &str) -> Answer;
    /// Writes a key if its version matches. The answer is never `Found` or `Missing`.
    fn put(&mut self, key: &str, value: &str, version: u64) -> Answer;
}

/// One client's handle to a lock.
pub trait Lock {
    /// Waits until this handle holds the lock.
    fn acquire(&mut self);
    /// Frees the lock.
    fn release(&mut self);
}
