//! Atomics, as in `std::sync::atomic`.
//!
//! In a simulation each operation is a step, and all of them are sequentially
//! consistent: one thread runs at a time, so a weaker `Ordering` is accepted
//! and makes no difference. Bugs of memory ordering are not found here.
//!
//! ```
//! use labsim::sync::atomic::{AtomicU64, Ordering};
//! use labsim::{Config, simulate, thread};
//! let outcome = simulate(Config::seed(1), || {
//!     let count = AtomicU64::new(0);
//!     thread::scope(|scope| {
//!         for name in ["one", "two"] {
//!             scope.spawn(name, || count.fetch_add(1, Ordering::Relaxed));
//!         }
//!     });
//!     count.load(Ordering::Relaxed)
//! });
//! assert_eq!(outcome.result.unwrap(), 2);
//! ```
//!
//! Boundary: single words. For more than one, use a lock.

use std::panic::Location;

use crate::dispatch::step;

pub use std::sync::atomic::Ordering;

/// Methods that take a step, and then do what std's of the same name do.
macro_rules! steps {
    ($($(#[$doc:meta])* fn $name:ident($($argument:ident: $type:ty),*) $(-> $result:ty)?;)*) => {$(
        $(#[$doc])*
        #[inline]
        #[track_caller]
        pub fn $name(&self, $($argument: $type),*) $(-> $result)? {
            step(Location::caller());
            self.word.$name($($argument),*)
        }
    )*};
}

macro_rules! atomics {
    ($($(#[$doc:meta])* $name:ident($value:ty);)*) => {$(
        $(#[$doc])*
        #[derive(Debug, Default)]
        pub struct $name {
            word: std::sync::atomic::$name,
        }

        impl $name {
            /// An atomic that holds `value`.
            pub const fn new(value: $value) -> Self {
                Self { word: std::sync::atomic::$name::new(value) }
            }

            steps! {
                /// The value.
                fn load(order: Ordering) -> $value;

                /// Sets the value.
                fn store(value: $value, order: Ordering);

                /// Sets the value and returns the one before.
                fn swap(value: $value, order: Ordering) -> $value;

                /// Sets the value to `new` if it is `current`; if it is another, that is the error.
                fn compare_exchange(
                    current: $value, new: $value, success: Ordering, failure: Ordering
                ) -> Result<$value, $value>;

                /// As [`compare_exchange`](Self::compare_exchange). Outside of simulations it fails now
                /// and then without a reason.
                fn compare_exchange_weak(
                    current: $value, new: $value, success: Ordering, failure: Ordering
                ) -> Result<$value, $value>;

                /// Changes the value by `update`, all at once, unless that returns `None`, which is an
                /// error. Returns the value found.
                fn fetch_update(
                    set_order: Ordering, fetch_order: Ordering, update: impl FnMut($value) -> Option<$value>
                ) -> Result<$value, $value>;
            }

            /// The value, with no need to be atomic.
            pub fn get_mut(&mut self) -> &mut $value {
                self.word.get_mut()
            }

            /// Consumes the atomic and returns the value.
            pub fn into_inner(self) -> $value {
                self.word.into_inner()
            }
        }
    )*};
}

atomics! {
    /// A flag.
    AtomicBool(bool);
    /// A signed 32-bit word.
    AtomicI32(i32);
    /// A signed 64-bit word.
    AtomicI64(i64);
    /// A 32-bit word.
    AtomicU32(u32);
    /// A 64-bit word.
    AtomicU64(u64);
    /// A word the size of an index.
    AtomicUsize(usize);
}

impl AtomicBool {
    steps! {
        /// "And" with `value`. Returns the value before.
        fn fetch_and(value: bool, order: Ordering) -> bool;

        /// "Or" with `value`. Returns the value before.
        fn fetch_or(value: bool, order: Ordering) -> bool;

        /// "Exclusive or" with `value`. Returns the value before.
        fn fetch_xor(value: bool, order: Ordering) -> bool;
    }
}

macro_rules! arithmetic {
    ($($name:ident($value:ty))*) => {$(
        impl $name {
            steps! {
                /// Adds, wrapping around, and returns the value before.
                fn fetch_add(value: $value, order: Ordering) -> $value;

                /// Subtracts, wrapping around, and returns the value before.
                fn fetch_sub(value: $value, order: Ordering) -> $value;

                /// Keeps the greater of two values and returns the one before.
                fn fetch_max(value: $value, order: Ordering) -> $value;

                /// Keeps the lesser of two values and returns the one before.
                fn fetch_min(value: $value, order: Ordering) -> $value;
            }
        }
    )*};
}

arithmetic!(AtomicI32(i32) AtomicI64(i64) AtomicU32(u32) AtomicU64(u64) AtomicUsize(usize));
