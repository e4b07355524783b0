//! Runs the random-fault tests with a real cluster's settings, such as pre-vote, and with frequent leadership
//! transfers.
//!
//! No lab enables these settings, so without these tests the watchers would never check the code that implements them.
//! The tests are ungraded, and any warning fails them. Set `LAB_SEEDS` to use other seeds.
//!
//! The timeouts match Raft's constants, because the watchers base their timing checks on those constants.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use labsim::node::Node;
use labsim::{environment, rand, thread};
use raft_config::{Extensions, Limits, TRANSFER_LEADERSHIP, Timeouts};
use runner::run::SeedRange;
use tests::adversary::{self, RECIPE_2C, RECIPE_2D, RECIPE_2E, RECIPE_3A, RECIPE_3B, Recipe};
use tests::harness::Lab;
use tests::suites::{self, LabTest};

use super::runs::strict_failure;

/// The number of PreVote messages in all runs of this process, which shows that the settings took effect.
static PRE_VOTES: AtomicU64 = AtomicU64::new(0);
static TIMEOUTS_NOW: AtomicU64 = AtomicU64::new(0);

/// The range of the random pause between two leadership transfers that the test requests. It is long enough for the
/// adversary's scenarios to run between them.
const TRANSFER_PAUSE: std::ops::Range<Duration> = Duration::from_secs(1)..Duration::from_secs(6);

fn play(lab: &Lab, recipe: &Recipe) {
    let mut limits = Limits::real_cluster();
    // The labs' commands and snapshots are tiny, so odd seeds use tiny limits to make sure that the limits are reached.
    if labsim::seed().is_some_and(|seed| seed % 2 == 1) {
        (limits.piece_bytes, limits.batch_bytes, limits.uncommitted_bytes, limits.window) = (200, 500, 100, 2);
    }
    environment::set(limits);
    environment::set(Extensions::real_cluster());
    environment::set(Timeouts { election: raft::ELECTION_TIMEOUT, heartbeat: raft::HEARTBEAT_INTERVAL });
    lab.restart_all(); // A server reads its settings when it starts.
    lab.network().observe(|passing| match passing.method {
        "PreVote" => _ = PRE_VOTES.fetch_add(1, Ordering::Relaxed),
        "TimeoutNow" => _ = TIMEOUTS_NOW.fetch_add(1, Ordering::Relaxed),
        _ => {}
    });

    let operator = Node::new("operator");
    let any = lab.network().end(operator, operator);
    let servers: Vec<_> = (0..lab.count()).map(|server| any.to(&format!("S{server}"))).collect();
    operator.spawn("operator", move || {
        loop {
            thread::sleep(rand::between(TRANSFER_PAUSE));
            for server in &servers {
                server.call_then("transfer", TRANSFER_LEADERSHIP, (), |(), _: Result<bool, _>| ());
            }
        }
    });
    adversary::run(lab, recipe);
}

/// Runs `body` under many seeds with the setup of the lab test named `like`, and asserts that every run passes.
fn check(like: &str, body: fn(&Lab)) {
    let test = Box::leak(Box::new(LabTest { points: 0, body, ..*suites::find(like).expect("it is a lab test") }));
    let seeds: SeedRange = std::env::var("LAB_SEEDS").as_deref().unwrap_or("20").parse().expect("LAB_SEEDS");
    let before = [&PRE_VOTES, &TIMEOUTS_NOW].map(|count| count.load(Ordering::Relaxed));
    let failures: Vec<String> = (seeds.first..seeds.end)
        .filter_map(|seed| {
            let cause = strict_failure(test, seed)?;
            Some(format!("seed {seed}: {cause}"))
        })
        .collect();
    assert!(failures.is_empty(), "{like} with the settings of a real cluster:\n{}", failures.join("\n"));
    let after = [&PRE_VOTES, &TIMEOUTS_NOW].map(|count| count.load(Ordering::Relaxed));
    assert!(after[0] > before[0] && after[1] > before[1], "the settings had no effect");
}

#[test]
fn logs_survive_the_adversary() {
    check("adversary_2c", |lab| play(lab, &RECIPE_2C));
}

#[test]
#[ignore = "takes more than a second"]
fn snapshots_survive_the_adversary() {
    check("adversary_2d", |lab| play(lab, &RECIPE_2D));
}

#[test]
#[ignore = "takes more than a second"]
fn changes_of_members_survive_the_adversary() {
    check("adversary_2e", |lab| play(lab, &RECIPE_2E));
}

#[test]
#[ignore = "takes several seconds"]
fn clients_survive_the_adversary() {
    check("adversary_3a", |lab| play(lab, &RECIPE_3A));
    check("adversary_3b", |lab| play(lab, &RECIPE_3B));
}
