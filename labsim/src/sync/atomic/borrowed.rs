//! Converts between exclusive borrows of atomics and of plain values.
//!
//! Boundary: this file contains the only unsafe code of the atomics. It relies on their `repr(transparent)`.

use std::sync::atomic as of_std;

use super::*;
use crate::sync::for_writing;
use crate::sync::static_reset::adopt_value;

macro_rules! conversions {
    ($($name:ident $(<$t:ident>)? ($value:ty))*) => {$(
        impl$(<$t>)? $name$(<$t>)? {
            /// Gives atomic access to a value that is borrowed exclusively.
            pub fn from_mut(value: &mut $value) -> &mut Self {
                &mut Self::from_mut_slice(std::slice::from_mut(value))[0]
            }

            /// Gives atomic access to values that are borrowed exclusively.
            pub fn from_mut_slice(values: &mut [$value]) -> &mut [Self] {
                let words = of_std::$name::from_mut_slice(values);
                words.iter().for_each(adopt_value);
                // SAFETY: `Self` is a transparent wrapper of std's atomic, and the result keeps the exclusive borrow.
                unsafe { &mut *(std::ptr::from_mut(words) as *mut [Self]) }
            }

            /// Gives plain access to atomics that are borrowed exclusively.
            pub fn get_mut_slice(atomics: &mut [Self]) -> &mut [$value] {
                // SAFETY: `Self` is a transparent wrapper of std's atomic, and the result keeps the exclusive borrow.
                let words = unsafe { &mut *(std::ptr::from_mut(atomics) as *mut [of_std::$name$(<$t>)?]) };
                words.iter_mut().for_each(|word| _ = for_writing(word));
                of_std::$name::get_mut_slice(words)
            }
        }
    )*};
}

conversions!(AtomicI8(i8) AtomicI16(i16) AtomicI32(i32) AtomicI64(i64) AtomicIsize(isize));
conversions!(AtomicU8(u8) AtomicU16(u16) AtomicU32(u32) AtomicU64(u64) AtomicUsize(usize));
conversions!(AtomicBool(bool) AtomicPtr<T>(*mut T));
