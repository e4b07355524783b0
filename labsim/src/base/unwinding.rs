//! Helpers for unwinding: the panic payload that ends a killed thread, and its message.

use std::any::Any;

use super::ids::CallSite;

/// The panic payload used to unwind a killed thread, for example after its node crashes. If the program catches it, the
/// thread is unwound again at its next call into labsim.
pub(crate) struct Dying;

/// Returns the message in a panic payload, or a placeholder if the payload is not a string.
pub(crate) fn message(payload: &(dyn Any + Send)) -> String {
    payload
        .downcast_ref::<&str>()
        .map(ToString::to_string)
        .or_else(|| payload.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "a panic without a message".to_owned())
}

/// Builds the failure message for a panic that bypassed labsim's panic hook, for example because of `resume_unwind` or
/// because another hook was installed. The message includes `spawned`, the location where the thread was spawned.
pub(crate) fn silent(payload: &(dyn Any + Send), spawned: CallSite) -> String {
    let message = message(payload);
    format!("panicked: {message}; the panic hook was bypassed; the thread was spawned at {spawned}")
}

/// Returns true if the current panic was raised while the thread was already unwinding. The panic hook calls this
/// function, which also marks the thread as panicking.
pub(crate) fn is_nested() -> bool {
    // std increments its panic count before running the hook, so `thread::panicking` is true even for the first panic.
    // A separate flag is needed to recognize the second one.
    NESTED.with(|first| first.replace(true))
}

/// Marks the calling thread as no longer panicking, so that `is_nested` returns false for its next panic. A thread that
/// is running normally must have caught any earlier panics.
#[inline]
pub(crate) fn forget_nesting() {
    if cfg!(not(unix)) {
        NESTED.set(false);
    }
}

thread_local! {
    static NESTED: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// The error returned by a [direct call](crate::node::visit) into a node's code if the node has crashed, possibly in
/// the middle of updating its data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Crashed;

impl std::fmt::Display for Crashed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the node crashed in the middle of an update")
    }
}

impl std::error::Error for Crashed {}
