//! Defines `Director`, which injects link cuts, delays and crashes for the adversary's scenarios, and repairs them
//! later.
//!
//! The *director* runs on the test's own thread. It executes the scenarios and, while waiting, performs scheduled
//! actions, such as restarting a server after 40 ms or submitting a client's next command. The *injector* runs on the
//! servers' threads. It observes the servers, injects a fault when a trigger fires, and adds the repair of that fault
//! to the director's schedule. No repair runs after the director has closed the schedule, so a late reconnection cannot
//! disturb the final recovery check.
//!
//! No other thread runs between the decision to inject a fault and the fault itself. By the time the schedule is
//! closed, every crash that was decided on has therefore already happened.
//!
//! `scenarios` and `triggers.rs` decide which faults happen, and when.

use std::sync::Arc;

use labsim::decision::Kind::Operation;
use labsim::time::Duration;
use raft_interface::Term;

use super::background_client::Client;
use super::down::Down;
pub(super) use super::injector::Leader;
use super::injector::{Injector, Later, SIDE_LANE};
use super::rng::Rng;
use super::triggers::{FaultAction, Trigger};
use super::wake_up::TICK;
use crate::check::{Code, Finding};
use crate::harness::{ClientHandle, Lab, Service, command, for_declared_timeouts};

/// How long the adversary waits for a leader at the start of a run or of a fault scenario, in milliseconds.
pub(super) const LEADER_LIMIT_MS: u64 = 1500;
/// How long a fault scenario waits for a new leader to be elected, in milliseconds.
pub(super) const NEXT_LIMIT_MS: u64 = 2000;
/// The short timeout, in milliseconds, for a scenario's wait for something that may never happen. For example, no new
/// leader is elected while the old one can still send, even if it cannot receive.
pub(super) const DEAF_LIMIT_MS: u64 = 600;

/// The longest time that the director sleeps between two checks of the RPC limit.
const SLEEP_MAX: Duration = Duration::from_millis(20);

/// The number of RPCs above which a run fails as a message storm. The reference solution sends a few thousand.
const CALLS_MAX: u64 = 80_000;
/// The RPC allowance for each client that makes calls throughout a run.
const CALLS_PER_CLIENT: u64 = 26_000;
/// The RPC allowance for each command. It raises the limit only in scenarios with thousands of commands.
const CALLS_PER_COMMAND: u64 = 30;
/// The virtual time after which the adversary starts no further scenario. This leaves enough of the run's time limit
/// for the final recovery check, even with long election timeouts.
pub(super) const LAST_SCENARIO: Duration = Duration::from_secs(55);

/// The kind of event that a director is waiting for, which determines how often it must check its condition.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Awaited {
    /// Only the director's own actions and the injector's announcements can satisfy the condition.
    News,
    /// Any event can satisfy the condition, so the director polls every millisecond.
    Anything,
}

/// The interface through which the adversary's scenarios inject faults, offer commands and wait. It runs on the
/// test's own thread.
#[doc(hidden)]
pub struct Director<'a> {
    pub(super) lab: &'a Lab,
    pub(super) injector: Arc<Injector>,
    commands: u64,
    calls_max: u64,
    client: Option<(Client, Rng, Duration)>,
    /// The current scenario's triggers (faults that fire when a server does something specific), and that scenario's
    /// number. They stay inactive until [`arm_drawn`](Self::arm_drawn) enables them.
    pub(super) drawn: (Vec<Trigger>, u64),
    /// The extra clients that were started to force a snapshot. Each may still wait for the reply to its last call.
    pub(super) writers: Vec<ClientHandle<()>>,
}

impl<'a> Director<'a> {
    /// Creates a director and registers it as the observer of `lab`'s server events. The lab must have no observer yet.
    pub fn new(lab: &'a Lab) -> Self {
        let injector = Injector::new(lab);
        let observer = Arc::clone(&injector);
        lab.on_event(move |server_event| observer.observe(server_event));
        Self::with(lab, injector)
    }

    /// Creates a director for an injector that is already observing `lab`.
    pub(super) fn with(lab: &'a Lab, injector: Arc<Injector>) -> Self {
        let (drawn, writers) = ((Vec::new(), 0), Vec::new());
        Self { lab, injector, commands: 0, calls_max: CALLS_MAX, client: None, drawn, writers }
    }

