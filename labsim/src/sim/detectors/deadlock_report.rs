//! Builds deadlock reports, which show what each thread is waiting for, where and since when, and who holds each lock.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::{CallSite, Incarnation, NodeId};
use crate::base::node_clock::Seconds;
use crate::base::thread_hazards::{WaitReason, WaitingThread};
use crate::base::{shared_sort, stack_traces};
use crate::sim::core::Core;
use crate::sim::slot::{Slot, Status, WaitKind};

/// The maximum number of threads that a deadlock report lists.
const THREADS_SHOWN: usize = 16;

/// The maximum number of holders that a report lists for one lock. A read lock can have many.
const HOLDERS_SHOWN: usize = 4;

fn is_receiving(thread: &Slot) -> bool {
    matches!(thread.why, WaitKind::Receive | WaitKind::Select)
}

impl Core {
    /// Fails the run for a deadlock, with a line for each waiting thread.
    #[cold]
    pub(in crate::sim) fn report_deadlock(&self) {
        self.report_unfinished_panic();
        let alive = self.threads.borrow().alive();
        let headline = if self.threads.borrow().paused.is_empty() {
            "deadlock: every thread is blocked, and no timer is set"
        } else {
            "deadlock: every thread is blocked or paused, and no timer can wake any of them"
        };
        let message = self.describe(headline, &alive);
        // No single thread is at fault, so attribute the failure to the oldest one.
        self.running.set_slot(alive.first().copied().unwrap_or_default());
        self.fail_among(FailureKind::Deadlock, message, None, &alive);
    }

    /// Fails the run for a problem that involves several `threads`, such as a deadlock. The failure also stores the
    /// source locations at which they wait.
    #[track_caller]
    pub(super) fn fail_among(&self, kind: FailureKind, message: String, place: Option<CallSite>, threads: &[u32]) {
        let waits = shared_sort::collect(threads.iter().map(|slot| self.threads.borrow().slots[*slot as usize].place));
        self.fail_with(Failure { place: place.map(ToString::to_string), waits, ..self.failure(kind, message) });
    }

    /// Fails the run for a deadlock if the running thread already holds the lock `serial`, which it is about to take.
    #[cold]
    pub(crate) fn report_relock(&self, serial: u32, place: CallSite) {
        let Some(taken) = self.where_taken(serial) else { return };
        if self.must_not_switch() {
            return;
        }
        let name = self.current_name();
        let message = format!(
            "deadlock: thread `{name}` tried to relock a lock it holds\n  \
             it took the lock at {taken}, and tried again at {place}\n  \
             a guard lives to the end of its block, and a temporary guard lives through an `if let`, `match` or `for`"
        );
        // The method that takes the lock again may itself be correct. Capture the stack so that the report also shows
        // its caller.
        let addresses = stack_traces::addresses();
        let failure = self.failure(FailureKind::Deadlock, message);
        self.fail_with(Failure { addresses, place: Some(place.to_string()), first_lock: Some(taken), ..failure });
        self.stop_here(place);
    }

    /// Fails the run for a deadlock because a one-time initializer waits for its own result.
    #[cold]
    pub(crate) fn report_reinit(&self, place: CallSite) {
        let name = self.current_name();
        let message =
            format!("deadlock: thread `{name}` is waiting at {place} for an initializer that it is running itself");
        self.fail(FailureKind::Deadlock, message, Some(place));
        self.stop_here(place);
    }

    /// Returns a thread's name and node as they appear in reports.
    pub(in crate::sim) fn full_name(&self, slot: u32) -> String {
        let (name, incarnation) = self.name_and_incarnation(slot);
        self.name_with_node(&name, incarnation)
    }

    pub(in crate::sim) fn name_with_node(&self, name: &str, incarnation: Option<Incarnation>) -> String {
        match incarnation {
            Some(incarnation) => format!("`{name}` of {}", self.world.name_if_free(incarnation.node)),
            None => format!("`{name}`"),
        }
    }

    /// Returns the chain of threads that begins with the one in `slot`, in which each thread waits for the next.
    pub(super) fn wait_chain(&self, slot: u32) -> Vec<u32> {
        let mut wait_chain = vec![slot];
        while let Some(last) = wait_chain.last()
            && let Some(next) = self.waits_on(*last)
            && !wait_chain.contains(&next)
        {
            wait_chain.push(next);
        }
        wait_chain
    }

    /// Returns the slot of the thread that the thread in `slot` is waiting for: a lock holder, a thread being joined,
    /// or a thread running an initializer.
    fn waits_on(&self, slot: u32) -> Option<u32> {
        let why = self.threads.borrow().slots[slot as usize].why;
        match why {
            WaitKind::Lock(serial, _) | WaitKind::BehindWriter(serial, _) => {
                // A reader that is upgrading its lock is a holder itself, but is waiting for the other holders.
                let holders = self.threads.borrow().holders(serial);
                holders.into_iter().map(|(holder, _)| holder).min_by_key(|holder| *holder == slot)
            }
            WaitKind::Join(serial) | WaitKind::Once(serial) => self.threads.borrow().slot_of(serial),
            _ => None,
        }
    }

