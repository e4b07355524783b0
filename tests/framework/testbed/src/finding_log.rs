//! Collects the findings of one run: its warnings, and the finding that ends it.

use std::sync::Arc;
use std::time::Duration;

use labsim::Failure;
use labsim::watch::Hazard;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::check::{Class, Code, CodeDefinition, Finding, Harm, Kind};
use crate::events;

/// The maximum number of distinct warnings kept per run. The first warning of each code is kept even beyond this limit.
const WARNINGS_MAX: usize = 64;

/// The policy that says which findings end a run.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Strictness {
    /// No warning ends the run.
    #[default]
    Lenient,
    /// Only a warning with this code is fatal and ends the run. Other warnings are stored, and the run continues.
    Only(Code),
    /// The first warning ends the run.
    Strict,
    /// No warning ends the run, and a watcher's safety violation does so only if it is [`Harm`]. Any other violation is
    /// stored among the warnings. This mode is used to search for harm, which determines the penalty for a failing run.
    UntilHarm,
    /// Like [`Only`](Self::Only), but for a code that a lab has registered.
    OnlyRegistered(CodeDefinition),
}

impl Strictness {
    /// Returns the policy under which only warnings with this code end the run.
    pub fn only(code: CodeDefinition) -> Self {
        if code.code() == Code::Registered { Self::OnlyRegistered(code) } else { Self::Only(code.code()) }
    }

    /// Returns the one code whose warnings end the run, if the policy names a code.
    pub fn fatal_code(self) -> Option<CodeDefinition> {
        match self {
            Self::Only(code) => Some(code.into()),
            Self::OnlyRegistered(code) => Some(code),
            Self::Lenient | Self::Strict | Self::UntilHarm => None,
        }
    }
}

/// Collects the findings of a run. Clones refer to the same log, so it can be read when the run is over.
#[derive(Clone, Default, Debug)]
pub struct FindingLog {
    strictness: Strictness,
    entries: Arc<Mutex<Entries>>,
    lines: Option<Arc<Mutex<Vec<String>>>>,
}

#[derive(Default, Debug)]
struct Entries {
    warnings: Vec<Finding>,
    fatal: Option<Finding>,
    /// The time at which the test killed all servers, if it has.
    killed: Option<Duration>,
    /// True while the adversary has stopped injecting faults and is waiting for the cluster to recover.
    is_in_recovery: bool,
    /// What the test has done in its current round. These lines become notes of the finding that ends the run.
    round: Vec<String>,
}

impl FindingLog {
    /// Creates an empty log that treats warnings as `strictness` says.
    pub fn new(strictness: Strictness) -> Self {
        Self { strictness, ..Self::default() }
    }

    /// Makes this the finding log of the current simulation. Call it before the testbed is created.
    pub fn install(&self) {
        labsim::environment::set(self.clone());
        let log = self.clone();
        labsim::watch::tolerate(move |hazard| log.tolerates_hazard(hazard));
        labsim::watch::excuse_private_locks();
    }

    /// Returns the finding log of the current simulation, if one is installed.
    #[doc(hidden)]
    pub fn installed() -> Option<Self> {
        labsim::environment::get()
    }

    /// Returns the current simulation's log of findings, and installs a new one if there is none. A new log treats no
    /// warning as fatal, and also appends each warning's text to `lines`, where the caller can read it.
    pub(crate) fn installed_or_copying_to(lines: &Arc<Mutex<Vec<String>>>) -> Self {
        Self::installed().unwrap_or_else(|| {
            let log = Self { lines: Some(Arc::clone(lines)), ..Self::default() };
            log.install();
            log
        })
    }

    /// Returns the first occurrence of each distinct warning, in the order in which they were reported.
    pub fn warnings(&self) -> Vec<Finding> {
        // A thread that was abandoned may still hold the lock.
        self.entries.try_lock().map(|entries| entries.warnings.clone()).unwrap_or_default()
    }

    /// Returns the finding that explains labsim's `failure`: the one with which a watcher or the test ended the run, or
    /// else one built from `failure` itself.
    pub fn cause_of(&self, failure: &Failure) -> Finding {
        let fatal = self.entries.try_lock().and_then(|entries| entries.fatal.clone());
        // On OS threads, `failure` may be an unrelated panic that happened before the fatal finding.
        let is_it = |fatal: &Finding| failure.payload.is_some() || fatal.at == failure.at;
        let mut finding = fatal.filter(is_it).unwrap_or_else(|| Finding::from_failure(failure));
        finding.notes.extend(self.entries.try_lock().iter().flat_map(|entries| entries.round.clone()));
        finding
    }

    /// Adds a line to the report of any failure that occurs before the test's next round begins.
    #[doc(hidden)]
    pub fn describe_round(&self, line: String) {
        self.entries.lock().round.push(line);
    }

    pub(crate) fn forget_round(&self) {
        self.entries.lock().round.clear();
    }

    /// Returns true if the run continues after safety violations that do not count as harm.
    #[doc(hidden)]
    pub fn goes_on_until_harm(&self) -> bool {
        self.strictness == Strictness::UntilHarm
    }

    /// Notes that an adversary has ended its faults, and now waits for the cluster to recover.
    #[doc(hidden)]
    pub fn note_recovery(&self) {
        self.entries.lock().is_in_recovery = true;
    }

    /// Notes that the cluster has recovered, and that the test injects faults again.
    #[doc(hidden)]
    pub fn note_end_of_recovery(&self) {
        self.entries.lock().is_in_recovery = false;
    }

    /// Returns true if the adversary has stopped injecting faults and is waiting for the cluster to recover.
    pub fn is_in_recovery(&self) -> bool {
        self.entries.try_lock().is_some_and(|entries| entries.is_in_recovery)
    }

