//! The simulated zero-capacity channel, in which a sender hands each message directly to a receiver.
//!
//! Whichever side arrives first blocks. When the other side arrives, it picks one of the blocked threads as its
//! partner, and a `Meeting` records the pairing. The pairing is binding: if the partner is blocked in a `select`, it
//! must select this channel. A sender that finds no receiver leaves an *offer*, which any receiver may accept.
//!
//! A message counts as received only when a running receiver takes it out of the `Meeting`, and the send does not
//! return until then. Being paired is not enough, because the receiver could be killed before it runs, and the sender
//! would wrongly believe that the message had been received. Even `try_send` therefore waits briefly for the paired
//! receiver to run. If that receiver is killed first, the sender gets the message back and tries another receiver.
//!
//! A receiver cannot be killed between taking the message and returning to its own code, because there is no preemption
//! point in between. It can still be killed afterward, but a sender has to allow for that with any channel.
//!
//! `select` is implemented in `simulated_select.rs`.

use std::mem::DropGuard;

use crossbeam_channel::SendTimeoutError;

use super::simulated::{Channel, Queue};
use super::simulated_select::{Claim, Selectable, Side};
use crate::base::ids::CallSite;
use crate::sim::value_flow::Put;
use crate::sim::{Core, WaitKind, Waiter};
use crate::sync::Timeout;

/// A message handoff in progress on a zero-capacity channel. It exists until the receiver takes the message.
pub(super) struct Meeting<T> {
    ticket: u64,
    /// The blocked thread that was picked as the partner for this message, and whether it sends or receives. `None`
    /// means that the sender offers its message to any receiver.
    partner: Option<(Side, Waiter)>,
    /// The message being handed off. This is initially `None` if the sender is in a `select`, which evaluates the
    /// message only after choosing this channel.
    message: Option<T>,
    /// The origin of the message, if the run is recorded.
    put: Option<Put>,
    /// The thread, either the sender or the receiver, that is currently blocked waiting for its partner.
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
    /// returns the ID of their `Meeting`, and whether the sender has supplied the message yet.
    fn meeting_for(&self, side: Side, waiter: Waiter) -> Option<(u64, bool)> {
        let meeting = self.meetings.iter().find(|meeting| meeting.partner == Some((side, waiter)))?;
        Some((meeting.ticket, meeting.message.is_some()))
    }

    fn open_offers(&self) -> impl Iterator<Item = u64> {
        let open = self.meetings.iter().filter(|meeting| meeting.partner.is_none() && meeting.message.is_some());
        open.map(|meeting| meeting.ticket)
    }
}

