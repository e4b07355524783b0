//! Tests pre-vote, check-quorum and leadership transfer on three simulated servers, under many seeds.

use labrpc::{Network, Service};
use labsim::node::Node;
use labsim::time::Duration;
use labsim::{Config, elapsed, environment, links, simulate, thread};
use raft_config::{Extensions, TRANSFER_LEADERSHIP};

use super::replication_traffic_tests::{Server, start};
use crate::{
    ELECTION_TIMEOUT, EntryId, HEARTBEAT_INTERVAL, RequestVoteArgs, RequestVoteReply, ServerId, StartError, Term,
};

const SECOND: Duration = Duration::from_secs(1);
/// The one-way network delay of a message.
const DELAY: Duration = Duration::from_millis(2);

/// Runs `body` once for each of 20 seeds, on three servers that have applied one command. The first server is the
/// leader.
fn in_clusters<T: Send + 'static>(extensions: Extensions, body: fn(&Network, &[Server; 3]) -> T) -> Vec<T> {
    let run = |seed| {
        let outcome = simulate(Config::seed(seed).time_limit(60 * SECOND), move || {
            environment::set(extensions);
            let network = Network::new();
            let nodes = ["S0", "S1", "S2"].map(Node::new);
            for (from, to) in [(0, 1), (0, 2), (1, 2)].into_iter().flat_map(|(a, b)| [(a, b), (b, a)]) {
                links::change(nodes[from], nodes[to], |link| link.delay = DELAY..DELAY + DELAY / 2);
            }
            let mut servers = nodes.map(|node| start(&network, node));
            thread::sleep(5 * SECOND);
            servers.sort_by_key(|server| !server.raft.status().1);
            servers[0].raft.start("first".into()).expect("it leads");
            servers.iter().for_each(|server| _ = server.applied.recv());
            body(&network, &servers)
        });
        outcome.result.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"))
    };
    (0..20).map(run).collect()
}

/// Cuts or repairs the links between `server` and each of `others`.
fn set_links(server: &Server, others: &[&Server], up: bool) {
    for other in others {
        links::change(server.node, other.node, |link| link.up = up);
        links::change(other.node, server.node, |link| link.up = up);
    }
}

/// Asks `server` by RPC to transfer leadership, as an operator would. Returns true if it is not the leader afterward.
fn transfer(network: &Network, server: &Server) -> bool {
    let operator = Node::new("operator");
    links::change(operator, server.node, |link| link.delay = DELAY..DELAY + DELAY / 2);
    links::change(server.node, operator, |link| link.delay = DELAY..DELAY + DELAY / 2);
    network.end(operator, server.node).call(TRANSFER_LEADERSHIP, &()).expect("the link is up")
}

/// Waits until one of `servers` is the leader, and returns it with its term.
fn wait_for_leader<'a>(servers: &[&'a Server]) -> (&'a Server, Term) {
    loop {
        if let Some(leader) = servers.iter().find(|server| server.raft.status().1) {
            return (leader, leader.raft.status().0);
        }
        thread::sleep(DELAY / 2);
    }
}

/// Checks that the fault `disturb` deposes the leader when the extensions are disabled, but never when they are
/// enabled.
fn only_deposes_without_extensions(disturb: fn(&Network, &[Server; 3]) -> bool) {
    assert_eq!(in_clusters(Extensions::real_cluster(), disturb), [true; 20], "the leader keeps its term");
    assert_eq!(in_clusters(Extensions::default(), disturb), [false; 20], "the disturbance is a real one");
}

#[test]
fn a_follower_that_returns_causes_no_election() {
    only_deposes_without_extensions(|_, [leader, away, other]| {
        let before = leader.raft.status();
        set_links(away, &[leader, other], false);
        thread::sleep(3 * SECOND);
        set_links(away, &[leader, other], true);
        thread::sleep(3 * SECOND);
        leader.raft.status() == before
    });
}

#[test]
fn a_follower_that_reaches_only_the_other_follower_causes_no_election() {
    only_deposes_without_extensions(|_, [leader, cut, _]| {
        let before = leader.raft.status();
        set_links(cut, &[leader], false);
        thread::sleep(5 * SECOND);
        leader.raft.status() == before
    });
}

#[test]
fn a_restarted_server_grants_no_pre_vote_before_it_could_have_heard_the_leader() {
    in_clusters(Extensions::real_cluster(), |network, [leader, asking, restarted]| {
        set_links(restarted, &[leader], false);
        restarted.node.crash();
        restarted.node.restart();
        let _running = start(network, restarted.node);
        let args = RequestVoteArgs { term: 99, candidate: ServerId(0), last: EntryId { term: 98, index: 9 } };
        let end = network.end(asking.node, restarted.node);
        let grants = || end.call::<_, RequestVoteReply>("PreVote", &args).expect("the link is up").granted;
        assert!(!grants());
        thread::sleep(ELECTION_TIMEOUT.start);
        assert!(grants());
    });
}

#[test]
fn a_server_that_calls_but_takes_no_calls_causes_no_election() {
    only_deposes_without_extensions(|network, [leader, deaf, _]| {
        let before = leader.raft.status();
        network.serve(deaf.node, Service::new());
        thread::sleep(5 * SECOND);
        leader.raft.status() == before
    });
}

