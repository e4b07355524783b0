//! Records how values move through the program's own code, and where that code waits. A report uses these events to
//! follow a wrong value to its origin, and to explain a lack of progress.
//!
//! Each step is recorded as an event of kind `flow`, with a `place` and an `action`:
//!
//! | `action` | further fields | when |
//! |---|---|---|
//! | `lock` | `lock`; `notifies`, if the thread notifies a `Condvar` before its next section | a critical section begins, or resumes after a wait |
//! | `wait` | `waits_for`; `until_us`, if the wait has ended; `woken_by`, if a thread ended it | a thread sleeps, or blocks on anything but a lock |
//! | `put`, `take` | `channel`, `type`, `variant`; `is_unsent`, if the send has failed | a thread starts sending on a channel, or has received a message |
//! | `encode`, `decode` | `digest` | labrpc converts a value to bytes, or back |
//! | `load` | `digest` | a thread reads a file from its disk |
//! | `call` | `digest`, `stack` | a thread sends a request |
//! | `spawn` | `stack` | a thread spawns another one on its node |
//!
//! A channel accepts any type, so only the type's name and the position of an enum's variant are known. `waker` is the
//! number of the event that spawned this thread, or the last `lock` event of the thread that last woke it. `is_locked`
//! is present while the thread holds a lock, and `server` during a direct call into a node. A `wait` or a `call` under a
//! lock also has `holds`. [`record`](crate::record) describes that field, `waits_for` and `woken_by`.
//!
//! `stack` lists the program's source lines, outermost first. Reading debug information is slow, so only the record of
//! a failed run has this field.
//!
//! These events are disabled until [`start`] is called. They are never the cause of another event and do not count as
//! operations.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::panic::Location;

use super::event_causes::Causes;
use crate::base::event::{Class, Field};
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::{CallSite, Incarnation};
use crate::base::stack_traces;
use crate::sim::core::Core;
use crate::sim::slot::WaitKind;
use crate::world::recorder::ADDRESSES;

/// The kind of the events that this module records.
pub const KIND: &str = "flow";

/// The maximum number of stack traces that a run captures. This keeps an endless loop of calls from spending its time
/// in the unwinder.
const STACKS_MAX: usize = 20_000;

/// The state of a run that records `flow` events.
pub(super) struct ValueFlow {
    digest: fn(&[u8]) -> u64,
    needs_stack: fn(&str) -> bool,
    stacks: usize,
    /// Caches whether each source location is in provided code. The keys are addresses, but the map is never iterated,
    /// so their order cannot affect the run.
    is_provided: BTreeMap<usize, bool>,
}

/// Starts to record `flow` events, if the current run is recorded. `digest` identifies a byte string, and `needs_stack`
/// selects the source files whose calls and spawns have a `stack`.
pub fn start(digest: fn(&[u8]) -> u64, needs_stack: fn(&str) -> bool) {
    let flow = ValueFlow { digest, needs_stack, stacks: 0, is_provided: BTreeMap::new() };
    if_recorded(|core| *core.recording.value_flow.borrow_mut() = Some(flow));
}

/// Records that the line `place` sends the encoded request `bytes`.
pub fn note_call(place: &'static Location<'static>, bytes: &[u8]) {
    if_recorded(|core| {
        core.record_flow("call", place, &|flow| {
            Vec::from_iter([("digest", (flow.digest)(bytes).into())].into_iter().chain(flow.stack(place)))
        });
    });
}

/// Records that the caller encodes, decodes or loads `bytes`.
#[track_caller]
pub fn note_bytes(action: &'static str, bytes: &[u8]) {
    let place = Location::caller();
    if_recorded(|core| _ = core.record_flow(action, place, &|flow| vec![("digest", (flow.digest)(bytes).into())]));
}

fn if_recorded(body: impl FnOnce(&Core)) {
    if mode() == Mode::Simulated {
        crate::sim::with(|core| {
            if core.config.record {
                body(core);
            }
        });
    }
}

impl ValueFlow {
    fn stack(&mut self, place: CallSite) -> Option<Field> {
        (self.needs_stack)(place.file()).then(|| self.capture_stack())?
    }

    /// Captures the running thread's return addresses. The recorder resolves them when the run is over.
    fn capture_stack(&mut self) -> Option<Field> {
        (self.stacks < STACKS_MAX).then(|| {
            self.stacks += 1;
            (ADDRESSES, stack_traces::addresses_without_lock().into())
        })
    }
}

impl Core {
    /// Records that the running thread spawns a thread in `incarnation`. Returns the event's number, or 0 if there is
    /// none.
    #[cold]
    pub(in crate::sim) fn record_spawn(&self, incarnation: Option<Incarnation>, place: CallSite) -> u64 {
        let is_on_own_node =
            self.recording.value_flow.borrow().is_some() && self.host().or(self.incarnation()) == incarnation;
        if !is_on_own_node {
            return 0;
        }
        self.record_flow("spawn", place, &|flow| Vec::from_iter(flow.stack(place))).unwrap_or(0)
    }

