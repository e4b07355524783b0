//! The simulated channel of capacity 0, in which a sender hands each message directly to a receiver.
//!
//! A sender and a receiver meet. The first to come waits, and the second calls one of the threads
//! that wait. A call is binding: a thread that waits in a selection is called to this channel and
//! no other. A sender that finds no receiver offers its message, and any receiver may take it.
//!
//! **When a message counts as received.** When a running receiver takes it out of the meeting; the
//! send does not return earlier. It is not enough that a receiver was called: it may be killed
//! before it takes a step, and the sender would believe that the message was received. So a sender,
//! even in `try_send`, waits for the few steps until the receiver that it called runs. If that one
//! is killed instead, the message comes back and goes to another receiver. Between taking the
//! message and the receiver's own code there is no step at which the receiver could be killed. If
//! it is killed later, it had the message: a sender must be prepared for that with any channel.
//!
//! Selections are in `simulated_select.rs`.

use crossbeam_channel::SendTimeoutError;

use super::simulated::{Channel, Queue};
use super::simulated_select::{Claim, Selectable, Side};
use crate::base::ids::CallSite;
use crate::base::unwinding::OnDrop;
use crate::sim::{Core, WaitKind, Waiter};
use crate::sync::Timeout;

/// The passing of one message from a sender to a receiver, on a channel of capacity 0. It exists until the receiver
/// takes the message.
pub(super) struct Meeting<T> {
    ticket: u64,
    /// The blocked thread that was picked as the partner for this message, and whether it sends or receives. None means
    /// that the sender offers its message to any receiver.
    called: Option<(Side, Waiter)>,
    /// The message that passes from the sender to the receiver. It is `None` at first if the sender is in a `select`,
    /// which builds the message only after it has chosen this channel.
    message: Option<T>,
    /// The sender or the receiver, whichever is blocked until the other one acts.
    waiting: Option<Waiter>,
}

impl<T> Queue<T> {
    fn meeting(&mut self, ticket: u64) -> Option<&mut Meeting<T>> {
        self.meetings.iter_mut().find(|meeting| meeting.ticket == ticket)
    }

    fn remove_meeting(&mut self, ticket: u64) -> Option<Meeting<T>> {
        let at = self.meetings.iter().position(|meeting| meeting.ticket == ticket)?;
        Some(self.meetings.remove(at))
    }

    /// Checks whether a thread at the channel's other end has picked the blocked thread `waiter` as its partner. If so,
    /// returns the id of their `Meeting`, and whether the sender has supplied the message yet.
    fn calling(&self, side: Side, waiter: Waiter) -> Option<(u64, bool)> {
        let meeting = self.meetings.iter().find(|meeting| meeting.called == Some((side, waiter)))?;
        Some((meeting.ticket, meeting.message.is_some()))
    }

    fn open_offers(&self) -> impl Iterator<Item = u64> {
        let open = self.meetings.iter().filter(|meeting| meeting.called.is_none() && meeting.message.is_some());
        open.map(|meeting| meeting.ticket)
    }
}

impl<T> Channel<T> {
    /// Sends `message` on a channel of capacity 0. Blocks until a receiver takes it, or until `timeout` runs out.
    pub(super) fn send_rendezvous(
        &self,
        core: &Core,
        mut message: T,
        timeout: Timeout,
        place: CallSite,
    ) -> Result<(), SendTimeoutError<T>> {
        if timeout != Timeout::Zero {
            core.no_lock_held("waits to send", place);
        }
        let until = timeout.until(core);
        loop {
            if core.is_dying() || self.queue.lock().receivers == 0 {
                return Err(SendTimeoutError::Disconnected(message));
            }
            // Handing over takes two threads, and no other can run if this one must not switch.
            let is_alone = timeout == Timeout::Zero && core.must_not_switch();
            let called = if is_alone { None } else { self.receivers_waiting.call_one(core) };
            if called.is_none() && until.is_some_and(|until| core.clock_now() >= until) {
                return Err(SendTimeoutError::Timeout(message));
            }
            // A receiver that was called is ready to run: the time-out does not apply to it.
            let until = if called.is_some() { None } else { until };
            let ticket = self.meet(called.map(|waiter| (Side::Receive, waiter)), Some(message));
            self.onlookers.wake_all(core);
            match self.hand_over(core, ticket, until, place) {
                None => return Ok(()),
                Some(back) => message = back,
            }
        }
    }

    pub(super) fn is_ready_rendezvous(&self, core: &Core, side: Side) -> bool {
        let queue = self.queue.lock();
        let is_ready = match side {
            Side::Send => queue.receivers == 0,
            Side::Receive => queue.senders == 0 || queue.open_offers().next().is_some(),
        };
        drop(queue); // `has_waiter` borrows the table of threads.
        is_ready || (!core.must_not_switch() && self.list(side.other()).has_waiter(core))
    }

    pub(super) fn claim_rendezvous(&self, core: &Core, side: Side) -> Claim {
        if side == Side::Receive {
            let offers: Vec<u64> = self.queue.lock().open_offers().collect();
            if !offers.is_empty() {
                let at = if offers.len() == 1 { 0 } else { core.pick(offers.len()) };
                return self.take_offer(core, offers[at]);
            }
        }
        match self.list(side.other()).call_one(core) {
            Some(called) => Claim::Meeting(self.meet(Some((side.other(), called)), None)),
            None => Claim::Closed,
        }
    }

