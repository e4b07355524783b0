//! Tests the results and errors of a clerk's calls, and what they imply about whether a command was executed.
//!
//! Clerk timeouts and session eviction are optional, so their tests are ignored by default. Run them with
//! `cargo test -p kvraft --test clerk -- --ignored`.
//!
//! The `tests` crate checks whole histories for linearizability.

mod cluster;

use kvraft::{Clerk, ClerkError, Reads, Settings, Why};
use labsim::node::Node;
use labsim::thread;
use labsim::time::Duration;

use self::cluster::{Cluster, on_each_seed};

const PATIENCE: Duration = Duration::from_millis(1500);

#[test]
fn writes_are_visible_in_both_read_modes_3a() {
    for reads in [Reads::Log, Reads::Index] {
        on_each_seed(Settings { reads, ..Settings::default() }, move |cluster| {
            cluster.client("client", |ends| {
                let mut clerk = Clerk::new(ends);
                assert_eq!(clerk.get("k"), Ok(String::new()));
                clerk.put("k", "a").unwrap();
                clerk.append("k", "b").unwrap();
                assert_eq!(clerk.get("k"), Ok("ab".to_owned()));
            });
            cluster.client("reader", |ends| assert_eq!(Clerk::new(ends).get("k"), Ok("ab".to_owned())));
        });
    }
}

#[test]
#[ignore = "a clerk's patience is optional"]
fn a_call_that_no_server_accepts_is_not_executed_3a() {
    on_each_seed(Settings::default(), |cluster| {
        let servers = cluster.servers.clone();
        cluster.client("client", move |ends| {
            let mut clerk = Clerk::new(ends.clone()).with_patience(PATIENCE);
            clerk.put("k", "z").unwrap();
            servers.iter().for_each(|server| server.kill());
            let nobody = ClerkError::NotExecuted(Why::OutOfPatience);
            assert_eq!(clerk.put("k", "a"), Err(nobody), "it has a session");
            assert_eq!(Clerk::new(ends).with_patience(PATIENCE).put("k", "a"), Err(nobody), "it has none");
            assert_eq!(clerk.get("k"), Err(nobody));
        });
    });
}

/// If the leader accepts a write but cannot commit it before the clerk's timeout, the clerk returns `MaybeExecuted`.
/// The write then takes effect at most once.
#[test]
#[ignore = "a clerk's patience is optional"]
fn an_accepted_but_unanswered_call_may_have_executed_3a() {
    on_each_seed(Settings::default(), |cluster| {
        let shared = (cluster.network.clone(), cluster.nodes.clone());
        let cluster_of = move || Cluster { network: shared.0.clone(), nodes: shared.1.clone(), servers: Vec::new() };
        cluster.client("client", move |ends| {
            let mut clerk = Clerk::new(ends).with_patience(PATIENCE);
            clerk.put("k", "a").unwrap();
            cluster_of().set_joined(false);
            assert_eq!(clerk.append("k", "b"), Err(ClerkError::MaybeExecuted(Why::OutOfPatience)));
            cluster_of().set_joined(true);
            thread::sleep(Duration::from_secs(1));
            let mut clerk = clerk.with_patience(Duration::from_secs(10));
            // Once the next write succeeds, the timed-out write has either been executed or never will be.
            clerk.append("k", "c").unwrap();
            let value = clerk.get("k").unwrap();
            assert!(["abc", "ac"].contains(&value.as_str()), "{value}");
            thread::sleep(Duration::from_secs(1));
            assert_eq!(clerk.get("k"), Ok(value));
        });
    });
}

#[test]
#[ignore = "evicting sessions is optional"]
fn a_clerk_reports_an_evicted_session_3a() {
    on_each_seed(Settings { sessions_max: 1, ..Settings::default() }, |cluster| {
        let network = cluster.network.clone();
        let nodes = cluster.nodes.clone();
        cluster.client("first", move |ends| {
            let mut first = Clerk::new(ends);
            first.put("k", "a").unwrap();
            let other = Node::new("second");
            let ends = nodes.iter().map(|node| network.end(other, *node)).collect();
            other.spawn("client", move || Clerk::new(ends).append("k", "b")).join().unwrap().unwrap();
            assert_eq!(first.append("k", "c"), Err(ClerkError::NotExecuted(Why::SessionExpired)));
            assert_eq!(first.get("k"), Ok("ab".to_owned()), "a read needs no session");
            first.append("k", "d").unwrap();
            assert_eq!(first.get("k"), Ok("abd".to_owned()));
        });
    });
}
