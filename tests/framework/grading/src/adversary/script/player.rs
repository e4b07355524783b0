//! Runs the steps of a script in order, including the waits and the actions that take time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labsim::thread;
use labsim::time::Duration;
use raft_interface::Term;
use scenario_file::{Action, Network, Part, Repeat, Script, Step, Target};

use super::super::director::{Awaited, Director, LAST_SCENARIO, Leader, NEXT_LIMIT_MS};
use super::super::fault_profile::{DELAY_MIN, FaultProfile};
use super::super::heal::connected_wait;
use super::super::injector::Injector;
use super::super::script_state::{Context, Position};
use super::client_delays::CLIENT_DELAY;
use super::decisions::{blocks, keeps_block, keeps_wait};
use super::faults::takes_time;
use super::reachability::{connected_majority, is_linked_to_majority, reach_each_other};
use super::stalemate::{STALEMATE_LIMIT_MS, StalemateWatcher, is_judgeable};
use crate::check::{Code, Finding};
use crate::harness::{Client, Lab, START_THREAD, for_declared_timeouts};

/// The key that `read` and `write` use. The background clients use it too.
const KEY: &str = "0";
/// The key that is used instead if a script adds writes to a test, which may assume that only its own clients write.
const KEY_BESIDE_TEST: &str = "scenario";
/// The maximum number of clients that `read` and `write` start in one run. It bounds `whenever` steps.
const CLIENTS_MAX: usize = 100;
/// The increment by which a wait for a leader is repeatedly extended during a stalemate, in milliseconds.
const FURTHER_WAIT_MS: u64 = 100;

/// Plays the steps of a script on one thread, through the adversary's director.
pub(super) struct Player<'a> {
    director: Director<'a>,
    lab: &'a Lab,
    injector: Arc<Injector>,
    /// The random faults that the last `network` action has set. `None` if the steps are added to a test.
    network: Option<Network>,
    /// The term of the last leader that the script has waited for or deposed.
    known_term: Term,
    /// True while a triggered action is running. Other triggered actions stay queued until it finishes.
    is_busy: bool,
    stalemates: StalemateWatcher,
}

impl<'a> Player<'a> {
    pub(super) fn new(director: Director<'a>) -> Self {
        let (lab, injector) = (director.lab, Arc::clone(&director.injector));
        Self {
            director,
            lab,
            injector,
            network: None,
            known_term: 0,
            is_busy: false,
            stalemates: StalemateWatcher::default(),
        }
    }

    /// Performs the queued actions and scheduled repairs of a script that was added to a test, until the run ends.
    pub(super) fn beside_test(lab: &'a Lab, injector: Arc<Injector>) {
        Self::new(Director::beside_test(lab, injector)).wait(Awaited::News, u64::from(u32::MAX), |_| None::<()>);
    }

