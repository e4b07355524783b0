//! Versions of the `std::sync::atomic` types that cooperate with the simulator's scheduler.
//!
//! In a simulation, every atomic access is a simulator operation. Only one thread runs at a time, so all accesses are
//! sequentially consistent. A weaker `Ordering` is accepted but has no effect, which means that the simulator cannot
//! find memory-ordering bugs.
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

use std::fmt;
use std::panic::Location;

use super::static_reset::{Operation, Word, note_store, on_copy};
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::CallSite;
use crate::base::static_addresses;
use crate::dispatch;
use crate::sim::Point;

pub use std::sync::atomic::{Ordering, compiler_fence, fence};

/// Applies `operation` to the std atomic `word`. If `word` is in a static and the caller is a simulated thread, the
/// operation uses this run's private copy, so that runs do not affect each other.
#[inline]
#[track_caller]
fn apply<W: Word, R>(word: &W, kind: Operation, operation: impl Fn(&W) -> R) -> R {
    if mode() == Mode::Simulated
        && let Some(address) = static_addresses::address_of(word)
    {
        return on_copy(word, address, kind, Location::caller(), operation);
    }
    operation(word)
}

/// Marks the start of an atomic operation, where the thread may be preempted or killed.
#[inline]
fn preemption_point(place: CallSite) {
    dispatch::in_simulation(|core| {
        core.mark_atomics_used();
        core.point_of(Point::Atomic, place);
    })
    .unwrap_or_else(dispatch::check);
}

