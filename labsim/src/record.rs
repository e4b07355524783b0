//! Keeps the event log ("record") of a run: what happened, in order, and the causes of each event.
//!
//! labsim records its own activity, labrpc records messages, and observers can record their findings. [`emit`] adds an
//! event, and [`amend`] adds fields to an existing one. Enable recording with
//! [`Config::record`](crate::Config::record). It is available only in simulations, because causes cannot be tracked on
//! OS threads. Recording performs no simulator operations or random draws, and does not change the run's hash.
//!
//! **Causes.** labsim tracks each thread's *last event*. When a thread emits an event, its last event is recorded as
//! the cause, and the new event becomes the last event. A new thread inherits the last event of its parent. A thread
//! that is woken by a notification, message, unpark or thread exit inherits the last event of the waker. If a notifying
//! thread holds a lock, its last event at the time of the unlock is used, because the woken thread cannot see any
//! changes until then. A thread that waited for a lock keeps its own last event. Causes are stored as event numbers. If
//! a cause is missing from the record, that event was dropped.
//!
//! | kind | fields | when |
//! |---|---|---|
//! | `thread`, `thread_end` | `name` | a thread starts running or returns |
//! | `timer` | `waited_us`, `place` | a node's thread wakes up because its timer expired |
//! | `lock_wait` | `lock`, `place`; `holder`, `holder_node`, `holder_place`; `until_us` and `woken_by`, if it was woken | a thread begins to wait for a lock |
//! | `preempt` | `place`; `time_slice`, if the time slice expired | a thread is preempted |
//! | `stall`, `stall_end` | `target`, `place` | a thread [stalls](crate::stall) in `target`'s code after the critical section at `place`, or resumes |
//! | `decision` | `name`, `text` | an individually kept [decision](crate::decision) takes effect |
//! | `write` | `file`, `before`, `after`, `place` | a file was written; the lengths are in bytes |
//! | `sync` | `version`, `files`, `place` | the written files are durable; see [`disk::version_of`](crate::disk::version_of) |
//! | `crash`, `restart`, `pause`, `resume` | `target`, if it is not the thread's own node | |
//! | `cut`, `heal` | `from`, `to` | a link was cut or healed, and not changed otherwise |
//! | `link` | `from`, `to`, and all fields of [`Link`](crate::links::Link); delays in `_us`, as `[from, to]` | any other link change |
//! | `note` | `topic`, `text`; `server`, in a direct call into that node; `hidden`, if provided code wrote it | see [`note!`](crate::note!) and [`record_printed`](crate::note::record_printed) |
//! | `fail` | `failure`, `message`, `place`, `node_name`; `threads`; `cycle` | the run has failed |
//!
//! **Locks and threads.** Each lock keeps the same number throughout a run. The `threads` field lists up to 100
//! threads: the failing thread, threads that hold a lock, and threads that are waiting without a timeout. Each entry
//! contains `name`, `node`, `at_us` and `holds`, which lists a `lock` and a `place` for each held lock in acquisition
//! order. For a waiting thread, `at_us` and `place` give the time and location at which the wait began, and `waits_for`
//! is `lock` (with an additional `lock` field), `condvar`, `receive`, `send`, `thread` or `time`. The list is omitted
//! if a thread had to be stopped forcibly. The `cycle` field uses the same format to list threads whose lock order can
//! deadlock.
//!
//! `woken_by` is the number of the latest event of the thread that ended a wait.
//!
//! `thread`, `thread_end`, `lock_wait`, `preempt`, `stall` and `stall_end` events have a cause, but never cause other
//! events.
//!
//! Boundary: this module only stores events. Other crates define the event kinds that they emit.

use std::mem::DropGuard;
use std::panic::Location;

use crate::base::ids::NodeId;
use crate::dispatch;
use crate::sim::{self, Causes};

pub use crate::base::event::{Class, Event, Field, Record, ThreadName, Value};
pub use crate::dispatch::is_dying;
#[doc(hidden)]
pub use crate::sim::{section_probe as probe, value_flow as flow};

/// Returns true if the current run records its events. A run on OS threads never does.
#[inline]
pub fn is_on() -> bool {
    dispatch::in_simulation(|core| core.config.record) == Some(true)
}

/// Records an event whose cause is the calling thread's last event, and returns its number. Returns 0 if the run is not
/// recorded, or the thread is being killed.
///
/// `fields` is called only if the event is recorded, and must not emit events itself.
///
/// ```
/// use labsim::{Config, record, simulate, thread};
/// let outcome = simulate(Config::seed(1).record(true), || {
///     let asked = record::emit("asked", || vec![("term", 3_u64.into())]);
///     thread::spawn("voter", || record::emit("voted", Vec::new)).join().unwrap();
///     record::amend(asked, || vec![("granted", true.into())]);
/// });
/// let record = outcome.record;
/// let find = |kind| record.events.iter().find(|event| event.kind == kind).unwrap();
/// assert_eq!(find("voted").causes, [find("asked").number]);
/// assert_eq!(find("asked").number_of("term"), Some(3));
/// assert_eq!(find("asked").field("granted"), Some(&true.into()));
/// ```
pub fn emit(kind: &'static str, fields: impl FnOnce() -> Vec<Field>) -> u64 {
    emit_as(Class::Normal, kind, fields)
}

