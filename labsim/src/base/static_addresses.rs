//! Finds out whether an address lies in a `static`, or in memory that the program has allocated.
//!
//! `sync/static_reset.rs` resets statics.

use std::fs::{self, File};
use std::io::Read;
use std::ops::Range;
use std::sync::LazyLock;

use object::read::elf::{FileHeader, ProgramHeader};
use object::{NativeEndian, elf};

#[cfg(target_pointer_width = "64")]
type Header = elf::FileHeader64<NativeEndian>;
#[cfg(not(target_pointer_width = "64"))]
type Header = elf::FileHeader32<NativeEndian>;

/// The addresses of the program's code, constants and statics; empty if they are not known.
static PROGRAM: LazyLock<Range<usize>> = LazyLock::new(|| {
    let own = std::ptr::from_ref(&PROGRAM).addr();
    read_program_range().filter(|addresses| addresses.contains(&own)).unwrap_or_default()
});

/// The object's address, if it is a static or a field of one.
#[inline]
pub(crate) fn address_of<T: ?Sized>(object: *const T) -> Option<usize> {
    Some(object.addr()).filter(|address| PROGRAM.contains(address))
}

/// True if `address` may point to memory that can be freed. It is false for null, a small marker such as
/// `NonNull::dangling`, a static and a function.
pub(crate) fn may_be_freed(address: usize) -> bool {
    const PAGE: usize = 4096;
    (PAGE..=usize::MAX - PAGE).contains(&address) && !PROGRAM.contains(&address)
}

/// True if any of `integers`, read as a pointer, currently points into the heap or into a stack.
///
/// Integers below 2^32 do not count, because they would be such an address by chance too often.
pub(crate) fn contains_allocated_address(integers: &[u64]) -> bool {
    let is_candidate =
        |integer: &&u64| (1 << 32..1 << 57).contains(*integer) && usize::try_from(**integer).is_ok_and(may_be_freed);
    let mut candidates = integers.iter().filter(is_candidate).peekable();
    candidates.peek().is_some() && {
        let mappings = read_writable_mappings();
        candidates.any(|address| mappings.iter().any(|mapping| mapping.contains(address)))
    }
}

/// Returns the address range of the loaded executable, from its ELF program headers (see elf(5)).
fn read_program_range() -> Option<Range<usize>> {
    /// How much of the executable is read to get its ELF header and program headers. The kernel accepts no larger ones.
    const HEADER_BYTES_MAX: u64 = 65 << 10;
    let mut bytes = Vec::new();
    File::open("/proc/self/exe").ok()?.take(HEADER_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    let header = Header::parse(&*bytes).ok()?;
    let segments = header.program_headers(NativeEndian, &*bytes).ok()?;
    let loaded = || segments.iter().filter(|segment| segment.p_type(NativeEndian) == elf::PT_LOAD);
    let start = loaded().map(|segment| segment.p_vaddr(NativeEndian)).min()?;
    let end = loaded().map(|segment| segment.p_vaddr(NativeEndian) + segment.p_memsz(NativeEndian)).max()?;
    // A position-independent program is loaded at another address than its headers say.
    let offset = read_entry_address()?.checked_sub(header.e_entry(NativeEndian) as usize)?;
    Some(start as usize + offset..end as usize + offset)
}

/// Returns the address of the program's entry point in this process (see getauxval(3)).
fn read_entry_address() -> Option<usize> {
    const AT_ENTRY: usize = 9;
    let bytes = fs::read("/proc/self/auxv").ok()?;
    let pairs = bytes.as_chunks().0.as_chunks().0;
    pairs.iter().find_map(|[key, value]| (usize::from_ne_bytes(*key) == AT_ENTRY).then(|| usize::from_ne_bytes(*value)))
}

/// Returns this process's writable address ranges, from lines like `7f00a000-7f00c000 rw-p` (see proc_pid_maps(5)).
fn read_writable_mappings() -> Vec<Range<u64>> {
    let parse = |line: &str| {
        let (start, end) = line.split_once(' ').filter(|(_, rest)| rest.starts_with("rw"))?.0.split_once('-')?;
        Some(u64::from_str_radix(start, 16).ok()?..u64::from_str_radix(end, 16).ok()?)
    };
    String::from_utf8_lossy(&fs::read("/proc/self/maps").unwrap_or_default()).lines().filter_map(parse).collect()
}
