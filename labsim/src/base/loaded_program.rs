//! Finds the address range of the program's code and statics, from symbols that the linker defines.

use std::ops::Range;

#[cfg(target_os = "linux")]
pub(super) fn addresses() -> Range<usize> {
    // SAFETY: only the addresses of these symbols are used.
    unsafe extern "C" {
        static __ehdr_start: u8;
        static _end: u8;
    }
    (&raw const __ehdr_start).addr()..(&raw const _end).addr()
}

#[cfg(target_os = "macos")]
pub(super) fn addresses() -> Range<usize> {
    // SAFETY: the function has this signature in <mach-o/getsect.h>, and only the address of the symbol is used.
    unsafe extern "C" {
        static __dso_handle: u8;
        fn getsegmentdata(header: *const u8, name: *const std::ffi::c_char, size: *mut std::ffi::c_ulong) -> *mut u8;
    }
    let header = &raw const __dso_handle;
    let mut size = 0;
    // SAFETY: the linker places `__dso_handle` at the Mach-O header. The other two pointers are valid for the call.
    let data = unsafe { getsegmentdata(header, c"__DATA".as_ptr(), &raw mut size) };
    header.addr()..data.addr() + size as usize
}

#[cfg(windows)]
pub(super) fn addresses() -> Range<usize> {
    /// The offset of `e_lfanew`, which contains the offset of the PE header.
    const PE_HEADER: usize = 0x3c;
    /// The offset of `SizeOfImage` in the PE header.
    const SIZE_OF_IMAGE: usize = 0x50;
    // SAFETY: the linker places this symbol at the headers, which the loader maps as a read-only page.
    unsafe extern "C" {
        safe static __ImageBase: [u32; 1024];
    }
    let field = |offset: usize| __ImageBase.get(offset / 4).map_or(0, |value| *value as usize);
    let start = __ImageBase.as_ptr().addr();
    start..start + field(field(PE_HEADER) + SIZE_OF_IMAGE)
}

#[cfg(not(any(target_os = "linux", target_os = "macos", windows)))]
pub(super) fn addresses() -> Range<usize> {
    0..0
}
