//! Implements a simulated channel, which consists of a message queue and lists of blocked senders and receivers.

use std::collections::VecDeque;
use std::mem::DropGuard;
use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{RecvTimeoutError, SendTimeoutError, TrySendError};
use parking_lot::Mutex;

use super::drop_unread;
use super::rendezvous::Meeting;
use super::simulated_select::{Claim, Operation, Selectable, Side, choose};
use crate::base::failure::FailureKind;
use crate::base::ids::CallSite;
use crate::dispatch;
use crate::sim::value_flow::Put;
use crate::sim::{self, Core, Owner, WaitKind, WaitList, Waiter};
use crate::sync::{Timeout, wait_in};
use crate::time::Instant;

/// A simulated channel.
pub(super) struct Channel<T> {
    pub(super) owner: Owner,
    /// The source location at which the channel was created, for failure reports.
    pub(super) created_at: CallSite,
    /// The channel's capacity, or `None` if it is unbounded.
    pub(super) capacity: Option<usize>,
    unread: Unread,
    /// The channel's messages and other mutable state. The lock is never contended, since a simulation runs on a single
    /// OS thread.
    pub(super) queue: Mutex<Queue<T>>,
    pub(super) receivers_waiting: WaitList,
    pub(super) senders_waiting: WaitList,
    /// The threads that are waiting for this channel in `Select::ready`, which does not send or receive anything. They
    /// are all woken whenever the channel's state changes.
    pub(super) readiness_waiters: WaitList,
}

/// Determines when a channel drops its unread messages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Unread {
    /// Unread messages are dropped as soon as the last receiver is dropped, as in std's channels and crossbeam's
    /// unbounded channel.
    DropWithReceivers,
    /// Unread messages are dropped when all receivers and senders are gone, as in crossbeam's bounded channel.
    DropWithLastEnd,
}

pub(super) struct Queue<T> {
    pub(super) messages: VecDeque<T>,
    /// The origin of each message. This stays empty unless the run is recorded.
    puts: VecDeque<Put>,
    pub(super) senders: usize,
    pub(super) receivers: usize,
    // The messages and buffer slots reserved by selected operations that have not been completed yet.
    pub(super) claimed: Vec<(u64, T)>,
    pub(super) slots_claimed: usize,
    /// The tick schedule, if the channel is a timer.
    clock: Option<Clock<T>>,
    /// The message handoffs currently in progress. Used only by zero-capacity channels.
    pub(super) meetings: Vec<Meeting<T>>,
    pub(super) tickets: u64,
}

/// A timer channel's tick schedule. No thread sends the ticks. Instead, a receiver sleeps until the next one is due.
pub(super) struct Clock<T> {
    /// The virtual time of the next tick, in nanoseconds, or `None` if there is none.
    pub(super) due: Option<u64>,
    /// The interval between ticks, or `None` if the timer fires only once.
    pub(super) period: Option<Duration>,
    pub(super) as_message: fn(Instant) -> T,
}

impl<T> Queue<T> {
    pub(super) fn new_ticket(&mut self) -> u64 {
        self.tickets += 1;
        self.tickets
    }

    fn ends(&mut self, side: Side) -> &mut usize {
        if side == Side::Send { &mut self.senders } else { &mut self.receivers }
    }

    fn is_full(&self, capacity: Option<usize>) -> bool {
        let occupied = self.messages.len() + self.claimed.len() + self.slots_claimed;
        capacity.is_some_and(|capacity| occupied >= capacity)
    }

    fn due(&self) -> Option<u64> {
        self.clock.as_ref()?.due
    }

    /// Takes the oldest message from the queue, or the pending tick if the channel is an expired timer. A periodic
    /// timer's next tick is scheduled one period after this tick or after `since` (when the receiver began waiting),
    /// whichever is later.
    fn pop(&mut self, core: &Core, since: u64) -> Option<T> {
        let Some(clock) = &mut self.clock else {
            core.note_received(self.puts.pop_front());
            return self.messages.pop_front().inspect(|_| core.did_work());
        };
        let due = clock.due.take_if(|due| *due <= core.clock_now())?;
        let nanos = clock.period.and_then(|period| u64::try_from(period.as_nanos()).ok());
        clock.due = nanos.and_then(|nanos| due.max(since).checked_add(nanos));
        Some((clock.as_message)(Instant::at(due)))
    }
}

