//! The table of threads: the ready ones, the waiting ones, and the timers that end waits.
//!
//! Each thread has a *slot*, which is reused when the thread has ended. Lists and timers remember a
//! wait as the pair (slot, *epoch*): the epoch counts up whenever a thread is woken, so that an
//! entry left over from an earlier wait is recognised.
//!
//! Boundary: keeps the lists. The next thread is picked in `schedule.rs`.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};

use super::causes::Notified;
use super::core::{Held, Why};
use super::fiber::{Fiber, Stacks};
use super::waiters::Waiter;
use crate::base::config::Config;
use crate::base::ids::{CallSite, Life};
use crate::base::stream::Stream;

/// Names a thread for as long as there is a handle to it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ThreadKey {
    pub(super) simulation: u32,
    pub(super) slot: u32,
    pub(super) serial: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Status {
    /// The slot is empty.
    Free,
    /// In the list of ready threads.
    Ready,
    /// It would be in that list, but its node is paused.
    Paused,
    Running,
    Waiting,
    /// Its node crashed or the run is over; it will be unwound.
    Dying,
}

pub(super) struct Slot {
    pub(super) status: Status,
    pub(super) fiber: Option<Fiber>,
    /// Counts waits, through all threads of the slot. An entry of a wait list or a timer with
    /// another number belongs to an earlier wait.
    pub(super) epoch: u32,
    pub(super) serial: u32,
    pub(super) name: Cow<'static, str>,
    pub(super) life: Option<Life>,
    pub(super) why: Why,
    pub(super) place: CallSite,
    pub(super) since: u64,
    /// The wait has no time-out.
    pub(super) waits_for_ever: bool,
    /// The wait was ended by `check_waits`, and not by a notification.
    pub(super) woken_to_check: bool,
    pub(super) timed_out: bool,
    /// `unpark` came before `park`.
    pub(super) parking_token: bool,
    /// It uses the memory of a node that it does not belong to; see `node::visit`.
    pub(super) visits: bool,
    pub(super) held: Vec<Held>,
    pub(super) joiners: Vec<Waiter>,
    // While the run is recorded; see `causes.rs`.
    /// Its last event, which causes the next one; 0 if there is none.
    pub(super) cause: u64,
    /// Its number in the record.
    pub(super) recorded_as: Option<u32>,
    pub(super) notified: Vec<Notified>,
    /// Its waits are not recorded.
    pub(super) quiet: bool,
}

impl Slot {
    pub(super) fn empty(place: CallSite) -> Self {
        Self {
            status: Status::Free,
            fiber: None,
            epoch: 0,
            serial: 0,
            name: Cow::Borrowed(""),
            life: None,
            why: Why::Ready,
            place,
            since: 0,
            waits_for_ever: false,
            woken_to_check: false,
            timed_out: false,
            parking_token: false,
            visits: false,
            held: Vec::new(),
            joiners: Vec::new(),
            cause: 0,
            recorded_as: None,
            notified: Vec::new(),
            quiet: false,
        }
    }
}

/// Stale timers are cleared when there are this many timers, plus twice the number that the last
/// clearing left.
const TIMERS_BEFORE_CLEARING: usize = 4096;

/// The end of a wait by time. Ordered by when it is due, then by when it was set.
type Timer = Reverse<(u64, u64, Waiter)>;

/// All threads, and all that is needed to choose between them.
pub(super) struct Schedule {
    pub(super) slots: Vec<Slot>,
    pub(super) free: Vec<u32>,
    pub(super) ready: Vec<u32>,
    pub(super) timers: BinaryHeap<Timer>,
    /// The lives of paused nodes.
    pub(super) paused: Vec<Life>,
    timers_made: u64,
    /// How many timers the last clearing left.
    timers_kept: usize,
    pub(super) threads_made: u32,
    pub(super) stacks: Stacks,
    pub(super) draws: Stream,
}

