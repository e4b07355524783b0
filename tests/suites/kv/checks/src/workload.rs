//! Runs the client workload of most key-value tests. Clients read and write in bursts while faults are injected,
//! and their history must be linearizable.

use std::sync::Arc;

use labsim::sync::atomic::{AtomicBool, Ordering};
use labsim::time::Duration;

use grading::harness::{Bursts, Client, ELECTION_TIME, Lab, Timetable};

/// How long the clients work in each round.
const ROUND: Duration = Duration::from_secs(5);
const ROUNDS: u32 = 3;
/// How long the clients work before the first partition, in a test that has partitions.
const QUIET: Duration = Duration::from_secs(1);
/// The number of calls in one burst, which the clients share equally.
const CALLS_PER_BURST: u64 = 15;
/// The minimum number of calls per client in one burst, regardless of the number of clients.
const CALLS_PER_CLIENT_MIN: u64 = 2;

/// An option that makes a workload harder.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum With {
    /// The servers are repeatedly partitioned into two groups.
    Partitions,
    /// All servers crash at the end of each round and then restart.
    Crashes,
    /// Clients write and read each other's keys; otherwise each one has its own.
    SharedKeys,
}

/// Runs the given number of concurrent clients for several rounds, and checks that their history is linearizable.
pub(crate) fn workload(lab: &Lab, clients: u64, with: &[With]) {
    let shared_keys = with.contains(&With::SharedKeys).then_some(clients);
    for round in 0..ROUNDS {
        if !lab.plays(round.into(), || format!("the test plays round {round}")) {
            // Consume this round's random streams anyway, so that skipping it does not change the streams of later
            // rounds.
            (0..clients + u64::from(shared_keys.is_none())).for_each(|_| _ = lab.stream());
            continue;
        }
        let is_over = Arc::new(AtomicBool::new(false));
        let all: Vec<usize> = (0..lab.count()).collect();
        let bursts = Bursts::new((CALLS_PER_BURST / clients).max(CALLS_PER_CLIENT_MIN));
        let client = |number| {
            let is_over = Arc::clone(&is_over);
            let bursts = bursts.clone();
            lab.client(&all, move |client| work(client, round, number, shared_keys, &bursts, &is_over))
        };
        let clients: Vec<_> = (0..clients).map(client).collect();
        let has_partitions = with.contains(&With::Partitions);
        if has_partitions {
            bursts.run_until_fault(lab.kept_pause(QUIET));
        }
        // Divide the round into successively shorter intervals, so that shrinking can drop the ones that a failure does
        // not need.
        let length = [2, 4, 8, 16, 16].map(|part| lab.kept_pause(ROUND / part)).into_iter().sum();
        if has_partitions {
            split_repeatedly(lab, &bursts, length);
        } else {
            bursts.run_until_fault(length);
        }
        is_over.store(true, Ordering::Relaxed);

        if has_partitions {
            // Heal the partition, so that clients that are waiting on a minority can get their replies.
            lab.connect_all();
            lab.run_for(ELECTION_TIME);
        }
        if with.contains(&With::Crashes) {
            lab.crash_all();
            lab.run_for(ELECTION_TIME);
            lab.restart_missing();
        }
        let appended: Vec<Option<u64>> = clients.into_iter().map(|client| lab.finish(client)).collect();
        if shared_keys.is_none() {
            lab.with_client(move |client| {
                for (number, appends) in (0..).zip(appended) {
                    appends.into_iter().for_each(|appends| expect_appends(client, round, number, appends));
                }
            });
        }
        lab.check_sizes();
    }
    lab.judge_history();
}

pub(crate) fn crashes_and_partitions(lab: &Lab) {
    workload(lab, 5, &[With::Crashes, With::Partitions]);
}

pub(crate) fn shared_keys(lab: &Lab) {
    workload(lab, 15, &[With::Crashes, With::Partitions, With::SharedKeys]);
}

/// Makes one client read and write at random until `is_over` is set. The client uses its own key, unless `shared_keys`
/// gives the number of keys that all clients share. Returns the number of writes, or `None` if shrinking has removed
/// this client.
fn work(
    client: &mut Client,
    round: u32,
    number: u64,
    shared_keys: Option<u64>,
    bursts: &Bursts,
    is_over: &AtomicBool,
) -> Option<u64> {
    let mut timetable = Some(Timetable::new(round, number)).filter(|timetable| timetable.is_kept(client))?;
    let mut pacer = bursts.pacer(client.number());
    let own = number.to_string();
    let (mut appends, mut expected) = (0, String::new());
    if shared_keys.is_none() {
        client.put(&own, &expected);
    }
    let mut has_called = true;
    while !has_called || !is_over.load(Ordering::Relaxed) {
        if has_called {
            pacer.wait_for_turn();
        }
        let key = shared_keys.map_or_else(|| own.clone(), |keys| client.draws.below(keys).to_string());
        let value = text(round, number, appends);
        let is_append = client.draws.chance(0.5);
        let is_put = !is_append && shared_keys.is_some() && client.draws.chance(0.1);
        let method = if is_append {
            "Append"
        } else if is_put {
            "Put"
        } else {
            "Get"
        };
        let Some(is_kept) = timetable.keeps_call(client, method, &key) else { break };
        has_called = is_kept;
        if !is_kept {
            continue;
        }
        if is_append {
            client.append(&key, &value);
            expected.push_str(&value);
            appends += 1;
        } else if is_put {
            client.put(&key, &value);
            appends += 1; // Count puts too, so that every value is unique.
        } else if shared_keys.is_none() {
            client.expect(&key, &expected);
        } else {
            client.get(&key);
        }
    }
    Some(appends)
}

/// Returns a value to append that is unique to this round, client and count.
pub(crate) fn text(round: u32, client: u64, count: u64) -> String {
    format!("x {client} {round}.{count} y")
}

/// Checks that the key of client `of` holds exactly its `count` appends of this round, in order.
pub(crate) fn expect_appends(client: &mut Client, round: u32, of: u64, count: u64) {
    let expected: String = (0..count).map(|number| text(round, of, number)).collect();
    client.expect(&of.to_string(), &expected);
}

/// Splits the servers into two random groups about once a second, and returns after `length`.
fn split_repeatedly(lab: &Lab, bursts: &Bursts, length: Duration) {
    const PERIOD_MS: u64 = 1000;
    const PERIOD_MORE_MS: u64 = 200;

    let mut left = length;
    while !left.is_zero() {
        let first: Vec<usize> = (0..lab.count()).filter(|_| lab.chance(0.5)).collect();
        lab.split(&first);
        let period = left.min(Duration::from_millis(PERIOD_MS + lab.below(PERIOD_MORE_MS)));
        bursts.run_until_fault(period);
        left -= period;
    }
}
