//! The simulated `select`, which chooses one of several channel operations and reserves it for the thread.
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

/// A channel operation that a `select` has reserved for a thread, which must then finish it.
#[derive(Debug)]
pub(super) enum Claim {
    /// The `select` has chosen an operation that will fail, so nothing is reserved. Either the channel's other end is
    /// gone, or the thread is being killed.
    Closed,
    /// The `select` has chosen a receive, and has set a message aside for it. The number is the id under which the
    /// thread collects that message.
    Taken(u64),
    /// The `select` has chosen a send, and has reserved space in the channel's queue for its message.
    Room,
    /// The `select` has chosen a channel of capacity 0, and has paired this thread with one at the other end. The
    /// number identifies the pair while the message passes between them.
    Meeting(u64),
}

/// The interface through which a `select` uses a simulated channel, whatever its message type.
pub(super) trait Selectable {
    /// Ties the channel to the current simulation, so that a use from another one is detected. `place` is the caller's
    /// location.
    fn bind(&self, core: &Core, place: CallSite);

    fn is_ready(&self, core: &Core, side: Side) -> bool;

    /// Reserves a send or a receive (`side`) that is ready on this channel, so that no other thread can take it from
    /// the calling thread's `select`. `since` is when that `select` began; a periodic timer needs it to schedule its
    /// next tick.
    fn claim(&self, core: &Core, side: Side, since: u64) -> Claim;

    /// Releases a reserved operation that will not be finished.
    fn unclaim(&self, core: &Core, side: Side, claim: Claim);

    /// Checks whether a thread at the other end has picked the blocked thread `waiter` as its partner, and returns the
    /// operation that `waiter` must then finish. This happens only on a channel of capacity 0.
    fn called(&self, core: &Core, side: Side, waiter: Waiter) -> Option<Claim>;

    /// Wakes another thread in place of `waiter`, which this channel has woken but which is being killed. Otherwise the
    /// wake-up would be lost.
    fn pass_on(&self, core: &Core, side: Side, waiter: Waiter);

    /// Returns the list of the threads that wait to send, or to receive, as `side` says.
    fn list(&self, side: Side) -> &WaitList;

    /// Returns the list of the threads that wait in `Select::ready` for this channel. They only want to learn that it
    /// is ready, and do not send or receive yet.
    fn onlookers(&self) -> &WaitList;

    /// If this channel is a running timer, returns the virtual time at which it fires next.
    fn due(&self) -> Option<u64>;
}

/// One send or receive among those that a `select` waits for.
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

/// Waits until one of `operations` is ready, reserves it, and returns its index. Returns None if the deadline `until`
/// comes first. Among several ready operations the seed picks one, or the first wins if `is_biased`.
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

/// Waits until one of `operations` is ready, and returns its index without reserving it. Returns None if the deadline
/// `until` comes first.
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

/// Picks one of a `select`'s `operations` for which `fits` returns true, and returns its index. It takes the first if
/// `is_biased`, and else a random one.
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

/// Removes a woken thread from the wait lists of all channels in its `select`. A wake-up from a channel that the thread
/// did not choose is passed on to another waiter of that channel.
fn leave_lists(core: &Core, operations: &[Operation<'_>], waiter: Waiter, chosen: Option<usize>) {
    let taken = chosen.map(|at| operations[at].list());
    for list in operations.iter().map(Operation::list) {
        let is_taken = taken.is_some_and(|taken| std::ptr::eq(taken, list));
        if !list.remove(waiter) && chosen.is_some() && !is_taken {
            list.wake_one(core);
        }
    }
}
