//! Helpers for unwinding: the panic payload that ends a killed thread, and a drop guard.

use std::any::Any;

use super::ids::CallSite;

/// The panic payload that unwinds a killed thread, such as a crashed node's. If the program catches it, the thread is
/// unwound again at its next call into labsim.
pub(crate) struct Dying;

/// A guard that calls a function when it is dropped, which also happens when its thread is unwound.
pub(crate) struct OnDrop<F: FnMut()>(pub(crate) F);

impl<F: FnMut()> OnDrop<F> {
    /// Drops the guard without calling its function.
    pub(crate) fn cancel(self) {
        std::mem::forget(self);
    }
}

impl<F: FnMut()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        (self.0)();
    }
}

/// Returns the text in a panic's payload, or a placeholder if the payload is no string.
pub(crate) fn message(payload: &(dyn Any + Send)) -> String {
    payload
        .downcast_ref::<&str>()
        .map(ToString::to_string)
        .or_else(|| payload.downcast_ref::<String>().cloned())
        .unwrap_or_else(|| "a panic without a message".to_owned())
}

/// Builds the failure message for a panic that labsim's panic hook has not seen, as after `resume_unwind` or if another
/// hook was installed. The message names `spawned`, the place where the thread was spawned.
pub(crate) fn silent(payload: &(dyn Any + Send), spawned: CallSite) -> String {
    let message = message(payload);
    format!("panicked: {message}; the panic hook was bypassed; the thread was spawned at {spawned}")
}

/// Returns true if the panic that is beginning is a second one, raised while the thread unwinds from a first. The panic
/// hook calls this, and the call marks the thread as panicking.
pub(crate) fn is_nested() -> bool {
    // The count is raised before the hook runs, so a first panic shows as
    // panicking too. Only a second one finds the marker set.
    NESTED.with(|first| first.replace(true))
}

/// Marks the calling thread as no longer panicking, so that its next panic does not count as a panic within a panic
/// (`is_nested`). A thread that runs on has caught its earlier panics.
#[inline]
pub(crate) fn forget_nesting() {
    if cfg!(not(unix)) {
        NESTED.set(false);
    }
}

thread_local! {
    static NESTED: std::cell::Cell<bool> = const { std::cell::Cell::new(false) };
}

/// The error of a [direct call](crate::node::visit) into a node's code: the node has crashed, perhaps in the middle of changing its
/// data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Crashed;

impl std::fmt::Display for Crashed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the node crashed in the middle of an update")
    }
}

impl std::error::Error for Crashed {}
