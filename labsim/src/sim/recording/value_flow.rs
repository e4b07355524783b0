//! Records how values move through the program's own code, and where that code waits. A report uses these events to
//! follow a wrong value to its origin, and to explain a lack of progress.
//!
//! Each step is recorded as an event of kind `flow`, with a `place` and an `action`:
//!
//! | `action` | further fields | when |
//! |---|---|---|
//! | `lock` | `lock`; `notifies`, if the thread notifies a `Condvar` before its next section | a critical section begins, or resumes after a wait |
//! | `wait` | `waits_for`; `until_us`, if the wait has ended; `woken_by`, if a thread ended it | a thread sleeps, or blocks on anything but a lock |
//! | `put`, `take` | `channel`, `type`, `variant`; `put`, the event that has sent a received message | a thread starts sending on a channel, or has received a message |
//! | `encode`, `decode` | `digest` | labrpc converts a value to bytes, or back |
//! | `load` | `digest` | a thread reads a file from its disk |
//! | `call` | `digest`, `stack` | a thread sends a request |
//! | `spawn` | `stack` | a thread spawns another one on its node |
//! | `publish` | | a receiver has called `watch::publish`, which ends its work like an unlock |
//! | `draw` | `stack` | a receiver draws a random duration, as it does to restart a timer |
//!
//! A channel accepts any type, so only the type's name and the position of an enum's variant are known. `waker` is the
//! number of the event that spawned this thread, or the last `lock` event of the thread that last woke it. `is_locked`
//! is present while the thread holds a lock, and `server` during a direct call into a node. A `wait` or a `call` under a
//! lock also has `holds`. [`record`](crate::record) describes that field, `waits_for` and `woken_by`.
//!
//! `stack` lists the program's source lines, outermost first. Reading debug information is slow, so only the record of
//! a failed run has this field.
//!
//! A *receiver* is a thread that has received from a channel, or has waited to. It may handle inputs of many kinds under
//! one line's lock, so its `put`, `spawn`, `call`, `draw`, `send`, `write` and `sync` events all have a `stack`. Once too
//! many have been captured, they have `lacks_stack` instead.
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

/// The maximum number of stack traces of receivers.
const RECEIVER_STACKS_MAX: usize = 5_000;
/// How many events before the one of interest have their stacks. Fewer than half of all events are effects.
const STACKS_BEFORE: u64 = RECEIVER_STACKS_MAX as u64;

/// The origin of a message in a channel. It is all zeros if provided code has sent the message.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Put {
    /// The number of the `put` event.
    event: u64,
    /// The sender's last event.
    cause: u64,
}

/// The state of a run that records `flow` events.
pub(super) struct ValueFlow {
    digest: fn(&[u8]) -> u64,
    needs_stack: fn(&str) -> bool,
    stacks: usize,
    receiver_stacks: usize,
    /// The number of the first event that may have a receiver's stack.
    receiver_stacks_from: u64,
    /// Caches whether each source location is in provided code. The keys are addresses, but the map is never iterated,
    /// so their order cannot affect the run.
    is_provided: BTreeMap<usize, bool>,
}

/// Starts to record `flow` events, if the current run is recorded. `digest` identifies a byte string, and `needs_stack`
/// selects the source files whose calls and spawns have a `stack`.
pub fn start(digest: fn(&[u8]) -> u64, needs_stack: fn(&str) -> bool) {
    let is_provided = BTreeMap::new();
    let flow = ValueFlow { digest, needs_stack, stacks: 0, receiver_stacks: 0, receiver_stacks_from: 0, is_provided };
    if_recorded(|core| *core.recording.value_flow.borrow_mut() = Some(flow));
}

/// Saves the limited stacks of receivers for the events around the one with this number. Call it after [`start`].
pub fn capture_stacks_around(event: u64) {
    if_recorded(|core| {
        if let Some(flow) = &mut *core.recording.value_flow.borrow_mut() {
            flow.receiver_stacks_from = event.saturating_sub(STACKS_BEFORE);
        }
    });
}

