//! Builds the adversary's fault scenarios that disturb membership changes (§6).

use labsim::shared_sort;
use raft_config::Configuration;

use super::super::director::{DEAF_LIMIT_MS, Director, NEXT_LIMIT_MS};
use super::super::rng::Rng;
use super::super::scenario::{Scenario, ScenarioContext};

/// The names of the three phases of a membership change, for reports.
const STEPS: [&str; 3] = ["CatchingUp", "Joint", "Stable"];

/// Draws a sorted, non-empty subset of the servers.
fn some_servers(rng: &mut Rng, context: &ScenarioContext) -> Vec<usize> {
    let mut servers: Vec<usize> = (0..context.servers).collect();
    rng.shuffle(&mut servers);
    servers.truncate(rng.one_of(&[1, 2, 3, 3, 3, 4, 5]));
    shared_sort::by_key(&mut servers, |server| *server);
    servers
}

/// Waits until `server` reaches phase `step` (an index into `STEPS`) of a membership change, for at most
/// `DEAF_LIMIT_MS`.
fn reach(director: &mut Director<'_>, server: usize, step: usize) {
    director.wait(DEAF_LIMIT_MS, |director| match (director.lab.configuration_of(server), step) {
        (Configuration::CatchingUp { .. }, 0) | (Configuration::Joint { .. }, 1) | (Configuration::Stable(_), 2) => {
            Some(())
        }
        _ => None,
    });
}

/// Builds a scenario that interrupts a membership change in one of its phases, and asks the next leader for another
/// change.
pub(super) fn interrupted_change(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let [first, group, second] = [(); 3].map(|()| some_servers(rng, context));
    let (step, down, apart_ms) = (rng.count(0, 2), context.down(rng), rng.one_of(&[0, 20, 700]));
    let commands = context.commands(rng, 1, context.snapshot_every + 1);
    let text = format!(
        "L1 proposes members {first:?}; in phase {}, {group:?} are cut off; L1 {down} after {apart_ms} ms; L2 \
         proposes {second:?}",
        STEPS[step]
    );
    Scenario::new(text, move |director, l1| {
        director.lab.slow_links();
        director.give_members(l1.server, &first);
        reach(director, l1.server, step);
        director.lab.split(&group);
        director.give(l1.server, commands);
        director.pass(apart_ms);
        director.take_down(l1.server, down);
        let l2 = director.leader_after(l1.term, DEAF_LIMIT_MS).or_else(|| {
            (0..director.lab.count()).for_each(|server| director.bring_back(server));
            director.leader_after(0, NEXT_LIMIT_MS)
        })?;
        director.give_members(l2.server, &second);
        director.give_slowly(l2.server, commands);
        director.bring_back(l1.server);
        director.pass(DEAF_LIMIT_MS);
        Some(())
    })
}

/// Builds a scenario in which three leaders in turn begin to add or remove one server, and are cut off midway. It
/// exposes a Raft that skips the joint configuration for such changes, since two leaders then have disjoint majorities
/// (Ongaro, "bug in single-server membership changes", 2015). In a correct Raft the configuration entries are
/// overwritten, and the servers that had them must forget those configurations.
pub(super) fn rival_changes(rng: &mut Rng, context: &ScenarioContext) -> Scenario {
    let changed = [(); 3].map(|()| rng.count(0, context.servers - 1));
    let (step, gives) = (rng.count(0, 1), rng.chance(0.7));
    let text =
        format!("three leaders in turn add or remove servers {changed:?} and are isolated in phase {}", STEPS[step]);
    Scenario::new(text, move |director, mut leader| {
        director.lab.slow_links();
        for server in changed {
            let own = director.lab.configuration_of(leader.server);
            let stays = |other: &usize| own.is_voter(*other as u32) != (*other == server);
            let members: Vec<usize> = (0..director.lab.count()).filter(stays).collect();
            if step == 0 {
                director.isolate(leader.server);
            }
            if !members.is_empty() {
                director.give_members(leader.server, &members);
                reach(director, leader.server, step);
            }
            director.isolate(leader.server);
            let next = director.leader_after(leader.term, NEXT_LIMIT_MS)?;
            director.give(next.server, usize::from(gives));
            director.bring_back(leader.server);
            director.pass(if gives { 200 } else { 0 });
            leader = director.leader_after(0, NEXT_LIMIT_MS)?;
        }
        Some(())
    })
}