/// Like [`emit`], but with the given `class`, which determines how soon the event is dropped from a full event log.
pub fn emit_as(class: Class, kind: &'static str, fields: impl FnOnce() -> Vec<Field>) -> u64 {
    write(class, kind, Causes::Last, fields)
}

/// Records an event that is caused by the events numbered in `causes`, instead of by the calling thread's last event.
/// The number 0 (no event) is ignored.
pub fn emit_caused_by(kind: &'static str, causes: &[u64], fields: impl FnOnce() -> Vec<Field>) -> u64 {
    write(Class::Normal, kind, Causes::These(causes), fields)
}

/// Like `emit_caused_by`, but also works in a destructor that runs because the thread's node has crashed. In that case,
/// the crash is added to `causes`. Use it, for example, to log the loss of a message that the thread held. Nothing is
/// recorded when threads are unwound at the end of the run.
pub fn emit_dying(kind: &'static str, causes: &[u64], fields: impl FnOnce() -> Vec<Field>) -> u64 {
    if !is_on() || sim::with(sim::Core::has_failed) {
        return 0;
    }
    if !dispatch::is_dying() {
        return emit_caused_by(kind, causes, fields);
    }
    let causes = [causes, &[last()]].concat();
    let fields = fields();
    sim::with(|core| core.emit(Class::Normal, kind, Causes::These(&causes), fields))
}

fn write(class: Class, kind: &'static str, causes: Causes<'_>, fields: impl FnOnce() -> Vec<Field>) -> u64 {
    if !is_on() || dispatch::is_dying() {
        return 0;
    }
    let fields = fields();
    sim::with(|core| core.emit(class, kind, causes, fields))
}

/// Adds fields to the recorded event `number`, overwriting any with the same names. An observer can use this to add
/// information that was not available to the emitting code. Does nothing if the event does not exist or was dropped.
#[inline]
pub fn amend(number: u64, fields: impl FnOnce() -> Vec<Field>) {
    fn store(number: u64, fields: Vec<Field>) {
        dispatch::on_world(|world| world.record.lock().amend(number, fields));
    }
    if number != 0 && is_on() {
        store(number, fields());
    }
}

/// Sets the class of the event `number`, which determines how soon it is dropped from a full event log. Does nothing if
/// there is no such event.
pub fn set_class(number: u64, class: Class) {
    if number != 0 && is_on() {
        dispatch::on_world(|world| world.record.lock().set_class(number, class));
    }
}

/// Keeps the events around the time `moment`, even if the event log fills up. Call it at the start of a run.
#[doc(hidden)]
pub fn keep_around(moment: std::time::Duration) {
    if is_on() {
        dispatch::on_world(|world| world.record.lock().focus = Some(moment));
    }
}

/// Returns the number of the calling thread's last event, or 0 if there is none. That event will be the cause of the
/// next one that the thread records.
pub fn last() -> u64 {
    if is_on() { sim::with(sim::Core::last_event) } else { 0 }
}

/// Converts a source location to a shared field value of the form `file:line:column`. Returns [`Value::Nothing`] if the
/// run is not recorded.
pub fn place(place: &'static Location<'static>) -> Value {
    if is_on() { dispatch::on_world(|world| world.record.lock().place(place)) } else { Value::Nothing }
}

/// Returns fields that identify the code responsible for an event. `section` is where the calling thread last acquired
/// a lock. `waker_section` is the corresponding location for the thread that last woke it, or that spawned it on the
/// same node. See [`flow`] for the `waker` field.
#[doc(hidden)]
pub fn sections() -> Vec<Field> {
    if is_on() { sim::with(sim::Core::section_fields) } else { Vec::new() }
}

/// Runs the closure `waits` without recording its timeouts and lock waits. Libraries use this to keep their internal
/// waits out of the calling program's event log.
pub fn quietly<R>(waits: impl FnOnce() -> R) -> R {
    if !is_on() {
        return waits();
    }
    let set_quiet = |quiet| sim::with(|core| core.set_quiet(quiet));
    let outer = set_quiet(true);
    let _restore = DropGuard::new((), |()| {
        set_quiet(outer);
    });
    waits()
}

/// Records a crash, restart, pause or resume of a node.
pub(crate) fn machine(kind: &'static str, node: NodeId) {
    let target = || {
        let is_own = dispatch::incarnation().is_some_and(|incarnation| incarnation.node == node);
        if is_own { Vec::new() } else { vec![("target", node.into())] }
    };
    emit_as(Class::Milestone, kind, target);
}
