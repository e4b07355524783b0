//! Links each recorded event to its cause. The cause is the thread's previous event, or the last event of the thread
//! that woke it.
//!
//! Causes are tracked only in recorded runs, and tracking them never counts as an operation.
//!
//! See [`record`](crate::record) for the kinds of events.

use std::time::Duration;

use super::moments::Moment;
use crate::base::event::{Class, Event, Field, ThreadName, Value};
use crate::base::ids::{CallSite, Incarnation};
use crate::sim::core::Core;
use crate::sim::slot::{Notified, WaitKind};
use crate::sim::thread_table::ThreadTable;

#[derive(Clone, Copy)]
pub(crate) enum Causes<'a> {
    /// The new event is caused by the thread's previous event, and becomes the cause of the thread's next one.
    Last,
    /// The new event is caused by the thread's previous event, but causes nothing itself. The thread's next event skips
    /// it, and names that same previous event as its cause.
    Aside,
    /// The new event is caused by the recorded events with these numbers, and becomes the cause of the thread's next
    /// one.
    These(&'a [u64]),
}

impl Core {
    /// Adds an event of the running thread to the run's record, and returns its number. Records nothing and returns 0
    /// if the scheduler's state is borrowed, as it may be during a panic.
    pub(crate) fn emit(&self, class: Class, kind: &'static str, causes: Causes<'_>, mut fields: Vec<Field>) -> u64 {
        self.record_printed();
        if matches!(kind, "send" | "write" | "sync") {
            self.add_receiver_stack(&mut fields);
        }
        let number = self.add_event(class, kind, causes, fields);
        if number != 0 {
            self.reach(Moment::Event(number));
        }
        number
    }

    pub(super) fn add_event(&self, class: Class, kind: &'static str, causes: Causes<'_>, fields: Vec<Field>) -> u64 {
        let Ok(mut table) = self.threads.try_borrow_mut() else { return 0 };
        let Some(thread) = table.slots.get_mut(self.running.slot() as usize) else { return 0 };
        let node = thread.incarnation.map(|incarnation| incarnation.node);
        let mut record = self.world.record.lock();
        let name = || ThreadName { name: thread.name.clone(), node };
        let event = Event {
            number: 0,
            at: Duration::from_nanos(self.now()),
            node,
            thread: *thread.recorded_as.get_or_insert_with(|| record.add_thread(name())),
            kind,
            causes: match causes {
                Causes::Last | Causes::Aside => vec![thread.cause],
                Causes::These(causes) => causes.to_vec(),
            },
            fields,
        };
        let number = record.push(class, event);
        thread.latest_event = number;
        if !matches!(causes, Causes::Aside) {
            thread.cause = number;
        }
        number
    }

    /// Returns the number of the running thread's latest recorded event, or 0 if there is none.
    pub(crate) fn last_event(&self) -> u64 {
        self.threads.borrow().slots.get(self.running.slot() as usize).map_or(0, |thread| thread.cause)
    }

    /// Returns the fields that [`record::sections`](crate::record::sections) describes.
    pub(crate) fn section_fields(&self) -> Vec<Field> {
        let table = self.threads.borrow();
        let Some(thread) = table.slots.get(self.running.slot() as usize) else { return Vec::new() };
        let sections = [("section", thread.section()), ("waker_section", thread.waker_section)];
        let places = sections.into_iter().filter_map(|(name, place)| Some((name, self.recorded_place(place?))));
        places.chain(thread.waker_field()).collect()
    }

    /// Sets whether the running thread's waits are left out of the record. Returns the previous setting.
    pub(crate) fn set_quiet(&self, quiet: bool) -> bool {
        let mut table = self.threads.borrow_mut();
        std::mem::replace(&mut table.slots[self.running.slot() as usize].quiet, quiet)
    }

    // Thread events.

    #[inline]
    pub(in crate::sim) fn record_begin(&self) {
        if self.config.record {
            let name = self.current_name().into();
            self.emit(Class::Detail, "thread", Causes::Aside, vec![("name", name)]);
        }
    }

    #[inline]
    pub(in crate::sim) fn record_end(&self) {
        if self.config.record && !self.is_dying() && !self.ending.is_over() {
            self.emit(Class::Detail, "thread_end", Causes::Aside, Vec::new());
        }
    }

    pub(in crate::sim) fn recorded_place(&self, place: CallSite) -> Value {
        self.world.record.lock().place(place)
    }

    /// Records that the running thread begins to wait. Returns the event's number, or 0 if none is recorded.
    #[inline]
    pub(in crate::sim) fn record_wait(&self, why: WaitKind, place: CallSite) -> u64 {
        if !self.config.record {
            return 0;
        }
        let event = self.emit_wait(why, place);
        if why.ends_turn() {
            self.end_turn();
        }
        event
    }

