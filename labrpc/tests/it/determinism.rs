//! Tests that a seed always gives the same run, and that a call's random faults do not depend on other nodes' calls.

use labrpc::{CallError, Service};
use labsim::node::Node;
use labsim::time::Duration;
use labsim::{Config, links, simulate, thread};

use super::{Counter, TOLERANCE, ms, run, timed};

type Called = (Result<u64, CallError>, Duration);

/// Runs four nodes that call each other over a faulty network, and crashes one. Returns the results and the byte count.
fn busy() -> (Vec<Called>, u64) {
    let network = labrpc::Network::new();
    network.set_reliable(false);
    network.set_long_reordering(true);
    let nodes: Vec<Node> = ["a", "b", "c", "d"].map(Node::new).into();
    for node in &nodes {
        network.serve(*node, Service::new().method("echo", |n: u64| n));
    }
    links::change(nodes[0], nodes[1], |link| {
        link.delay = ms(1)..ms(50);
        link.loss = 0.1;
        link.duplicate = 0.3;
    });

    let mut callers = Vec::new();
    for from in &nodes {
        for to in &nodes {
            let end = network.end(*from, *to);
            let call = move |n| timed(|| end.call("echo", &n));
            callers.push(thread::spawn("caller", move || (0..10).map(call).collect::<Vec<Called>>()));
        }
    }
    thread::sleep(ms(2000));
    nodes[3].crash();
    let called = callers.into_iter().flat_map(|caller| caller.join().unwrap()).collect();
    (called, network.traffic().bytes())
}

#[test]
fn the_same_seed_produces_the_same_run() {
    let mut hashes = std::collections::BTreeSet::new();
    for seed in 0..10 {
        let first = simulate(Config::seed(seed), busy);
        let again = simulate(Config::seed(seed), busy);
        assert_eq!(first.hash, again.hash, "seed {seed}");
        assert_eq!((first.steps, first.elapsed, first.threads), (again.steps, again.elapsed, again.threads));
        assert_eq!(first.result.unwrap(), again.result.unwrap(), "seed {seed}");
        hashes.insert(first.hash);
    }
    assert_eq!(hashes.len(), 10, "two seeds were the same run");
}

/// Makes 200 calls from node c to node d, while node a makes `others` unrelated calls to node b. Returns the results of
/// c's calls and the number of times that d's handler ran.
fn calls_with_other_traffic(seed: u64, others: u64) -> (Vec<Called>, u64) {
    run(seed, move || {
        let network = labrpc::Network::new();
        network.set_reliable(false);
        network.set_long_reordering(true);
        let [a, b, c, d] = ["a", "b", "c", "d"].map(Node::new);
        let runs = Counter::default();
        let counted = runs.clone();
        network.serve(b, Service::new().method("echo", |n: u64| n));
        let echo = move |n: u64| {
            counted.add();
            n
        };
        network.serve(d, Service::new().method("echo", echo));
        for (from, to) in [(a, b), (c, d), (d, c)] {
            links::change(from, to, |link| {
                link.loss = 0.05;
                link.delay = ms(5)..ms(20);
                link.duplicate = 0.2;
            });
        }

        let other_end = network.end(a, b);
        thread::spawn("other", move || {
            for n in 0..others {
                let _ = other_end.call::<u64, u64>("echo", &n);
            }
        });
        let end = network.end(c, d);
        let called: Vec<Called> = (0..200).map(|n| timed(|| end.call("echo", &n))).collect();
        thread::sleep(ms(100));
        (called, runs.get())
    })
}

#[test]
fn a_call_between_two_nodes_changes_no_other_call() {
    for seed in 0..10 {
        let (alone, runs_alone) = calls_with_other_traffic(seed, 0);
        let lost = alone.iter().filter(|(result, _)| result.is_err()).count();
        assert!((20..100).contains(&lost), "seed {seed}: {lost} of 200 were lost, so nothing was at stake");

        for others in [1, 2, 50] {
            let (beside, runs_beside) = calls_with_other_traffic(seed, others);
            assert_eq!(runs_alone, runs_beside, "seed {seed}, {others} others: another number of requests arrived");
            for (n, (one, other)) in alone.iter().zip(&beside).enumerate() {
                assert_eq!(one.0, other.0, "seed {seed}, {others} others: call {n} ended otherwise");
                let apart = one.1.abs_diff(other.1);
                assert!(apart < TOLERANCE, "seed {seed}, {others} others: call {n} took {:?} and {:?}", one.1, other.1);
            }
        }
    }
}

/// Makes one failing call for each pair of nodes in `calls` and returns each call's duration in milliseconds. No node
/// runs a service, and each call uses a new `ClientEnd`.
fn times_to_fail(calls: Vec<(usize, usize)>) -> Vec<u128> {
    run(3, move || {
        let (network, nodes) = (labrpc::Network::new(), ["a", "b", "c", "d"].map(Node::new));
        let call = |(from, to): (usize, usize)| {
            let (result, took) = timed(|| network.end(nodes[from], nodes[to]).call::<u64, u64>("echo", &1));
            assert_eq!(result, Err(CallError::Lost));
            took.as_millis()
        };
        calls.into_iter().map(call).collect()
    })
}

#[test]
fn a_call_to_an_unreachable_server_changes_no_call_of_another_pair() {
    let after = |others: usize| times_to_fail([vec![(0, 1); others], vec![(2, 3); 50]].concat()).split_off(others);
    assert_eq!(after(0), after(1));
    assert_eq!(after(0), after(20));
}

#[test]
fn each_directed_pair_of_nodes_has_one_stream_which_all_its_ends_share() {
    let [to_b, to_a, to_c] = [(0, 1), (1, 0), (0, 2)].map(|pair| times_to_fail(vec![pair; 20]));
    assert!(to_b != to_a && to_b != to_c && to_a != to_c);
    assert!(to_b.iter().any(|took| *took != to_b[0]));
    let with_one_end = run(3, || {
        let pair = super::Pair::new();
        (0..20).map(|_| pair.timed_echo().1.as_millis()).collect::<Vec<_>>()
    });
    assert_eq!(with_one_end, to_b);
}
