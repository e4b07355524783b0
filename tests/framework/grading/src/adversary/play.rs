//! Executes an adversary run: waits for the first leader, runs the fault scenarios, and checks that the cluster
//! recovers.

use super::clients::Calls;
use super::director::{Director, LAST_SCENARIO, LEADER_LIMIT_MS};
use super::heal::{begin_recovery, end_recovery, heal_test};
use super::idle_catch_up::{self, IDLE_CATCH_UP};
use super::late_start::{self, LATE_START};
use super::plan::{Episode, Plan};
use super::recipes::Recipe;
use super::rng::Rng;
use crate::harness::{Lab, Service};

/// The index of the background client's random stream. It is large to avoid the triggers' indices, which count from 0.
const CLIENT_STREAM: u64 = 1 << 32;

/// Plays the random fault scenarios of `recipe` on the cluster `lab`, and then checks that the cluster recovers. `lab`
/// must be set up for the plan that the seed gives, and may select a single scenario.
pub fn run(lab: &Lab, recipe: &Recipe) {
    run_and_then(lab, recipe, |_| ());
}

/// The rounds that follow the recovery check in part 2B, with their scenario names. They are numbered after the recipe's
/// scenarios, so add a new round at the end.
pub(crate) const LAST_ROUNDS_2B: [(&str, Round); 2] =
    [(LATE_START, late_start::play), (IDLE_CATCH_UP, idle_catch_up::play)];

type Round = fn(&mut Director<'_>) -> Option<()>;

/// Like [`run`], but then plays the [`LAST_ROUNDS_2B`].
pub(crate) fn run_2b(lab: &Lab, recipe: &Recipe) {
    run_and_then(lab, recipe, |director| {
        for (number, (name, play)) in (recipe.scenarios().count() as u64..).zip(LAST_ROUNDS_2B) {
            if lab.only().is_none_or(|only| only == number)
                && labsim::elapsed() <= LAST_SCENARIO
                && lab.plays(number, || format!("the test plays scenario {number}, {name}"))
            {
                end_recovery(lab);
                // A timeout ends the round but does not fail the test.
                let _ = play(director);
                director.repair();
            }
        }
    });
}

/// Like [`run`], but calls `last_round` after the recovery check, unless the test uses the key-value service.
fn run_and_then(lab: &Lab, recipe: &Recipe, last_round: impl FnOnce(&mut Director<'_>)) {
    let seed = labsim::seed().expect("a lab is in a world");
    let mut plan = Plan::draw_for(recipe, seed, lab.count());
    if let Some(number) = lab.only() {
        plan.episodes.retain(|episode| episode.number == number);
    }
    let calls = matches!(lab.service(), Service::KeyValue { .. }).then(|| Calls::draw(&mut Rng::of_clients(seed)));
    lab.note_fault(calls.map_or_else(|| plan.to_string(), |calls| format!("{plan}, {calls}")));
    lab.allow_slack(plan.slack());

    let mut director = Director::new(lab);
    director.leader_after(0, LEADER_LIMIT_MS);
    let callers = calls.map(|calls| calls.begin(lab));
    for episode in &plan.episodes {
        if !lab.plays(episode.number, || format!("the test plays scenario {}, {}", episode.number, episode.kind.name()))
        {
            continue;
        }
        if labsim::elapsed() > LAST_SCENARIO {
            break;
        }
        lab.note_fault(format!("{:.3}s {episode}", labsim::elapsed().as_secs_f64()));
        // `None` means that a wait timed out, which ends the scenario but does not fail the test.
        let _ = play_episode(&mut director, episode, seed);
        director.repair();
    }
    begin_recovery(lab);
    match callers {
        Some(callers) => callers.heal_test(&mut director),
        None => {
            heal_test(&mut director, recipe.allowed);
            last_round(&mut director);
            lab.kill_all();
        }
    }
}

fn play_episode(director: &mut Director<'_>, episode: &Episode, seed: u64) -> Option<()> {
    episode.network.apply_to(director.lab);
    let first = director.leader_after(0, LEADER_LIMIT_MS)?;
    if let Some(client) = episode.client {
        director.set_client(Some((client, Rng::of_trigger(seed, episode.number, CLIENT_STREAM))));
        director.pass(client.before_ms);
        if !client.stays {
            director.set_client(None);
        }
    }
    director.drawn = (episode.triggers.clone(), episode.number);
    if !episode.kind.arms_itself() {
        director.arm_drawn();
    }
    let l1 = director.leader_after(0, LEADER_LIMIT_MS).unwrap_or(first);
    (episode.scenario.play)(director, l1)
}
