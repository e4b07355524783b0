//! The simulated `select`, which chooses one of several channel operations and reserves it for the thread.
//!
//! Selecting has two phases. First, `choose` *claims* a ready operation by reserving a message, a buffer slot or a
//! partner thread. Then the caller completes the operation, which no other thread can have taken in the meantime. If
//! several operations are ready, the seed determines which one is claimed.
//!
//! If no operation is ready, the thread joins the wait list of every channel and blocks until it is woken or the
//! earliest timer expires. It then rechecks all the operations. If it selects a different operation from the one it was
//! woken for, or is killed before selecting any, it forwards the wakeup to another waiter.

use std::mem::DropGuard;

use crate::base::ids::CallSite;
use crate::sim::{Core, WaitKind, WaitList, Waiter};

/// The sending or the receiving side of a channel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Side {
    Send,
    Receive,
}

impl Side {
    pub(super) fn other(self) -> Self {
        match self {
            Side::Send => Side::Receive,
            Side::Receive => Side::Send,
        }
    }
}

/// A channel operation that a `select` has reserved for a thread, which must then complete it.
#[derive(Debug)]
pub(super) enum Claim {
    /// The `select` has chosen an operation that will fail, so nothing is reserved. Either the channel's other end is
    /// gone, or the thread is being killed.
    Closed,
    /// The `select` has chosen a receive and reserved a message for it. Contains the ticket that the thread uses to
    /// collect the message.
    Taken(u64),
    /// The `select` has chosen a send, and has reserved space in the channel's queue for its message.
    BufferSlot,
    /// The `select` has chosen a zero-capacity channel and paired this thread with a thread at the other end. Contains
    /// the ticket that identifies their `Meeting`.
    Meeting(u64),
}

/// The interface that `select` uses to access a simulated channel regardless of its message type.
pub(super) trait Selectable {
    /// Binds the channel to the current simulation, so that any use from another simulation is detected. `place` is the
    /// caller's location.
    fn bind(&self, core: &Core, place: CallSite);

    fn is_ready(&self, core: &Core, side: Side) -> bool;

    /// Reserves a ready send or receive for the calling thread's `select`, so that no other thread can take it. `since`
    /// is the time when the `select` began, which a periodic timer needs in order to schedule its next tick.
    fn claim(&self, core: &Core, side: Side, since: u64) -> Claim;

    /// Releases a reserved operation that will not be finished.
    fn unclaim(&self, core: &Core, side: Side, claim: Claim);

    /// Checks whether a thread at the other end has picked the blocked thread `waiter` as its partner, and returns the
    /// operation that `waiter` must then complete. This happens only on a zero-capacity channel.
    fn paired_claim(&self, core: &Core, side: Side, waiter: Waiter) -> Option<Claim>;

    /// Wakes another thread in place of `waiter`, which was woken by this channel but is now being killed. Otherwise,
    /// the wakeup would be lost.
    fn forward_wakeup(&self, core: &Core, side: Side, waiter: Waiter);

    /// Returns the wait list for the given side of the channel.
    fn list(&self, side: Side) -> &WaitList;

    /// Returns the list of threads waiting for this channel in `Select::ready`. These threads only check for readiness,
    /// without sending or receiving.
    fn readiness_waiters(&self) -> &WaitList;

    /// If this channel is a running timer, returns the virtual time at which it fires next.
    fn due(&self) -> Option<u64>;
}

/// One of the sends or receives that a `select` is waiting on.
#[derive(Clone, Copy)]
pub(super) struct Operation<'a> {
    pub(super) target: &'a dyn Selectable,
    pub(super) side: Side,
}

impl Operation<'_> {
    fn list(&self) -> &WaitList {
        self.target.list(self.side)
    }
}