    #[cold]
    fn emit_wait(&self, why: WaitKind, place: CallSite) -> u64 {
        self.threads.borrow_mut().slots[self.running.slot() as usize].woken_by = 0;
        if self.is_quiet() || matches!(why, WaitKind::World | WaitKind::Failed) {
            return 0;
        }
        let (WaitKind::Lock(serial, _) | WaitKind::BehindWriter(serial, _)) = why else {
            return self.record_own_wait(why, place);
        };
        let mut fields = vec![("place", self.recorded_place(place)), ("lock", serial.into())];
        if let Some((holder, taken)) = self.holder(serial) {
            let (name, incarnation) = self.name_and_incarnation(holder);
            fields.push(("holder", name.into()));
            fields.push(("holder_node", incarnation.map(|incarnation| incarnation.node).into()));
            fields.push(("holder_place", self.recorded_place(taken)));
        }
        self.emit(Class::Detail, "lock_wait", Causes::Aside, fields)
    }

    /// Adds the end of a wait to the event with this number, which began it.
    #[cold]
    pub(in crate::sim) fn record_wait_end(&self, event: u64) {
        if self.was_woken_to_check() {
            return;
        }
        let woken_by = self.threads.borrow().slots[self.running.slot() as usize].woken_by;
        let mut fields = vec![("until_us", Value::Fraction(self.now() as f64 / 1000.0))];
        fields.extend((woken_by != 0).then(|| ("woken_by", woken_by.into())));
        self.world.record.lock().amend(event, fields);
    }

    /// Adds a `timer` event to the run's record, because the running thread's wait has timed out. The wait began at the
    /// virtual time `since`, at the source location `place`.
    #[cold]
    pub(in crate::sim) fn record_timer(&self, why: WaitKind, since: u64, place: CallSite) {
        if why != WaitKind::World && self.incarnation().is_some() && !self.is_quiet() {
            let waited_us = (self.now() - since) / 1000;
            let fields = vec![("waited_us", waited_us.into()), ("place", self.recorded_place(place))];
            self.emit(Class::Detail, "timer", Causes::Last, fields);
        }
    }

    #[cold]
    pub(super) fn record_preemption(&self, by_time_slice: bool, place: CallSite) {
        let mut fields = vec![("place", self.recorded_place(place))];
        fields.extend(by_time_slice.then_some(("time_slice", true.into())));
        self.emit(Class::Detail, "preempt", Causes::Aside, fields);
    }

    fn is_quiet(&self) -> bool {
        self.threads.borrow().slots[self.running.slot() as usize].quiet
    }

    pub(in crate::sim) fn name_and_incarnation(
        &self,
        slot: u32,
    ) -> (std::borrow::Cow<'static, str>, Option<Incarnation>) {
        let table = self.threads.borrow();
        (table.name(slot), table.incarnation(slot))
    }
}

impl ThreadTable {
    /// Makes the last event of the waking thread (slot `from`) the cause of the next event of the woken thread (slot
    /// `to`).
    #[cold]
    pub(in crate::sim) fn pass_cause(&mut self, from: u32, to: u32) {
        let Some(waker) = self.slots.get(from as usize) else { return };
        let cause = waker.cause;
        let holds_lock = !waker.held.is_empty();
        let section = waker.section();
        let section_event = waker.section_event;
        let latest_event = waker.latest_event;
        let woken = &mut self.slots[to as usize];
        woken.woken_by = latest_event;
        let serial = woken.serial;
        let why = woken.why;
        if matches!(why, WaitKind::Lock(..) | WaitKind::BehindWriter(..)) {
            return;
        }
        woken.waker_section = section;
        woken.waker_event = section_event;
        if cause != 0 {
            woken.cause = cause;
        }
        let notified = Notified { slot: to, serial, cause: woken.cause };
        if holds_lock && matches!(why, WaitKind::Condvar | WaitKind::Condition) {
            self.slots[from as usize].notified.push(notified);
        }
    }

    /// Updates the recorded causes when the thread in slot `from` releases a lock. Threads that it notified while
    /// holding the lock can only see its changes now, so its latest event becomes the cause of their next events.
    #[cold]
    pub(in crate::sim) fn settle_notified(&mut self, from: u32) {
        let Some(waker) = self.slots.get_mut(from as usize) else { return };
        waker.has_locked = true;
        let cause = waker.cause;
        let is_last = waker.held.is_empty();
        let mut notified = std::mem::take(&mut waker.notified);
        for Notified { slot, serial, cause: former } in &mut notified {
            // The woken thread may already have continued, if it was waiting with a different lock.
            let woken = &mut self.slots[*slot as usize];
            if woken.serial == *serial && woken.cause == *former {
                woken.cause = cause;
                *former = cause;
            }
        }
        if !is_last {
            self.slots[from as usize].notified = notified;
        }
    }

    /// Records the crash of `incarnation` as the cause of any events in its threads' destructors. `from` is the slot of
    /// the thread that triggered the crash, so that thread's latest event is the crash itself.
    pub(in crate::sim) fn pass_cause_to_dying(&mut self, from: u32, incarnation: Incarnation) {
        let cause = self.slots.get(from as usize).map_or(0, |from| from.cause);
        self.slots.iter_mut().filter(|slot| slot.incarnation == Some(incarnation)).for_each(|slot| slot.cause = cause);
    }
}
