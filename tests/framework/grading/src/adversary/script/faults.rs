//! Injects a script's instantaneous faults on the thread that triggered them, and schedules their repairs.

use labrpc::Diversion;
use labsim::node::Node;
use labsim::shared_sort;
use labsim::thread;
use labsim::time::Duration;
use scenario_file::{Action, Link, Target};

use super::super::injector::{Injector, Later};
use super::super::script_state::{Context, Position};
use super::decisions::{keeps_action, owner_of_stalls};
use crate::events;
use crate::harness::Lab;

/// A fault that stops a server's threads. It is injected after a step's other faults, since it may stop the caller too.
#[derive(Clone, Copy)]
pub(super) enum Stop {
    Crash(Option<Duration>),
    Pause(Duration),
}

/// Returns true for an action that has to wait for something, which only the player's thread may do.
pub(super) fn takes_time(action: &Action) -> bool {
    use Action::*;
    matches!(
        action,
        Restart(_) | Depose | Give { .. } | Read(_) | Write(_) | Members(..) | Network(_) | ExpectLeader | Heal
    )
}

impl Injector {
    pub(super) fn resolve<'a>(&self, targets: impl IntoIterator<Item = &'a Target>, context: Context) -> Vec<usize> {
        self.state.lock().servers(targets, context)
    }

    /// Performs an instantaneous action, unless shrinking has omitted it. Crashes and pauses are returned instead of
    /// being injected, and the caller must pass them to [`stop_servers`](Self::stop_servers).
    pub(super) fn inject_action(
        &self,
        lab: &Lab,
        at: Position,
        action: &Action,
        context: Context,
    ) -> Vec<(usize, Stop)> {
        if !self.keeps(lab, at, action, 0, context) {
            return Vec::new();
        }
        let servers = |target| self.resolve([target], context).into_iter();
        let divert = |diversion| {
            if let Some((call, phase)) = context.message {
                lab.network().divert(call, phase, diversion);
                events::diverts("scenario", call, phase, diversion);
            }
        };
        lab.disturb();
        match action {
            Action::Crash(target, down) => return servers(target).map(|server| (server, Stop::Crash(*down))).collect(),
            Action::Pause(target, time) => return servers(target).map(|server| (server, Stop::Pause(*time))).collect(),
            Action::Stall(target, duration) => servers(target).for_each(|server| {
                events::stalls_service(lab.node(server).id().0 as usize, *duration);
                lab.stall(server, *duration);
            }),
            Action::StallThreads(stall) => {
                servers(&stall.server).for_each(|server| lab.stall_threads(server, stall, owner_of_stalls(at)));
            }
            Action::Isolate(target, duration) => servers(target).for_each(|server| {
                self.reschedule(*duration, server, Later::Rejoin);
                self.isolate(lab, server);
            }),
            Action::Connect(target) => servers(target).for_each(|server| {
                self.reschedule(None, server, Later::Rejoin);
                self.rejoin(lab, server);
            }),
            Action::Partition(side) => self.partition(lab, std::slice::from_ref(side), context),
            Action::Split(sides) => self.partition(lab, sides, context),
            Action::Cut(links) => self.break_links(lab, links, context, Later::Repair, |link| link.up = false),
            Action::Hold(links) => self.break_links(lab, links, context, Later::ReleaseTo, |link| link.held = true),
            Action::Release => lab.release_all(),
            Action::Drop => divert(Diversion::Lose),
            Action::Delay(delay) => divert(Diversion::Delay(*delay)),
            Action::Duplicate(after) => divert(Diversion::Duplicate(*after)),
            Action::Drift(target, percent) => servers(target).for_each(|server| lab.drift(server, percent * 10_000)),
            Action::Name(target, name) => {
                servers(target)
                    .for_each(|server| _ = self.with_script(|state| state.names.insert(name.clone(), server)));
            }
            _ => unreachable!("the player takes the actions that take time"),
        }
        Vec::new()
    }

    /// Returns false if shrinking has omitted the action, or the given `command` of a `give`. Logs each kept action.
    pub(super) fn keeps(&self, lab: &Lab, at: Position, action: &Action, command: u64, context: Context) -> bool {
        let text = || {
            let mut action = action.with_servers(|target| self.resolve([target], context).first().copied());
            if let Action::Give { count, .. } = &mut action {
                *count = 1;
            }
            let step = self.with_script(|state| state.script.steps[at.step].moment().map(ToString::to_string));
            step.map_or(action.to_string(), |moment| format!("{action}, as {moment}"))
        };
        let is_kept = keeps_action(at, action, command, text);
        if is_kept && command == 0 && !matches!(action, Action::Name(..) | Action::ExpectLeader) {
            lab.note_fault(format!("{:.3}s {}", labsim::elapsed().as_secs_f64(), text()));
        }
        is_kept
    }

    /// Partitions the cluster into `sides`. Unlisted servers form one more side, and isolated servers stay isolated.
    fn partition(&self, lab: &Lab, sides: &[Vec<Target>], context: Context) {
        let sides = Vec::from_iter(sides.iter().map(|side| self.resolve(side, context)));
        let side_of = |server| sides.iter().position(|side| side.contains(&server));
        let apart = self.state.lock().apart.clone();
        for (one, other) in (0..lab.count()).flat_map(|one| (0..one).map(move |other| (one, other))) {
            lab.join(one, other, side_of(one) == side_of(other) && !apart[one] && !apart[other]);
        }
    }

    fn break_links(
        &self,
        lab: &Lab,
        links: &Link,
        context: Context,
        repair: fn(usize) -> Later,
        fault: fn(&mut labsim::links::Link),
    ) {
        for from in self.resolve([&links.from], context) {
            for to in self.resolve([&links.to], context).into_iter().filter(|to| *to != from) {
                for (from, to) in [(from, to)].into_iter().chain(links.is_two_way.then_some((to, from))) {
                    self.reschedule(links.duration, from, repair(to));
                    lab.change_link(from, to, fault);
                }
            }
        }
    }

    /// Crashes or pauses the servers in `stops`. The calling thread's server goes last, since that stops the caller.
    pub(super) fn stop_servers(&self, lab: &Lab, mut stops: Vec<(usize, Stop)>, context: Context) {
        shared_sort::by_key(&mut stops, |(server, _)| Node::current() == Some(lab.node(*server)));
        for (server, stop) in stops {
            match stop {
                Stop::Crash(down) if context.is_in_lock => {
                    // A thread cannot be killed here, so pause the server now and let another thread crash it.
                    let (theirs, injector) = (lab.clone(), self.shared());
                    thread::spawn_off_node("scenario", move || injector.crash(&theirs, server, down));
                    lab.pause(server);
                }
                Stop::Crash(down) => self.crash(lab, server, down),
                Stop::Pause(duration) => {
                    // The player's thread cannot resume the server, since it may be waiting for that server's lock.
                    let (theirs, injector) = (lab.clone(), self.shared());
                    let end = labsim::elapsed() + duration;
                    self.with_script(|state| {
                        let until = state.paused_until.entry(server).or_default();
                        *until = end.max(*until);
                    });
                    thread::spawn_off_node("scenario", move || {
                        thread::sleep(duration.max(Duration::from_micros(100)));
                        if injector.with_script(|state| state.paused_until.get(&server) <= Some(&end)) {
                            theirs.resume(server);
                        }
                    });
                    lab.pause(server);
                }
            }
        }
    }

    fn crash(&self, lab: &Lab, server: usize, down: Option<Duration>) {
        self.reschedule(down, server, Later::Restart);
        self.with_script(|state| state.paused_until.remove(&server));
        lab.stop(server);
    }
}
