//! Implements the interface of `std::sync::Once` on top of the module `sync`.

use std::ops::Deref;

use crate::sync::{self, opaque};

/// One-time initialisation with the interface of `std::sync::Once`. It dereferences to [`sync::Once`].
#[derive(Default)]
pub struct Once(sync::Once);

/// Tells an initialiser whether an earlier initialiser has panicked.
#[derive(Debug)]
pub struct OnceState {
    poisoned: bool,
}

impl OnceState {
    /// True if an earlier initialiser has panicked.
    pub fn is_poisoned(&self) -> bool {
        self.poisoned
    }
}

impl Once {
    /// Creates a `Once` whose initialiser has not run.
    pub const fn new() -> Self {
        Self(sync::Once::new())
    }

    /// Runs `initialise` unless an earlier initialiser has completed. An earlier one that panicked does not prevent it.
    #[track_caller]
    pub fn call_once_force<F: FnOnce(&OnceState)>(&self, initialise: F) {
        self.0.call_once_force(|state| initialise(&OnceState { poisoned: state.poisoned() }));
    }
}

impl Deref for Once {
    type Target = sync::Once;
    fn deref(&self) -> &sync::Once {
        &self.0
    }
}

opaque!(Once);