    /// Records that the running thread has taken the lock with this serial number.
    #[cold]
    pub(in crate::sim) fn record_section(&self, lock: u32, place: CallSite) {
        if let Some(event) = self.record_flow("lock", place, &|_| vec![("lock", lock.into())]) {
            self.threads.borrow_mut().slots[self.running.slot() as usize].section_event = event;
            self.begin_probe_at(event);
        }
    }

    /// Marks the running thread's latest critical section as one that notifies a `Condvar`.
    #[cold]
    pub(crate) fn record_notification(&self, place: CallSite) {
        let table = self.threads.borrow();
        let thread = table.slots.get(self.running.slot() as usize);
        if let Some(thread) = thread.filter(|_| !stack_traces::is_provided(place.file())) {
            self.world.record.lock().amend(thread.section_event, vec![("notifies", true.into())]);
        }
    }

    /// Records that the running thread begins to wait. Returns the event's number, or 0 if there is none.
    pub(super) fn record_own_wait(&self, why: WaitKind, place: CallSite) -> u64 {
        let slot = self.running.slot() as usize;
        // A thread that was woken only to check its condition continues its earlier wait.
        if why != WaitKind::Condition || !self.was_woken_to_check() {
            let event = self.record_flow("wait", place, &|_| vec![("waits_for", why.recorded_name().into())]);
            self.threads.borrow_mut().slots[slot].wait_event = event.unwrap_or(0);
        }
        self.threads.borrow().slots[slot].wait_event
    }

    /// Returns the running thread's stack as the field of an event, if `flow` events are recorded.
    pub(in crate::sim) fn stack_field(&self) -> Option<Field> {
        self.recording.value_flow.borrow_mut().as_mut()?.capture_stack()
    }

    /// Records that the running thread puts `message` into the channel with this serial number, or takes it out. Returns
    /// the event's number.
    #[inline]
    pub(crate) fn record_transfer<T>(
        &self,
        action: &'static str,
        channel: u32,
        message: &T,
        place: CallSite,
    ) -> Option<u64> {
        if !self.config.record {
            return None;
        }
        let mut variant = VariantPosition(0);
        std::mem::discriminant(message).hash(&mut variant);
        self.record_untyped_transfer(action, channel, std::any::type_name::<T>(), variant.finish(), place)
    }

    /// Records that the send which began with the event `put` has failed.
    #[cold]
    pub(crate) fn record_unsent(&self, put: Option<u64>) {
        if let Some(put) = put {
            self.world.record.lock().amend(put, vec![("is_unsent", true.into())]);
        }
    }

    #[cold]
    fn record_untyped_transfer(
        &self,
        action: &'static str,
        channel: u32,
        type_name: &'static str,
        variant: u64,
        place: CallSite,
    ) -> Option<u64> {
        self.record_flow(action, place, &|_| {
            vec![("channel", channel.into()), ("type", type_name.into()), ("variant", variant.into())]
        })
    }

    /// Records a `flow` event and returns its number, unless `place` is in provided code.
    #[cold]
    fn record_flow(
        &self,
        action: &'static str,
        place: CallSite,
        extra_fields: &dyn Fn(&mut ValueFlow) -> Vec<Field>,
    ) -> Option<u64> {
        let mut state = self.recording.value_flow.try_borrow_mut().ok()?;
        let flow = state.as_mut().filter(|_| !self.is_dying() && !self.ending.is_over())?;
        let known = flow.is_provided.entry(std::ptr::from_ref(place).addr());
        if *known.or_insert_with(|| stack_traces::is_provided(place.file())) {
            return None;
        }
        let mut fields = vec![("action", action.into()), ("place", self.recorded_place(place))];
        fields.extend(extra_fields(flow));
        drop(state);

        let table = self.threads.try_borrow().ok()?;
        let thread = table.slots.get(self.running.slot() as usize)?;
        fields.extend(thread.host.map(|host| ("server", host.node.into())));
        fields.extend((!thread.held.is_empty()).then(|| ("is_locked", true.into())));
        if matches!(action, "wait" | "call") && !thread.held.is_empty() {
            fields.push(self.held_locks_field(&thread.held));
        }
        fields.extend(thread.waker_field());
        drop(table);
        Some(self.emit(Class::Detail, KIND, Causes::Aside, fields))
    }
}

/// Extracts the value of a `Discriminant`, which is only accessible through its `Hash` implementation.
struct VariantPosition(u64);

impl Hasher for VariantPosition {
    fn write(&mut self, bytes: &[u8]) {
        // A sum does not depend on the byte order, and it is exact for the first 256 variants.
        self.0 += bytes.iter().copied().map(u64::from).sum::<u64>();
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