    /// Creates a director that runs concurrently with an existing test. It has no RPC limit, and numbers its commands
    /// from a million so that they differ from those of the test's own director.
    pub(super) fn beside_test(lab: &'a Lab, injector: Arc<Injector>) -> Self {
        Self { commands: 1_000_000, calls_max: u64::MAX, ..Self::with(lab, injector) }
    }

    /// Raises the RPC limit for a run in which this many clients make calls continuously.
    pub(super) fn allow_calls_for(&mut self, clients: usize) {
        self.calls_max = self.calls_max.max(CALLS_PER_CLIENT * clients as u64);
    }

    /// Activates `triggers`, which are faults that fire when a server does something specific, and deactivates all
    /// earlier ones. `fault` is the current scenario's number, which seeds their random choices.
    pub fn arm(&self, triggers: &[Trigger], fault: u64) {
        let seed = labsim::seed().expect("a lab is in a world");
        let with_dice = |(index, trigger): (u64, &Trigger)| (trigger.clone(), Rng::of_trigger(seed, fault, index));
        let armed = (0..).zip(triggers).map(with_dice).collect();
        self.injector.state.lock().armed.arm(armed);
    }

    /// Replaces the active triggers with those of the current scenario.
    pub(super) fn arm_drawn(&self) {
        let (triggers, fault) = &self.drawn;
        self.arm(triggers, *fault);
    }

    /// Sets the background client that offers commands periodically from now on. `None` stops it.
    pub(super) fn set_client(&mut self, client: Option<(Client, Rng)>) {
        self.client = client.map(|(client, rng)| (client, rng, labsim::elapsed()));
    }

    /// Ends all faults now: disables the event-driven faults, cancels the scheduled repairs, and heals the cluster.
    pub fn repair(&mut self) {
        self.client = None;
        {
            let state = &mut *self.injector.state.lock();
            state.armed.arm(Vec::new());
            state.later.clear();
            state.apart.fill(false);
        }
        self.lab.heal();
    }

    // Waiting.

    /// Waits `ms` milliseconds, and meanwhile performs scheduled actions such as restarts. Shrinking a failed run may
    /// remove this pause.
    pub fn pass(&mut self, ms: u64) {
        self.sleep(self.lab.kept_pause(Duration::from_millis(ms)).as_millis() as u64);
    }

    /// Waits `ms` milliseconds, and meanwhile performs scheduled actions such as restarts. Shrinking a failed run never
    /// removes this pause.
    pub(super) fn sleep(&mut self, ms: u64) {
        self.wait_for(Awaited::News, ms, |_| None::<()>);
    }

    /// Polls `check` until it returns `Some`, for at most `limit_ms`. Meanwhile performs scheduled actions, such as
    /// restarts.
    pub(super) fn wait<T>(&mut self, limit_ms: u64, check: impl FnMut(&Self) -> Option<T>) -> Option<T> {
        self.wait_for(Awaited::Anything, limit_ms, check)
    }

    /// Like [`wait`](Self::wait), but calls `check` only as often as `awaited` requires.
    pub(super) fn wait_for<T>(
        &mut self,
        awaited: Awaited,
        limit_ms: u64,
        mut check: impl FnMut(&Self) -> Option<T>,
    ) -> Option<T> {
        let deadline = labsim::elapsed() + Duration::from_millis(limit_ms);
        loop {
            let news_count = self.injector.wake_up.news_count();
            self.do_due_actions();
            if let Some(found) = check(self) {
                return Some(found);
            }
            let left = deadline.saturating_sub(labsim::elapsed());
            if left.is_zero() {
                return None;
            }
            match awaited {
                Awaited::News => self.injector.wake_up.sleep(left.min(self.idle_time()), news_count),
                Awaited::Anything => self.lab.run_for(left.min(TICK)),
            }
        }
    }

    /// Returns how long this director may sleep before an action is due, in whole ticks.
    fn idle_time(&self) -> Duration {
        let scheduled = self.injector.state.lock().later.first_key_value().map(|((at, _), _)| *at);
        let due = scheduled.into_iter().chain(self.client.as_ref().map(|(_, _, due)| *due)).min();
        let idle = due.map_or(SLEEP_MAX, |due| due.saturating_sub(labsim::elapsed()).min(SLEEP_MAX));
        TICK * idle.as_nanos().div_ceil(TICK.as_nanos()).max(1) as u32
    }