impl<T> Channel<T> {
    /// Creates a simulated channel with one sender and one receiver.
    #[track_caller]
    pub(super) fn new(capacity: Option<usize>, unread: Unread, clock: Option<Clock<T>>) -> Arc<Self> {
        let owner = Owner::new();
        let created_at = Location::caller();
        sim::with(|core| owner.in_simulation(core, created_at));
        let queue = Queue {
            messages: VecDeque::new(),
            puts: VecDeque::new(),
            senders: 1,
            receivers: 1,
            claimed: Vec::new(),
            slots_claimed: 0,
            clock,
            meetings: Vec::new(),
            tickets: 0,
        };
        let [receivers_waiting, senders_waiting, readiness_waiters] = [const { WaitList::new() }; 3];
        Arc::new(Self {
            owner,
            created_at,
            capacity,
            unread,
            queue: Mutex::new(queue),
            receivers_waiting,
            senders_waiting,
            readiness_waiters,
        })
    }

    /// Wakes one thread blocked on `side` after a buffer slot or a message has become available. Also wakes all threads
    /// waiting in `Select::ready`.
    #[inline]
    fn became_ready(&self, core: &Core, side: Side) {
        self.list(side).wake_one(core);
        self.readiness_waiters.wake_all(core);
    }

    /// Sets the time of a timer's next tick. Returns whether an earlier tick was still pending.
    pub(super) fn set_due(&self, core: &Core, due: Option<u64>) -> bool {
        let before = self.queue.lock().clock.as_mut().and_then(|clock| std::mem::replace(&mut clock.due, due));
        // Blocked threads are still waiting for the old deadline, so wake them to pick up the new one.
        self.receivers_waiting.wake_all(core);
        self.readiness_waiters.wake_all(core);
        before.is_some()
    }

    /// Called when a sender or receiver is dropped. Dropping the last sender or the last receiver disconnects the
    /// channel.
    pub(super) fn drop_end(&self, side: Side) {
        let _also_if_killed = DropGuard::new((), |()| self.remove_end(side));
        dispatch::in_simulation(|core| {
            if core.config.rules.preempts_drops && !core.must_not_switch() && *self.queue.lock().ends(side) == 1 {
                core.point(self.created_at);
            }
        });
    }

    /// Decrements the number of senders or receivers, and disconnects the channel if none are left.
    fn remove_end(&self, side: Side) {
        let mut queue = self.queue.lock();
        *queue.ends(side) -= 1;
        if *queue.ends(side) > 0 {
            return;
        }
        let is_discarded = queue.receivers == 0 && (self.unread == Unread::DropWithReceivers || queue.senders == 0);
        let has_undeliverable = queue.receivers == 0 && !queue.messages.is_empty() && std::mem::needs_drop::<T>();
        // A message can own anything, even an end of this channel, so drop the messages only after unlocking the queue.
        let unread = (is_discarded && !queue.messages.is_empty()).then(|| std::mem::take(&mut queue.messages));
        drop(queue);
        // If this end has outlived its simulation, there are no threads to wake.
        dispatch::in_simulation(|core| {
            if self.owner.is_in(core) {
                self.list(side.other()).wake_all(core);
                self.readiness_waiters.wake_all(core);
                if side == Side::Receive && self.is_rendezvous() {
                    self.wake_offering(core);
                }
                if has_undeliverable {
                    note_undeliverable(core, &self.owner, self.created_at, is_discarded);
                }
            }
        });
        if let Some(unread) = unread {
            drop_unread(unread);
        }
    }

    /// Returns the number of messages available to receive.
    pub(super) fn len(&self, place: CallSite) -> usize {
        let queue = self.queue.lock();
        let is_due = queue.due().is_some_and(|due| sim::inside(place, |core| due <= core.clock_now()));
        queue.messages.len() + usize::from(is_due)
    }

    /// Enqueues a message, unless the channel is full or has no receivers left.
    fn put(&self, core: &Core, message: T, place: CallSite) -> Result<(), TrySendError<T>> {
        let mut queue = self.queue.lock();
        if queue.receivers == 0 || core.is_dying() {
            return Err(TrySendError::Disconnected(message));
        }
        if queue.is_full(self.capacity) {
            return Err(TrySendError::Full(message));
        }
        if queue.messages.len() >= core.channel_limit() {
            drop(queue); // Unlock first, because reporting the failure looks up thread names.
            self.fail_limit(core, place);
            return Err(TrySendError::Disconnected(message));
        }
        queue.messages.push_back(message);
        if let Some(put) = core.current_put() {
            queue.puts.push_back(put);
        }
        drop(queue); // Unlock first, because waking a thread borrows the thread table.
        self.became_ready(core, Side::Receive);
        Ok(())
    }

