//! Injects faults at the moment when a server does something specific, such as voting, and schedules their repairs.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use labsim::decision::Kind;
use labsim::time::Duration;
use parking_lot::Mutex;
use raft_interface::Term;

use super::script_state::ScriptState;
use super::triggers::{Armed, FaultAction};
use super::wake_up::WakeUp;
use crate::harness::{Lab, ServerEvent, WeakLab};
use crate::watch::RaftMessage;

/// The lane in which triggered faults and the background client's commands are numbered for shrinking. Using a separate
/// lane keeps them from shifting the numbers of other decisions.
pub(super) const SIDE_LANE: u64 = 1;

/// A leader and its term.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Leader {
    pub server: usize,
    pub term: Term,
}

/// A scheduled action on a server, such as the restart that ends a crash.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Later {
    Restart,
    Rejoin,
    Release,
    /// Repairs the cut link from the server to the server with this number.
    Repair(usize),
    /// Releases the messages on the link from the server to the server with this number.
    ReleaseTo(usize),
    /// Crashes the server, and keeps it down for this number of milliseconds.
    Crash(u64),
}

/// Injects faults in reaction to server events, on the thread of the server that caused the event.
pub(super) struct Injector {
    pub(super) lab: WeakLab,
    own: Weak<Self>,
    /// The injector's mutable state. It is never locked during a call to a server or to the simulator.
    pub(super) state: Mutex<State>,
    /// Tells the director of a new leader, a scheduled action or a triggered step.
    pub(super) wake_up: WakeUp,
}

pub(super) struct State {
    pub(super) armed: Armed,
    /// The most recent known leader: of the servers seen sending messages as a leader, the one with the highest term.
    pub(super) leader: Option<Leader>,
    /// For each server, whether it is currently cut off from all others. When another server is reconnected, its links
    /// to these servers stay cut.
    pub(super) apart: Vec<bool>,
    pub(super) later: BTreeMap<(Duration, u64), (usize, Later)>,
    listed: u64,
    /// The progress of the script that this injector is running, if any.
    pub(super) script: Option<ScriptState>,
}

impl Injector {
    /// Creates an injector for `lab`. The caller has to pass it the lab's events.
    pub(super) fn new(lab: &Lab) -> Arc<Self> {
        let (armed, apart) = (Armed::new(lab.count()), vec![false; lab.count()]);
        let state = Mutex::new(State { armed, leader: None, apart, later: BTreeMap::new(), listed: 0, script: None });
        Arc::new_cyclic(|own| Self { lab: lab.downgrade(), own: Weak::clone(own), state, wake_up: WakeUp::default() })
    }

    /// Returns an owning handle to this injector, which can be moved to another thread.
    pub(super) fn shared(&self) -> Arc<Self> {
        self.own.upgrade().expect("the caller has a handle")
    }

    /// Schedules `action` on `server`. The director performs it once the delay `after` has passed.
    pub(super) fn schedule(&self, after: Duration, server: usize, action: Later) {
        let state = &mut *self.state.lock();
        state.listed += 1;
        state.later.insert((labsim::elapsed() + after, state.listed), (server, action));
        self.wake_up.announce();
    }

    /// Cancels any scheduled `action` on `server`, and schedules it again if `after` gives a new delay.
    pub(super) fn reschedule(&self, after: Option<Duration>, server: usize, action: Later) {
        self.state.lock().later.retain(|_, scheduled| *scheduled != (server, action));
        after.into_iter().for_each(|after| self.schedule(after, server, action));
    }

    pub(super) fn observe(&self, event: &ServerEvent<'_>) {
        let (actions, for_script) = {
            let mut state = self.state.lock();
            if let ServerEvent::Message(wire) = event
                && wire.leaves
                && wire.is_a_leaders()
                && state.leader.is_none_or(|leader| leader.term < wire.term())
            {
                state.leader = Some(Leader { server: wire.from.0 as usize, term: wire.term() });
                self.wake_up.announce();
            }
            if let (ServerEvent::Message(reply), Some(script)) = (event, &mut state.script)
                && reply.leaves
                && let RaftMessage::Vote(vote) = reply.payload
            {
                script.ballots.entry((reply.from.0 as usize, reply.to.0 as usize)).or_default().add(vote.granted);
            }
            let moments = state.armed.read(event);
            if matches!(moments, [None, None, None]) {
                return;
            }
            (state.armed.due(moments), state.script.is_some().then_some(moments))
        };
        if let Some(moments) = &for_script {
            moments.iter().flatten().for_each(|&(moment, server)| self.observe_moment(moment, server, event));
        }
        if actions.is_empty() {
            return;
        }
        if let Some(lab) = self.lab.get() {
            for (server, action) in actions {
                if action == FaultAction::ReleaseAll
                    || lab.keeps(Kind::Fault, SIDE_LANE, || action.of(&lab.name_of(server)))
                {
                    self.inject(&lab, server, action);
                }
            }
        }
    }

    /// Injects `action` (such as a crash or an isolation) on `server`, and schedules its later repair. If this
    /// crashes the server that the calling thread belongs to, the call does not return.
    pub(super) fn inject(&self, lab: &Lab, server: usize, action: FaultAction) {
        let (after_ms, repair) = match action {
            FaultAction::Crash(ms) => (ms, Later::Restart),
            FaultAction::CrashLater(after_ms, ms) => (after_ms, Later::Crash(ms)),
            FaultAction::Isolate(ms) | FaultAction::Minority(ms) | FaultAction::Mute(ms) | FaultAction::Deaf(ms) => {
                (ms, Later::Rejoin)
            }
            FaultAction::Hold(ms) => (ms, Later::Release),
            FaultAction::ReleaseAll => return lab.release_all(),
        };
        self.schedule(Duration::from_millis(after_ms), server, repair);
        match action {
            FaultAction::Crash(_) => lab.stop(server),
            FaultAction::Isolate(_) => self.isolate(lab, server),
            FaultAction::Minority(_) => self.keep(lab, server, (lab.count() / 2).saturating_sub(1)),
            FaultAction::Mute(_) => lab.change_links_from(server, |link| link.up = false),
            FaultAction::Deaf(_) => lab.change_links_to(server, |link| link.up = false),
            FaultAction::Hold(_) => lab.change_links_from(server, |link| link.held = true),
            FaultAction::CrashLater(..) | FaultAction::ReleaseAll => {}
        }
    }

    pub(super) fn isolate(&self, lab: &Lab, server: usize) {
        self.state.lock().apart[server] = true;
        (0..lab.count()).filter(|peer| *peer != server).for_each(|peer| lab.join(server, peer, false));
    }

    /// Cuts `server` off from all but `peers` other servers: those with the next higher numbers, wrapping around.
    pub(super) fn keep(&self, lab: &Lab, server: usize, peers: usize) {
        for steps in 1 + peers..lab.count() {
            lab.join(server, (server + steps) % lab.count(), false);
        }
    }

    /// Reconnects `server` to all other servers, except those that are themselves isolated.
    pub(super) fn rejoin(&self, lab: &Lab, server: usize) {
        let apart = {
            let mut state = self.state.lock();
            state.apart[server] = false;
            state.apart.clone()
        };
        let peers = (0..lab.count()).filter(|peer| *peer != server && !apart[*peer]);
        peers.for_each(|peer| lab.join(server, peer, true));
    }
}