    fn do_due_actions(&mut self) {
        let calls = self.lab.network().traffic().calls();
        let calls_max = self.calls_max.max(CALLS_PER_COMMAND * self.commands);
        if calls > calls_max {
            self.lab.end(Finding::new(Code::MessageStorm).actual(calls).expected(calls_max));
        }
        loop {
            let next = {
                let state = &mut *self.injector.state.lock();
                let is_due = state.later.first_key_value().is_some_and(|((at, _), _)| *at <= labsim::elapsed());
                if is_due { state.later.pop_first() } else { None }
            };
            let Some((_, (server, action))) = next else { break };
            match action {
                Later::Restart => self.restart(server),
                Later::Rejoin => self.injector.rejoin(self.lab, server),
                Later::Release => self.lab.hold_from(server, false),
                Later::Repair(to) => {
                    let apart = self.injector.state.lock().apart.clone();
                    self.lab.change_link(server, to, |link| link.up = !apart[server] && !apart[to]);
                }
                Later::ReleaseTo(to) => self.lab.change_link(server, to, |link| link.held = false),
                Later::Crash(ms) => self.injector.inject(self.lab, server, FaultAction::Crash(ms)),
            }
        }
        let Some((client, rng, due)) = &mut self.client else { return };
        if *due > labsim::elapsed() {
            return;
        }
        *due = labsim::elapsed() + Duration::from_millis(rng.from(client.every_ms.0, client.every_ms.1));
        if self.has_commands()
            && self.lab.keeps(Operation, SIDE_LANE, || "a client offers a command to each server".to_owned())
        {
            (0..self.lab.count()).for_each(|server| self.offer(server, 1, None));
        }
    }

    /// Waits up to `limit_ms` for a leader whose term is above `after`. A leader counts only if it has sent a message
    /// and is not isolated.
    pub fn leader_after(&mut self, after: Term, limit_ms: u64) -> Option<Leader> {
        self.leader_but(None, after, limit_ms)
    }

    /// Waits up to `limit_ms` for a leader, other than the server `but`, whose term is above `after`. Returns `None` on
    /// a timeout.
    pub(super) fn leader_but(&mut self, but: Option<usize>, after: Term, limit_ms: u64) -> Option<Leader> {
        self.wait_for(Awaited::News, for_declared_timeouts(limit_ms), |director| director.present_leader(but, after))
    }

    /// Returns the leader that [`leader_but`](Self::leader_but) would accept, if there is such a leader now.
    pub(super) fn present_leader(&self, but: Option<usize>, after: Term) -> Option<Leader> {
        let leader = {
            let state = self.injector.state.lock();
            state.leader.filter(|leader| !state.apart[leader.server])
        };
        let leader = leader.filter(|leader| leader.term > after && Some(leader.server) != but)?;
        (self.lab.status(leader.server) == Some((leader.term, true))).then_some(leader)
    }

    /// Returns the leader of the highest term seen so far, even if it has crashed or stepped down since.
    pub(super) fn last_leader(&self) -> Option<Leader> {
        self.injector.state.lock().leader
    }

    /// Picks a server that is not in the list `but`. The caller supplies the random number `which`, which is used as an
    /// index into the remaining servers, modulo their number.
    pub(super) fn other(&self, but: &[usize], which: usize) -> usize {
        let others: Vec<usize> = (0..self.lab.count()).filter(|server| !but.contains(server)).collect();
        others[which % others.len()]
    }

    // Actions.

    /// Offers `count` distinct commands to `server`, and stops at the first that it rejects. Does nothing if there is a
    /// key-value service, since only its clients offer commands then.
    pub(super) fn give(&mut self, server: usize, count: usize) {
        let is_kept = |_: &usize| {
            self.has_commands()
                && self.lab.keeps(Operation, 0, || {
                    format!("a client offers a command to {server}", server = self.lab.name_of(server))
                })
        };
        self.offer(server, (0..count).filter(is_kept).count(), None);
    }

    fn has_commands(&self) -> bool {
        !matches!(self.lab.service(), Service::KeyValue { .. })
    }

    /// Offers `count` commands to `server`, each padded to `bytes` if given, and stops at the first that it rejects.
    pub(super) fn offer(&mut self, server: usize, count: usize, bytes: Option<usize>) {
        for _ in 0..count {
            let command = self.padded_command(bytes);
            if self.lab.start(server, command).is_none() {
                return;
            }
        }
    }