/// Generates an atomic's read-modify-write methods, such as `fetch_add`. Each method gives the scheduler a chance to
/// preempt the thread, and then calls the std method of the same name.
macro_rules! read_modify_write {
    ($value:ty: $($(#[$doc:meta])* $name:ident;)*) => {$(
        $(#[$doc])*
        /// Returns the value that the atomic held before this operation.
        #[inline]
        #[track_caller]
        pub fn $name(&self, value: $value, order: Ordering) -> $value {
            preemption_point(Location::caller());
            let before = apply(&self.word, Operation::Reads, |word| word.$name(value, order));
            note_store(&self.word);
            before
        }
    )*};
}

macro_rules! atomic {
    ($name:ident $(<$t:ident>)?, $value:ty, $is_pointer:literal, $to_bits:expr, $from_bits:expr) => {
        #[doc = concat!("A simulator-aware version of [`std::sync::atomic::", stringify!($name), "`].")]
        #[repr(transparent)]
        pub struct $name$(<$t>)? {
            word: std::sync::atomic::$name$(<$t>)?,
        }

        impl$(<$t>)? Word for std::sync::atomic::$name$(<$t>)? {
            fn is_pointer(&self) -> bool {
                $is_pointer
            }

            fn bits(&self) -> u64 {
                $to_bits(self.load(Ordering::SeqCst))
            }

            fn set_bits(&self, bits: u64) {
                self.store($from_bits(bits), Ordering::SeqCst);
            }

            fn from_bits(bits: u64) -> Self {
                Self::new($from_bits(bits))
            }
        }

        impl$(<$t>)? $name$(<$t>)? {
            /// Creates an atomic that holds `value`.
            pub const fn new(value: $value) -> Self {
                Self { word: std::sync::atomic::$name::new(value) }
            }

            /// Returns the current value.
            #[inline]
            #[track_caller]
            pub fn load(&self, order: Ordering) -> $value {
                preemption_point(Location::caller());
                apply(&self.word, Operation::Reads, |word| word.load(order))
            }

            /// Sets the value.
            #[inline]
            #[track_caller]
            pub fn store(&self, value: $value, order: Ordering) {
                preemption_point(Location::caller());
                apply(&self.word, Operation::Overwrites, |word| word.store(value, order));
                note_store(&self.word);
            }

            read_modify_write! { $value:
                /// Stores `value` in the atomic.
                swap;
            }

            /// Stores `new` if the value equals `current`. Returns the previous value, wrapped in `Ok` on success and
            /// in `Err` otherwise.
            #[inline]
            #[track_caller]
            pub fn compare_exchange(
                &self, current: $value, new: $value, success: Ordering, failure: Ordering
            ) -> Result<$value, $value> {
                preemption_point(Location::caller());
                self.exchange(current, new, success, failure)
            }

            /// Sets the value to `new` if it equals `current`, like [`compare_exchange`](Self::compare_exchange), but
            /// cannot be preempted.
            #[inline]
            #[track_caller]
            fn exchange(
                &self, current: $value, new: $value, success: Ordering, failure: Ordering
            ) -> Result<$value, $value> {
                let exchanged = apply(&self.word, Operation::Reads, |word| word.compare_exchange(current, new, success, failure));
                exchanged.inspect(|_| note_store(&self.word))
            }

            /// Equivalent to [`compare_exchange`](Self::compare_exchange). Unlike the std method, it never fails
            /// spuriously.
            #[inline]
            #[track_caller]
            pub fn compare_exchange_weak(
                &self, current: $value, new: $value, success: Ordering, failure: Ordering
            ) -> Result<$value, $value> {
                self.compare_exchange(current, new, success, failure)
            }

            /// Sets the value to `new` if it equals `current`. Returns the previous value.
            #[deprecated(note = "as in std: use `compare_exchange`")]
            #[track_caller]
            pub fn compare_and_swap(&self, current: $value, new: $value, _order: Ordering) -> $value {
                self.compare_exchange(current, new, Ordering::SeqCst, Ordering::SeqCst).unwrap_or_else(|found| found)
            }

            /// Atomically replaces the value with the result of `update`. Returns the previous value, wrapped in `Err`
            /// if `update` returned `None`.
            #[track_caller]
            pub fn fetch_update(
                &self, set_order: Ordering, fetch_order: Ordering, mut update: impl FnMut($value) -> Option<$value>
            ) -> Result<$value, $value> {
                let mut found = self.load(fetch_order);
                while let Some(new) = update(found) {
                    match self.exchange(found, new, set_order, fetch_order) {
                        Ok(found) => return Ok(found),
                        Err(other) => found = other,
                    }
                }
                Err(found)
            }

            /// An alias for [`fetch_update`](Self::fetch_update).
            #[track_caller]
            pub fn try_update(
                &self, set_order: Ordering, fetch_order: Ordering, update: impl FnMut($value) -> Option<$value>
            ) -> Result<$value, $value> {
                self.fetch_update(set_order, fetch_order, update)
            }

            /// Atomically replaces the value with the result of `update`. Returns the previous value.
            #[track_caller]
            pub fn update(
                &self, set_order: Ordering, fetch_order: Ordering, mut update: impl FnMut($value) -> $value
            ) -> $value {
                self.fetch_update(set_order, fetch_order, |found| Some(update(found))).unwrap_or_else(|found| found)
            }

            /// Returns a mutable reference to the value. The borrow is exclusive, so no atomic operation is needed.
            pub fn get_mut(&mut self) -> &mut $value {
                super::for_writing(self.word.get_mut())
            }

            /// Returns a raw pointer to the value. The simulator does not see accesses through it.
            pub const fn as_ptr(&self) -> *mut $value {
                self.word.as_ptr()
            }

            /// Consumes the atomic and returns the value.
            pub const fn into_inner(self) -> $value {
                self.word.into_inner()
            }
        }

        impl$(<$t>)? Default for $name$(<$t>)? {
            fn default() -> Self {
                Self { word: Default::default() }
            }
        }

        impl$(<$t>)? From<$value> for $name$(<$t>)? {
            fn from(value: $value) -> Self {
                Self::new(value)
            }
        }

        impl$(<$t>)? fmt::Debug for $name$(<$t>)? {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                apply(&self.word, Operation::Reads, |word| word.load(Ordering::Relaxed)).fmt(f)
            }
        }
    };
}

macro_rules! bitwise_methods {
    ($value:ty) => {
        read_modify_write! { $value:
            /// Sets the value to its bitwise AND with `value`.
            fetch_and;
            /// Sets the value to its bitwise NAND with `value`.
            fetch_nand;
            /// Sets the value to its bitwise OR with `value`.
            fetch_or;
            /// Sets the value to its bitwise XOR with `value`.
            fetch_xor;
        }
    };
}

macro_rules! integers {
    ($($name:ident($value:ty))*) => {$(
        atomic!($name, $value, false, |value| value as u64, |bits| bits as $value);

        impl $name {
            bitwise_methods!($value);
            read_modify_write! { $value:
                /// Adds `value`, wrapping on overflow.
                fetch_add;
                /// Subtracts `value`, wrapping on overflow.
                fetch_sub;
                /// Stores the maximum of the current value and `value`.
                fetch_max;
                /// Stores the minimum of the current value and `value`.
                fetch_min;
            }
        }
    )*};
}

integers!(AtomicI8(i8) AtomicI16(i16) AtomicI32(i32) AtomicI64(i64) AtomicIsize(isize));
integers!(AtomicU8(u8) AtomicU16(u16) AtomicU32(u32) AtomicU64(u64) AtomicUsize(usize));
atomic!(AtomicBool, bool, false, u64::from, |bits| bits != 0);
atomic!(AtomicPtr<T>, *mut T, true, |value: *mut T| value.expose_provenance() as u64, |bits| {
    std::ptr::with_exposed_provenance_mut(bits as usize)
});

impl AtomicBool {
    bitwise_methods!(bool);

    /// Negates the value. Returns the previous value.
    #[track_caller]
    pub fn fetch_not(&self, order: Ordering) -> bool {
        self.fetch_xor(true, order)
    }

    /// Applies `operation` to the flag directly. This does not count as a simulator operation, so the thread cannot be
    /// preempted.
    pub(crate) fn quietly<R>(&self, operation: impl Fn(&std::sync::atomic::AtomicBool) -> R) -> R {
        apply(&self.word, Operation::Reads, operation)
    }
}

impl<T> fmt::Pointer for AtomicPtr<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

macro_rules! pointer_methods {
    ($($(#[$doc:meta])* $name:ident: $moved:expr;)*) => {
        impl<T> AtomicPtr<T> {$(
            $(#[$doc])*
            /// Returns the pointer that the atomic held before this operation.
            #[track_caller]
            pub fn $name(&self, value: usize, order: Ordering) -> *mut T {
                self.update(order, Ordering::Relaxed, |pointer| $moved(pointer, value))
            }
        )*}
    };
}

pointer_methods! {
    /// Moves the pointer forward by `value` elements.
    fetch_ptr_add: <*mut T>::wrapping_add;
    /// Moves the pointer back by `value` elements.
    fetch_ptr_sub: <*mut T>::wrapping_sub;
    /// Moves the pointer forward by `value` bytes.
    fetch_byte_add: <*mut T>::wrapping_byte_add;
    /// Moves the pointer back by `value` bytes.
    fetch_byte_sub: <*mut T>::wrapping_byte_sub;
    /// Sets the pointer's address to its bitwise AND with `value`.
    fetch_and: |pointer: *mut T, value| pointer.map_addr(|address| address & value);
    /// Sets the pointer's address to its bitwise OR with `value`.
    fetch_or: |pointer: *mut T, value| pointer.map_addr(|address| address | value);
    /// Sets the pointer's address to its bitwise XOR with `value`.
    fetch_xor: |pointer: *mut T, value| pointer.map_addr(|address| address ^ value);
}
