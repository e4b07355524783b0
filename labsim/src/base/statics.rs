//! Whether an object lies in a `static`.
//!
//! Boundary: reads `/proc` on Linux, and knows nothing on other systems. Each type decides how it begins anew.

use std::fs;
use std::ops::Range;
use std::sync::LazyLock;

/// The addresses of the program's writable statics; empty if they are not known.
static ADDRESSES: LazyLock<Range<usize>> = LazyLock::new(|| {
    let own = std::ptr::from_ref(&ADDRESSES).addr();
    read_addresses().filter(|addresses| addresses.contains(&own)).unwrap_or_default()
});

/// The object's address, if it is a static or a field of one.
#[inline]
pub(crate) fn address_of<T>(object: &T) -> Option<usize> {
    Some(std::ptr::from_ref(object).addr()).filter(|address| ADDRESSES.contains(address))
}

fn read_addresses() -> Option<Range<usize>> {
    let stat = fs::read("/proc/self/stat").ok()?;
    let stat = String::from_utf8_lossy(&stat);
    // The name is field 2 in proc(5). Fields 45 to 47 are `start_data`, `end_data` and `start_brk`.
    let mut fields = stat.rsplit_once(')')?.1.split_whitespace().skip(45 - 3).map_while(|field| field.parse().ok());
    let (start, end, heap): (usize, usize, usize) = (fields.next()?, fields.next()?, fields.next()?);
    Some(start..end.max(heap)) // Statics that begin as zeros lie between the other ones and the heap.
}