    /// Submits `count` commands to `server` in small batches with pauses between them, so that the services have time
    /// to take snapshots in between.
    pub(super) fn give_slowly(&mut self, server: usize, count: usize) {
        const BATCH_SIZE: usize = 5;
        const PAUSE_MS: u64 = 20;

        for given in (0..count).step_by(BATCH_SIZE) {
            self.give(server, BATCH_SIZE.min(count - given));
            self.pass(PAUSE_MS);
        }
    }

    /// Submits at least `least` commands to `server`, and continues until the last one lands on a log index at which
    /// the service takes a snapshot. Stops early if the server rejects a command.
    pub fn give_up_to_snapshot(&mut self, server: usize, least: usize) {
        let Service::Recorder { snapshot_every: Some(every) } = self.lab.service() else {
            return self.give(server, least);
        };
        if !self.lab.keeps(Operation, 0, || {
            format!("a client offers commands to {server}, up to a snapshot", server = self.lab.name_of(server))
        }) {
            return;
        }
        for count in 1.. {
            let command = self.next_command();
            match self.lab.start(server, command) {
                Some((index, _)) if count < least || (index + 1) % every != 0 => {}
                _ => return,
            }
        }
    }

    pub(super) fn give_large(&mut self, server: usize, bytes: usize) {
        if !self.lab.keeps(Operation, 0, || {
            format!("a client offers a command of {bytes} bytes to {server}", server = self.lab.name_of(server))
        }) {
            return;
        }
        self.offer(server, 1, Some(bytes));
    }

    pub(super) fn give_members(&self, server: usize, members: &[usize]) {
        if self.lab.keeps(Operation, 0, || {
            format!(
                "{server} is asked to change the members to {}",
                self.lab.listed(members.iter().copied()),
                server = self.lab.name_of(server)
            )
        }) {
            self.lab.offer_members(server, members);
        }
    }

    pub(super) fn padded_command(&mut self, bytes: Option<usize>) -> Vec<u8> {
        let mut command = self.next_command().to_vec();
        command.resize(bytes.unwrap_or(0).max(command.len()), b'.');
        command
    }

    /// Returns a new command that differs from all earlier ones.
    pub(super) fn next_command(&mut self) -> raft_interface::Bytes {
        self.commands += 1;
        command(self.commands)
    }

    pub fn inject(&self, server: usize, action: FaultAction) {
        if self.lab.keeps_fault(|| action.of(&self.lab.name_of(server))) {
            self.injector.inject(self.lab, server, action);
        }
    }

    pub(super) fn isolate(&self, server: usize) {
        if self.lab.keeps_fault(|| format!("{server} is cut off", server = self.lab.name_of(server))) {
            self.injector.isolate(self.lab, server);
        }
    }

    pub(super) fn keep(&self, server: usize, peers: usize) {
        let count = self.lab.count();
        if self.lab.keeps_fault(|| {
            format!(
                "{server} is cut off from {}",
                self.lab.listed((1 + peers..count).map(|steps| (server + steps) % count)),
                server = self.lab.name_of(server)
            )
        }) {
            self.injector.keep(self.lab, server, peers);
        }
    }

    pub(super) fn leave_with(&self, server: usize, other: usize) {
        let peers = (0..self.lab.count()).filter(|peer| ![server, other].contains(peer));
        if self.lab.keeps_fault(|| {
            format!(
                "{server} is cut off from all but {other}",
                server = self.lab.name_of(server),
                other = self.lab.name_of(other)
            )
        }) {
            peers.for_each(|peer| self.lab.join(server, peer, false));
        }
    }

    /// Crashes or isolates `server`, depending on `how`. `bring_back` undoes either fault.
    pub(super) fn take_down(&self, server: usize, how: Down) {
        match how {
            Down::Crash => self.lab.crash(server),
            Down::Isolate => self.isolate(server),
        }
    }

    /// Starts a server if it is down, and connects it with the others.
    pub(super) fn bring_back(&self, server: usize) {
        self.injector.rejoin(self.lab, server);
        self.restart(server);
    }

    pub(super) fn restart(&self, server: usize) {
        if !self.lab.is_up(server) {
            self.lab.restart(server);
        }
    }
}
