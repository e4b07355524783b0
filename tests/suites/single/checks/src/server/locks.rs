//! Checks a student's locks: at most one handle holds a lock at a time, and a free lock is eventually acquired by one
//! of the waiting clients.

use labsim::time::Duration;

use super::history::{Operation, last_puts, may_write};
use super::{Client, PATIENCE, SingleServer};
use crate::student::Lock;
use testbed::check::{Code, Finding};

/// The number of puts that a report shows to explain why a lock has two holders: one from each holder, and one in
/// between.
const WRITES_SHOWN: usize = 3;

/// A student's handle to a lock, whose calls are recorded and checked.
pub(crate) struct WatchedLock {
    client: Client,
    name: String,
    lock: Box<dyn Lock>,
}

impl Client {
    /// Creates a handle to the lock called `name`, with a clerk of its own. Call this on a thread of the client.
    pub(crate) fn lock(&self, name: &str) -> WatchedLock {
        let lock = self.server.programs.lock(Box::new(self.clerk()), name);
        WatchedLock { client: self.clone(), name: name.to_owned(), lock }
    }
}

impl WatchedLock {
    /// Acquires the lock, and fails the run if another handle holds it. A handle holds the lock from the return of
    /// `acquire` to the start of `release`.
    pub(crate) fn acquire(&mut self) {
        let calls_before = self.client.server.clerks.history().len();
        let moment = self.call("acquire", |lock| lock.acquire());
        let (client, name) = (self.client.number(), &self.name);
        let former_holder = self.client.server.ledger.lock().holders.insert(name.clone(), (client, moment));
        let history = self.client.server.clerks.history();
        let has_written = history[calls_before..].iter().any(|put| put.client == client && may_write(put));
        let (finding, since) = match former_holder {
            Some((holder, since)) => {
                let message = format!("C{client} acquired the lock {name:?} while C{holder} held it");
                (Finding::quoting(Code::TwoHolders, message), Some(since))
            }
            None if has_written => return,
            None => {
                let message = format!("C{client} acquired the lock {name:?} without a put that returned Ok or Maybe");
                (Finding::quoting(Code::LockNotStored, message), None)
            }
        };
        let finding =
            finding.evidence(evidence(&history, client, WRITES_SHOWN).into_iter().chain(since).chain([moment]));
        drop(history);
        self.client.server.blame_lock(finding)
    }

    pub(crate) fn release(&mut self) {
        self.client.server.ledger.lock().holders.remove(&self.name);
        self.call("release", |lock| lock.release());
    }

    /// Calls one of the lock's methods, and returns the time at which the call returned.
    fn call(&mut self, method: &str, call: impl FnOnce(&mut dyn Lock)) -> Duration {
        let Self { client, name, lock } = self;
        let calls = client.server.locks.on(client.calls.host().clone());
        let (index, _) = calls.indexed_call(format!("{method}({name:?})"), || {
            call(&mut **lock);
            "Done"
        });
        client.server.locks.history()[index].moment()
    }
}

impl SingleServer {
    /// Fails the run if a client is blocked in `acquire` or `release` and no lock call has returned for too long. No
    /// test holds a lock for that long while waiting for another client.
    pub(super) fn check_locks_progress(&self) {
        let ledger = self.ledger.lock();
        let history = self.clerks.history();
        let lock_calls = self.locks.history();
        let waiting = (0..ledger.clients.len() as u64).filter_map(|client| lock_calls.open_call(client));
        // The client that wrote most recently is the most likely to be at fault.
        let last_write = |client: u64| history.iter().rposition(|put| put.client == client && may_write(put));
        let Some(open) = waiting.max_by_key(|open| last_write(open.client)) else { return };
        let returns = lock_calls.iter().filter_map(|call| Some(call.returned.as_ref()?.at));
        let since = returns.fold(open.called_at, Duration::max);
        if labsim::elapsed() < since + PATIENCE {
            return;
        }
        let held = Vec::from_iter(ledger.holders.iter().map(|(name, (holder, _))| format!("C{holder} holds {name:?}")));
        let held = if held.is_empty() { "no client holds a lock".to_owned() } else { held.join(" and ") };
        let message = format!("{open} after {} s; {held}", PATIENCE.as_secs());
        let finding = Finding::quoting(Code::LockStuck, message).evidence(evidence(&history, open.client, 1));
        drop((ledger, history, lock_calls));
        self.blame_lock(finding.waited_since(since))
    }

    /// Fails the run with a finding about a lock. If the clerk or server gave the lock an incorrect result, reports
    /// that instead.
    fn blame_lock(&self, finding: Finding) -> ! {
        self.judge_history();
        self.end_in_any_case(finding)
    }
}

/// Returns the times of the events that a report should show: the client's last completed clerk call, the last `writes`
/// writes to that call's key, and the last put to that key, even if it was rejected.
fn evidence(history: &[Operation], client: u64, writes: usize) -> Vec<Duration> {
    let Some(last) = history.iter().rfind(|call| call.client == client && call.returned.is_some()) else {
        return Vec::new();
    };
    [last_puts(history, last, writes, may_write), last_puts(history, last, 1, |_| true), vec![last.moment()]].concat()
}