    /// Fails the run because the channel holds more unreceived messages than the configured limit.
    #[cold]
    fn fail_limit(&self, core: &Core, place: CallSite) {
        let limit = core.channel_limit();
        let created_at = self.created_at;
        let name = core.current_name();
        let message = format!(
            "thread `{name}` sent to the channel created at {created_at}, which holds more than {limit} messages; \
             is any thread receiving them?"
        );
        core.fail(FailureKind::Limit, message, Some(place));
        core.stop_here(place);
    }

    /// Sends `message` on this simulated channel. If the channel is full, waits up to `timeout` for space.
    pub(super) fn send(
        &self,
        core: &Core,
        mut message: T,
        timeout: Timeout,
        place: CallSite,
    ) -> Result<(), SendTimeoutError<T>> {
        if self.is_rendezvous() {
            return self.send_rendezvous(core, message, timeout, place);
        }
        let until = timeout.until(core);
        loop {
            match self.put(core, message, place) {
                Ok(()) => {
                    if timeout != Timeout::Zero {
                        core.point(place);
                    }
                    return Ok(());
                }
                Err(TrySendError::Disconnected(back)) => return Err(SendTimeoutError::Disconnected(back)),
                Err(TrySendError::Full(back)) => message = back,
            }
            if until.is_some_and(|until| core.clock_now() >= until) {
                return Err(SendTimeoutError::Timeout(message));
            }
            core.no_lock_held("waits to send", place);
            wait_in(&self.senders_waiting, core, WaitKind::Send, place, until);
        }
    }

    /// Receives the oldest message from this simulated channel. If the channel is empty, blocks until a message arrives
    /// or the optional deadline `until` passes.
    #[inline(always)] // Every extra stack frame slows down unwinding.
    pub(super) fn receive(&self, core: &Core, until: Option<u64>, place: CallSite) -> Result<T, RecvTimeoutError> {
        if self.is_rendezvous() {
            let operation = Operation { target: self, side: Side::Receive };
            let chosen = choose(core, &[operation], false, until, WaitKind::Receive, place);
            let (_, claim) = chosen.ok_or(RecvTimeoutError::Timeout)?;
            return self.finish_receive(core, claim, until, place);
        }
        let since = core.clock_now();
        loop {
            if core.is_dying() {
                return Err(RecvTimeoutError::Disconnected); // A killed thread must not consume messages.
            }
            let mut queue = self.queue.lock();
            let message = queue.pop(core, since);
            let has_senders = queue.senders > 0;
            let due = queue.due();
            drop(queue); // Unlock first, because waking a thread borrows the thread table.
            if let Some(message) = message {
                self.became_ready(core, Side::Send);
                return Ok(message);
            }
            if !has_senders {
                return Err(RecvTimeoutError::Disconnected);
            }
            if until.is_some_and(|until| core.clock_now() >= until) {
                return Err(RecvTimeoutError::Timeout);
            }
            wait_in(&self.receivers_waiting, core, WaitKind::Receive, place, due.into_iter().chain(until).min());
        }
    }

    /// Returns true if the channel has capacity 0, so that a sender hands each message directly to a receiver.
    pub(super) fn is_rendezvous(&self) -> bool {
        self.capacity == Some(0)
    }

    /// Completes a send that a `select` has chosen. `claim` is what the `select` has reserved for it: space in the
    /// queue, or a waiting receiver.
    pub(super) fn finish_send(
        &self,
        core: &Core,
        claim: Claim,
        message: T,
        place: CallSite,
    ) -> Result<(), SendTimeoutError<T>> {
        let message = match claim {
            Claim::BufferSlot => {
                self.queue.lock().slots_claimed -= 1;
                message
            }
            Claim::Meeting(ticket) => match self.fill_meeting(core, ticket, message, place) {
                Ok(()) => return Ok(()),
                Err(back) => back, // The receiver was killed.
            },
            Claim::Closed | Claim::Taken(_) => return Err(SendTimeoutError::Disconnected(message)),
        };
        self.send(core, message, Timeout::Never, place) // From here on, this is an ordinary blocking send.
    }

