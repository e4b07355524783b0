//! Implements the `std::sync::Once` API on top of labsim's `sync`.

use crate::sync::{self, opaque};

/// One-time initialization with the same API as `std::sync::Once`.
#[derive(Default)]
pub struct Once(sync::Once);

/// The state passed to an initializer, which indicates whether an earlier initializer panicked.
#[derive(Debug)]
pub struct OnceState {
    poisoned: bool,
}

impl OnceState {
    /// Returns true if an earlier initializer has panicked.
    pub fn is_poisoned(&self) -> bool {
        self.poisoned
    }
}

impl Once {
    /// Creates a `Once` whose initializer has not run.
    pub const fn new() -> Self {
        Self(sync::Once::new())
    }

    /// Runs `initialize` unless an initializer has completed. Panics if an earlier initializer panicked.
    #[track_caller]
    pub fn call_once<F: FnOnce()>(&self, initialize: F) {
        self.0.call_once(initialize);
    }

    /// Like `call_once`, but runs `initialize` even if an earlier initializer panicked.
    #[track_caller]
    pub fn call_once_force<F: FnOnce(&OnceState)>(&self, initialize: F) {
        self.0.call_once_force(|state| initialize(&OnceState { poisoned: state.is_poisoned() }));
    }

    /// Returns true if an initializer has completed.
    #[track_caller]
    pub fn is_completed(&self) -> bool {
        self.0.is_completed()
    }

    /// Blocks until an initializer has completed. Panics if one panicked.
    #[track_caller]
    pub fn wait(&self) {
        self.0.wait();
    }

    /// Like `wait`, but continues to wait if an initializer panicked.
    #[track_caller]
    pub fn wait_force(&self) {
        self.0.wait_force();
    }
}

opaque!(Once);
