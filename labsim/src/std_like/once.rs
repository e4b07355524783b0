//! Implements the `std::sync::Once` API on top of labsim's `sync`.

use std::ops::Deref;

use crate::sync::{self, opaque};

/// One-time initialization with the same API as `std::sync::Once`. It dereferences to [`sync::Once`].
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

    /// Like `call_once`, but runs `initialize` even if an earlier initializer panicked.
    #[track_caller]
    pub fn call_once_force<F: FnOnce(&OnceState)>(&self, initialize: F) {
        self.0.call_once_force(|state| initialize(&OnceState { poisoned: state.is_poisoned() }));
    }
}

impl Deref for Once {
    type Target = sync::Once;
    fn deref(&self) -> &sync::Once {
        &self.0
    }
}

opaque!(Once);
