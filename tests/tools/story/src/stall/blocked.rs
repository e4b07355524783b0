//! Finds blocked threads that others depend on. An idle thread may wait forever, so a wait alone is not a clue.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use grading::check::Code;
use labsim::shared_sort;

use super::threads::{Thread, times};
use super::{Clue, Rank, Stall};
use crate::events::Action::{Lock, Put, Request, Take};
use crate::events::What::{self, Deliver, Flow, Kill, Loss, ThreadEnd, Waits};
use crate::events::descriptions::{located, seconds};
use crate::events::{Event, Wait};
use crate::{Mark, grouped};

/// The maximum number of threads that a line lists as waiting for a lock.
const WAITERS_SHOWN: usize = 2;
/// The maximum number of locks whose holders are looked up. Each lookup scans the record.
const LOCKS_MAX: usize = 16;

impl<'a> Stall<'a> {
    /// Returns a clue about the holder of each lock that threads spent a long time waiting for.
    pub(super) fn held_locks(&self) -> Vec<Clue<'a>> {
        let waits = self.events.iter().filter(is!(Waits(Wait::Lock))).filter(|wait| self.end_of(wait) >= self.since);
        let by_lock = grouped(waits.map(|&wait| (wait.lock(), wait)));
        let needed = by_lock.values().filter(|waits| self.time_covered(waits) >= self.long);
        needed.take(LOCKS_MAX).filter_map(|waits| self.holder(waits)).collect()
    }

    /// Describes the wait or RPC during which a thread held the lock that `waits` were blocked on. Waits for another
    /// lock are reported under that lock, and waits for a slow disk are not the holder's fault.
    fn holder(&self, waits: &[Event<'a>]) -> Option<Clue<'a>> {
        let longest = *waits.iter().max_by_key(|wait| self.end_of(wait).saturating_sub(wait.at))?;
        let held_in = |event: Event<'a>| event.held_locks().into_iter().find(|it| Some(it.lock) == longest.lock());
        let section = self.trace.before(longest).find(|event| event.does(Lock) && event.lock() == longest.lock())?;
        let meanwhile = self.trace.after(section).take_while(|event| event.at <= self.end_of(longest));
        let (blocking, held) = meanwhile.filter_map(|event| Some((event, held_in(event)?))).last()?;
        let alike = self.events_of(blocking.node).filter(|it| it.place() == blocking.place() && held_in(it).is_some());
        let alike = Vec::from_iter(alike.filter(|it| it.at >= self.since || it.number == blocking.number));
        let first =
            *alike.first().filter(|_| self.run.is_own(&held.place) && self.time_covered(&alike) >= self.long / 2)?;

        let mut waiters = waits.to_vec();
        shared_sort::by_key(&mut waiters, |it| {
            (it.place() == Some(&held.place), Reverse(self.end_of(it).saturating_sub(it.at)))
        });
        let mut places = BTreeSet::new();
        waiters.retain(|wait| places.insert(wait.place()));
        let name = |wait| format!("`{}`{}", self.trace.thread_name(wait), located(self.run.own_place(wait)));
        let total = format!("; threads wait for it during {} s of the stall", seconds(self.time_covered(waits)));
        let total = if self.long.is_zero() { "" } else { &total };
        let deed = first.wait().map_or("makes an RPC".to_owned(), |wait| format!("waits {}", wait.words()));
        let count =
            times(alike.iter().filter(|it| self.trace.thread_name(it) == self.trace.thread_name(first)).count());
        let blocked = Vec::from_iter(waiters.into_iter().take(WAITERS_SHOWN).map(name)).join(" and ");
        let text = format!("{} {deed}{count} while it holds a lock that blocks {blocked}{total}", self.who(first));
        let mut clue = self.clue(Rank::HeldLock, first, text, "this waits while holding a lock");
        if first.wait().is_none() || clue.mark.is_none() {
            let label =
                format!("this lock is held during {}", if first.wait().is_none() { "an RPC" } else { "a wait" });
            clue.mark = Some(Mark::at(&held.place, label, first.number));
        }
        Some(clue)
    }

    fn end_of(&self, wait: Event<'_>) -> Duration {
        wait.wait_end().unwrap_or(Duration::MAX).min(self.run.end.at)
    }

    /// Returns how much of the stall is covered by at least one of `waits`, which are in order.
    fn time_covered(&self, waits: &[Event<'_>]) -> Duration {
        let mut total = Duration::ZERO;
        let mut reached = self.since;
        for wait in waits {
            let end = self.end_of(wait);
            total += end.saturating_sub(wait.at.max(reached));
            reached = reached.max(end);
        }
        total
    }

    /// Describes the blocked threads that have pending work, owe a reply or a result, or are named by the finding.
    pub(super) fn blocked_threads(&self) -> Vec<Clue<'a>> {
        let receivers = self.neglectful_receivers();
        let mut clues = self.late_appliers();
        let results =
            BTreeMap::from_iter(self.events.iter().filter(is!(What::Result { .. })).map(|it| (it.node, it.number)));
        let mut seen = BTreeSet::new();
        for thread in self.run.cited().filter_map(|it| self.threads.get(&it.thread)).chain(self.threads.values()) {
            let Some(&last) = thread.iter().rfind(is!(Flow(_) | Waits(_) | Deliver(_))) else { continue };
            // The client no longer needs the reply if its call has returned since the request arrived.
            let is_needed = |it: &Event<'_>| results.get(&it.arrived().map(|request| request.from)) < Some(&it.number);
            let request = self.unanswered_request(thread).filter(is_needed);
            let is_waiting = self.last_waits(thread).is_some();
            let is_named = self.run.finding.thread.is_some() && last.place() == self.run.finding.place.as_deref();
            let is_expected = self.awaited.is_expected(last) || last.node == self.run.server();
            let rank = match last.wait() {
                Some(Wait::Lock) if self.end_of(last) == self.run.end.at => Rank::Doubtful,
                _ if receivers.contains(&last.thread) && is_expected && is_waiting => Rank::PendingWork,
                _ if request.is_some() => Rank::BlockedHandler,
                _ if last.does(Request) && self.is_of_test(thread) && self.awaits_lost_call(thread) => Rank::Doubtful,
                _ if !is_waiting => continue,
                _ if is_named && last.node == self.run.server().or(self.run.end.node) => Rank::PendingWork,
                _ if is_expected && self.is_of_test(thread) => Rank::BlockedCaller,
                wait if wait == Some(Wait::Send) || self.run.finding.code == Code::Deadlock => Rank::Doubtful,
                _ => continue,
            };
            // Thousands of threads may be stuck at one line, so report only one: a cited thread, or else the oldest.
            if seen.insert((rank, last.node, last.place())) {
                clues.extend(self.blocked_thread(rank, thread, request));
            }
        }
        clues
    }

    fn blocked_thread(&self, rank: Rank, thread: Thread<'_, 'a>, arrival: Option<Event<'a>>) -> Option<Clue<'a>> {
        let kill = self.events_of(thread[0].node).find(is!(Kill));
        let in_kill = kill.and_then(|kill| self.trace.in_thread_after(kill).find(is!(Flow(Lock))));
        let Some(arrival) = arrival else { return self.stopped(rank, thread, in_kill) };
        let request = format!("{}'s request", self.trace.name(arrival.arrived()?.from));
        if thread.iter().any(is!(ThreadEnd)) {
            let text = format!("{} returns without replying to {request}, and no reply follows", self.who(arrival));
            return self.trace.is_complete().then(|| self.clue(rank, arrival, text, ""));
        }
        let mut clue = self.stopped(rank, thread, in_kill)?;
        clue.lines[0].text += &format!("; it has not answered {request}");
        Some(clue)
    }

    fn awaits_lost_call(&self, thread: Thread<'_, 'a>) -> bool {
        let last = thread.iter().rfind(is!(What::Send(_) | ThreadEnd)).and_then(|send| send.sent_request());
        last.is_some_and(|request| self.trace.arrivals_of(request.call).next().is_none())
    }

    /// Returns the `deliver` event of the request that `thread` handles, if it has been unanswered for a long time.
    fn unanswered_request(&self, thread: Thread<'_, 'a>) -> Option<Event<'a>> {
        let arrival = *thread.iter().find(|event| event.arrived_request().is_some())?;
        let is_dropped = self.trace.of_call(arrival.arrived()?.call).any(is!(Loss { .. }));
        (self.is_old(arrival) && !is_dropped && self.trace.reply_to(arrival).is_none()).then_some(arrival)
    }

    /// Returns the threads that have stopped receiving from a channel, although a message has long been waiting in it.
    fn neglectful_receivers(&self) -> BTreeSet<u32> {
        let mut channels = BTreeMap::new();
        for event in &self.events {
            if event.does(Take) {
                channels.insert(event.channel(), (event.thread, false));
            } else if event.does(Put) && self.is_old(event) {
                channels.entry(event.channel()).and_modify(|(_, is_pending)| *is_pending = true);
            }
        }
        // Consider only permanent threads, because a thread that collects replies rightly stops once it has enough.
        let receivers = BTreeSet::from_iter(channels.into_values().filter(|it| it.1).map(|(thread, _)| thread));
        let permanent = self.permanent_threads().into_iter().map(|thread| thread[0].thread);
        permanent.filter(|thread| receivers.contains(thread)).collect()
    }
}