    /// Completes a receive that a `select` has reserved, and returns the message.
    pub(super) fn finish_receive(
        &self,
        core: &Core,
        claim: Claim,
        until: Option<u64>,
        place: CallSite,
    ) -> Result<T, RecvTimeoutError> {
        match claim {
            Claim::Taken(ticket) => {
                let mut queue = self.queue.lock();
                let at = queue.claimed.iter().position(|(of, _)| *of == ticket);
                let (_, message) = queue.claimed.remove(at.expect("what is claimed stays until it is finished"));
                drop(queue); // Unlock first, because waking a thread borrows the thread table.
                if !self.is_rendezvous() {
                    self.became_ready(core, Side::Send);
                }
                Ok(message)
            }
            Claim::Meeting(ticket) => match self.collect_meeting(core, ticket, place) {
                Some(message) => Ok(message),
                // The sender was killed before it supplied its message, so wait for another sender.
                None => self.receive(core, until, place),
            },
            Claim::Closed | Claim::BufferSlot => Err(RecvTimeoutError::Disconnected),
        }
    }
}

/// Records, for deadlock reports, whether a channel without receivers still contains messages.
fn note_undeliverable(core: &Core, owner: &Owner, created_at: CallSite, is_discarded: bool) {
    let serial = owner.in_simulation(core, created_at);
    let mut known = core.undeliverable().borrow_mut();
    if is_discarded {
        known.remove(&serial);
    } else {
        known.insert(serial, created_at);
    }
}

impl<T> Selectable for Channel<T> {
    fn bind(&self, core: &Core, place: CallSite) {
        self.owner.in_simulation(core, place);
    }

    fn is_ready(&self, core: &Core, side: Side) -> bool {
        if self.is_rendezvous() {
            return self.is_ready_rendezvous(core, side);
        }
        let queue = self.queue.lock();
        match side {
            Side::Send => queue.receivers == 0 || !queue.is_full(self.capacity),
            Side::Receive => {
                let is_due = queue.due().is_some_and(|due| due <= core.clock_now());
                queue.senders == 0 || !queue.messages.is_empty() || is_due
            }
        }
    }

    fn claim(&self, core: &Core, side: Side, since: u64) -> Claim {
        if self.is_rendezvous() {
            return self.claim_rendezvous(core, side);
        }
        let mut queue = self.queue.lock();
        match side {
            Side::Send if queue.receivers == 0 => Claim::Closed,
            Side::Send => {
                queue.slots_claimed += 1;
                Claim::BufferSlot
            }
            Side::Receive => match queue.pop(core, since) {
                Some(message) => {
                    let ticket = queue.new_ticket();
                    queue.claimed.push((ticket, message));
                    Claim::Taken(ticket)
                }
                None => Claim::Closed,
            },
        }
    }

    fn unclaim(&self, core: &Core, side: Side, claim: Claim) {
        match claim {
            Claim::BufferSlot => {
                self.queue.lock().slots_claimed -= 1;
                self.became_ready(core, Side::Send);
            }
            // A reserved message already counts as received, so drop it instead of putting it back.
            Claim::Taken(_) => drop(self.finish_receive(core, claim, None, self.created_at)),
            Claim::Meeting(ticket) => self.leave(core, ticket, side),
            Claim::Closed => {}
        }
    }

    fn paired_claim(&self, core: &Core, side: Side, waiter: Waiter) -> Option<Claim> {
        if self.is_rendezvous() { self.paired_claim_rendezvous(core, side, waiter) } else { None }
    }

    fn forward_wakeup(&self, core: &Core, side: Side, waiter: Waiter) {
        if self.is_rendezvous() {
            self.release_partner(core, side, waiter);
        } else {
            self.list(side).wake_one(core);
        }
    }

    /// Returns the wait list for the given side of this channel. On a zero-capacity channel, a blocked sender is on the
    /// list only if it is in a `select`.
    fn list(&self, side: Side) -> &WaitList {
        match side {
            Side::Send => &self.senders_waiting,
            Side::Receive => &self.receivers_waiting,
        }
    }

    fn readiness_waiters(&self) -> &WaitList {
        &self.readiness_waiters
    }

    fn due(&self) -> Option<u64> {
        self.queue.lock().due()
    }
}
