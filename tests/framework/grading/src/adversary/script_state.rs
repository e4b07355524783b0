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

/// A server or a client, by its number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Party {
    Server(usize),
    Client(usize),
}

/// The circumstances of the event that has triggered a step. The default is for a step that waits for no moment.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Context {
    /// The server or client that caused the event.
    pub(super) it: Option<Party>,
    /// The other end of the event's message.
    pub(super) peer: Option<Party>,
    /// The number of the message's call, and the point that the call has reached.
    pub(super) message: Option<(u64, CallPhase)>,
    /// True if the event is the end of a critical section, where no thread may wait or die.
    pub(super) is_in_lock: bool,
}

/// What is remembered of a call's request, so that a moment about its reply can refer to it.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Call {
    /// The position of the call among the calls of its method between its two ends, counted from 1.
    pub(super) number: u64,
    pub(super) has_entries: bool,
}

/// What one voter has answered one candidate.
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

/// The progress of a script that is being played: the steps that wait for their moments, and the names of servers.
#[derive(Default)]
pub(super) struct ScriptState {
    pub(super) script: Arc<Script>,
    /// True if the script lets a clock drift.
    pub(super) has_drift: bool,
    /// The positions of the steps that wait for their moments.
    pub(super) armed: Vec<usize>,
    /// The positions of the steps that were armed, and whose moments have never come.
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
    /// True if the steps are added to a test, and none has been triggered. No thread plays the script until then.
    pub(super) lacks_player: bool,
    /// The clients of which a server has received a request.
    pub(super) heard_clients: BTreeSet<usize>,
    /// The clients that can contact only one server until the next `heal`.
    pub(super) pinned_clients: BTreeSet<usize>,
    /// True while the requests of calls that have long been pending are slowed down.
    pub(super) slows_retries: bool,
    /// Each call so far, at the index of its number in the network.
    pub(super) calls: Vec<Call>,
    /// The number of calls so far, by their caller, their server and their method.
    pub(super) counts: BTreeMap<(Party, Party, &'static str), u64>,
}
