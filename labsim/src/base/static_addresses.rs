//! Determines whether an address points into a `static` or into dynamically allocated memory.
//!
//! The code that resets statics is in `sync/static_reset.rs`.

use std::fs;
use std::ops::Range;
use std::sync::LazyLock;

use super::loaded_program;

/// The addresses of the program's code, constants and statics; empty if they are not known.
static PROGRAM: LazyLock<Range<usize>> = LazyLock::new(|| {
    let own = std::ptr::from_ref(&PROGRAM).addr();
    Some(loaded_program::addresses()).filter(|addresses| addresses.contains(&own)).unwrap_or_default()
});

/// Returns the object's address, if it is a static or a field of one.
#[inline]
pub(crate) fn address_of<T: ?Sized>(object: *const T) -> Option<usize> {
    Some(object.addr()).filter(|address| PROGRAM.contains(address))
}

/// Returns true if `address` may point to memory that can be freed. Returns false for null, for sentinel values such as
/// `NonNull::dangling`, and for the addresses of statics and functions.
pub(crate) fn may_be_freed(address: usize) -> bool {
    const PAGE: usize = 4096;
    (PAGE..=usize::MAX - PAGE).contains(&address) && !PROGRAM.contains(&address)
}

/// Returns true if any of `integers`, read as a pointer, currently points into the heap or into a stack.
///
/// Integers below 2^32 are ignored, because they would match by coincidence too often.
pub(crate) fn contains_allocated_address(integers: &[u64]) -> bool {
    let is_candidate =
        |integer: &&u64| (1 << 32..1 << 57).contains(*integer) && usize::try_from(**integer).is_ok_and(may_be_freed);
    let mut candidates = integers.iter().filter(is_candidate).peekable();
    if candidates.peek().is_none() {
        return false;
    }
    let mappings = read_writable_mappings();
    candidates.any(|address| mappings.iter().any(|mapping| mapping.contains(address)))
}

/// Returns this process's writable address ranges, from lines like `7f00a000-7f00c000 rw-p` (see proc_pid_maps(5)).
fn read_writable_mappings() -> Vec<Range<u64>> {
    let parse = |line: &str| {
        let (start, end) = line.split_once(' ').filter(|(_, rest)| rest.starts_with("rw"))?.0.split_once('-')?;
        Some(u64::from_str_radix(start, 16).ok()?..u64::from_str_radix(end, 16).ok()?)
    };
    String::from_utf8_lossy(&fs::read("/proc/self/maps").unwrap_or_default()).lines().filter_map(parse).collect()
}
