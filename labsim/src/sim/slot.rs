//! Defines the state that a simulation keeps for each thread.
//!
//! Each thread occupies a *slot*, which is reused after the thread exits. Wait lists and timers identify a wait by the
//! pair (slot, *epoch*). The epoch is incremented whenever the thread is woken, which makes it possible to recognize
//! stale entries from earlier waits.
//!
//! The slots are stored in the thread table (`thread_table.rs`).

use std::any::Any;
use std::borrow::Cow;
use std::rc::Rc;

use super::fiber::Fiber;
use super::random_streams::{Children, Draws};
use super::recording::value_flow::Put;
use super::strategies::SchedulingState;
use crate::base::event::Field;
use crate::base::failure::Failure;
use crate::base::ids::{CallSite, Incarnation};

/// Why a thread waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WaitKind {
    /// The thread has not started yet, or was preempted, and only waits for its turn to run.
    Ready,
    /// The thread waits for this access to the lock with this serial number.
    Lock(u32, Sharing),
    /// The thread waits for this access to the `RwLock` with this serial number, behind a waiting writer.
    BehindWriter(u32, Sharing),
    /// The thread waits for a one-time initialization, which the thread with this serial number is running.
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
    /// The thread waits for the thread with this serial number to exit.
    Join(u32),
    /// The thread waits for the simulated environment, such as a network delay or a disk. The wait is timed by the
    /// simulation's global clock, and not by the node's own clock.
    World,
    /// The thread waits because the run has failed. It stays blocked until the end of the run unwinds it.
    Failed,
}

impl WaitKind {
    /// Returns the value of an event's `waits_for` field.
    pub(super) fn recorded_name(self) -> &'static str {
        match self {
            Self::Lock(..) | Self::BehindWriter(..) => "lock",
            Self::Condvar | Self::Condition => "condvar",
            Self::Receive | Self::Select => "receive",
            Self::Send | Self::HandOver => "send",
            Self::Once(_) | Self::Barrier | Self::Park | Self::Join(_) => "thread",
            Self::Sleep | Self::World | Self::Ready | Self::Failed => "time",
        }
    }

    /// Returns true if a wait of this kind ends a [`Turn`](super::line_probes::Turn). A message's travel does too.
    pub(super) fn ends_turn(self) -> bool {
        !matches!(self, Self::Lock(..) | Self::BehindWriter(..) | Self::World | Self::Failed)
    }

    /// Returns true if a wait of this kind, or a loop around it, could last forever when it depends on a crashed node.
    /// Waits for locks and threads cannot, because a crash releases the node's locks and terminates its threads.
    pub(super) fn may_outlast_a_crash(self) -> bool {
        use WaitKind::*;
        matches!(self, Barrier | Condvar | Condition | Receive | Send | HandOver | Select | Sleep | Park)
    }
}

/// A lock that a thread holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Held {
    pub(crate) serial: u32,
    pub(crate) place: CallSite,
    pub(crate) sharing: Sharing,
}

/// Which other threads may hold a lock at the same time as a thread.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Sharing {
    Exclusive,
    /// Only plain readers may.
    Upgradable,
    Shared,
}

impl Sharing {
    /// Returns true if two threads cannot have these kinds of access to one lock at the same time.
    pub(super) fn excludes(self, other: Self) -> bool {
        matches!((self, other), (Self::Exclusive, _) | (_, Self::Exclusive) | (Self::Upgradable, Self::Upgradable))
    }
}

/// Identifies one particular wait of a simulated thread. Timers and wait lists store it, so that a wakeup meant for an
/// earlier wait of the thread is ignored.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Waiter {
    pub(super) slot: u32,
    pub(super) epoch: u32,
}

/// Records that a thread was notified by a thread that held a lock. `cause` is the event that caused the wakeup. This
/// is only used in recorded runs.
pub(super) struct Notified {
    pub(super) slot: u32,
    pub(super) serial: u32,
    pub(super) cause: u64,
}

