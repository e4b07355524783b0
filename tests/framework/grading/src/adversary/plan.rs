//! Defines `Plan`, which describes an adversary run as plain data and is generated from the seed before the run starts.
//!
//! An *episode* is a scenario together with its network conditions. Each episode has its own random stream, selected by
//! its number in the recipe, so shrinking can remove an episode or its triggers without affecting other episodes.
//!
//! `play.rs` executes a plan.

use std::fmt;

use labsim::time::Duration;
use raft_interface::Index;

use super::background_client::Client;
use super::fault_profile::FaultProfile;
use super::recipes::Recipe;
use super::rng::Rng;
use super::scenario::{Scenario, ScenarioContext};
use super::scenarios::ScenarioKind;
use super::triggers::Trigger;

/// One stage of an adversary run: a script of faults, plus its network conditions, event-driven faults and background
/// client.
#[derive(Clone, Debug)]
pub(crate) struct Episode {
    /// The number that identifies this episode's scenario: its position in the lab part's list of scenarios, before
    /// they are shuffled. It also seeds the episode's random choices.
    pub number: u64,
    /// The kind of scenario that this episode plays, such as the paper's Figure 8.
    pub kind: ScenarioKind,
    /// The script of faults and commands to play, with its randomly drawn parameters.
    pub(super) scenario: Scenario,
    /// The background faults that are in effect during this episode, such as message loss and slow disks.
    pub network: FaultProfile,
    /// The faults that this episode injects at the moment when a server does something specific, such as sending a
    /// vote.
    pub triggers: Vec<Trigger>,
    /// The settings of a client that periodically submits extra commands during this episode, or `None` if there is no
    /// such client.
    pub client: Option<Client>,
}

/// Everything that the adversary does in one run.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    /// The number of servers.
    pub servers: usize,
    /// The maximum number of entries in one AppendEntries.
    pub batch_entries: usize,
    /// The number of log entries between two snapshots of a service, or `None` if services take no snapshots.
    pub snapshot_every: Option<Index>,
    /// The episodes of the run, in the order in which they are played. Each is one fault scenario with its network
    /// conditions.
    pub episodes: Vec<Episode>,
}

impl Plan {
    /// Generates a random plan of faults for the adversary configuration `recipe`. The same `seed` always gives the
    /// same plan.
    pub(crate) fn draw(recipe: &Recipe, seed: u64) -> Self {
        Self::draw_for(recipe, seed, usize::MAX)
    }

    pub(super) fn draw_for(recipe: &Recipe, seed: u64, servers_max: usize) -> Self {
        let mut rng = Rng::of_run(seed);
        let servers = rng.one_of(recipe.servers).min(servers_max);
        let drawn_batch = rng.one_of(&[2, 10, 1000]);
        // A leader that backs up too far still reaches the conflict if batches are larger than one entry. That hides a
        // follower that commits past the end of a request, so every eighth seed uses single-entry batches.
        let batch_entries = if seed % 8 == 7 { 1 } else { drawn_batch };
        let every = rng.one_of(&[3, 10]);
        let snapshot_every = usize::try_from(every).expect("a small number");
        let context = ScenarioContext { allowed: recipe.allowed, servers, snapshot_every };
        let episode = |(number, kind)| Episode::draw(kind, seed, number, &context);
        let mut episodes: Vec<_> = (0..).zip(recipe.scenarios()).map(episode).collect();
        rng.shuffle(&mut episodes);
        Self { servers, batch_entries, snapshot_every: recipe.allowed.snapshots.then_some(every), episodes }
    }

    /// Returns the longest delay that this plan's late thread starts and slow disks can cause together.
    pub(crate) fn slack(&self) -> Duration {
        self.episodes.iter().map(|episode| episode.network.slack()).max().unwrap_or_default()
    }
}

