//! Reports the moments at which a debugger can stop a recorded run, and describes the threads at such a moment.

use std::ffi::{CString, c_char};
use std::panic::Location;

use crate::base::execution_mode::{Mode, mode};
use crate::base::node_clock::Seconds;
use crate::sim::core::Core;
use crate::sim::slot::Status;

/// A point in a recorded run. The same run always has the same sequence of moments.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Moment {
    /// The running thread has just taken a lock at this location.
    Section(&'static Location<'static>),
    /// The running thread has just recorded the event with this number.
    Event(u64),
}

/// A callback that receives each moment along with the running thread's serial number.
pub(super) type Observer = fn(Moment, u32);

/// Calls `observer` at each subsequent moment of the current run. The observer must not use the run's locks, channels
/// or threads.
pub fn observe(observer: Observer) {
    in_simulation(|core| core.recording.moment_observer.set(Some(observer)));
}

/// Returns the running thread's serial number, or `None` outside a simulation. Threads are numbered from 1.
pub fn running_thread() -> Option<u32> {
    in_simulation(Core::current_serial)
}

/// Returns the virtual time and the name of the running thread, or `None` outside a simulation.
pub fn position() -> Option<String> {
    in_simulation(|core| format!("{}, thread {}", Seconds(core.now()), core.full_name(core.running.slot())))
}

/// Returns one line for each thread. Returns `None` outside a simulation or while the thread table is being modified.
pub fn threads() -> Option<Vec<String>> {
    in_simulation(|core| {
        let table = core.threads.try_borrow().ok()?;
        let line = |slot: u32| match table.slots[slot as usize].status {
            Status::Running => format!("* {} is running", core.full_name(slot)),
            _ => format!("  {}", core.describe_thread(slot)),
        };
        Some(table.alive().into_iter().map(line).collect())
    })?
}

/// Returns the [`position`] and the [`threads`] as a C string, for a debugger that calls this function by name. The
/// text is leaked, because the debugger reads it after the call.
// SAFETY: no other symbol has this name.
#[unsafe(no_mangle)]
extern "C" fn labsim_threads() -> *const c_char {
    let text = match threads().zip(position()) {
        Some((threads, position)) => format!("at {position}\n{}", threads.join("\n")),
        None => "cannot list the threads here; continue to a breakpoint in your own code first".to_owned(),
    };
    CString::new(text.replace('\0', "")).unwrap_or_default().into_raw()
}

/// Keeps the linker from removing the function, which the program itself never calls.
#[used]
static CALLED_BY_DEBUGGERS: extern "C" fn() -> *const c_char = labsim_threads;

fn in_simulation<R>(f: impl FnOnce(&Core) -> R) -> Option<R> {
    (mode() == Mode::Simulated).then(|| crate::sim::with(f))
}

impl Core {
    #[inline]
    pub(in crate::sim) fn reach(&self, moment: Moment) {
        if let Some(observer) = self.recording.moment_observer.get() {
            observer(moment, self.current_serial());
        }
    }
}