/// A unique ID of a simulated thread. It never refers to another thread, even after this one has ended and its entry in
/// the thread table is reused.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct ThreadKey {
    pub(super) simulation: u32,
    pub(super) slot: u32,
    pub(crate) serial: u32,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Status {
    /// This entry of the thread table holds no thread, and can be reused.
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

/// One entry in the thread table.
pub(super) struct Slot {
    pub(super) status: Status,
    pub(super) fiber: Option<Fiber>,
    /// A generation number that identifies the thread's current wait. It grows with each wait, also across the threads
    /// that reuse this table entry, so a timer or wait-list entry with another number is out of date.
    pub(super) epoch: u32,
    pub(super) serial: u32,
    pub(super) name: Cow<'static, str>,
    pub(super) incarnation: Option<Incarnation>,
    pub(super) why: WaitKind,
    pub(super) place: CallSite,
    pub(super) since: u64,
    /// When the thread's node was last resumed after a pause. A value left by the slot's previous thread is harmless,
    /// because it is no later than `since`.
    pub(super) resumed_at: u64,
    /// Whether the thread's current wait has no timeout, so that only another thread can end it.
    pub(super) waits_forever: bool,
    /// Whether the detector of missed notifications (`check_for_stuck_threads`) has woken the thread, only so that it
    /// evaluates its `wait_while` condition and waits again.
    pub(super) woken_to_check: bool,
    pub(super) timed_out: bool,
    /// Whether an `unpark` is pending, so that the thread's next `park` returns immediately.
    pub(super) parking_token: bool,
    /// Whether the thread is inside `node::visit`, where it works with the data of a node that it does not belong to.
    pub(super) visits: bool,
    /// The node incarnation that the thread is visiting, if it is inside `Node::visit`.
    pub(super) host: Option<Incarnation>,
    /// Whether the thread's visit ends when `host` crashes, as it does inside `Node::visit_while_up`.
    pub(super) ends_with_host: bool,
    /// Whether the thread is inside `sync::brief_wait`, which exempts it from the rule against waiting while it holds a
    /// lock.
    pub(super) waits_briefly: bool,
    pub(super) held: Vec<Held>,
    /// The source location that spawned the thread.
    pub(super) spawned_at: CallSite,
    /// The source location at which the thread's last finished critical section began. Until it first releases a lock,
    /// this is where the thread was spawned.
    pub(super) last_section: CallSite,
    pub(super) joiners: Vec<Waiter>,
    /// The thread's own stream of random numbers for scheduling choices. While the thread runs, this field is out of
    /// date, and `RunningThread` holds the live copy.
    pub(super) draws: Draws,
    pub(super) scheduling: SchedulingState,
    pub(super) children: Children,
    /// The thread's thread-locals, by the address of their key. A value is `None` once it is destroyed.
    pub(super) locals: Vec<(usize, Option<Rc<dyn Any>>)>,
    /// The thread's latest panic, stored as the failure to report if nothing catches it. It is set only if
    /// `Rules::caught_panics` lets programs catch panics.
    pub(super) panic: Option<Box<Failure>>,
    /// Whether the thread was unwinding from a panic when it was last suspended.
    pub(super) unwinds: bool,
    /// Whether the thread can return normally if it is killed at its current position, for example before it has
    /// started. This avoids unwinding its stack. See `crash.rs`.
    pub(super) returns_if_killed: bool,
    /// Whether the thread's stack is larger than usual, in which case it is not returned to the pool.
    pub(super) has_own_stack: bool,
    // The remaining fields are only used in recorded runs. See `event_causes.rs`.
    /// The ID of the thread's latest event in the run's record, or 0 if there is none. The thread's next event names it
    /// as its cause.
    pub(super) cause: u64,
    /// The number that identifies the thread in the run's recorded events.
    pub(super) recorded_as: Option<u32>,
    pub(super) notified: Vec<Notified>,
    /// Whether the thread's waits are left out of the run's recorded events.
    pub(super) quiet: bool,
    /// Whether the thread has released a lock, so that `last_section` is no longer its spawn site.
    pub(super) has_locked: bool,
    /// The latest critical section of the thread that spawned or last woke this thread.
    pub(super) waker_section: Option<CallSite>,
    /// The number of the `flow` event for the thread's latest critical section, or 0. See `value_flow.rs`.
    pub(super) section_event: u64,
    /// The `flow` event that spawned this thread, or the `section_event` of the thread that last woke it.
    pub(super) waker_event: u64,
    /// The `flow` event for the thread's latest wait, or 0.
    pub(super) wait_event: u64,
    /// The thread's latest event of any kind, or 0. Unlike `cause`, it is never an event of another thread.
    pub(super) latest_event: u64,
    /// The `latest_event` of the thread that has just ended this thread's wait, or 0.
    pub(super) woken_by: u64,
    /// The origin of the message that the thread is sending, and that of the last one that it has removed from a channel.
    pub(super) sending: Put,
    pub(super) received: Put,
    /// Whether the thread has received from a channel in the program's own code, or has waited to.
    pub(super) is_receiver: bool,
    /// The number of waits that have ended a turn of this slot's threads. See `line_probes.rs`.
    pub(super) waits: u32,
}

impl Slot {
    /// Returns true if only another thread can end this thread's wait.
    pub(super) fn is_blocked(&self) -> bool {
        self.status == Status::Waiting && self.waits_forever
    }

    /// Returns `waker_event` as the field of an event, if there is one.
    pub(super) fn waker_field(&self) -> Option<Field> {
        (self.waker_event != 0).then(|| ("waker", self.waker_event.into()))
    }

    /// Returns where the thread's current or last critical section began. The latter is only available in recorded
    /// runs.
    pub(super) fn section(&self) -> Option<CallSite> {
        self.held.last().map(|held| held.place).or(self.has_locked.then_some(self.last_section))
    }

    /// Resets this entry of the thread table after its thread has ended, so that a new thread can reuse it. Its vectors
    /// keep their capacity.
    pub(super) fn clear(&mut self) {
        self.status = Status::Free;
        self.why = WaitKind::Ready;
        self.scheduling = SchedulingState::default();
        self.epoch = self.epoch.wrapping_add(1);
        self.waits_forever = false;
        self.parking_token = false;
        self.visits = false;
        self.unwinds = false;
        self.quiet = false;
        self.panic = None;
        self.recorded_as = None;
        self.host = None;
        self.waits_briefly = false;
        self.ends_with_host = false;
        self.has_locked = false;
        self.is_receiver = false;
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
            incarnation: None,
            why: WaitKind::Ready,
            place,
            since: 0,
            resumed_at: 0,
            waits_forever: false,
            woken_to_check: false,
            timed_out: false,
            parking_token: false,
            visits: false,
            host: None,
            ends_with_host: false,
            waits_briefly: false,
            held: Vec::new(),
            spawned_at: place,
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
            has_locked: false,
            waker_section: None,
            section_event: 0,
            waker_event: 0,
            wait_event: 0,
            latest_event: 0,
            woken_by: 0,
            sending: Put::default(),
            received: Put::default(),
            is_receiver: false,
            waits: 0,
        }
    }
}
