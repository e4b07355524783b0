//! Runs a student's single key-value server with its clerks and locks (parts 1A and 1B), and checks their calls.
//!
//! Students design their own messages, so the tests never inspect message contents. The tests see only what each clerk
//! or lock call returns, and which of its requests received a reply.
//!
//! | File | Purpose |
//! |---|---|
//! | `ledger.rs` | Tracks unanswered requests and lock holders |
//! | `history.rs` | Searches the call history |
//! | `clerks.rs` | Runs clients, and records and checks their clerks' calls |
//! | `locks.rs` | Checks mutual exclusion and progress for locks |
//! | `faults.rs` | Drops, delays and duplicates messages, and cuts links |
//!
//! Boundary: this module uses the testbed and the student interface. It does not depend on Raft or on any particular
//! test.

mod clerks;
mod faults;
mod history;
mod ledger;
mod locks;

use std::fmt::Debug;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use labrpc::{CallPhase, ObservedMessage};
use labsim::time::Duration;
use linear::versioned::{Answer, Call};
use parking_lot::Mutex;

pub(crate) use self::clerks::{Client, RecordedClerk};
pub(crate) use self::faults::lose_first;
use self::history::{for_checker, last_puts, may_write, violation};
use self::ledger::Ledger;
pub(crate) use self::locks::WatchedLock;
use crate::student::{Programs, programs};
use testbed::check::{Code, Finding};
use testbed::events;
use testbed::{ClientHandle, Clients, Group, Testbed, WrongFact};

/// How long a clerk or lock call may go without progress on a healthy network. The handouts document this limit.
const PATIENCE: Duration = Duration::from_secs(10);

/// A student's server on a testbed. Clones refer to the same server.
#[derive(Clone)]
pub(crate) struct SingleServer {
    group: Group,
    programs: &'static dyn Programs,
    state: Arc<dyn Debug + Send + Sync>,
    ledger: Arc<Mutex<Ledger>>,
    /// The calls of all clerks.
    clerks: Clients<Call, Answer>,
    /// The calls to all lock handles, such as `acquire("a")`.
    locks: Clients<String, &'static str>,
}

impl Deref for SingleServer {
    type Target = Group;

    fn deref(&self) -> &Group {
        &self.group
    }
}

impl SingleServer {
    /// Starts the server, as `S0`, on a testbed that has no other servers.
    pub(crate) fn start(testbed: &Testbed) -> Self {
        let Some(programs) = programs() else {
            let advice = "this workspace does not contain the crate for this part; commit your work, then add the \
                 crate: lab starter . --update";
            testbed.end(Finding::quoting(Code::HarnessFault, advice))
        };
        let started = Arc::new(OnceLock::new());
        let slot = Arc::clone(&started);
        let group = testbed.only_group(1, move |_| {
            let (state, service) = programs.server();
            slot.get_or_init(|| (state, Vec::from_iter(service.names())));
            service
        });
        let (state, methods) = started.get().cloned().expect("the server has started");
        let ledger = Arc::<Mutex<Ledger>>::default();
        let (weak, observed) = (testbed.weak(), Arc::clone(&ledger));
        testbed.network().set_long_delays(false);
        testbed.gather_requests(Duration::from_millis(2));
        testbed.network().observe(move |message| {
            if message.phase == CallPhase::RequestArrives {
                return;
            }
            let Some(testbed) = weak.get() else { return };
            check_method(&testbed, message, &methods);
            if let Some(client) = testbed.client_number(message.caller) {
                let diversion = {
                    let state = &mut observed.lock().clients[client];
                    state.tries.note(message);
                    state.faults.diversion(client as u64, message)
                };
                if let Some(diversion) = diversion {
                    testbed.network().divert(message.call, message.phase, diversion);
                }
            }
        });
        Self { clerks: Clients::new(testbed), locks: Clients::new(testbed), group, programs, state, ledger }
    }

    /// Returns the length of the server's `Debug` output, as a proxy for its memory usage.
    pub(crate) fn state_size(&self) -> usize {
        let state = Arc::clone(&self.state);
        self.node(0).visit(move || format!("{state:?}").len()).expect("the server never crashes")
    }

    /// Waits for a client's task, and returns its result. The network must be healthy at this point, since a call that
    /// makes no progress for [`PATIENCE`] fails the run.
    pub(crate) fn finish<T>(&self, task: ClientHandle<T>) -> T {
        let begun = labsim::elapsed();
        self.wait_for(task, || {
            if labsim::elapsed() >= begun + PATIENCE {
                self.check_clerks_return();
                self.check_locks_progress();
            }
        })
    }

    /// Fails the run unless the calls so far are linearizable.
    pub(crate) fn judge_history(&self) {
        let calls = self.clerks.history();
        let finding = violation(&calls, |put| self.ledger.lock().repeated_calls.contains(&put));
        let count = calls.len();
        drop(calls);
        match finding {
            Some(finding) => self.end_in_any_case(finding),
            None => events::checks(|| format!("{count} calls are linearizable")),
        }
    }

    /// Fails the run with a finding about the most recent clerk call. The test must make only one call at a time.
    pub(crate) fn blame_last_call(&self, code: Code, reason: &str) -> ! {
        let history = self.clerks.history();
        let last = history.last().expect("a clerk has made a call");
        let finding = Finding::quoting(code, format!("{}, {reason}", for_checker(last)));
        let finding = finding.evidence(last_puts(&history, last, 2, may_write).into_iter().chain([last.moment()]));
        let finding = finding.wrong(WrongFact::Reply(last.moment()));
        drop(history);
        self.end_in_any_case(finding)
    }
}

/// Fails the run if a request names a method that the server does not provide. The clerk would otherwise retry forever.
fn check_method(testbed: &Testbed, message: &ObservedMessage<'_>, methods: &[&str]) {
    if message.phase == CallPhase::RequestLeaves && !methods.contains(&message.method) {
        let known =
            if methods.is_empty() { "no methods".to_owned() } else { format!("only `{}`", methods.join("`, `")) };
        let message = format!("the clerk called the method `{}`, but the server provides {known}", message.method);
        testbed.end_in_any_case(Finding::quoting(Code::UnknownMethod, message));
    }
}
