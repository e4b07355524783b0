//! Causes faults at the moments that triggers wait for, on the servers' threads, and lists their repairs.

use std::collections::BTreeMap;

use labsim::decision::Kind;
use labsim::time::Duration;
use parking_lot::Mutex;
use raft_interface::Term;

use super::triggers::{Armed, FaultAction};
use crate::harness::{Lab, ServerEvent, WeakLab};

/// The lane of the decisions that come beside a scenario's own: those of triggers, and of its client.
pub(super) const SIDE_LANE: u64 = 1;

/// A server that leads, and its term.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Leader {
    pub server: usize,
    pub term: Term,
}

/// An action on a server that is due later.
#[derive(Clone, Copy)]
pub(super) enum Later {
    Restart,
    Rejoin,
    Release,
    /// The server is down for this number of milliseconds.
    Crash(u64),
}

/// Injects faults, on the servers' threads.
pub(super) struct Injector {
    pub(super) lab: WeakLab,
    /// Never locked during a call to a server or to the world.
    pub(super) state: Mutex<State>,
}

pub(super) struct State {
    pub(super) armed: Armed,
    /// The server that has sent messages as the leader of the highest term.
    pub(super) leader: Option<Leader>,
    /// The servers that are cut off completely: a connection to one of them waits for its return.
    pub(super) apart: Vec<bool>,
    pub(super) later: BTreeMap<(Duration, u64), (usize, Later)>,
    pub(super) listed: u64,
}

impl Injector {
    pub(super) fn observe(&self, event: &ServerEvent<'_>) {
        let deeds = {
            let mut state = self.state.lock();
            if let ServerEvent::Message(wire) = event
                && wire.leaves
                && wire.is_a_leaders()
                && state.leader.is_none_or(|leader| leader.term < wire.term())
            {
                state.leader = Some(Leader { server: wire.from.0 as usize, term: wire.term() });
            }
            state.armed.due(event)
        };
        if deeds.is_empty() {
            return;
        }
        if let Some(lab) = self.lab.get() {
            for (server, deed) in deeds {
                if deed == FaultAction::ReleaseAll
                    || lab.keeps(Kind::Fault, SIDE_LANE, || deed.of(&lab.name_of(server)))
                {
                    self.inject(&lab, server, deed);
                }
            }
        }
    }

    /// Causes a fault on a server, and lists its repair. Does not return if the fault is a crash of
    /// the server whose thread this is.
    pub(super) fn inject(&self, lab: &Lab, server: usize, deed: FaultAction) {
        let (after_ms, repair) = match deed {
            FaultAction::Crash(ms) => (ms, Later::Restart),
            FaultAction::CrashLater(after_ms, ms) => (after_ms, Later::Crash(ms)),
            FaultAction::Isolate(ms) | FaultAction::Minority(ms) | FaultAction::Mute(ms) | FaultAction::Deaf(ms) => {
                (ms, Later::Rejoin)
            }
            FaultAction::Hold(ms) => (ms, Later::Release),
            FaultAction::ReleaseAll => return lab.release_all(),
        };
        {
            let state = &mut *self.state.lock();
            state.listed += 1;
            let due = labsim::elapsed() + Duration::from_millis(after_ms);
            state.later.insert((due, state.listed), (server, repair));
        }
        match deed {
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

    /// Leaves a server its links to this number of other servers, the next ones in a circle.
    pub(super) fn keep(&self, lab: &Lab, server: usize, peers: usize) {
        for steps in 1 + peers..lab.count() {
            lab.join(server, (server + steps) % lab.count(), false);
        }
    }

    /// Connects a server with all servers that are not cut off completely.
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
