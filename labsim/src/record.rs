//! Keeps the event log ("record") of a run: what happened, in order, and the causes of each event.
//!
//! labsim records what it does itself, labrpc records the messages, and observers of the run add
//! what they find: [`emit`] adds an event, and [`amend`] adds fields to one.
//! [`Config::record`](crate::Config::record) turns it on, in simulations only: in a real world the
//! causes cannot be known. Recording takes no step, draws nothing and changes no hash.
//!
//! **Causes.** Each thread has a last event. It is the cause of the next event that the thread emits, which then
//! replaces it. A new thread inherits the last event of the thread that spawns it. A woken thread takes over the last
//! event of the thread that wakes it, by a notification, a message, an unpark or its end. If the notifying thread holds
//! a lock, its last event at the moment of the unlock counts, since the woken thread sees nothing new before. A thread
//! that waited for a lock keeps its own. Causes are numbers of earlier events. A cause that is missing from the record
//! was dropped.
//!
//! | kind | fields | when |
//! |---|---|---|
//! | `thread`, `thread_end` | `name` | a thread takes its first step; it has returned |
//! | `timer` | `waited_us`, `place` | a thread of a node goes on because its time was up |
//! | `lock_wait` | `lock`, `place`; `holder`, `holder_node`, `holder_place`; `until_us`, if it was woken | a thread begins to wait for a lock |
//! | `preempt` | `place`; `time_slice`, if that was over | a thread lost the processor where it could have gone on |
//! | `stall`, `stall_end` | `target`, `place` | a thread [stalls](crate::stall) in this node's code after the critical section that began there, or goes on |
//! | `decision` | `name`, `text` | a run takes a [decision](crate::decision) that it keeps by name |
//! | `write` | `file`, `before`, `after`, `place` | a file was written, lengths in bytes |
//! | `sync` | `version`, `files`, `place` | the written files are durable; see [`disk::version_of`](crate::disk::version_of) |
//! | `crash`, `restart`, `pause`, `resume` | `target`, if it is not the thread's own node | |
//! | `cut`, `heal` | `from`, `to` | a link was cut or healed, and not changed otherwise |
//! | `link` | `from`, `to`, and all of [`Link`](crate::links::Link); delays in `_us`, as `[from, to]` | any other change |
//! | `note` | `topic`, `text`; `server`, in a direct call into that node | see [`note!`](crate::note!) and [`record_printed`](crate::note::record_printed) |
//! | `fail` | `failure`, `message`, `place`, `node_name`; `threads`; `cycle` | the run has failed |
//!
//! **Locks and threads.** A lock has one number throughout a run. `threads` lists the thread that fails, those that hold
//! a lock, and those that wait without a time-out, 100 at most. Each has `name`, `node`, `at_us`, and `holds`: a `lock` and
//! a `place` for each lock, in the order of taking. A thread that waits does so since `at_us`, at `place`; its `waits_for`
//! is `lock` (with the field `lock`), `condvar`, `receive`, `send`, `thread` or `time`. The list is missing if a thread had
//! to be stopped from outside. `cycle` lists, in the same way, threads that took locks in orders that can deadlock.
//!
//! `thread`, `thread_end`, `lock_wait`, `preempt`, `stall` and `stall_end` have a cause, but are never one.
//!
//! Boundary: keeps events. Kinds that other crates emit are defined there.

use std::panic::Location;

use crate::base::ids::NodeId;
use crate::base::unwinding::OnDrop;
use crate::dispatch;
use crate::sim::{self, Causes};

pub use crate::base::event::{Class, Event, Field, Record, ThreadName, Value};
pub use crate::dispatch::is_dying;
#[doc(hidden)]
pub use crate::sim::value_flow as flow;

/// True if the current run records its events. A run on OS threads never does.
#[inline]
pub fn is_on() -> bool {
    dispatch::in_simulation(|core| core.config.record) == Some(true)
}

/// Records an event whose cause is the calling thread's last event, and returns its number. Returns 0 if the run is not
/// recorded, or the thread is being killed.
///
/// `fields` is not called if nothing is recorded. It must not emit.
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

/// Records an event as [`emit`] does, with the importance `class`, which decides how soon a full event log drops it.
pub fn emit_as(class: Class, kind: &'static str, fields: impl FnOnce() -> Vec<Field>) -> u64 {
    write(class, kind, Causes::Last, fields)
}

/// Records an event that is caused by the events numbered in `causes`, instead of by the calling thread's last event.
/// The number 0 (no event) is ignored.
pub fn emit_caused_by(kind: &'static str, causes: &[u64], fields: impl FnOnce() -> Vec<Field>) -> u64 {
    write(Class::Normal, kind, Causes::These(causes), fields)
}

/// Records an event as `emit_caused_by` does, but also works in a destructor of a thread whose node has crashed. The
/// crash is then added to `causes`. Use it to log, for example, the loss of a message that the thread held. Nothing is
/// recorded once the run is over, when all threads are unwound without a crash.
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

/// Adds fields to the recorded event `number`, or overwrites those that it has. An observer uses this to add what the
/// emitting code did not know. Does nothing if there is no such event, or it was dropped.
#[inline]
pub fn amend(number: u64, fields: impl FnOnce() -> Vec<Field>) {
    fn store(number: u64, fields: Vec<Field>) {
        dispatch::on_world(|world| world.record.lock().amend(number, fields));
    }
    if number != 0 && is_on() {
        store(number, fields());
    }
}

/// Sets the importance of the event `number`, which decides how soon a full event log drops it. Does nothing if there
/// is no such event.
pub fn set_class(number: u64, class: Class) {
    if number != 0 && is_on() {
        dispatch::on_world(|world| world.record.lock().set_class(number, class));
    }
}

/// Returns the number of the calling thread's latest recorded event, or 0 if there is none. The next event that the
/// thread records will name it as its cause.
pub fn last() -> u64 {
    if is_on() { sim::with(sim::Core::last_event) } else { 0 }
}

/// Converts a source location to a field value `file:line:column`, which events share. Returns [`Value::Nothing`] if
/// the run is not recorded.
pub fn place(place: &'static Location<'static>) -> Value {
    if is_on() { dispatch::on_world(|world| world.record.lock().place(place)) } else { Value::Nothing }
}

/// Returns the fields that locate the code behind an event: `section` is where the calling thread last took a lock, and
/// `waker_section` is the same for the thread that last woke it, or spawned it on the same node. [`flow`] explains `waker`.
#[doc(hidden)]
pub fn sections() -> Vec<Field> {
    if is_on() { sim::with(sim::Core::section_fields) } else { Vec::new() }
}

/// Runs the closure `waits` without recording its timeouts and lock waits in the run's event log. A library uses this
/// for its internal waits, which are not the calling program's own.
pub fn quietly<R>(waits: impl FnOnce() -> R) -> R {
    if !is_on() {
        return waits();
    }
    let set_quiet = |quiet| sim::with(|core| core.set_quiet(quiet));
    let outer = set_quiet(true);
    let _restore = OnDrop(|| {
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