    /// Checks whether a thread at the other end of this channel of capacity 0 has picked the blocked thread `waiter` as
    /// its partner. If so, returns the operation that `waiter` must now finish.
    pub(super) fn called_rendezvous(&self, core: &Core, side: Side, waiter: Waiter) -> Option<Claim> {
        let (ticket, is_made) = self.queue.lock().calling(side, waiter)?;
        Some(if is_made { self.take_offer(core, ticket) } else { Claim::Meeting(ticket) })
    }

    /// Releases the thread that has picked `waiter` as its partner on this channel of capacity 0, because `waiter` is
    /// being killed. That thread must then find another partner.
    pub(super) fn pass_on_rendezvous(&self, core: &Core, side: Side, waiter: Waiter) {
        let called = self.queue.lock().calling(side, waiter);
        if let Some((ticket, _)) = called {
            self.leave(core, ticket, side);
        }
    }

    /// Accepts the message of a blocked sender on a channel of capacity 0: sets it aside for the calling receiver, and
    /// wakes the sender. `ticket` identifies the sender's offer.
    fn take_offer(&self, core: &Core, ticket: u64) -> Claim {
        let mut queue = self.queue.lock();
        let meeting = queue.remove_meeting(ticket).expect("the meeting was found a moment ago");
        queue.claimed.push((ticket, meeting.message.expect("the message is made")));
        drop(queue); // Waking borrows the table of threads.
        meeting.waiting.map(|sender| core.wake(sender));
        Claim::Taken(ticket)
    }

    fn meet(&self, called: Option<(Side, Waiter)>, message: Option<T>) -> u64 {
        let mut queue = self.queue.lock();
        let ticket = queue.new_ticket();
        queue.meetings.push(Meeting { ticket, called, message, waiting: None });
        ticket
    }

    /// Blocks a sender on a channel of capacity 0 until a receiver has taken its message, which `ticket` identifies.
    /// Returns None on success. Returns the message if the deadline `until` passes, the chosen receiver was killed, or
    /// every receiver is gone.
    fn hand_over(&self, core: &Core, ticket: u64, until: Option<u64>, place: CallSite) -> Option<T> {
        self.wait_for_the_other(core, ticket, Side::Send, until, place);
        self.queue.lock().remove_meeting(ticket).and_then(|meeting| meeting.message)
    }

    /// Finishes a send that a `select` has chosen on a channel of capacity 0: gives `message` to the paired receiver,
    /// and waits until it is taken. `ticket` identifies the pair. Returns the message as the error if that receiver was
    /// killed.
    pub(super) fn fill_meeting(&self, core: &Core, ticket: u64, message: T, place: CallSite) -> Result<(), T> {
        let mut queue = self.queue.lock();
        let Some(meeting) = queue.meeting(ticket) else { return Err(message) };
        meeting.message = Some(message);
        let receiver = meeting.waiting.take();
        drop(queue); // Waking borrows the table of threads.
        receiver.map(|receiver| core.wake(receiver));
        self.hand_over(core, ticket, None, place).map_or(Ok(()), Err)
    }

    /// Finishes a receive on a channel of capacity 0 whose paired sender is in a `select`: waits until that sender has
    /// built its message, and takes it. `ticket` identifies the pair. Returns `None` if the sender was killed.
    pub(super) fn collect_meeting(&self, core: &Core, ticket: u64, place: CallSite) -> Option<T> {
        loop {
            let mut queue = self.queue.lock();
            if queue.meeting(ticket)?.message.is_some() {
                let meeting = queue.remove_meeting(ticket)?;
                drop(queue); // Waking borrows the table of threads.
                meeting.waiting.map(|sender| core.wake(sender));
                return meeting.message;
            }
            drop(queue);
            self.wait_for_the_other(core, ticket, Side::Receive, None, place);
        }
    }

    fn wait_for_the_other(&self, core: &Core, ticket: u64, side: Side, until: Option<u64>, place: CallSite) {
        let unwound = OnDrop(|| self.leave(core, ticket, side));
        let waiter = core.next_wait();
        let mut queue = self.queue.lock();
        queue.meeting(ticket).expect("a meeting ends only when this thread leaves it").waiting = Some(waiter);
        drop(queue);
        core.wait(if side == Side::Send { WaitKind::HandOver } else { WaitKind::Receive }, place, until);
        unwound.cancel();
    }

    /// Takes a thread that is being unwound out of a send or receive (`side`) on a channel of capacity 0, and wakes its
    /// partner. `ticket` identifies the pair. The partner finds the operation cancelled or, if it is the sender, may
    /// find its message still untaken.
    pub(super) fn leave(&self, core: &Core, ticket: u64, side: Side) {
        let mut queue = self.queue.lock();
        let Some(meeting) = queue.meeting(ticket) else { return };
        let other = meeting.waiting.take();
        let mut gone = None;
        if side == Side::Receive && meeting.message.is_some() {
            meeting.called = None; // The message is its sender's, which is alive.
        } else {
            gone = queue.remove_meeting(ticket);
        }
        drop(queue); // A message may own anything: it is dropped when nothing is locked.
        other.map(|other| core.wake(other));
        drop(gone);
    }

    /// Wakes the senders that are blocked on this channel of capacity 0, so that they notice that the last receiver is
    /// gone.
    pub(super) fn wake_offering(&self, core: &Core) {
        let offering: Vec<Waiter> = self.queue.lock().meetings.iter().filter_map(|meeting| meeting.waiting).collect();
        offering.into_iter().for_each(|sender| _ = core.wake(sender));
    }
}