    /// Notes that the test is killing all servers now.
    #[doc(hidden)]
    pub fn note_kill(&self) {
        self.entries.lock().killed = Some(labsim::elapsed());
    }

    /// Stores a warning, or returns the finding as an error if it has to end the run.
    #[doc(hidden)]
    #[expect(clippy::result_large_err, reason = "findings are rare")]
    pub fn admit(&self, finding: Finding) -> Result<(), Finding> {
        let code = finding.definition();
        let is_warning = code.class() == Class::Warning;
        let continues = match self.strictness {
            Strictness::Lenient => is_warning,
            Strictness::Only(_) | Strictness::OnlyRegistered(_) => {
                is_warning && self.strictness.fatal_code() != Some(code)
            }
            Strictness::Strict => false,
            // Some restarts from a disk copy are tried only in a recorded run, so a failed one must not end the run.
            Strictness::UntilHarm if finding.class() == Class::Failure => finding.kind == Kind::PromisedBeforePersisted,
            Strictness::UntilHarm => Harm::of(&finding).is_none(),
        };
        if !continues {
            return Err(finding);
        }
        let (warnings, signature) = (&mut self.entries.lock().warnings, finding.signature());
        let has_room = warnings.len() < WARNINGS_MAX || warnings.iter().all(|known| known.definition() != code);
        let is_known = |known: &Finding| known.signature() == signature && known.rests_on_view == finding.rests_on_view;
        if has_room && !labsim::record::is_dying() && !warnings.iter().any(is_known) {
            events::warning(&finding);
            if let Some(lines) = &self.lines {
                lines.lock().push(finding.sentence());
            }
            warnings.push(finding);
        }
        Ok(())
    }

    fn tolerates_hazard(&self, hazard: &Hazard) -> bool {
        // The receive did not block, and the program may know that it cannot. If it can, another seed reports the wait.
        if hazard.is_ready {
            return true;
        }
        let mut finding = Finding::from_hazard(hazard);
        // A call made while holding a lock is reported at the call site. The wait that follows inside labrpc is the
        // same bug.
        let is_reported = |model: &Finding| model.code == Code::WaitUnderLock;
        if is_reported(&finding) && finding.place.is_none() && self.entries.lock().warnings.iter().any(is_reported) {
            return true;
        }
        // After `kill`, the only requirement is that the servers' threads exit.
        if let Some(killed) = self.entries.lock().killed {
            if finding.code == Code::WaitUnderLock {
                return true;
            }
            finding =
                Finding::new(Code::ThreadLeftAfterKill).on_node(hazard.node).since(killed).place(Some(hazard.place));
            finding.thread = Some(hazard.thread.clone());
            finding.notes.push("its condition became true, but no thread notified the Condvar".to_owned());
        }
        let Err(fatal) = self.admit(finding) else { return true };
        self.entries.lock().fatal.get_or_insert(fatal);
        false
    }
}

/// Reports a watcher's finding, from any thread of a run. A warning is stored, unless the run is strict, and any other
/// finding ends the run.
pub fn report(finding: Finding) {
    let admitted = match FindingLog::installed() {
        Some(log) => log.admit(finding),
        None => Err(finding),
    };
    admitted.unwrap_or_else(end_run);
}

/// Ends the run with a finding. Does not return, unless the calling thread is unwinding already.
pub fn end_run(finding: Finding) {
    events::finding(&finding);
    let message = finding.message();
    end_run_quietly(finding, &message);
}

/// Ends the run with a finding, but unlike [`end_run`] writes no event to the event log. labsim gets `message` in place
/// of the finding's text.
pub(crate) fn end_run_quietly(finding: Finding, message: &str) {
    if let Some(log) = FindingLog::installed().filter(|_| !labsim::record::is_dying()) {
        log.entries.lock().fatal.get_or_insert_with(|| finding.clone());
    }
    labsim::fail(message, finding);
}

#[cfg(test)]
mod tests {
    use labsim::{Config, channel, select, simulate};

    use super::*;

    fn lock_on_another_thread(lock: &Arc<labsim::sync::Mutex<()>>) {
        let lock = Arc::clone(lock);
        labsim::thread::spawn("other", move || drop(lock.lock())).join().unwrap();
    }

    #[test]
    fn a_wait_under_a_lock_is_a_warning_once_a_second_thread_asks_for_the_lock() {
        let outcome = simulate(Config::seed(0), || {
            let log = FindingLog::default();
            log.install();
            let lock = Arc::new(labsim::sync::Mutex::new(()));
            let held = lock.lock();
            labsim::thread::sleep(Duration::from_secs(1));
            drop(held);
            assert_eq!(log.warnings().len(), 0);
            lock_on_another_thread(&lock);
            Vec::from_iter(log.warnings().into_iter().map(|warning| (warning.code, warning.thread)))
        });
        assert_eq!(outcome.result.unwrap(), [(Code::WaitUnderLock, Some("main".to_owned()))]);
    }

    #[test]
    fn a_receive_under_a_lock_is_a_warning_only_if_it_blocks() {
        for (messages, expected) in [(2, &[][..]), (1, &[Code::WaitUnderLock])] {
            let outcome = simulate(Config::seed(0), move || {
                let log = FindingLog::default();
                log.install();
                let (tx, rx) = channel::unbounded();
                (0..messages).for_each(|message| tx.send(message).unwrap());
                let lock = Arc::new(labsim::sync::Mutex::new(()));
                lock_on_another_thread(&lock);
                let _held = lock.lock();
                select! { recv(rx) -> _ => {} }
                let _ = rx.recv_timeout(Duration::from_secs(1));
                Vec::from_iter(log.warnings().iter().map(|warning| warning.code))
            });
            assert_eq!(outcome.result.unwrap(), expected);
        }
    }
}