/// Waits until one of `operations` is ready, reserves it, and returns its index. Returns `None` if the deadline `until`
/// passes first. If several operations are ready, a biased `select` picks the first, and an unbiased one picks at
/// random.
pub(super) fn choose(
    core: &Core,
    operations: &[Operation<'_>],
    is_biased: bool,
    until: Option<u64>,
    why: WaitKind,
    place: CallSite,
) -> Option<(usize, Claim)> {
    let since = core.clock_now();
    let mut last_wait = None;
    loop {
        if core.is_dying() && !operations.is_empty() {
            return Some((0, Claim::Closed)); // A killed thread must not send or receive messages.
        }

        // Claim an operation before leaving the wait lists, because the choice determines which wakeups to forward.
        let chosen = pick(core, operations, is_biased, |operation| operation.target.is_ready(core, operation.side));
        let claim = chosen.map(|at| (at, operations[at].target.claim(core, operations[at].side, since)));
        if let Some(waiter) = last_wait.take() {
            leave_lists(core, operations, waiter, chosen);
        }
        if claim.is_some() {
            return claim;
        }
        if until.is_some_and(|until| core.clock_now() >= until) {
            return None;
        }

        // No operation is ready, so wait on all of the channels.
        let waiter = core.next_wait();
        for operation in operations {
            operation.list().add(core);
            // Waiting on a zero-capacity channel makes it ready for the opposite side.
            operation.target.readiness_waiters().wake_all(core);
        }
        // If this thread is killed after being woken, forward the wakeup to another waiter.
        let unwound = DropGuard::new((), |()| {
            for Operation { target, side } in operations {
                let was_woken = !target.list(*side).remove(waiter);
                if was_woken {
                    target.forward_wakeup(core, *side, waiter);
                }
            }
        });
        if let Err(killed) = core.wait_from(core.now(), why, place, wakes_at(operations, until)) {
            drop(unwound);
            killed.unwind();
        }
        DropGuard::dismiss(unwound);

        // If another thread picked this one as its partner on a zero-capacity channel, that operation must be selected,
        // because the other thread is relying on it.
        let paired_claim = operations.iter().enumerate().find_map(|(at, operation)| {
            let claim = operation.target.paired_claim(core, operation.side, waiter)?;
            Some((at, claim))
        });
        if let Some((at, claim)) = paired_claim {
            // The same channel end may have been added more than once, so choose among the duplicates.
            let is_same = |other: &Operation<'_>| std::ptr::eq(other.list(), operations[at].list());
            let at = pick(core, operations, is_biased, is_same).unwrap_or(at);
            leave_lists(core, operations, waiter, Some(at));
            return Some((at, claim));
        }
        last_wait = Some(waiter);
    }
}

/// Waits until one of `operations` is ready, and returns its index without reserving it. Returns `None` if the deadline
/// `until` comes first.
pub(super) fn await_ready(
    core: &Core,
    operations: &[Operation<'_>],
    is_biased: bool,
    until: Option<u64>,
    place: CallSite,
) -> Option<usize> {
    let lists = || operations.iter().map(|operation| operation.target.readiness_waiters());
    loop {
        let is_ready = |operation: &Operation<'_>| core.is_dying() || operation.target.is_ready(core, operation.side);
        let ready = pick(core, operations, is_biased, is_ready);
        if ready.is_some() || until.is_some_and(|until| core.clock_now() >= until) {
            return ready;
        }
        let waiter = core.next_wait();
        lists().for_each(|list| _ = list.add(core));
        let _leave = DropGuard::new((), |()| lists().for_each(|list| _ = list.remove(waiter)));
        core.wait(WaitKind::Select, place, wakes_at(operations, until));
    }
}

/// Returns the index of an operation for which `fits` returns true. Picks the first match if `is_biased` is true, and a
/// random match otherwise.
fn pick(
    core: &Core,
    operations: &[Operation<'_>],
    is_biased: bool,
    fits: impl Fn(&Operation<'_>) -> bool,
) -> Option<usize> {
    let fitting = || (0..operations.len()).filter(|at| fits(&operations[*at]));
    let count = fitting().count();
    fitting().nth(if count > 1 && !is_biased { core.pick(count) } else { 0 })
}

/// Returns the time at which a blocked `select` must wake up: when the first of its timer channels fires, or at its
/// deadline `until`. As on Linux, timers within 50 us of each other fire together.
fn wakes_at(operations: &[Operation<'_>], until: Option<u64>) -> Option<u64> {
    const SLACK_NANOS: u64 = 50_000;
    let timers = || operations.iter().filter_map(|operation| operation.target.due());
    let due = timers().min().and_then(|first| timers().filter(|due| due - first <= SLACK_NANOS).max());
    due.into_iter().chain(until).min()
}

/// Removes a woken thread from the wait lists of all channels in its `select`. A wakeup from a channel that the thread
/// did not choose is passed on to another waiter of that channel.
fn leave_lists(core: &Core, operations: &[Operation<'_>], waiter: Waiter, chosen: Option<usize>) {
    let taken = chosen.map(|at| operations[at].list());
    for list in operations.iter().map(Operation::list) {
        let is_taken = taken.is_some_and(|taken| std::ptr::eq(taken, list));
        let was_woken = !list.remove(waiter);
        if was_woken && chosen.is_some() && !is_taken {
            list.wake_one(core);
        }
    }
}
