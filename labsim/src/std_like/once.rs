//! Initialisation that runs once.

use std::ops::Deref;

use crate::sync::{self, opaque};

/// As `std::sync::Once`. Its other methods are those of [`sync::Once`].
#[derive(Default)]
pub struct Once(sync::Once);

/// What an initialiser learns of those before it.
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
    /// Nothing has been done yet.
    pub const fn new() -> Self {
        Self(sync::Once::new())
    }

    /// Runs `initialise`, unless an initialiser has returned.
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
