//! Calls a function when this process exits. Rust's test harness has no hook of its own for the end of all tests.

use std::sync::OnceLock;

/// True if the function may start threads and processes. Windows has already ended all other threads when it calls it.
pub(super) const MAY_START_WORK: bool = !cfg!(windows);

static HOOK: OnceLock<fn()> = OnceLock::new();

/// Has `hook` called when `main` returns or `process::exit` is called. Returns false if that is not possible, or if there
/// is a hook already.
pub(super) fn register(hook: fn()) -> bool {
    HOOK.set(hook).is_ok() && install()
}

extern "C" fn call_hook() {
    // A panic would abort the process, and change its exit code.
    HOOK.get().inspect(|hook| _ = std::panic::catch_unwind(**hook));
}

#[cfg(not(windows))]
fn install() -> bool {
    // SAFETY: this is the signature of `atexit` in the C standard, and any function of this type may be registered.
    unsafe extern "C" {
        safe fn atexit(callback: extern "C" fn()) -> std::ffi::c_int;
    }
    atexit(call_hook) == 0
}

/// `process::exit` skips the `atexit` handlers on Windows, but not the callbacks of thread-local storage.
#[cfg(windows)]
fn install() -> bool {
    use std::ffi::c_void;

    const DLL_PROCESS_DETACH: u32 = 0;

    extern "system" fn on_detach(_module: *mut c_void, reason: u32, _reserved: *mut c_void) {
        if reason == DLL_PROCESS_DETACH {
            call_hook();
        }
    }

    // SAFETY: the loader calls the functions in the sections `.CRT$XL*` with this signature.
    #[unsafe(link_section = ".CRT$XLB")]
    #[used]
    static CALLBACK: extern "system" fn(*mut c_void, u32, *mut c_void) = on_detach;

    // The linker keeps the callback only if something refers to it.
    std::hint::black_box(&CALLBACK);
    true
}
