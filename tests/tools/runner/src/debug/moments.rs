//! Counts the *moments* (lock acquisitions and events) in a recorded run, and provides the function on which the
//! debugger scripts set their breakpoint.

use std::hint::black_box;

use labsim::line_probes::{self, Turn};
use labsim::moments::Moment;
use labsim::node::{Node, NodeId};
use parking_lot::Mutex;

/// A moment, with the thread that reached it and that thread's node.
pub(crate) struct Visit {
    pub(crate) moment: Moment,
    pub(super) thread: u32,
    pub(super) node: Option<NodeId>,
    /// The thread's turn, and the run's hash so far.
    pub(crate) position: Option<(Turn, u64)>,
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

/// Starts collecting the current run's moments, if the run was started inside [`collect`].
pub(crate) fn install() {
    if let Some(visits) = &mut *VISITS.lock() {
        // A run that overflows its record may be repeated, so discard the moments of any earlier attempt.
        visits.all.clear();
        labsim::moments::observe(visit);
    }
}

/// Returns true if a debugger is waiting for a moment of the current run.
pub(crate) fn has_stop() -> bool {
    VISITS.lock().as_ref().is_some_and(|visits| visits.stop.is_some())
}

fn visit(moment: Moment, thread: u32) {
    let Some(visits) = &mut *VISITS.lock() else { return };
    if visits.stop == Some(visits.all.len()) {
        lab_debug_stop();
    }
    let node = Node::current().map(|node| node.id());
    let position = line_probes::position().map(|position| (position.turn, position.hash));
    visits.all.push(Visit { moment, thread, node, position });
}

/// Marks the requested moment. The debugger sets a breakpoint on this function.
// SAFETY: no other symbol has this name.
#[unsafe(no_mangle)]
#[inline(never)]
extern "C" fn lab_debug_stop() {
    // An optimized build would remove the call of an empty function.
    black_box(());
}