impl<T> Channel<T> {
    /// Sends `message` on a zero-capacity channel. Blocks until a receiver takes it or `timeout` expires.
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
            // A handoff needs the receiver to run, which is impossible while thread switches are not allowed.
            let is_alone = timeout == Timeout::Zero && core.must_not_switch();
            let partner = if is_alone { None } else { self.receivers_waiting.call_one(core) };
            if partner.is_none() && until.is_some_and(|until| core.clock_now() >= until) {
                return Err(SendTimeoutError::Timeout(message));
            }
            // Once a receiver has been picked, it is ready to run, so the timeout no longer applies.
            let until = if partner.is_some() { None } else { until };
            let ticket = self.meet(partner.map(|waiter| (Side::Receive, waiter)), Some(message), core.current_put());
            self.readiness_waiters.wake_all(core);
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
        drop(queue); // Unlock first, because `has_waiter` borrows the thread table.
        is_ready || (!core.must_not_switch() && self.list(side.other()).has_waiter(core))
    }

    /// Reserves a ready operation by accepting a sender's offer or by picking a blocked thread as a partner.
    pub(super) fn claim_rendezvous(&self, core: &Core, side: Side) -> Claim {
        if side == Side::Receive {
            let offers: Vec<u64> = self.queue.lock().open_offers().collect();
            if !offers.is_empty() {
                let at = if offers.len() == 1 { 0 } else { core.pick(offers.len()) };
                return self.take_offer(core, offers[at]);
            }
        }
        match self.list(side.other()).call_one(core) {
            Some(partner) => Claim::Meeting(self.meet(Some((side.other(), partner)), None, None)),
            None => Claim::Closed,
        }
    }

    /// Checks whether a thread at the other end of this zero-capacity channel has picked the blocked thread `waiter` as
    /// its partner. If so, returns the operation that `waiter` must now complete.
    pub(super) fn paired_claim_rendezvous(&self, core: &Core, side: Side, waiter: Waiter) -> Option<Claim> {
        let (ticket, has_message) = self.queue.lock().meeting_for(side, waiter)?;
        Some(if has_message { self.take_offer(core, ticket) } else { Claim::Meeting(ticket) })
    }

    /// Unblocks the thread that picked `waiter` as its partner, so that it can find a new one. Called when `waiter` is
    /// being killed.
    pub(super) fn release_partner(&self, core: &Core, side: Side, waiter: Waiter) {
        let partner = self.queue.lock().meeting_for(side, waiter);
        if let Some((ticket, _)) = partner {
            self.leave(core, ticket, side);
        }
    }

    /// Accepts the offer identified by `ticket`. Reserves its message for the calling receiver and wakes the blocked
    /// sender.
    fn take_offer(&self, core: &Core, ticket: u64) -> Claim {
        let mut queue = self.queue.lock();
        let meeting = queue.remove_meeting(ticket).expect("the meeting was found a moment ago");
        queue.claimed.push((ticket, meeting.message.expect("the message is made")));
        drop(queue); // Unlock first, because waking a thread borrows the thread table.
        core.note_received(meeting.put);
        meeting.waiting.map(|sender| core.wake(sender));
        Claim::Taken(ticket)
    }

    /// Creates a `Meeting` and returns its ticket.
    fn meet(&self, partner: Option<(Side, Waiter)>, message: Option<T>, put: Option<Put>) -> u64 {
        let mut queue = self.queue.lock();
        let ticket = queue.new_ticket();
        queue.meetings.push(Meeting { ticket, partner, message, put, waiting: None });
        ticket
    }

    /// Blocks the sender until a receiver has taken the message identified by `ticket`. Returns `None` on success.
    /// Gives the message back if the deadline `until` passes, the paired receiver is killed, or all receivers are
    /// dropped.
    fn hand_over(&self, core: &Core, ticket: u64, until: Option<u64>, place: CallSite) -> Option<T> {
        self.wait_for_partner(core, ticket, Side::Send, until, place);
        self.queue.lock().remove_meeting(ticket).and_then(|meeting| meeting.message)
    }

    /// Completes a send that a `select` has chosen. Gives `message` to the receiver of the meeting identified by
    /// `ticket`, and waits until the receiver takes it. Returns `Err(message)` if that receiver was killed.
    pub(super) fn fill_meeting(&self, core: &Core, ticket: u64, message: T, place: CallSite) -> Result<(), T> {
        let mut queue = self.queue.lock();
        let Some(meeting) = queue.meeting(ticket) else { return Err(message) };
        meeting.message = Some(message);
        meeting.put = core.current_put();
        let receiver = meeting.waiting.take();
        drop(queue); // Unlock first, because waking a thread borrows the thread table.
        receiver.map(|receiver| core.wake(receiver));
        self.hand_over(core, ticket, None, place).map_or(Ok(()), Err)
    }

    /// Completes a receive whose paired sender is in a `select`. Waits until the sender supplies the message for the
    /// meeting identified by `ticket`, and returns the message. Returns `None` if the sender was killed.
    pub(super) fn collect_meeting(&self, core: &Core, ticket: u64, place: CallSite) -> Option<T> {
        loop {
            let mut queue = self.queue.lock();
            if queue.meeting(ticket)?.message.is_some() {
                let meeting = queue.remove_meeting(ticket)?;
                drop(queue); // Unlock first, because waking a thread borrows the thread table.
                core.note_received(meeting.put);
                meeting.waiting.map(|sender| core.wake(sender));
                return meeting.message;
            }
            drop(queue);
            self.wait_for_partner(core, ticket, Side::Receive, None, place);
        }
    }

    fn wait_for_partner(&self, core: &Core, ticket: u64, side: Side, until: Option<u64>, place: CallSite) {
        let unwound = DropGuard::new((), |()| self.leave(core, ticket, side));
        let waiter = core.next_wait();
        let mut queue = self.queue.lock();
        queue.meeting(ticket).expect("a meeting ends only when this thread leaves it").waiting = Some(waiter);
        drop(queue);
        core.wait(if side == Side::Send { WaitKind::HandOver } else { WaitKind::Receive }, place, until);
        DropGuard::dismiss(unwound);
    }

    /// Withdraws an unwinding thread from the meeting identified by `ticket`, and wakes its partner. `side` is the
    /// unwinding thread's side. The meeting is canceled, unless the partner is a sender that needs to retrieve its
    /// message.
    pub(super) fn leave(&self, core: &Core, ticket: u64, side: Side) {
        let mut queue = self.queue.lock();
        let Some(meeting) = queue.meeting(ticket) else { return };
        let other = meeting.waiting.take();
        let mut gone = None;
        if side == Side::Receive && meeting.message.is_some() {
            meeting.partner = None; // Keep the message, which still belongs to the surviving sender.
        } else {
            gone = queue.remove_meeting(ticket);
        }
        drop(queue); // Unlock before dropping the message, whose destructor can run arbitrary code.
        other.map(|other| core.wake(other));
        drop(gone);
    }

    /// Wakes the senders that are blocked on this zero-capacity channel, so that they notice that the last receiver is
    /// gone.
    pub(super) fn wake_offering(&self, core: &Core) {
        let offering: Vec<Waiter> = self.queue.lock().meetings.iter().filter_map(|meeting| meeting.waiting).collect();
        offering.into_iter().for_each(|sender| _ = core.wake(sender));
    }
}
