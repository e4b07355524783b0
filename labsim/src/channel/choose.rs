//! Selection in a simulation: which of several operations goes on.
//!
//! It takes two steps. `choose` *claims* one operation that is ready: a message is set aside, room
//! is kept, or a partner is called. Then the caller finishes it, and no other thread can have taken
//! it meanwhile. Of several that are ready the seed picks one.
//!
//! While none is ready the thread waits in the list of each channel, and until the
//! earliest of the timers. When it is woken it checks all of them again. If it
//! takes another operation than the one it was woken for, or is killed before it
//! takes any, it wakes another thread for that one.

use crate::base::ids::CallSite;
use crate::base::unwinding::OnDrop;
use crate::sim::{Core, WaitKind, WaitList, Waiter};

/// Which end of a channel.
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

/// An operation that is reserved for a thread, which must finish it.
#[derive(Debug)]
pub(super) enum Claim {
    /// Nothing: the operation will fail, since the other end is gone or the caller is dying.
    Closed,
    /// The message under this ticket.
    Taken(u64),
    /// Room for a message.
    Room,
    /// A partner that waits for this thread, or is on its way.
    Meeting(u64),
}

/// A simulated channel, of whatever type its messages are.
pub(super) trait Selectable {
    /// Claims it for the simulation that uses it at `place`.
    fn bind(&self, core: &Core, place: CallSite);

    fn is_ready(&self, core: &Core, side: Side) -> bool;

    /// Claims what is ready, for a thread that has been choosing since `since`.
    fn claim(&self, core: &Core, side: Side, since: u64) -> Claim;

    /// Gives up a claim that will not be finished.
    fn unclaim(&self, core: &Core, side: Side, claim: Claim);

    /// The meeting to which the thread was called while it waited as `waiter`, if it was.
    fn called(&self, core: &Core, side: Side, waiter: Waiter) -> Option<Claim>;

    /// The thread that waited as `waiter` was woken, but is unwound: passes the wake-up on.
    fn pass_on(&self, core: &Core, side: Side, waiter: Waiter);

    /// The threads that wait at that side.
    fn list(&self, side: Side) -> &WaitList;

    /// The threads that wait only to learn that it is ready.
    fn onlookers(&self) -> &WaitList;

    /// When a message will be there by itself, if that is known.
    fn due(&self) -> Option<u64>;
}

/// A send or a receive of a selection.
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

/// Waits until one of the operations is ready, until `until` at most, and claims
/// it. Of several that are ready it takes one by the seed.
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
            return Some((0, Claim::Closed)); // A dying thread exchanges no messages with the living.
        }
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

        let waiter = core.next_wait();
        for operation in operations {
            operation.list().add(core);
            operation.target.onlookers().wake_all(core); // A channel without room is ready for the other side now.
        }
        // If the thread dies when it has been woken, the wake-up is passed on.
        let unwound = OnDrop(|| {
            for Operation { target, side } in operations {
                if !target.list(*side).remove(waiter) {
                    target.pass_on(core, *side, waiter);
                }
            }
        });
        core.wait(why, place, wakes_at(operations, until));
        unwound.cancel();

        // A call is binding: the caller counts on this very thread.
        let called = operations.iter().enumerate().find_map(|(at, operation)| {
            let claim = operation.target.called(core, operation.side, waiter)?;
            Some((at, claim))
        });
        if let Some((at, claim)) = called {
            // The same end may be in the list several times.
            let is_same = |other: &Operation<'_>| std::ptr::eq(other.list(), operations[at].list());
            let at = pick(core, operations, is_biased, is_same).unwrap_or(at);
            leave_lists(core, operations, waiter, Some(at));
            return Some((at, claim));
        }
        last_wait = Some(waiter);
    }
}

/// Waits until one of the operations is ready, until `until` at most. Claims nothing.
pub(super) fn await_ready(
    core: &Core,
    operations: &[Operation<'_>],
    is_biased: bool,
    until: Option<u64>,
    place: CallSite,
) -> Option<usize> {
    let lists = || operations.iter().map(|operation| operation.target.onlookers());
    loop {
        let is_ready = |operation: &Operation<'_>| core.is_dying() || operation.target.is_ready(core, operation.side);
        let ready = pick(core, operations, is_biased, is_ready);
        if ready.is_some() || until.is_some_and(|until| core.clock_now() >= until) {
            return ready;
        }
        let waiter = core.next_wait();
        lists().for_each(|list| _ = list.add(core));
        let _leave = OnDrop(|| lists().for_each(|list| _ = list.remove(waiter)));
        core.wait(WaitKind::Select, place, wakes_at(operations, until));
    }
}

/// One of the operations that fit: the first one, or the seed's.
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

/// When a selection wakes by itself. As on Linux, timers that are due within 50 us of each other fire together.
fn wakes_at(operations: &[Operation<'_>], until: Option<u64>) -> Option<u64> {
    const SLACK_NANOS: u64 = 50_000;
    let timers = || operations.iter().filter_map(|operation| operation.target.due());
    let due = timers().min().and_then(|first| timers().filter(|due| due - first <= SLACK_NANOS).max());
    due.into_iter().chain(until).min()
}

/// Takes a thread that runs again out of the lists that it waited in. A list
/// without it may be the one that woke it: if the thread has `chosen` something
/// else, another thread there must check.
fn leave_lists(core: &Core, operations: &[Operation<'_>], waiter: Waiter, chosen: Option<usize>) {
    let taken = chosen.map(|at| operations[at].list());
    for list in operations.iter().map(Operation::list) {
        let is_taken = taken.is_some_and(|taken| std::ptr::eq(taken, list));
        if !list.remove(waiter) && chosen.is_some() && !is_taken {
            list.wake_one(core);
        }
    }
}