    pub(super) fn into_director(self) -> Director<'a> {
        self.director
    }

    /// Runs all steps, and then repairs their faults.
    pub(super) fn play_steps(mut self, script: &Script) -> Self {
        self.set_network(Network::default());
        // Slowing down the clients of part 2E would change the runs of its existing seeds.
        self.injector.with_script(|state| state.slows_retries = script.part() >= Part::Service);
        let played = (1..).zip(blocks(script)).filter(|(number, (first, _))| keeps_block(*number, *first));
        for (position, step) in played.flat_map(|(_, (first, block))| (first..).zip(block)) {
            let line = script.lines.get(position);
            if labsim::elapsed() > LAST_SCENARIO {
                self.fail_if_expect_is_skipped(script, position, 0);
                let limit = LAST_SCENARIO.as_secs();
                line.iter().for_each(|line| {
                    self.lab.warn(format!("line {line}: skipped, because statements cannot start after {limit} s"))
                });
                break;
            }
            if self.play_step(script, position, step).is_none() {
                line.iter().for_each(|line| self.lab.warn(format!("line {line}: this wait timed out: {step}")));
            }
        }
        // A thread that has just triggered a step may not have injected all its faults yet.
        self.injector.disarm_steps();
        self.director.sleep(1);
        self.injector.with_script(|state| state.slows_retries = false);
        self.heal();
        self
    }

    /// Fails the run of a scenario file that ends before the given action of a step, if an `expect` comes later or still
    /// waits for its moment.
    fn fail_if_expect_is_skipped(&self, script: &Script, position: usize, action: usize) {
        for (own, (step, line)) in script.steps.iter().zip(&script.lines).enumerate() {
            let Some(expect) = step.actions().iter().rposition(|action| *action == Action::ExpectLeader) else {
                continue;
            };
            if (own, expect) >= (position, action) || self.injector.with_script(|state| state.armed.contains(&own)) {
                let limit = LAST_SCENARIO.as_secs();
                let message =
                    format!("the `expect` on line {line} is still pending, but no statement starts after {limit} s");
                self.lab.end(Finding::quoting(Code::ScenarioTooLong, message));
            }
        }
    }

    /// Runs one step. Returns `None` if the step timed out waiting for a leader.
    fn play_step(&mut self, script: &Script, position: usize, step: &Step) -> Option<()> {
        match step {
            Step::Wait(duration) if keeps_wait(position, step) => {
                self.wait(Awaited::News, duration.as_micros().div_ceil(1000) as u64, |_| None::<()>);
            }
            Step::Wait(_) => {}
            Step::WaitForLeader { is_new, name } => {
                let leader = self.wait_for_leader(if *is_new { self.known_term } else { 0 });
                if let Some(name) = name {
                    self.injector.with_script(|state| match leader {
                        Some(leader) => state.names.insert(name.clone(), leader.server),
                        None => state.names.remove(name),
                    });
                }
                self.known_term = leader?.term;
            }
            Step::Do(actions) => {
                for (action, own) in actions.iter().enumerate() {
                    if labsim::elapsed() > LAST_SCENARIO {
                        self.fail_if_expect_is_skipped(script, position, action);
                        break;
                    }
                    self.act(Position { step: position, action, is_added: false }, own, Context::default());
                }
            }
            Step::On(repeat, ..) => {
                self.injector.arm_step(position);
                if *repeat == Repeat::Until && keeps_wait(position, step) {
                    let is_over = |director: &Director<'_>| {
                        director.injector.with_script(|state| !state.armed.contains(&position)).then_some(())
                    };
                    self.wait(Awaited::News, for_declared_timeouts(NEXT_LIMIT_MS), is_over);
                    self.injector.with_script(|state| state.armed.retain(|armed| *armed != position));
                }
            }
        }
        Some(())
    }

    /// Polls `check` until it returns `Some`, for at most `limit_ms`. Meanwhile performs queued actions and repairs.
    fn wait<T>(
        &mut self,
        awaited: Awaited,
        limit_ms: u64,
        mut check: impl FnMut(&Director<'_>) -> Option<T>,
    ) -> Option<T> {
        let (deadline, is_free) = (labsim::elapsed() + Duration::from_millis(limit_ms), !self.is_busy);
        loop {
            let left_ms = deadline.saturating_sub(labsim::elapsed()).as_millis() as u64;
            let found = self.director.wait_for(awaited, left_ms, |director| {
                // When the script only adds steps to an existing test, that test has its own progress requirements.
                if self.network.is_some() {
                    self.stalemates.sample(director);
                }
                let pending =
                    director.injector.with_script(|state| if is_free { state.pending.pop_front() } else { None });
                pending.map(Err).or_else(|| check(director).map(Ok))
            });
            let (at, context) = match found? {
                Ok(found) => return Some(found),
                Err(pending) => pending,
            };
            let script = self.injector.with_script(|state| Arc::clone(&state.script));
            self.is_busy = true;
            self.act(at, &script.steps[at.step].actions()[at.action], context);
            self.is_busy = false;
            if labsim::elapsed() > deadline {
                return check(&self.director);
            }
            // An action may trigger its own step again, so advance the clock to prevent an endless loop.
            self.lab.run_for(Duration::from_micros(100));
        }
    }

    fn wait_for_leader(&mut self, after: Term) -> Option<Leader> {
        let leader = |director: &Director<'_>| director.present_leader(None, after);
        let mut found = self.wait(Awaited::News, for_declared_timeouts(NEXT_LIMIT_MS), leader);
        while found.is_none() && self.stalemates.is_pending(&self.director) {
            found = self.wait(Awaited::News, FURTHER_WAIT_MS, leader);
        }
        found
    }

    /// Waits for a leader that is connected to a majority. Fails the run if none appears even though a majority stayed
    /// connected throughout the wait.
    fn expect_leader(&mut self, at: Position) {
        let (lab, since) = (self.lab, labsim::elapsed());
        let mut majority = connected_majority(lab);
        let found = self.wait(Awaited::Anything, for_declared_timeouts(STALEMATE_LIMIT_MS), |director| {
            majority.take_if(|majority| !is_judgeable(director) || !reach_each_other(lab, majority));
            let leads = |server| lab.status(server).is_some_and(|(_, leads)| leads);
            (0..lab.count()).find(|server| is_linked_to_majority(lab, *server) && leads(*server))
        });
        if found.is_some() {
            return;
        }
        if let Some(majority) = majority {
            let message =
                format!("{}, but none of them claimed to lead", connected_wait("a majority", &majority, since));
            lab.fail_waiting("NoLeader", since, &majority, &message);
        }
        if let Some(line) = self.injector.with_script(|state| state.script.lines.get(at.step).copied()) {
            lab.warn(format!(
                "line {line}: the leader check was skipped, because faults or membership changes can prevent an \
                 election"
            ));
        }
    }

    /// Submits commands to a server. If the call to `start` may stall, it runs on its own thread so that the script can
    /// continue.
    fn give(&mut self, server: usize, count: usize, bytes: Option<usize>) {
        if !self.lab.may_stall(server) {
            return self.director.offer(server, count, bytes);
        }
        let commands = Vec::from_iter((0..count).map(|_| self.director.padded_command(bytes)));
        let lab = self.lab.clone();
        thread::spawn_off_node(START_THREAD, move || {
            _ = commands.into_iter().all(|command| lab.start(server, command).is_some());
        });
        self.director.sleep(1);
    }

    fn act(&mut self, at: Position, action: &Action, context: Context) {
        let (lab, injector) = (self.lab, Arc::clone(&self.injector));
        let context = Context { is_in_lock: false, ..context };
        if !takes_time(action) {
            return injector.stop_servers(lab, injector.inject_action(lab, at, action, context), context);
        }
        let servers = |target: &Target| injector.resolve([target], context);
        match action {
            Action::Give { to, count, bytes } => {
                let count = (0..*count).filter(|command| injector.keeps(lab, at, action, *command, context)).count();
                servers(to).into_iter().for_each(|server| self.give(server, count, bytes.map(|bytes| bytes as usize)));
            }
            _ if !injector.keeps(lab, at, action, 0, context) => {}
            Action::Restart(target) => servers(target).into_iter().for_each(|server| self.director.restart(server)),
            Action::Depose => {
                let Some(leader) = self.director.last_leader() else { return };
                self.known_term = leader.term;
                injector.isolate(lab, leader.server);
                self.wait_for_leader(leader.term);
                injector.rejoin(lab, leader.server);
            }
            Action::Read(at) => self.call(at.as_ref().map(servers), |client, key| _ = client.get(key)),
            Action::Write(at) => self.call(at.as_ref().map(servers), |client, key| {
                client.append(key, &format!("{}.0,", client.number()));
            }),
            Action::Members(leader, members) => {
                let members = injector.resolve(members, context);
                for leader in servers(leader).into_iter().filter(|_| !members.is_empty()) {
                    lab.offer_members(leader, &members);
                }
            }
            Action::Network(network) => self.set_network(*network),
            Action::ExpectLeader => self.expect_leader(at),
            _ => self.heal(),
        }
    }

    /// Starts a client that makes one call, and waits until the call returns. If `only` restricts the client to certain
    /// servers, the call may never return, so the wait ends as soon as its request arrives.
    fn call(&mut self, only: Option<Vec<usize>>, call: fn(&mut Client, &str)) {
        if only.as_ref().is_some_and(Vec::is_empty) || self.director.writers.len() >= CLIENTS_MAX {
            return;
        }
        let script = self.injector.with_script(|state| Arc::clone(&state.script));
        let writes_beside_test =
            script.test.is_some() && script.actions().any(|action| matches!(action, Action::Write(_)));
        let key = if writes_beside_test { KEY_BESIDE_TEST } else { KEY };
        let is_done = Arc::new(AtomicBool::new(false));
        let (theirs, all) = (Arc::clone(&is_done), Vec::from_iter(0..self.lab.count()));
        let client = self.lab.client(only.as_ref().unwrap_or(&all), move |client| {
            call(client, key);
            theirs.store(true, Ordering::Relaxed);
        });
        let number = self.director.lab.client_number(client.node()).expect("the task runs on a client");
        // Redirect the request, or the clerk would lose time trying the servers that it cannot reach.
        if let Some([server]) = only.as_deref().filter(|_| self.network.is_some()) {
            self.lab.network().redirect(client.node(), Some(self.lab.node(*server)));
            self.injector.with_script(|state| state.pinned_clients.insert(number));
        }
        self.director.writers.push(client);
        self.set_client_links();
        self.wait(Awaited::Anything, for_declared_timeouts(NEXT_LIMIT_MS), |director| {
            let is_heard = || director.injector.with_script(|state| state.heard_clients.contains(&number));
            (is_done.load(Ordering::Relaxed) || only.is_some() && is_heard()).then_some(())
        });
    }

    fn set_network(&mut self, network: Network) {
        let (share, ms) = (|percent| percent as f64 / 100.0, |duration: Duration| duration.as_millis() as u64);
        let profile = FaultProfile {
            delay_ms_max: ms(network.delay).max(1),
            loss: share(network.loss),
            duplicate: share(network.duplicate),
            tail: (share(network.late.0), ms(network.late.1)),
            disk_ms_max: ms(network.sync),
            start_us_max: network.threads.as_micros() as u64,
            ..FaultProfile::default()
        };
        self.lab.allow_slack(profile.slack());
        profile.apply_to(self.lab);
        if Duration::from_millis(profile.delay_ms_max) != network.delay {
            let delay = network.delay.min(DELAY_MIN)..network.delay + Duration::from_micros(1);
            for server in 0..self.lab.count() {
                self.lab.change_links_from(server, |link| link.delay = delay.clone());
            }
        }
        self.network = Some(network);
        self.set_client_links();
    }

    /// Applies the current network's loss, duplication and delay settings to all client requests.
    fn set_client_links(&self) {
        let Some(Network { loss, duplicate, late, .. }) = self.network else { return };
        self.lab.change_client_requests(|link| {
            (link.delay, link.reorder_delay) = (CLIENT_DELAY, Duration::ZERO..late.1);
            [link.loss, link.duplicate, link.reorder] = [loss, duplicate, late.0].map(|percent| percent as f64 / 100.0);
        });
    }

    fn heal(&mut self) {
        self.injector.disarm_steps();
        self.injector.with_script(|state| {
            state.pending.clear();
            state.paused_until.clear();
            state.pinned_clients.clear();
        });
        (0..self.lab.count()).for_each(|server| self.lab.thaw(server));
        self.director.repair();
        self.lab.connect_clients();
        self.director.writers.iter().for_each(|client| self.lab.network().redirect(client.node(), None));
        self.set_network(Network::default());
    }
}
