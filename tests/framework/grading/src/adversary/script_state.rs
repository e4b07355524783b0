//! Defines [`ScriptState`], which tracks a script's progress. The injector stores it on behalf of the `script` module.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use labrpc::CallPhase;
use scenario_file::Script;

/// The position of an action in a script.
#[derive(Clone, Copy, Debug)]
pub(super) struct Position {
    pub(super) step: usize,
    pub(super) action: usize,
    /// True if the script is added to a test, which may play a script of its own.
    pub(super) is_added: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Party {
    Server(usize),
    Client(usize),
}

/// Details of the event that triggered a step. Steps that do not wait for an event use the default value.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Context {
    /// The server or client that caused the event.
    pub(super) it: Option<Party>,
    /// If the event is a message, the other party to the call.
    pub(super) peer: Option<Party>,
    /// If the event is a message, the number of its call and the call's current phase.
    pub(super) message: Option<(u64, CallPhase)>,
    /// True if the event is the end of a critical section, where a thread must not block or be killed.
    pub(super) is_in_lock: bool,
}

/// Details of a call's request, which are kept so that a step can also match the reply by them.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Call {
    /// The call's position among the calls with the same caller, server and method, counted from 1.
    pub(super) number: u64,
    pub(super) has_entries: bool,
}

/// A summary of one voter's RequestVote replies to one candidate.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Ballots {
    pub(super) has_granted: bool,
    pub(super) rejections: u64,
    pub(super) first_rejection: Duration,
    pub(super) last_rejection: Duration,
}

impl Ballots {
    pub(super) fn add(&mut self, is_granted: bool) {
        self.has_granted |= is_granted;
        if is_granted {
            return;
        }
        self.rejections += 1;
        self.last_rejection = labsim::elapsed();
        if self.rejections == 1 {
            self.first_rejection = self.last_rejection;
        }
    }
}

/// The state of a running script, such as its waiting steps and the names that it has given to servers.
#[derive(Default)]
pub(super) struct ScriptState {
    pub(super) script: Arc<Script>,
    pub(super) has_drift: bool,
    /// The positions of the steps that are waiting for their events.
    pub(super) armed: Vec<usize>,
    /// The positions of the steps that were armed but have never triggered.
    pub(super) missed: BTreeSet<usize>,
    /// For each armed step, how often each party has caused the step's event.
    pub(super) occurrences: BTreeMap<(usize, Option<Party>), u64>,
    /// The replies to RequestVote by voter and candidate, since the player last cleared the map.
    pub(super) ballots: BTreeMap<(usize, usize), Ballots>,
    pub(super) names: BTreeMap<String, usize>,
    /// For each server that was paused, the time at which its last pause ends.
    pub(super) paused_until: BTreeMap<usize, Duration>,
    /// The triggered actions that take time, which the player's thread has not taken yet.
    pub(super) pending: VecDeque<(Position, Context)>,
    /// True if the script was added to a test and no step has triggered yet. The first trigger starts the player.
    pub(super) lacks_player: bool,
    /// The clients whose requests have reached a server.
    pub(super) heard_clients: BTreeSet<usize>,
    /// The clients that can contact only one server until the next `heal`.
    pub(super) pinned_clients: BTreeSet<usize>,
    /// True if the retries of long-pending client calls are slowed down.
    pub(super) slows_retries: bool,
    /// All calls so far, indexed by the network's call number.
    pub(super) calls: Vec<Call>,
    /// The number of calls so far, by their caller, their server and their method.
    pub(super) counts: BTreeMap<(Party, Party, &'static str), u64>,
}
