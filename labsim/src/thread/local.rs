//! Implements thread-locals for simulated threads. std's would be shared, as all run on one OS thread.
//!
//! The values are kept in `sim/thread_locals.rs`, or by std.

use std::cell::{Cell, OnceCell, RefCell};
use std::fmt;
use std::rc::Rc;

use crate::base::execution_mode::{Mode, mode};
use crate::sim;
use crate::sync::opaque;

/// Declares thread-locals, as `std::thread_local!`.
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

/// A value of which each thread has its own, as `std::thread::LocalKey`. It is dropped when its thread ends.
pub struct LocalKey<T: 'static> {
    make: fn() -> T,
    outside: &'static std::thread::LocalKey<OnceCell<T>>,
}

/// The error for an access to a thread-local value that its ending thread has already destroyed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct AccessError;

const DESTROYED: &str = "cannot access a Thread Local Storage value during or after destruction";

impl<T> LocalKey<T> {
    #[doc(hidden)]
    pub const fn new(make: fn() -> T, outside: &'static std::thread::LocalKey<OnceCell<T>>) -> Self {
        Self { make, outside }
    }

    /// Calls `f` with this thread's value, which is initialised at first use. Panics if the value is already destroyed.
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

    /// Implements `set` for a thread-local `Cell` or `RefCell`, without running its initialiser. If this thread has no
    /// cell yet, `begin` creates one from `value`. Otherwise `store` puts `value` into the existing one.
    #[track_caller]
    fn begin_or<V>(&'static self, value: V, begin: fn(V) -> T, store: fn(&T, V) -> V) {
        let value = Cell::new(Some(value));
        let make = || begin(value.take().expect("it is made before it is used"));
        self.access(make, |cell| value.take().map(|value| store(cell, value))).expect(DESTROYED);
    }
}

macro_rules! of_cell {
    ($($cell:ident)*) => {$(
        impl<T> LocalKey<$cell<T>> {
            /// Sets this thread's value, without running the thread-local's initialiser.
            #[track_caller]
            pub fn set(&'static self, value: T) {
                self.begin_or(value, $cell::new, $cell::replace);
            }

            /// Sets this thread's value, and returns the previous one.
            #[track_caller]
            pub fn replace(&'static self, value: T) -> T {
                self.with(|cell| cell.replace(value))
            }
        }

        impl<T: Default> LocalKey<$cell<T>> {
            /// Takes the value out, and leaves the default.
            #[track_caller]
            pub fn take(&'static self) -> T {
                self.with($cell::take)
            }
        }
    )*};
}
of_cell!(Cell RefCell);

impl<T: Copy> LocalKey<Cell<T>> {
    /// Returns a copy of this thread's value.
    #[track_caller]
    pub fn get(&'static self) -> T {
        self.with(Cell::get)
    }
}

impl<T> LocalKey<RefCell<T>> {
    /// Calls `f` with the value borrowed.
    #[track_caller]
    pub fn with_borrow<F: FnOnce(&T) -> R, R>(&'static self, f: F) -> R {
        self.with(|cell| f(&cell.borrow()))
    }

    /// Calls `f` with the value borrowed mutably.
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