/// Records that the line `place` draws a random duration, if its thread is a receiver.
#[inline]
pub(crate) fn note_draw(place: CallSite) {
    if_recorded(|core| {
        if core.is_receiver() {
            core.record_flow("draw", place, &|_| Vec::new());
        }
    });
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
            let thread = &mut self.threads.borrow_mut().slots[slot];
            thread.wait_event = event.unwrap_or(0);
            thread.is_receiver |= event.is_some() && matches!(why, WaitKind::Receive | WaitKind::Select);
        }
        self.threads.borrow().slots[slot].wait_event
    }

    /// Returns the running thread's stack as the field of an event, if `flow` events are recorded.
    pub(in crate::sim) fn stack_field(&self) -> Option<Field> {
        self.recording.value_flow.borrow_mut().as_mut()?.capture_stack()
    }

    /// Records that the line `place` has published a value without a lock, if its thread is a receiver.
    pub(crate) fn record_publication(&self, place: CallSite) {
        if self.config.record && self.is_receiver() {
            self.record_flow("publish", place, &|_| Vec::new());
        }
    }

    fn is_receiver(&self) -> bool {
        let table = self.threads.try_borrow().ok();
        table.is_some_and(|table| table.slots.get(self.running.slot() as usize).is_some_and(|it| it.is_receiver))
    }

    /// Adds the running thread's stack to the `fields` of one of its effects, if it is a receiver.
    pub(super) fn add_receiver_stack(&self, fields: &mut Vec<Field>) {
        if !self.is_receiver() || fields.iter().any(|(name, _)| *name == ADDRESSES) {
            return;
        }
        let Ok(mut flow) = self.recording.value_flow.try_borrow_mut() else { return };
        let Some(flow) = flow.as_mut() else { return };
        let is_wanted = self.world.record.lock().emitted() >= flow.receiver_stacks_from;
        if is_wanted && flow.receiver_stacks < RECEIVER_STACKS_MAX {
            flow.receiver_stacks += 1;
            fields.push((ADDRESSES, stack_traces::addresses_without_lock().into()));
        } else {
            fields.push(("lacks_stack", true.into()));
        }
    }

    /// Records that the running thread begins to send `message` on the channel with this serial number.
    #[inline]
    pub(crate) fn record_put<T>(&self, channel: u32, message: &T, place: CallSite) {
        if self.config.record {
            self.record_untyped_put(transfer_fields(channel, message), place);
        }
    }

    #[cold]
    fn record_untyped_put(&self, fields: Vec<Field>, place: CallSite) {
        let event = self.record_flow("put", place, &|_| fields.clone());
        if let Some(thread) = self.threads.borrow_mut().slots.get_mut(self.running.slot() as usize) {
            thread.sending = event.map_or_else(Put::default, |event| Put { event, cause: thread.cause });
        }
    }

    /// Returns the origin of the message that the running thread is sending. A channel keeps it with the message.
    #[inline]
    pub(crate) fn current_put(&self) -> Option<Put> {
        self.config.record.then(|| Some(self.threads.borrow().slots.get(self.running.slot() as usize)?.sending))?
    }

    /// Notes the origin of a message that the running thread has removed from a channel.
    #[inline]
    pub(crate) fn note_received(&self, put: Option<Put>) {
        if let Some(put) = put
            && let Some(thread) = self.threads.borrow_mut().slots.get_mut(self.running.slot() as usize)
        {
            thread.received = put;
        }
    }

    /// Records that the running thread has received `message` from the channel with this serial number.
    #[inline]
    pub(crate) fn record_take<T>(&self, channel: u32, message: &T, place: CallSite) {
        if self.config.record {
            self.record_untyped_take(transfer_fields(channel, message), place);
        }
    }

    #[cold]
    fn record_untyped_take(&self, mut fields: Vec<Field>, place: CallSite) -> Option<()> {
        let slot = self.running.slot() as usize;
        let put = std::mem::take(&mut self.threads.borrow_mut().slots.get_mut(slot)?.received);
        fields.extend((put.event != 0).then(|| ("put", put.event.into())));
        self.record_flow("take", place, &|_| fields.clone())?;
        let thread = &mut self.threads.borrow_mut().slots[slot];
        thread.is_receiver = true;
        // A message that was queued while the thread was busy has not woken it, but still causes what it does next.
        if put.cause != 0 {
            thread.cause = put.cause;
        }
        Some(())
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
        if matches!(action, "put" | "spawn" | "call" | "draw") {
            self.add_receiver_stack(&mut fields);
        }
        Some(self.emit(Class::Detail, KIND, Causes::Aside, fields))
    }
}

fn transfer_fields<T>(channel: u32, message: &T) -> Vec<Field> {
    let mut variant = VariantPosition(0);
    std::mem::discriminant(message).hash(&mut variant);
    untyped_transfer_fields(channel, std::any::type_name::<T>(), variant.finish())
}

fn untyped_transfer_fields(channel: u32, type_name: &'static str, variant: u64) -> Vec<Field> {
    vec![("channel", channel.into()), ("type", type_name.into()), ("variant", variant.into())]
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
