//! Counts the moments of a recorded run, and provides the two functions that the debugger scripts use.

use std::ffi::{CString, c_char};
use std::hint::black_box;

use labsim::moments::Moment;
use labsim::node::{Node, NodeId};
use parking_lot::Mutex;

/// A moment, with the thread that has reached it.
pub(crate) struct Visit {
    pub(super) moment: Moment,
    pub(super) thread: u32,
    pub(super) node: Option<NodeId>,
}

struct Visits {
    all: Vec<Visit>,
    /// The index of the moment at which the debugger stops.
    stop: Option<usize>,
}

static VISITS: Mutex<Option<Visits>> = Mutex::new(None);

/// Calls `record`, which records one run in this process, and returns its result with the run's moments.
pub(crate) fn collect<T>(stop: Option<usize>, record: impl FnOnce() -> T) -> (T, Vec<Visit>) {
    *VISITS.lock() = Some(Visits { all: Vec::new(), stop });
    let result = record();
    (result, VISITS.lock().take().map_or_else(Vec::new, |visits| visits.all))
}

/// Observes the current run, if it was started inside [`collect`].
pub(crate) fn install() {
    if VISITS.lock().is_some() {
        labsim::moments::observe(visit);
    }
}

fn visit(moment: Moment, thread: u32) {
    let Some(visits) = &mut *VISITS.lock() else { return };
    if visits.stop == Some(visits.all.len()) {
        lab_debug_stop();
    }
    visits.all.push(Visit { moment, thread, node: Node::current().map(|node| node.id()) });
}

// SAFETY: no other symbol has this name.
#[unsafe(no_mangle)]
#[inline(never)]
extern "C" fn lab_debug_stop() {
    // Only a debugger calls the other function, so the linker would remove it.
    black_box(lab_debug_threads as extern "C" fn() -> *const c_char);
}

/// Describes the simulated threads. The text is leaked, because the debugger reads it after the call.
// SAFETY: no other symbol has this name.
#[unsafe(no_mangle)]
extern "C" fn lab_debug_threads() -> *const c_char {
    let text = match labsim::moments::threads() {
        Some(threads) => format!("at {}\n{}", labsim::moments::position().unwrap_or_default(), threads.join("\n")),
        None => "cannot list the threads here; continue to a breakpoint in your own code first".to_owned(),
    };
    CString::new(text.replace('\0', "")).unwrap_or_default().into_raw()
}
