//! References the dependencies so that cargo does not report them as unused.
//!
//! These references must not be in the library, or student crates would reuse the dependencies' unoptimized
//! instantiations of generic functions.

#[cfg(unix)]
use rustix as _;
use {bitflags as _, console as _, libc as _, memchr as _, once_cell as _};
use {rand as _, serde as _, serde_core as _, smallvec as _};

fn main() {}
