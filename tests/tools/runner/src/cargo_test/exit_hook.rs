//! Calls a function when this process exits. Rust's test harness has no hook of its own for the end of all tests.

use std::sync::OnceLock;

static HOOK: OnceLock<fn()> = OnceLock::new();

/// Registers `hook` to be called when `main` returns or `process::exit` is called. Returns false if that is not
/// possible, or if a hook is already registered.
pub(super) fn register(hook: fn()) -> bool {
    // SAFETY: this is the signature of `atexit` in the C standard, and any function of this type may be registered.
    unsafe extern "C" {
        safe fn atexit(callback: extern "C" fn()) -> std::ffi::c_int;
    }
    // On Windows, `process::exit` skips these handlers.
    cfg!(unix) && HOOK.set(hook).is_ok() && atexit(call_hook) == 0
}

extern "C" fn call_hook() {
    // A panic would abort the process, and change its exit code.
    HOOK.get().inspect(|hook| _ = std::panic::catch_unwind(**hook));
}