/// A leader that gets no replies from its followers steps down, and one of them is elected. If it did not step down,
/// they would keep receiving its heartbeats and deny every pre-vote.
#[test]
fn a_leader_that_hears_no_majority_steps_down_and_is_replaced() {
    in_clusters(Extensions::real_cluster(), |_, [leader, a, b]| {
        let (term, _) = leader.raft.status();
        [a, b].iter().for_each(|follower| links::change(follower.node, leader.node, |link| link.up = false));
        thread::sleep(ELECTION_TIMEOUT.end + 2 * HEARTBEAT_INTERVAL);
        assert_eq!(leader.raft.start("refused".into()), Err(StartError::NotLeader));
        assert!(wait_for_leader(&[a, b]).1 > term);
    });
}

/// A server with a higher term but a shorter log does not keep the server with the longer log from being elected.
#[test]
fn a_pre_candidate_learns_the_higher_term_of_a_voter() {
    in_clusters(Extensions::real_cluster(), |_, [leader, complete, behind]| {
        set_links(behind, &[leader, complete], false);
        leader.raft.start("second".into()).expect("it leads");
        complete.applied.recv().expect("it lives");
        leader.node.crash();
        behind.raft.with_state(|state| state.observe_term(9));
        set_links(behind, &[complete], true);
        let (elected, term) = wait_for_leader(&[complete, behind]);
        assert_eq!((elected.node, term), (complete.node, 10));
    });
}

#[test]
fn a_transfer_takes_less_than_a_heartbeat_and_loses_no_command() {
    in_clusters(Extensions::real_cluster(), |network, [leader, a, b]| {
        let term = leader.raft.status().0;
        let raft = leader.raft.clone();
        // Slow down one follower's link and the leader's disk, so that the other follower stores the last entry before
        // it is committed.
        links::change(leader.node, b.node, |link| link.delay = 8 * DELAY..9 * DELAY);
        leader.node.disk().set_sync_delay(8 * DELAY..9 * DELAY);
        let client = leader.node.spawn("client", move || {
            let start = |_| raft.start("more".into()).inspect(|_| thread::sleep(DELAY / 4)).ok();
            (0..).map_while(start).last().expect("the first command is taken")
        });
        thread::sleep(10 * DELAY);
        let begun = elapsed();
        assert!(transfer(network, leader));
        assert_eq!(wait_for_leader(&[a, b]).1, term + 1);
        assert!(elapsed() - begun < HEARTBEAT_INTERVAL, "it took {:?}", elapsed() - begun);
        let last_taken = client.join().expect("it ends at the first refusal");
        assert_eq!(leader.applied.try_iter().last().map(|message| message.index()), Some(last_taken.index));
        assert!(transfer(network, leader), "a follower has nothing to hand over");
    });
}

#[test]
fn a_transfer_chooses_a_follower_that_is_alive_and_lets_it_catch_up() {
    fn hands_over(network: &Network, leader: &Server, alive: &Server) {
        let begun = elapsed();
        assert!(transfer(network, leader));
        wait_for_leader(&[alive]);
        assert!(elapsed() - begun < HEARTBEAT_INTERVAL, "it took {:?}", elapsed() - begun);
    }
    in_clusters(Extensions::real_cluster(), |network, [leader, dead, alive]| {
        dead.node.crash();
        hands_over(network, leader, alive);
    });
    in_clusters(Extensions::real_cluster(), |network, [leader, dead, behind]| {
        set_links(behind, &[leader], false);
        leader.raft.start("second".into()).expect("it leads");
        leader.applied.recv().expect("it lives");
        dead.node.crash();
        set_links(behind, &[leader], true);
        let (term, _) = leader.raft.status();
        assert!(transfer(network, leader));
        assert_eq!(wait_for_leader(&[behind]).1, term + 1);
    });
}

/// A leadership transfer returns only after the successor has the old leader's vote, even if a slow disk delays that
/// vote.
#[test]
fn the_old_leader_has_voted_when_a_transfer_returns() {
    in_clusters(Extensions::real_cluster(), |network, [leader, dead, alive]| {
        let term = leader.raft.status().0;
        let sync = 25 * DELAY;
        [leader, alive].iter().for_each(|server| server.node.disk().set_sync_delay(sync..sync + DELAY));
        dead.node.crash();
        assert!(transfer(network, leader));
        leader.node.crash();
        assert_eq!(alive.raft.status(), (term + 1, true));
    });
}

#[test]
fn a_leader_accepts_commands_again_after_a_failed_transfer() {
    in_clusters(Extensions::default(), |network, [leader, a, b]| {
        set_links(leader, &[a, b], false);
        assert!(!transfer(network, leader));
        assert!(leader.raft.start("more".into()).is_ok());
    });
}

#[test]
fn a_stale_timeout_now_does_not_start_an_election() {
    in_clusters(Extensions::real_cluster(), |network, [leader, follower, _]| {
        let before = leader.raft.status();
        assert_eq!(network.end(leader.node, follower.node).call("TimeoutNow", &(before.0 - 1)), Ok(()));
        thread::sleep(SECOND);
        assert_eq!(leader.raft.status(), before);
    });
}
