//! Finds threads that stop a run's progress by waiting while they hold a lock.
//!
//! The thread that a check reports as stuck is usually a victim. The bug is in the thread that holds its lock.

use std::collections::BTreeSet;

use grading::check::Finding;

use super::Origin;
use super::blocked_calls::{BLOCKED_MIN, lacks_progress};
use super::thread_failures::{Held, Thread};
use crate::events::RaftEvent::End;
use crate::events::Trace;
use crate::events::event_descriptions::{machine, source_line};

const WAITERS_SHOWN: usize = 6;

/// A lock that other threads have needed for a long time, and whose holder is waiting for something other than a lock.
struct BlockedLock {
    holder: Thread,
    held: Held,
    /// The threads that need the lock, the longest-waiting first.
    waiters: Vec<Thread>,
}

/// Returns a sentence that names the holder of a blocked lock and the threads that need it. If the holder waits for an
/// RPC, a second lock may follow, because two servers may be waiting for each other.
pub(super) fn describe(trace: &Trace<'_>, finding: &Finding) -> Vec<String> {
    let locks = find(trace, finding);
    let shown = if locks.first().is_some_and(BlockedLock::is_in_call) { 2 } else { 1 };
    locks.iter().take(shown).map(|lock| lock.describe(trace)).collect()
}

/// Returns the line at which the holder of a blocked lock waits, if that lock explains the failure.
pub(super) fn origin(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    let lock = find(trace, finding).into_iter().find(|lock| lock.explains(finding))?;
    let (place, label) = match lock.is_in_call() {
        true => (lock.held.place, "this lock is held during an RPC"),
        false => (lock.holder.place?, "this waits while holding a lock"),
    };
    Some(Origin { place: Some(place), label: label.to_owned(), event: None })
}

fn find(trace: &Trace<'_>, finding: &Finding) -> Vec<BlockedLock> {
    let Some(end) = trace.events.iter().rfind(is!(End)).filter(|_| lacks_progress(finding)) else { return Vec::new() };
    let mut threads: Vec<Thread> = end.structure("threads").unwrap_or_default();
    threads.sort_by_key(Thread::at);

    let mut locks = Vec::new();
    for holder in threads.iter().filter(|thread| thread.place.is_some() && thread.lock.is_none()) {
        for held in &holder.holds {
            let waiters = Vec::from_iter(threads.iter().filter(|thread| thread.lock == Some(held.lock)).cloned());
            if waiters.first().is_some_and(|first| first.at() + BLOCKED_MIN <= end.at) {
                locks.push(BlockedLock { holder: holder.clone(), held: held.clone(), waiters });
            }
        }
    }
    // A holder is not at fault if it waits only briefly, or for a disk that the test has slowed down.
    let is_stuck = |holder: &Thread| !holder.waits_for_time() && holder.at() + BLOCKED_MIN <= end.at;
    locks.retain(|lock| lock.is_in_call() || is_stuck(&lock.holder));
    locks.sort_by_key(|lock| !lock.explains(finding));
    locks
}

impl BlockedLock {
    /// Returns true if the lock blocks the test itself, or the line that `finding` reports.
    fn explains(&self, finding: &Finding) -> bool {
        self.waiters.iter().any(|thread| thread.node.is_none() || thread.place == finding.place)
    }

    fn is_in_call(&self) -> bool {
        self.holder.place.as_ref().is_some_and(|place| place.replace('\\', "/").contains("labrpc/src/"))
    }

    fn describe(&self, trace: &Trace<'_>) -> String {
        let mut places = BTreeSet::new();
        let waiters = self.waiters.iter().filter(|thread| places.insert(&thread.place)).take(WAITERS_SHOWN);
        let waiters =
            waiters.filter_map(|thread| Some(format!("`{}` ({})", thread.name, source_line(thread.place.as_ref()?))));
        let node = self.holder.node.map_or(String::new(), |node| format!(" of {}", machine(trace.record, node)));
        format!("`{}`{node} holds a lock that blocks {}", self.holder.name, Vec::from_iter(waiters).join(", "))
    }
}
