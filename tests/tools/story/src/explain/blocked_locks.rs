//! Finds threads that prevent progress by waiting while they hold a lock.
//!
//! A thread that is reported as stuck is usually not at fault. The bug is more often in the thread holding the lock
//! that the stuck thread needs.

use std::collections::BTreeSet;
use std::time::Duration;

use grading::check::{Class, Code, Finding};

use super::blocked_calls::{BLOCKED_MIN, lacks_progress};
use crate::Origin;
use crate::events::What::{End, Warning};
use crate::events::descriptions::source_line;
use crate::events::{Held, Thread, Trace, Wait};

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

/// Returns the lines at which threads wait for a blocked lock.
pub(super) fn waiting_lines(trace: &Trace<'_>, finding: &Finding) -> BTreeSet<String> {
    let waiters = find(trace, finding).into_iter().flat_map(|lock| lock.waiters);
    waiters.filter_map(|thread| thread.place.as_deref().map(source_line)).collect()
}

/// Returns the line at which the holder of a blocked lock waits, if that lock explains the failure.
pub(super) fn origin(trace: &Trace<'_>, finding: &Finding) -> Option<Origin> {
    let lock = find(trace, finding).into_iter().find(|lock| lock.explains(finding))?;
    let (place, label) = match lock.is_in_call() {
        true => (lock.held.place, "this lock is held during an RPC"),
        false => (lock.holder.place?, "this waits while holding a lock"),
    };
    Some(Origin::start(&place, label, None))
}

fn find(trace: &Trace<'_>, finding: &Finding) -> Vec<BlockedLock> {
    let Some(end) = trace.events.iter().rfind(is!(End)) else { return Vec::new() };
    let Some(wait_min) = wait_min(finding) else { return Vec::new() };
    let mut threads = end.threads();
    threads.sort_by_key(Thread::at);

    let mut locks = Vec::new();
    for holder in threads.iter().filter(|thread| thread.place.is_some() && thread.lock.is_none()) {
        for held in &holder.holds {
            let waiters = Vec::from_iter(threads.iter().filter(|thread| thread.lock == Some(held.lock)).cloned());
            if waiters.first().is_some_and(|first| first.at() + wait_min <= end.at) {
                locks.push(BlockedLock { holder: holder.clone(), held: held.clone(), waiters });
            }
        }
    }
    // A holder is not at fault if it waits only briefly, or for a disk that the test has slowed down.
    let is_stuck = |holder: &Thread| holder.waits_for != Some(Wait::Time) && holder.at() + wait_min <= end.at;
    locks.retain(|lock| lock.is_in_call() || is_stuck(&lock.holder) || has_warning(trace, &lock.holder));
    locks.retain(|lock| lacks_progress(finding) || lock.blocks_server_of(finding));
    locks.sort_by_key(|lock| !lock.explains(finding));
    locks
}

/// Returns how long a lock must have been needed to explain `finding`, or `None` if no lock can explain it.
fn wait_min(finding: &Finding) -> Option<Duration> {
    if lacks_progress(finding) {
        return Some(BLOCKED_MIN);
    }
    // A server missed a deadline. The thread that should have acted may have slept for part of that time.
    let since = finding.since.filter(|_| finding.is_omission && finding.class() == Class::Warning)?;
    Some(finding.at.saturating_sub(since) / 3)
}

/// Returns true if the run has a warning about the line at which `holder` waits. This identifies a loop of short sleeps.
fn has_warning(trace: &Trace<'_>, holder: &Thread) -> bool {
    let mut warnings = trace.events.iter().filter(is!(Warning)).filter_map(|event| event.finding());
    warnings.any(|warning| warning.code == Code::WaitUnderLock && warning.place == holder.place)
}

impl BlockedLock {
    /// Returns true if the test holds or needs the lock, or if it blocks the line or server that `finding` reports.
    fn explains(&self, finding: &Finding) -> bool {
        self.holder.node.is_none()
            || self.blocks_server_of(finding)
            || self.waiters.iter().any(|thread| thread.node.is_none() || thread.place == finding.place)
    }

    fn blocks_server_of(&self, finding: &Finding) -> bool {
        // In a named group, server numbers differ from node numbers.
        finding.group.is_none()
            && self.waiters.iter().filter_map(|thread| thread.node).any(|node| finding.node == Some(node.0))
    }

    fn is_in_call(&self) -> bool {
        self.holder.place.as_ref().is_some_and(|place| place.replace('\\', "/").contains("labrpc/src/"))
    }

    fn describe(&self, trace: &Trace<'_>) -> String {
        let mut places = BTreeSet::new();
        let waiters = self.waiters.iter().filter(|thread| places.insert(&thread.place)).take(WAITERS_SHOWN);
        let waiters =
            waiters.filter_map(|thread| Some(format!("`{}` ({})", thread.name, source_line(thread.place.as_ref()?))));
        let node = self.holder.node.map_or(String::new(), |node| format!(" of {}", trace.name(node)));
        format!(
            "`{}`{node} holds a lock that blocks {}; changes made under that lock are not shown",
            self.holder.name,
            Vec::from_iter(waiters).join(", ")
        )
    }
}
