//! Adds a remark, which has no penalty, if many threads of a server keep repeating their calls to the same peer.
//!
//! This happens if each heartbeat's thread retries until its call succeeds, while the peer is unreachable. The number
//! of calls in flight does not reveal it, because a call over a cut link takes seconds to fail, so a correct leader has
//! dozens in flight. Nor does a thread that calls again: a leader may have a loop for each peer, or a pool of threads.
//! However, a loop is only one thread, and a pool takes only one thread for each heartbeat. A pool also sends bursts of
//! entries, so a thread counts only if it has done nothing but repeat one call.

use std::panic::Location;
use std::time::Duration;

use labrpc::{CallPhase, Network};
use labsim::node::NodeId;
use parking_lot::Mutex;
use testbed::topology::GroupLayout;

use crate::student::student;

/// The number of heartbeat intervals over which threads are counted.
const INTERVALS: u32 = 10;
/// The remark is added once this many threads repeat the same call within those intervals. This is twice as many as
/// the heartbeats can explain.
const THREADS_MAX: usize = 2 * INTERVALS as usize;
/// The RPCs that a leader sends again with its next heartbeat.
const METHODS: [&str; 2] = ["AppendEntries", "InstallSnapshot"];

/// The caller, the peer and the source line of a call.
#[derive(Clone, Copy, PartialEq)]
struct Origin {
    from: NodeId,
    to: NodeId,
    site: &'static Location<'static>,
}

/// The calls that a thread has made so far.
#[derive(Clone, Copy)]
enum History {
    Empty,
    /// All calls have this origin, and none has had a reply.
    Unanswered(Origin),
    /// The thread has received a reply, or has made different calls.
    Other,
}

#[derive(Default)]
struct Unanswered {
    /// Each thread's calls, by its serial number. A thread-local would make each killed thread unwind again.
    by_thread: Vec<History>,
    /// The threads that have recently repeated an unanswered call, each with the time at which it last did.
    repeated: Vec<(usize, Origin, Duration)>,
    is_reported: bool,
}

impl Unanswered {
    /// Records a call, or a reply if there is no `origin`. If it is a repeated call, returns the number of threads that
    /// have recently repeated the same one.
    fn record(&mut self, thread: usize, origin: Option<Origin>) -> Option<usize> {
        if self.by_thread.len() <= thread {
            self.by_thread.resize(2 * thread + 1, History::Empty);
        }
        let history = &mut self.by_thread[thread];
        match (*history, origin) {
            (History::Unanswered(previous), Some(origin)) if previous == origin => {
                return Some(self.count(thread, origin));
            }
            (History::Empty, Some(origin)) => *history = History::Unanswered(origin),
            _ => *history = History::Other,
        }
        None
    }

    /// Records that `thread` repeats a call, and returns the number of threads that have recently repeated it.
    fn count(&mut self, thread: usize, origin: Origin) -> usize {
        let now = labsim::elapsed();
        let since = now.saturating_sub(student().heartbeat_interval().saturating_mul(INTERVALS));
        self.repeated.retain(|(other, _, at)| *other != thread && *at > since);
        self.repeated.push((thread, origin, now));
        self.repeated.iter().filter(|(_, other, _)| *other == origin).count()
    }
}

/// Watches the calls between the servers of a group, and passes at most one remark to `warn`.
#[doc(hidden)]
pub fn watch_for_piled_up_calls(network: &Network, layout: GroupLayout, warn: Box<dyn Fn(String) + Send + Sync>) {
    let unanswered = Mutex::new(Unanswered::default());
    network.observe(move |message| {
        // These two phases are observed on the thread that makes the call.
        let is_on_caller = matches!(message.phase, CallPhase::RequestLeaves | CallPhase::ReplyArrives);
        if !is_on_caller || !METHODS.contains(&message.method) {
            return;
        }
        let Some((from, to)) = layout.server(message.caller.id()).zip(layout.server(message.server.id())) else {
            return;
        };
        let origin = message.site.map(|site| Origin { from: message.caller.id(), to: message.server.id(), site });
        let mut unanswered = unanswered.lock();
        if !unanswered.is_reported
            && let Some(thread) = labsim::moments::running_thread()
            && unanswered.record(thread as usize, origin) >= Some(THREADS_MAX)
            && let Some(Origin { site, .. }) = origin
        {
            unanswered.is_reported = true;
            warn(format!(
                "{}'s calls to {} pile up, which does not affect your score: within {INTERVALS} heartbeat \
                     intervals, {THREADS_MAX} threads each sent another {} after one without a reply, at {}:{}. Do not \
                     retry a failed call, because the next heartbeat replaces it",
                layout.name_of(from),
                layout.name_of(to),
                message.method,
                site.file(),
                site.line(),
            ));
        }
    });
}
