//! Watches a student's locks: at most one handle holds a lock at a time, and some waiting client gets a free lock.

use labsim::time::Duration;
use linear::versioned::Operation;

use super::ledger::Ledger;
use super::{Client, PATIENCE, SingleServer};
use crate::check::{Code, Finding};
use crate::student::single_server::Lock;

/// The number of puts that a report shows to explain why a lock has two holders: one of each, and one between them.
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
    /// Acquires the lock, and ends the run if another handle holds it. A handle holds the lock from the return of
    /// `acquire` to the start of `release`.
    pub(crate) fn acquire(&mut self) {
        let calls_before = self.client.server.ledger.lock().history.len();
        let moment = self.call("acquire", |lock| lock.acquire());
        let (client, name) = (self.client.number(), &self.name);
        let mut ledger = self.client.server.ledger.lock();
        let has_written = ledger.history[calls_before..].iter().any(|put| put.client == client && put.may_write());
        let (finding, since) = match ledger.holders.insert(name.clone(), (client, moment)) {
            Some((holder, since)) => {
                let message = format!("C{client} acquires the lock {name:?}, which C{holder} holds");
                (Finding::quoting(Code::TwoHolders, message), Some(since))
            }
            None if has_written => return,
            None => {
                let message = format!("C{client} acquires the lock {name:?} without a put that can have taken effect");
                (Finding::quoting(Code::LockNotStored, message), None)
            }
        };
        let finding =
            finding.evidence(evidence(&ledger, client, WRITES_SHOWN).into_iter().chain(since).chain([moment]));
        drop(ledger);
        self.client.server.blame_lock(finding)
    }

    /// Releases the lock, which this handle must hold.
    pub(crate) fn release(&mut self) {
        self.client.server.ledger.lock().holders.remove(&self.name);
        self.call("release", |lock| lock.release());
    }

    /// Makes a call of the lock, and returns the time of its return.
    fn call(&mut self, method: &str, call: impl FnOnce(&mut dyn Lock)) -> Duration {
        let Self { client, name, lock } = self;
        let (ledger, number, what) = (&client.server.ledger, client.host.number(), format!("{method}({name:?})"));
        let begin = |moment| ledger.lock().clients[number].lock_call = Some((what.clone(), moment));
        let ((), _, moment) = client.recorded(&what, begin, || {
            call(&mut **lock);
            "Done"
        });
        let mut ledger = ledger.lock();
        (ledger.clients[number].lock_call, ledger.last_lock_return) = (None, moment);
        moment
    }
}

impl SingleServer {
    /// Ends the run if a client waits for a lock's call, and no call of any lock has returned for too long. No test
    /// holds a lock for that long while it waits for another client.
    pub(super) fn check_locks_progress(&self) {
        let ledger = self.ledger.lock();
        let waiting =
            (0..).zip(&ledger.clients).filter_map(|(client, state)| Some((client, state.lock_call.as_ref()?)));
        // The client that has written last is the likeliest to be at fault.
        let last_write = |client: u64| ledger.history.iter().rposition(|put| put.client == client && put.may_write());
        let Some((client, (what, begun))) = waiting.max_by_key(|(client, _)| last_write(*client)) else { return };
        let since = ledger.last_lock_return.max(*begun);
        if labsim::elapsed() < since + PATIENCE {
            return;
        }
        let held = Vec::from_iter(ledger.holders.iter().map(|(name, (holder, _))| format!("C{holder} holds {name:?}")));
        let held = if held.is_empty() { "no client holds a lock".to_owned() } else { held.join(" and ") };
        let message = format!("C{client}'s {what} has not returned after {} s, while {held}", PATIENCE.as_secs());
        let finding = Finding::quoting(Code::LockStuck, message).by_omission();
        let finding = finding.evidence(evidence(&ledger, client, 1));
        drop(ledger);
        self.blame_lock(Finding { waited_since: Some(since), ..finding })
    }

    /// Ends the run with a finding about a lock, unless the clerk or the server has misled the lock.
    fn blame_lock(&self, finding: Finding) -> ! {
        self.judge_history();
        self.end_in_any_case(finding)
    }
}

/// Returns the times of a client's last call of its clerk, of the last `writes` to the key of that call, and of the last
/// put to that key, which may have been refused.
fn evidence(ledger: &Ledger, client: u64, writes: usize) -> Vec<Duration> {
    let Some(last) = ledger.last_call(client) else { return Vec::new() };
    let puts = [ledger.last_puts(last, writes, Operation::may_write), ledger.last_puts(last, 1, |_| true)].concat();
    ledger.moments(puts.into_iter().chain([last]))
}
