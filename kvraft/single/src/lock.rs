//! A lock for clients on different machines, built entirely from gets and puts.
//!
//! The lock is stored in a single key. The value is the holder's id, and is empty or missing while the lock is free.
//! When a client sees that the lock is free, it tries to acquire the lock with a put that specifies the version it just
//! read. If several clients read the same version, at most one of their puts succeeds (MutualExclusion).

use labsim::time::Duration;
use labsim::{rand, thread};
use versioned::{KeyValue, PutError, Version, Versioned};

/// The value of a lock that nobody holds.
const FREE: &str = "";
/// The polling interval while another client holds the lock.
const POLL_PAUSE: Duration = Duration::from_millis(10);

/// One client's handle to a lock. Handles with the same name refer to the same lock.
pub struct Lock {
    clerk: Box<dyn KeyValue>,
    name: String,
    /// The value that marks the lock as held by this handle. No other handle writes this value.
    id: String,
    /// The version of the key while this handle holds the lock. Only the holder changes a held lock.
    held_at: Option<Version>,
}

impl Lock {
    /// Creates a handle to the lock called `name`, without acquiring the lock.
    pub fn new(clerk: Box<dyn KeyValue>, name: &str) -> Self {
        Self { clerk, name: name.to_owned(), id: format!("{:016x}", rand::next_u64()), held_at: None }
    }

    /// Blocks until this handle holds the lock. The lock is not fair: waiting clients may acquire it in any order.
    ///
    /// # Panics
    ///
    /// Panics if this handle already holds the lock.
    pub fn acquire(&mut self) {
        assert!(self.held_at.is_none(), "lock {} was acquired twice", self.name);
        while self.held_at.is_none() {
            self.held_at = match self.clerk.get(&self.name) {
                None => self.claim(0),
                Some(Versioned { value, version }) if value == FREE => self.claim(version),
                // Our last put returned `Maybe`, but it did take effect (LockProgress).
                Some(Versioned { value, version }) if value == self.id => Some(version),
                Some(_) => {
                    thread::sleep(POLL_PAUSE);
                    None
                }
            };
        }
    }

    /// Tries to acquire a lock that was free at `version`. Returns the new version if the put is known to have
    /// succeeded.
    fn claim(&mut self, version: Version) -> Option<Version> {
        match self.clerk.put(&self.name, &self.id, version) {
            Ok(()) => Some(version + 1),
            // The next get will show who holds the lock. After `Maybe`, the holder may be this handle.
            Err(PutError::Maybe | PutError::WrongVersion | PutError::NoKey) => None,
        }
    }

    /// Frees the lock.
    ///
    /// # Panics
    ///
    /// Panics if this handle does not hold the lock, or if another client changed the lock's key while it was held.
    pub fn release(&mut self) {
        let version = self.held_at.take().unwrap_or_else(|| panic!("cannot release unheld lock {}", self.name));
        match self.clerk.put(&self.name, FREE, version) {
            // Only the holder changes a held lock, so `Maybe` means that an earlier attempt at this put succeeded.
            // Retrying with a newer version could release the lock after another client has acquired it.
            Ok(()) | Err(PutError::Maybe) => {}
            Err(error) => panic!("lock {} was changed while it was held: {error}", self.name),
        }
    }
}
