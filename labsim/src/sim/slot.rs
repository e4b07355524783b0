//! Defines the state that a simulation keeps for each thread.
//!
//! Each thread has a *slot*, which is reused when the thread has ended. Lists and timers remember a
//! wait as the pair (slot, *epoch*): the epoch counts up whenever a thread is woken, so that an
//! entry left over from an earlier wait is recognised.
//!
//! All slots together are in `thread_table.rs`.

use std::any::Any;
use std::borrow::Cow;
use std::rc::Rc;

use super::fiber::Fiber;
use super::random_streams::{Children, Draws};
use super::ready_queue::SchedulingState;
use crate::base::failure::Failure;
use crate::base::ids::{CallSite, Life};

/// Why a thread waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WaitKind {
    /// The thread has not started yet, or was preempted, and only waits for its turn to run.
    Ready,
    /// The thread waits for the lock with this serial number.
    Lock(u32),
    /// The thread waits for read access to the `RwLock` with this serial number, behind a waiting writer.
    BehindWriter(u32),
    /// The thread waits for a one-time initialisation, which the thread with this serial number is running.
    Once(u32),
    Barrier,
    /// The thread waits for a notification of a `Condvar`.
    Condvar,
    /// The thread waits for a notification in `Condvar::wait_while`, so its condition can be checked.
    Condition,
    Receive,
    Send,
    /// The thread is sending on a channel, and waits for a receiver to take the message.
    HandOver,
    /// The thread waits in a select for one of several channels.
    Select,
    Sleep,
    Park,
    /// The thread waits for the end of the thread with this serial number.
    Join(u32),
    /// The thread waits for the network or a disk, timed by the simulation's global clock and not by a node's.
    World,
    /// The run has failed, and the thread waits to be unwound.
    Failed,
}

/// A lock that a thread holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Held {
    pub(crate) serial: u32,
    pub(crate) place: CallSite,
    /// Whether the lock is held for reading, so that other threads may hold it too.
    pub(crate) is_shared: bool,
}

/// Identifies one particular wait of a simulated thread, so that a wake-up for an earlier wait can be ignored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Waiter {
    pub(super) slot: u32,
    pub(super) epoch: u32,
}

/// A thread that was notified by the holder of a lock. It comes with the id of the trace event that caused its wake-up.
pub(super) struct Notified {
    pub(super) slot: u32,
    pub(super) serial: u32,
    pub(super) cause: u64,
}

/// Identifies a simulated thread, and stays unique after the thread has ended and its slot is reused.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct ThreadKey {
    pub(super) simulation: u32,
    pub(super) slot: u32,
    pub(crate) serial: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Status {
    /// The slot is empty.
    Free,
    /// The thread is in the queue of ready threads.
    Ready,
    /// The thread would be ready, but its node is paused.
    Paused,
    Running,
    Waiting,
    /// The thread's node has crashed or the run is over, so the thread will be unwound.
    Dying,
}

pub(super) struct Slot {
    pub(super) status: Status,
    pub(super) fiber: Option<Fiber>,
    /// Counts the waits of all threads that have used this slot. A wait-list entry or timer with another count is
    /// stale.
    pub(super) epoch: u32,
    pub(super) serial: u32,
    pub(super) name: Cow<'static, str>,
    pub(super) life: Option<Life>,
    pub(super) why: WaitKind,
    pub(super) place: CallSite,
    pub(super) since: u64,
    /// Whether the thread's current wait has no time-out.
    pub(super) waits_for_ever: bool,
    /// Whether `check_waits` ended the thread's wait only to check its condition, with no notification.
    pub(super) woken_to_check: bool,
    pub(super) timed_out: bool,
    /// Whether an `unpark` is pending, so that the thread's next `park` returns at once.
    pub(super) parking_token: bool,
    /// Whether the thread is accessing the memory of a node that it does not belong to. See `node::visit`.
    pub(super) visits: bool,
    /// The incarnation of the node that the thread acts on during `Node::visit`.
    pub(super) host: Option<Life>,
    /// Whether the thread is inside `sync::brief_wait`, where it may wait while it holds a lock.
    pub(super) waits_briefly: bool,
    pub(super) held: Vec<Held>,
    /// Where the thread took the lock that it released last. Until the first release, it is where the thread was
    /// spawned.
    pub(super) last_section: CallSite,
    pub(super) joiners: Vec<Waiter>,
    /// The thread's stream of random numbers. While the thread runs, the current copy is in `Core`.
    pub(super) draws: Draws,
    pub(super) scheduling: SchedulingState,
    pub(super) children: Children,
    /// The thread's thread-locals, by the address of their key. A value is `None` once it is destroyed.
    pub(super) locals: Vec<(usize, Option<Rc<dyn Any>>)>,
    /// The thread's last panic, if panics may be caught.
    pub(super) panic: Option<Box<Failure>>,
    /// Whether the thread was unwinding from a panic when it was last suspended.
    pub(super) unwinds: bool,
    /// Whether the thread, if killed now, can simply return from its closure, and so needs no unwinding. See
    /// `crash.rs`.
    pub(super) returns_if_killed: bool,
    /// The thread's stack is larger than usual, and does not go back to the pool.
    pub(super) has_own_stack: bool,
    // While the run is recorded; see `causes.rs`.
    /// The id of the thread's latest event in the run's trace, or 0 if none. It counts as the cause of the next event.
    pub(super) cause: u64,
    /// The number that identifies the thread in the run's recorded events.
    pub(super) recorded_as: Option<u32>,
    pub(super) notified: Vec<Notified>,
    /// Whether the thread's waits are left out of the run's recorded events.
    pub(super) quiet: bool,
}

impl Slot {
    /// Resets the slot after its thread has ended. The lists keep their capacity for the next thread.
    pub(super) fn clear(&mut self) {
        (self.status, self.why, self.scheduling) = (Status::Free, WaitKind::Ready, SchedulingState::default());
        self.epoch = self.epoch.wrapping_add(1);
        [self.waits_for_ever, self.parking_token, self.visits, self.unwinds, self.quiet] = [false; 5];
        (self.panic, self.recorded_as, self.host, self.waits_briefly) = (None, None, None, false);
        self.held.clear();
        self.children.clear();
        self.locals.clear();
        self.notified.clear();
    }

    pub(super) fn empty(place: CallSite) -> Self {
        Self {
            status: Status::Free,
            fiber: None,
            epoch: 0,
            serial: 0,
            name: Cow::Borrowed(""),
            life: None,
            why: WaitKind::Ready,
            place,
            since: 0,
            waits_for_ever: false,
            woken_to_check: false,
            timed_out: false,
            parking_token: false,
            visits: false,
            host: None,
            waits_briefly: false,
            held: Vec::new(),
            last_section: place,
            joiners: Vec::new(),
            draws: Draws::default(),
            scheduling: SchedulingState::default(),
            children: Children::default(),
            locals: Vec::new(),
            panic: None,
            unwinds: false,
            returns_if_killed: false,
            has_own_stack: false,
            cause: 0,
            recorded_as: None,
            notified: Vec::new(),
            quiet: false,
        }
    }
}
