//! A lock for clients on different machines, made of nothing but gets and puts.
//!
//! The lock is one key. Its value is the id of the holder, and it is empty or missing while the lock is free. A client
//! takes the lock by a put at the version at which it has seen the lock free. Of all clients that have seen this
//! version, at most one succeeds (MutualExclusion).

use labsim::time::Duration;
use labsim::{rand, thread};
use versioned::{KeyValue, PutError, Version, Versioned};

/// The value of a lock that nobody holds.
const FREE: &str = "";
/// The pause between two looks at a lock that another client holds.
const POLL_PAUSE: Duration = Duration::from_millis(10);

/// One client's handle to a lock. All handles with the same name exclude each other.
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

    /// Waits until this handle holds the lock. Clients do not get the lock in the order in which they have asked.
    ///
    /// # Panics
    ///
    /// If this handle holds the lock already.
    pub fn acquire(&mut self) {
        assert!(self.held_at.is_none(), "lock {} was acquired twice", self.name);
        while self.held_at.is_none() {
            self.held_at = match self.clerk.get(&self.name) {
                None => self.claim(0),
                Some(Versioned { value, version }) if value == FREE => self.claim(version),
                // The last claim ended in doubt, and it has taken effect (LockProgress).
                Some(Versioned { value, version }) if value == self.id => Some(version),
                Some(_) => {
                    thread::sleep(POLL_PAUSE);
                    None
                }
            };
        }
    }

    /// Tries to take a lock that was free at `version`. Returns the new version if this has certainly succeeded.
    fn claim(&mut self, version: Version) -> Option<Version> {
        match self.clerk.put(&self.name, &self.id, version) {
            Ok(()) => Some(version + 1),
            // The next get shows who holds the lock. After `Maybe` that may be this handle.
            Err(PutError::Maybe | PutError::WrongVersion | PutError::NoKey) => None,
        }
    }

    /// Frees the lock.
    ///
    /// # Panics
    ///
    /// If this handle does not hold the lock, or if another client has changed the lock's key meanwhile.
    pub fn release(&mut self) {
        let version = self.held_at.take().unwrap_or_else(|| panic!("cannot release unheld lock {}", self.name));
        match self.clerk.put(&self.name, FREE, version) {
            // Nobody else changes a held lock, so it was an earlier try of this put that has raised the version. Another
            // put could free the lock of the next holder.
            Ok(()) | Err(PutError::Maybe) => {}
            Err(error) => panic!("lock {} was changed while it was held: {error}", self.name),
        }
    }
}
