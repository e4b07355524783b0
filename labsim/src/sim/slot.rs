//! What a simulation knows of one thread.
//!
//! Each thread has a *slot*, which is reused when the thread has ended. Lists and timers remember a
//! wait as the pair (slot, *epoch*): the epoch counts up whenever a thread is woken, so that an
//! entry left over from an earlier wait is recognised.
//!
//! All slots together are in `table.rs`.

use std::any::Any;
use std::borrow::Cow;
use std::rc::Rc;

use super::draws::{Children, Draws};
use super::fiber::Fiber;
use super::ready::SchedulingState;
use crate::base::failure::Failure;
use crate::base::ids::{CallSite, Life};

/// Why a thread waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WaitKind {
    /// The thread has not begun, or has lost the processor.
    Ready,
    /// For the lock with this serial number.
    Lock(u32),
    /// To read under the lock with this number, after a writer that waits for it too.
    BehindWriter(u32),
    /// For the initialisation that the thread with this serial number runs.
    Once(u32),
    Barrier,
    /// For a notification.
    Condvar,
    /// For a notification that ends a `wait_while`.
    Condition,
    Receive,
    Send,
    /// For a receiver to take the message.
    HandOver,
    /// For one of several channels.
    Select,
    Sleep,
    Park,
    /// For the end of the thread with this serial number.
    Join(u32),
    /// For something between or below the nodes, by the world's time: a message
    /// on its way, a disk.
    World,
    /// For the rest of the run, which has failed.
    Failed,
}

/// A lock that a thread holds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Held {
    pub(crate) serial: u32,
    pub(crate) place: CallSite,
    /// For reading: others may hold it too.
    pub(crate) is_shared: bool,
}

/// A simulated thread in one particular wait.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Waiter {
    pub(super) slot: u32,
    pub(super) epoch: u32,
}

/// A thread that was notified by the holder of a lock, and the cause that it got.
pub(super) struct Notified {
    pub(super) slot: u32,
    pub(super) serial: u32,
    pub(super) cause: u64,
}

/// Names a thread for as long as there is a handle to it.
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
    /// In the list of ready threads.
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
    /// Counts waits, through all threads of the slot. An entry of a wait list or a timer with
    /// another number belongs to an earlier wait.
    pub(super) epoch: u32,
    pub(super) serial: u32,
    pub(super) name: Cow<'static, str>,
    pub(super) life: Option<Life>,
    pub(super) why: WaitKind,
    pub(super) place: CallSite,
    pub(super) since: u64,
    /// The wait has no time-out.
    pub(super) waits_for_ever: bool,
    /// The wait was ended by `check_waits`, and not by a notification.
    pub(super) woken_to_check: bool,
    pub(super) timed_out: bool,
    /// `unpark` came before `park`.
    pub(super) parking_token: bool,
    /// The thread uses the memory of a node that it does not belong to; see `node::visit`.
    pub(super) visits: bool,
    /// The life of the node that it visits; see `Node::visit`.
    pub(super) host: Option<Life>,
    /// The thread is inside `sync::brief_wait`.
    pub(super) waits_briefly: bool,
    pub(super) held: Vec<Held>,
    /// Where it took the lock that it released last; at first, where it was spawned.
    pub(super) last_section: CallSite,
    pub(super) joiners: Vec<Waiter>,
    /// While it runs, these are in the core.
    pub(super) draws: Draws,
    pub(super) scheduling: SchedulingState,
    pub(super) children: Children,
    /// The thread's thread-locals, by the address of their key. A value is `None` once it is destroyed.
    pub(super) locals: Vec<(usize, Option<Rc<dyn Any>>)>,
    /// The thread's last panic, if panics may be caught.
    pub(super) panic: Option<Box<Failure>>,
    /// The thread was unwinding by a panic when it was last suspended.
    pub(super) unwinds: bool,
    /// If it is killed now, it returns from its body and need not be unwound; see `crash.rs`.
    pub(super) returns_if_killed: bool,
    /// The thread's stack is larger than usual, and does not go back to the pool.
    pub(super) has_own_stack: bool,
    // While the run is recorded; see `causes.rs`.
    /// Its last event, which causes the next one; 0 if there is none.
    pub(super) cause: u64,
    /// The thread's number in the record.
    pub(super) recorded_as: Option<u32>,
    pub(super) notified: Vec<Notified>,
    /// The thread's waits are not recorded.
    pub(super) quiet: bool,
}

impl Slot {
    /// Forgets the thread that has ended. Its lists keep their room for the next one.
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