impl Schedule {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            slots: Vec::new(),
            free: Vec::new(),
            ready: Vec::new(),
            timers: BinaryHeap::new(),
            paused: Vec::new(),
            timers_made: 0,
            timers_kept: 0,
            threads_made: 0,
            stacks: Stacks::new(config.stack_bytes),
            draws: Stream::new(config.seed, "schedule", 0, 0),
        }
    }

    pub(super) fn name(&self, slot: u32) -> Cow<'static, str> {
        self.slots.get(slot as usize).map_or(Cow::Borrowed("scheduler"), |slot| slot.name.clone())
    }

    /// The name that most of a node's threads have, and how many have it.
    pub(super) fn most_common_name(&self) -> Option<(usize, Cow<'static, str>, Option<Life>)> {
        let mut crowds: BTreeMap<_, (usize, Option<Life>)> = BTreeMap::new();
        for slot in self.slots.iter().filter(|slot| slot.status != Status::Free) {
            crowds.entry((&slot.name, slot.life.map(|life| life.node))).or_insert((0, slot.life)).0 += 1;
        }
        let most = crowds.into_iter().max_by_key(|(_, (count, _))| *count);
        most.map(|((name, _), (count, life))| (count, name.clone(), life))
    }

    #[inline]
    pub(super) fn life(&self, slot: u32) -> Option<Life> {
        self.slots.get(slot as usize).and_then(|slot| slot.life)
    }

    #[inline]
    pub(super) fn held(&mut self, slot: u32) -> &mut Vec<Held> {
        &mut self.slots[slot as usize].held
    }

    /// The threads that hold the lock `serial`, and where each took it, the youngest first.
    pub(super) fn holders(&self, serial: u32) -> Vec<(u32, CallSite)> {
        let threads = self.slots.iter().enumerate();
        let mut holders: Vec<(u32, CallSite)> = threads
            .filter_map(|(slot, thread)| {
                let held = thread.held.iter().find(|held| held.serial == serial)?;
                Some((slot as u32, held.place))
            })
            .collect();
        holders.sort_by_key(|(slot, _)| Reverse(self.slots[*slot as usize].serial));
        holders
    }

    /// The slot of the thread `serial`, if it has not ended.
    pub(super) fn slot_of(&self, serial: u32) -> Option<u32> {
        let at = self.slots.iter().position(|slot| slot.serial == serial && slot.status != Status::Free);
        at.map(|slot| slot as u32)
    }

    /// The threads that exist, oldest first.
    pub(super) fn alive(&self) -> Vec<u32> {
        let mut alive: Vec<u32> =
            (0..self.slots.len() as u32).filter(|slot| self.slots[*slot as usize].status != Status::Free).collect();
        alive.sort_by_key(|slot| self.slots[*slot as usize].serial);
        alive
    }

    #[inline]
    pub(super) fn make_ready(&mut self, slot: u32) {
        let is_frozen = self.is_frozen(slot);
        let thread = &mut self.slots[slot as usize];
        thread.epoch = thread.epoch.wrapping_add(1);
        if is_frozen {
            thread.status = Status::Paused;
        } else {
            thread.status = Status::Ready;
            self.ready.push(slot);
        }
    }

    /// Ends the wait that `waiter` names, if its thread is still in it.
    #[inline]
    pub(super) fn wake(&mut self, waiter: Waiter) -> bool {
        if !Self::is_waiting(&self.slots, waiter) {
            return false;
        }
        self.make_ready(waiter.slot);
        true
    }

    /// Lets a thread check its condition without a notification. Returns whether to
    /// switch to it now; it is not in the list of ready threads.
    pub(super) fn wake_to_check(&mut self, waiter: Waiter) -> bool {
        let is_woken = self.wake(waiter);
        if is_woken {
            let last = self.ready.pop();
            assert_eq!(last, Some(waiter.slot), "a thread that is not frozen is ready when woken");
            self.slots[waiter.slot as usize].woken_to_check = true;
        }
        is_woken
    }

    /// True if the thread is still in the wait that `waiter` names.
    #[inline]
    pub(super) fn is_waiting(slots: &[Slot], waiter: Waiter) -> bool {
        let thread = &slots[waiter.slot as usize];
        thread.status == Status::Waiting && thread.epoch == waiter.epoch
    }

    /// Drops the next timers as long as no thread waits for them any more.
    pub(super) fn drop_stale_timers(&mut self) {
        while let Some(Reverse((_, _, waiter))) = self.timers.peek()
            && !Self::is_waiting(&self.slots, *waiter)
        {
            self.timers.pop();
        }
    }

    /// Drops all timers that no thread waits for: long time-outs that are never
    /// reached would pile up.
    #[cold]
    fn drop_all_stale_timers(&mut self) {
        let slots = &self.slots;
        self.timers.retain(|Reverse((_, _, waiter))| Self::is_waiting(slots, *waiter));
        self.timers_kept = self.timers.len();
    }

    /// Sets a timer. Returns the earliest deadline there is now.
    #[inline]
    pub(super) fn set_timer(&mut self, at: u64, waiter: Waiter) -> u64 {
        self.timers_made += 1;
        if self.timers.len() > 2 * self.timers_kept + TIMERS_BEFORE_CLEARING {
            self.drop_all_stale_timers();
        }
        self.timers.push(Reverse((at, self.timers_made, waiter)));
        self.next_due()
    }

    #[inline]
    pub(super) fn next_due(&self) -> u64 {
        self.timers.peek().map_or(u64::MAX, |Reverse((at, ..))| *at)
    }
}