impl Episode {
    fn draw(kind: ScenarioKind, seed: u64, number: u64, context: &ScenarioContext) -> Self {
        let ScenarioContext { allowed, servers, .. } = *context;
        let rng = &mut Rng::of_fault(seed, number);
        let scenario = kind.draw(rng, context);
        let mut triggers = scenario.triggers.clone();
        let is_delicate = kind.is_delicate();
        let is_clean = rng.chance(if is_delicate { 0.8 } else { 0.4 });
        let mut network =
            if is_clean { FaultProfile::clean(rng, is_delicate) } else { FaultProfile::rough(rng, servers) };
        if kind.has_late_threads() {
            network.start_us_max = network.start_us_max.max(30_000);
        }
        if !is_clean && rng.chance(0.6) {
            for _ in 0..rng.count(1, 3) {
                triggers.push(Trigger::draw(rng, allowed));
            }
        }
        let has_client = allowed.commands && !is_delicate && rng.chance(0.4);
        let client = has_client.then(|| Client {
            every_ms: rng.one_of(&[(5, 15), (20, 60), (100, 300)]),
            before_ms: rng.from(50, 300),
            stays: rng.chance(0.3),
        });
        Self { number, kind, scenario, network, triggers, client }
    }
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { servers, batch_entries, snapshot_every, .. } = self;
        let entries = if *batch_entries == 1 { "entry" } else { "entries" };
        write!(f, "{servers} servers, {batch_entries} {entries} per message")?;
        if let Some(every) = snapshot_every {
            write!(f, ", snapshot interval {every}")?;
        }
        Ok(())
    }
}

impl fmt::Display for Episode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "scenario {}, {}: {}; {}", self.number, self.kind.name(), self.scenario.text, self.network)?;
        if let Some(Client { every_ms: (low, high), stays, .. }) = self.client {
            write!(f, "; a command every {low}-{high} ms{}", if stays { " until the end" } else { "" })?;
        }
        for trigger in &self.triggers {
            write!(f, "; {trigger}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adversary::recipes::{RECIPE_2A, RECIPE_2B, RECIPE_2C, RECIPE_2D, RECIPE_3A, RECIPE_3B};

    const ALL: [Recipe; 6] = [RECIPE_2A, RECIPE_2B, RECIPE_2C, RECIPE_2D, RECIPE_3A, RECIPE_3B];

    #[test]
    fn a_plan_depends_on_its_seed_and_has_the_whole_bag() {
        let text = |recipe: &Recipe, seed| format!("{:?}", Plan::draw(recipe, seed));
        for recipe in ALL {
            for seed in 0..50 {
                let plan = Plan::draw(&recipe, seed);
                assert_eq!(format!("{plan:?}"), text(&recipe, seed));
                for (kind, times) in recipe.bag {
                    assert_eq!(plan.episodes.iter().filter(|episode| episode.kind == *kind).count(), *times);
                }
            }
            assert_ne!(text(&recipe, 1), text(&recipe, 2));
        }
    }

    #[test]
    fn every_graded_run_has_each_size_of_a_batch() {
        for first in (0..400).step_by(40) {
            let sizes = (first..first + 40).map(|seed| Plan::draw(&RECIPE_2B, seed).batch_entries);
            assert_eq!(sizes.collect::<std::collections::BTreeSet<_>>(), [1, 2, 10, 1000].into());
        }
    }

    #[test]
    fn a_plan_has_only_the_faults_that_its_part_allows() {
        let text = |recipe: &Recipe| {
            let plans = (0..200).map(|seed| Plan::draw(recipe, seed));
            plans.flat_map(|plan| plan.episodes).map(|episode| format!("{episode:?}")).collect::<String>()
        };
        let [a, b, c, d, service, snapshots] = ALL.map(|recipe| text(&recipe));
        for calm in [a, b] {
            assert!(!calm.contains("Crash(") && !calm.contains("crashed"));
        }
        assert!(c.contains("crashed"));
        for without in [c, service] {
            assert!(without.contains("deed: Crash(") && !without.contains("at: Snapshot"));
        }
        assert!(d.contains("at: Snapshot") && snapshots.contains("at: Snapshot"));
        assert!(Plan::draw(&RECIPE_2A, 1).episodes.iter().all(|episode| episode.client.is_none()));
    }

    #[test]
    fn an_episode_is_described_in_one_line() {
        for recipe in ALL {
            for seed in 0..50 {
                let plan = Plan::draw(&recipe, seed);
                assert!(plan.episodes.iter().all(|episode| !episode.to_string().contains('\n')));
            }
        }
    }
}
