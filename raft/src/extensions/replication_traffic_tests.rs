//! Tests what three simulated servers send and when, with slow links, a slow disk or a large snapshot.

use std::sync::Arc;

use labrpc::Network;
use labsim::channel::{self, Receiver};
use labsim::node::Node;
use labsim::time::Duration;
use labsim::{Config, elapsed, environment, links, simulate, thread};
use raft_config::{Limits, Timeouts};

use crate::{ApplyMsg, Raft, ServerId, Settings};

const MS: Duration = Duration::from_millis(1);

pub(super) struct Server {
    pub(super) node: Node,
    pub(super) raft: Arc<Raft>,
    pub(super) applied: Receiver<ApplyMsg>,
}

/// Starts a Raft server on `node`, as a member of the cluster of S0, S1 and S2.
pub(super) fn start(network: &Network, node: Node) -> Server {
    let ends = ["S0", "S1", "S2"].map(|name| network.end(node, node).to(name)).to_vec();
    let (apply, applied) = channel::unbounded();
    let raft =
        node.spawn("start", move || Raft::new(ends, ServerId(node.id().0), node.disk(), apply, Settings::default()));
    let raft = raft.join().expect("it starts");
    network.serve(node, raft.service());
    Server { node, raft, applied }
}

/// Runs the test `body` on three simulated servers whose messages take 40 ms, after they have applied one command. The
/// first server is the leader, and its term must not change. `window` is the maximum number of batches in flight to one
/// follower.
fn in_cluster<T: Send + 'static>(window: usize, body: impl FnOnce(&Network, &[Server; 3]) -> T + Send + 'static) -> T {
    let outcome = simulate(Config::seed(1).time_limit(60_000 * MS), move || {
        let mut limits = Limits::default();
        (limits.window, limits.batch_bytes, limits.piece_bytes) = (window, 10_000, 10_000);
        environment::set(limits);
        environment::set(Timeouts { election: 1000 * MS..2000 * MS, heartbeat: 100 * MS });
        let network = Network::new();
        let nodes = ["S0", "S1", "S2"].map(Node::new);
        for (from, to) in nodes.into_iter().flat_map(|from| nodes.map(|to| (from, to))).filter(|(from, to)| from != to)
        {
            links::change(from, to, |link| link.delay = 40 * MS..40 * MS + MS / 1000);
        }
        let mut servers = nodes.map(|node| start(&network, node));
        thread::sleep(990 * MS);
        assert!(servers.iter().all(|server| server.raft.status().0 == 0), "the timeouts that were set hold");
        thread::sleep(5000 * MS);
        servers.sort_by_key(|server| !server.raft.status().1);
        let term = servers[0].raft.start("first".into()).expect("it leads").term;
        servers.iter().for_each(|server| _ = server.applied.recv());
        let result = body(&network, &servers);
        assert_eq!(servers[0].raft.status().0, term);
        result
    });
    outcome.result.unwrap()
}

#[test]
fn a_command_does_not_wait_for_the_previous_reply_2b() {
    let wait_ms = |window| {
        in_cluster(window, |_, [leader, ..]| {
            leader.raft.start("one".into()).expect("it leads");
            thread::sleep(20 * MS);
            let begun = elapsed();
            leader.raft.start("two".into()).expect("it leads");
            leader.applied.iter().nth(1);
            (elapsed() - begun).as_millis()
        })
    };
    assert_eq!((wait_ms(8), wait_ms(1)), (80, 140));
}

#[test]
fn the_window_limits_the_batches_in_flight_2b() {
    in_cluster(4, |network, [leader, ..]| {
        let before = network.traffic().bytes();
        (0..100).for_each(|_| _ = leader.raft.start(vec![0; 5000].into()));
        thread::sleep(70 * MS);
        let commands = (network.traffic().bytes() - before) / 5000;
        assert!(
            (2 * 7..=2 * 8).contains(&commands),
            "four batches of two to each, but the first may have one: {commands}"
        );
    });
}

#[test]
fn one_slow_disk_does_not_delay_commits_2c() {
    for slow in 0..2 {
        in_cluster(8, move |_, servers| {
            servers[slow].node.disk().set_sync_delay(5000 * MS..5001 * MS);
            let begun = elapsed();
            for _ in 0..100 {
                servers[0].raft.start("more".into()).expect("it leads");
                servers[0].applied.recv().expect("it lives");
            }
            assert!(elapsed() - begun < 100 * 85 * MS);
        });
    }
}

#[test]
fn a_snapshot_is_sent_once_and_again_only_after_a_restart_2d() {
    in_cluster(8, |network, [leader, away, _]| {
        away.node.crash();
        leader.raft.start("missed".into()).expect("it leads");
        let data: Vec<u8> = (0..500_000_u32).map(|at| (at % 251) as u8).collect();
        leader.raft.snapshot(leader.applied.recv().expect("it lives").index(), data.clone().into());
        let before = network.traffic().bytes();
        let chunks = || (network.traffic().bytes() - before) / 10_000;
        thread::sleep(3000 * MS);
        assert_eq!(chunks(), 1, "while it is down");

        away.node.restart();
        let _first_incarnation = start(network, away.node);
        thread::sleep(1000 * MS);
        away.node.crash();
        away.node.restart();
        let lost = chunks();
        let back = start(network, away.node);
        assert!(
            back.applied
                .iter()
                .any(|message| matches!(message, ApplyMsg::Snapshot { data: received, .. } if received == data))
        );
        assert!(lost > 5 && (50..=52).contains(&(chunks() - lost)), "{lost} pieces, and {} in all", chunks());
    });
}

#[test]
fn a_leader_steps_down_if_its_disk_hangs_2c() {
    in_cluster(8, |_, [leader, ..]| {
        leader.node.disk().set_sync_delay(50_000 * MS..50_001 * MS);
        leader.raft.start("more".into()).expect("it leads");
        thread::sleep(20_400 * MS);
        assert!(!leader.raft.status().1);
    });
}

#[test]
fn a_large_batch_is_resent_only_if_it_is_lost_2b() {
    in_cluster(8, |network, [leader, slow, cut]| {
        links::change(leader.node, slow.node, |link| link.delay = 500 * MS..501 * MS);
        links::change(leader.node, cut.node, |link| link.up = false);
        let before = network.traffic().bytes();
        leader.raft.start(vec![0; 100_000].into()).expect("it leads");
        thread::sleep(500 * MS);
        links::change(leader.node, cut.node, |link| link.up = true);
        assert_eq!(slow.applied.recv(), cut.applied.recv());
        assert_eq!((network.traffic().bytes() - before) / 100_000, 3);
    });
}

#[test]
fn a_follower_that_has_lost_entries_gets_them_again_2c() {
    in_cluster(8, |network, [leader, damaged, _]| {
        damaged.node.crash();
        damaged.node.restart();
        damaged.node.disk().truncate("log", 0);
        damaged.node.disk().sync();
        let back = start(network, damaged.node);
        assert_eq!(back.applied.recv().map(|message| message.index()), Ok(1));
        assert!(leader.raft.status().1);
    });
}
