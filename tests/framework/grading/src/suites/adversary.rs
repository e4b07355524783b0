//! Lists the adversary tests, one for each lab part, which inject random sequences of faults.

use super::{LabTest, PART_2A, PART_2B, PART_2C, PART_2D, PART_2E, PART_3A, PART_3B, Service, Setup, test};
use crate::adversary::{
    HISTORY_ROUNDS, LAST_ROUNDS_2B, Plan, RECIPE_2A, RECIPE_2B, RECIPE_2C, RECIPE_2D, RECIPE_2E, RECIPE_3A, RECIPE_3B,
    Recipe, play_history_rounds, run, run_2b,
};
use crate::harness::Lab;
use crate::watch::Goal;

/// The size in bytes at which the key-value service takes a snapshot, in the tests that ask for snapshots.
pub const MAX_RAFT_STATE: Option<usize> = Some(1000);

pub(super) const TESTS: &[LabTest] = &[
    test(PART_2A, "adversary_2a", drawn(|seed| setup(&RECIPE_2A, seed)), adversary_2a)
        .shows("elections under targeted partitions and delays")
        .must_see(&[Goal::LeaderDeposed, Goal::SplitVote]),
    test(PART_2B, "adversary_2b", drawn(|seed| setup(&RECIPE_2B, seed)), adversary_2b)
        .shows("log replication under targeted partitions and delays")
        .must_see(&[Goal::LeaderDeposed, Goal::SplitVote, Goal::Conflict]),
    test(PART_2C, "adversary_2c", drawn(|seed| setup(&RECIPE_2C, seed)), adversary_2c)
        .shows("persistence under targeted crashes and network faults")
        .must_see(&[Goal::LeaderDeposed, Goal::SplitVote, Goal::Conflict]),
    test(PART_2D, "adversary_2d", drawn(|seed| setup(&RECIPE_2D, seed)), adversary_2d)
        .shows("snapshots under targeted crashes and network faults")
        .must_see(&[Goal::LeaderDeposed, Goal::Conflict, Goal::SnapshotInstalled]),
    test(PART_2E, "adversary_2e", drawn(|seed| setup(&RECIPE_2E, seed)), adversary_2e)
        .shows("membership changes interrupted by targeted faults")
        .must_see(&[Goal::LeaderDeposed, Goal::Conflict, Goal::SnapshotInstalled]),
    test(PART_3A, "adversary_3a", drawn(|seed| key_value(&RECIPE_3A, seed)), adversary_3a)
        .shows("targeted faults, with duplicated and delayed client requests")
        .must_see(&[Goal::LeaderDeposed]),
    test(PART_3B, "adversary_3b", drawn(|seed| key_value(&RECIPE_3B, seed)), adversary_3b)
        .shows("snapshots, with duplicated and delayed client requests")
        .must_see(&[Goal::LeaderDeposed, Goal::SnapshotInstalled]),
];

/// The adversary's recipe (its choice of faults) for each test in [`TESTS`], in the same order.
const RECIPES: [&Recipe; 7] = [&RECIPE_2A, &RECIPE_2B, &RECIPE_2C, &RECIPE_2D, &RECIPE_2E, &RECIPE_3A, &RECIPE_3B];

impl LabTest {
    /// Returns the names of this test's scenarios (scripted sequences of faults), in the order of their numbers. Only
    /// adversary tests have any.
    pub fn scenarios(&self) -> Vec<&'static str> {
        let Some((test, recipe)) = TESTS.iter().zip(RECIPES).find(|(test, _)| test.name == self.name) else {
            return Vec::new();
        };
        let mut names = Vec::from_iter(recipe.scenarios().map(|kind| kind.name()));
        if [PART_3A, PART_3B].contains(&test.part) {
            names.extend(HISTORY_ROUNDS);
        }
        if test.part == PART_2B {
            names.extend(LAST_ROUNDS_2B.map(|(name, _)| name));
        }
        names
    }
}

/// 2A. Tests elections in scenarios that cut links, start threads late, and lose, delay or duplicate messages. It
/// offers no commands, and no server crashes.
fn adversary_2a(lab: &Lab) {
    run(lab, &RECIPE_2A);
}

/// 2B. Tests log replication in scenarios that cut links, start threads late, and lose, delay or duplicate messages.
/// One scenario stalls a call to `start` until its leader is deposed. No server crashes.
fn adversary_2b(lab: &Lab) {
    run_2b(lab, &RECIPE_2B);
}

/// 2C. Tests log replication and persistence in scenarios that crash servers, cut links, slow down disks, start threads
/// late, and lose, delay or duplicate messages.
fn adversary_2c(lab: &Lab) {
    run(lab, &RECIPE_2C);
}

/// 2D. Tests snapshots in scenarios that crash servers, cut links, slow down disks, start threads late, and lose, delay
/// or duplicate messages.
fn adversary_2d(lab: &Lab) {
    run(lab, &RECIPE_2D);
}

/// 2E. Tests membership changes with link cuts, delays, crashes and snapshots.
fn adversary_2e(lab: &Lab) {
    run(lab, &RECIPE_2E);
}

/// 3A. Tests the key-value service with client retries and unreachable leaders.
fn adversary_3a(lab: &Lab) {
    run_service(lab, &RECIPE_3A);
}

/// 3B. Tests the key-value service with snapshots.
fn adversary_3b(lab: &Lab) {
    run_service(lab, &RECIPE_3B);
}

fn run_service(lab: &Lab, recipe: &Recipe) {
    run(lab, recipe);
    play_history_rounds(lab, recipe);
}

const fn drawn(draw: fn(u64) -> Setup) -> Setup {
    Setup { drawn: Some(draw), ..Setup::reliable(5) }
}

fn setup(recipe: &Recipe, seed: u64) -> Setup {
    let plan = Plan::draw(recipe, seed);
    let batches: &[usize] = match plan.batch_entries {
        1 => &[1],
        2 => &[2],
        10 => &[10],
        _ => &[1000],
    };
    let service = Service::Recorder { snapshot_every: plan.snapshot_every };
    let fewest = recipe.servers.iter().copied().min().unwrap_or(plan.servers);
    let volatile = !recipe.allowed.crashes;
    Setup { batches, service, volatile, ..Setup::reliable(plan.servers).flexible(fewest) }
}

fn key_value(recipe: &Recipe, seed: u64) -> Setup {
    setup(recipe, seed).key_value(if recipe.allowed.snapshots { MAX_RAFT_STATE } else { None })
}
