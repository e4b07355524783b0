//! Implements thread-local storage for simulated threads. They all run on one OS thread, so they would share any value
//! declared with `std::thread_local!`.
//!
//! The values are stored by `sim/thread_locals.rs` in a simulation, and by std otherwise.

use std::cell::{Cell, OnceCell, RefCell};
use std::fmt;
use std::rc::Rc;

use crate::base::execution_mode::{Mode, mode};
use crate::sim;
use crate::sync::opaque;

/// Declares thread-local variables, like `std::thread_local!`.
///
/// ```
/// use std::cell::Cell;
/// labsim::thread_local!(static DEPTH: Cell<u32> = const { Cell::new(0) });
/// labsim::check(|| {
///     assert_eq!(DEPTH.replace(1), 0);
///     assert_eq!(labsim::thread::spawn("other", || DEPTH.get()).join().unwrap(), 0);
/// });
/// ```
#[macro_export]
macro_rules! thread_local {
    ($($(#[$($attribute:tt)*])* $visibility:vis static $name:ident: $type:ty = $value:expr);+ $(;)?) => {$(
        $(#[$($attribute)*])*
        $visibility static $name: $crate::thread::LocalKey<$type> = {
            ::std::thread_local!(static __OUTSIDE: ::std::cell::OnceCell<$type> = const { ::std::cell::OnceCell::new() });
            $crate::thread::LocalKey::new(|| $value, &__OUTSIDE)
        };
    )+};
    () => {};
}

/// A thread-local storage key, like `std::thread::LocalKey`. Each thread has its own value, which is dropped when the
/// thread exits.
pub struct LocalKey<T: 'static> {
    make: fn() -> T,
    outside: &'static std::thread::LocalKey<OnceCell<T>>,
}

/// The error returned when an exiting thread accesses a thread-local value that has already been destroyed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct AccessError;

const DESTROYED: &str = "cannot access a Thread Local Storage value during or after destruction";

impl<T> LocalKey<T> {
    #[doc(hidden)]
    pub const fn new(make: fn() -> T, outside: &'static std::thread::LocalKey<OnceCell<T>>) -> Self {
        Self { make, outside }
    }

    /// Calls `f` with this thread's value, initializing it on first use. Panics if the value has been destroyed.
    #[track_caller]
    pub fn with<F: FnOnce(&T) -> R, R>(&'static self, f: F) -> R {
        self.try_with(f).expect(DESTROYED)
    }

    /// Calls `f` with this thread's value. Unlike [`with`](Self::with), returns an error if the value is already
    /// destroyed.
    pub fn try_with<F: FnOnce(&T) -> R, R>(&'static self, f: F) -> Result<R, AccessError> {
        self.access(self.make, f)
    }

    fn access<R>(&'static self, make: impl FnOnce() -> T, f: impl FnOnce(&T) -> R) -> Result<R, AccessError> {
        if mode() != Mode::Simulated {
            return self.outside.try_with(|value| f(value.get_or_init(make))).map_err(|_| AccessError);
        }
        let value =
            sim::with(|core| core.local(std::ptr::from_ref(self).addr(), || Rc::new(make()))).ok_or(AccessError)?;
        Ok(f(value.downcast_ref().expect("a key has one type")))
    }

    /// Implements `set` for a thread-local `Cell` or `RefCell`, without running its initializer. If this thread has no
    /// cell yet, `begin` creates one from `value`. Otherwise `store` puts `value` into the existing one.
    #[track_caller]
    fn init_or_store<V>(&'static self, value: V, begin: fn(V) -> T, store: fn(&T, V) -> V) {
        let value = Cell::new(Some(value));
        let make = || begin(value.take().expect("it is made before it is used"));
        self.access(make, |cell| value.take().map(|value| store(cell, value))).expect(DESTROYED);
    }
}

macro_rules! cell_methods {
    ($($cell:ident)*) => {$(
        impl<T> LocalKey<$cell<T>> {
            /// Sets this thread's value, without running the thread-local's initializer.
            #[track_caller]
            pub fn set(&'static self, value: T) {
                self.init_or_store(value, $cell::new, $cell::replace);
            }

            /// Sets this thread's value, and returns the previous one.
            #[track_caller]
            pub fn replace(&'static self, value: T) -> T {
                self.with(|cell| cell.replace(value))
            }
        }

        impl<T: Default> LocalKey<$cell<T>> {
            /// Takes this thread's value, leaving `Default::default()` in its place.
            #[track_caller]
            pub fn take(&'static self) -> T {
                self.with($cell::take)
            }
        }
    )*};
}
cell_methods!(Cell RefCell);

impl<T: Copy> LocalKey<Cell<T>> {
    /// Returns a copy of this thread's value.
    #[track_caller]
    pub fn get(&'static self) -> T {
        self.with(Cell::get)
    }

    /// Replaces this thread's value with the result of `f`.
    #[track_caller]
    pub fn update(&'static self, f: impl FnOnce(T) -> T) {
        self.with(|cell| cell.update(f));
    }
}

impl<T> LocalKey<RefCell<T>> {
    /// Calls `f` with a shared reference to this thread's value.
    #[track_caller]
    pub fn with_borrow<F: FnOnce(&T) -> R, R>(&'static self, f: F) -> R {
        self.with(|cell| f(&cell.borrow()))
    }

    /// Calls `f` with a mutable reference to this thread's value.
    #[track_caller]
    pub fn with_borrow_mut<F: FnOnce(&mut T) -> R, R>(&'static self, f: F) -> R {
        self.with(|cell| f(&mut cell.borrow_mut()))
    }
}

opaque!(LocalKey<T>);

impl fmt::Display for AccessError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("already destroyed")
    }
}

impl std::error::Error for AccessError {}