    /// Formats a deadlock report: `headline`, followed by a line describing each of `threads`. Adds a hint if one of
    /// them may be waiting for a reply to a message that can no longer be received.
    pub(in crate::sim) fn describe(&self, headline: &str, threads: &[u32]) -> String {
        let mut text = headline.to_owned();
        for slot in threads.iter().take(THREADS_SHOWN) {
            let _ = write!(text, "\n  {}", self.describe_thread(*slot));
        }
        if threads.len() > THREADS_SHOWN {
            let _ = write!(text, "\n  and {} more threads", threads.len() - THREADS_SHOWN);
        }
        let receives = |slot: &u32| is_receiving(&self.threads.borrow().slots[*slot as usize]);
        if let Some(made) =
            self.detectors.undeliverable.borrow().values().next_back().filter(|_| threads.iter().any(receives))
        {
            let _ = write!(
                text,
                "\n  the bounded channel created at {made} has lost its last receiver but keeps its unread messages \
                 as long as a sender exists; if your messages carry reply senders, use an unbounded channel, \
                 which drops unread messages"
            );
        }
        text
    }

    /// Appends a hint to `headline` if the main thread may be waiting for a reply that will never come. This applies if
    /// it is blocked on a receive while a channel with no receivers still contains an unread message.
    pub(in crate::sim) fn with_unread_message_hint(&self, headline: String) -> String {
        let is_blocked = |slot: &u32| {
            let thread = &self.threads.borrow().slots[*slot as usize];
            thread.is_blocked() && is_receiving(thread)
        };
        let first = self.threads.borrow().slot_of(1).filter(is_blocked);
        match first.filter(|_| !self.detectors.undeliverable.borrow().is_empty()) {
            Some(slot) => self.describe(&headline, &[slot]),
            None => headline,
        }
    }

    /// Returns the threads of `node` that are waiting without a timeout.
    pub(crate) fn waiting_threads(&self, node: NodeId) -> Vec<WaitingThread> {
        let waits: Vec<u32> = {
            let table = self.threads.borrow();
            let is_blocked_on_node = |(_, slot): &(u32, &Slot)| {
                slot.status == Status::Waiting
                    && slot.incarnation.is_some_and(|incarnation| incarnation.node == node)
                    && slot.waits_forever
            };
            (0..).zip(&table.slots).filter(is_blocked_on_node).map(|(slot, _)| slot).collect()
        };
        let to_waiting_thread = |slot: u32| {
            let line = self.describe_thread(slot);
            let thread = &self.threads.borrow().slots[slot as usize];
            let reason = match thread.why {
                WaitKind::Lock(..) | WaitKind::BehindWriter(..) => WaitReason::Lock,
                WaitKind::Condvar | WaitKind::Condition => WaitReason::Notification,
                WaitKind::Receive | WaitKind::Select => WaitReason::Receive,
                WaitKind::Send | WaitKind::HandOver => WaitReason::Send,
                _ => WaitReason::Other,
            };
            let name = thread.name.to_string();
            let since = Duration::from_nanos(thread.since);
            WaitingThread { name, reason, place: thread.place, since, line }
        };
        waits.into_iter().map(to_waiting_thread).collect()
    }

    pub(in crate::sim) fn describe_thread(&self, slot: u32) -> String {
        let name = self.full_name(slot);
        let (status, why, place, since, is_paused) = {
            let table = self.threads.borrow();
            let thread = &table.slots[slot as usize];
            (thread.status, thread.why, thread.place, thread.since, table.is_paused(slot))
        };
        let state = match status {
            Status::Waiting => format!("waits at {place}"),
            Status::Running => format!("runs at {place}, where it waited"),
            Status::Free => return format!("{name} has ended"),
            _ => format!("is ready at {place}, where it waited"),
        };
        let what = match why {
            WaitKind::Lock(serial, _) => self.describe_lock(serial),
            WaitKind::BehindWriter(serial, _) => format!("its turn behind a writer at {}", self.describe_lock(serial)),
            WaitKind::Once(_) => match self.waits_on(slot) {
                Some(runner) => format!("the initializer that {} is running", self.full_name(runner)),
                None => "an initializer".to_owned(),
            },
            WaitKind::Barrier => "other threads to reach a barrier".to_owned(),
            WaitKind::Condvar | WaitKind::Condition => "a Condvar notification".to_owned(),
            WaitKind::Receive => "a message".to_owned(),
            WaitKind::Send => "room in a channel".to_owned(),
            WaitKind::HandOver => "a receiver to take its message".to_owned(),
            WaitKind::Select => "one of several channels".to_owned(),
            WaitKind::Park => "an unpark".to_owned(),
            WaitKind::Join(_) => match self.waits_on(slot) {
                Some(target) => format!("thread {} to finish", self.full_name(target)),
                None => "a thread to finish".to_owned(),
            },
            WaitKind::Sleep => "its sleep to end".to_owned(),
            WaitKind::World => "the network or a disk".to_owned(),
            WaitKind::Ready | WaitKind::Failed => "its turn".to_owned(),
        };
        let since = Seconds(since);
        let paused = if is_paused { ", and its node is paused" } else { "" };
        format!("{name} {state} for {what}, since {since}{paused}")
    }

    fn describe_lock(&self, serial: u32) -> String {
        let mut holders = self.threads.borrow().holders(serial);
        holders.reverse(); // List the oldest thread first, as the rest of the report does.
        let shown = holders.iter().take(HOLDERS_SHOWN);
        let mut owners: Vec<String> =
            shown.map(|(holder, taken)| format!("{} took at {taken}", self.full_name(*holder))).collect();
        if holders.len() > HOLDERS_SHOWN {
            owners.push(format!("{} more threads took", holders.len() - HOLDERS_SHOWN));
        }
        if owners.is_empty() {
            "a lock whose guard was leaked".to_owned()
        } else {
            format!("a lock that {}", owners.join(" and "))
        }
    }

    /// Returns the creation sites of bounded channels that contain messages but have no receivers. Channels keep this
    /// map up to date, using their serial numbers as keys.
    pub(crate) fn undeliverable(&self) -> &RefCell<BTreeMap<u32, CallSite>> {
        &self.detectors.undeliverable
    }
}
