//! Tests what `status` reports about unreachable servers and about several leaders.

use labrpc::{Service, tcp};
use serde_json::{Value, json};

use crate::cluster_fixture::Machines;
use crate::{eventually, has, run};

#[test]
fn status_reports_an_unreachable_leader() {
    let mut machines = Machines::unstarted();
    machines.cut(|from, _| from != 2);
    (0..2).for_each(|machine| machines.start(machine, &[&format!("--id={machine}"), &machines.cluster(3)]));
    let listen = format!("--listen=localhost:{}", machines.port + 5);
    let output = machines.try_start(2, &["--id=2", &machines.cluster(3), &listen]).unwrap();
    assert!(!output.contains("listening on localhost"), "it names the IP: {output}");
    eventually("the leader's name", || {
        machines
            .ask("status")
            .err()
            .filter(|output| output.contains("S2 is the leader") && output.contains("cannot reach it"))
    });
    machines.kill(&[2]);
    eventually("no leader", || machines.ask("status").err().filter(|output| output.contains("there is no leader")));
}

/// Runs the `status` subcommand against three mock servers and returns its output. `figures` contains the term and role
/// that each server reports, as JSON.
fn status_of(figures: [Value; 3]) -> Result<String, String> {
    let servers = [(); 3].map(|()| tcp::Server::bind("127.0.0.1:0").unwrap());
    let first = servers.each_ref().map(|server| server.address().to_string());
    let members = json!({"index": 0, "configuration": {"Stable": {"0": first[0], "1": first[1], "2": first[2]}}});
    for (id, (server, figures)) in servers.into_iter().zip(figures).enumerate() {
        let identity = json!({"id": id, "address": first[id], "first": first, "tokens": {"0": 7, "1": 8, "2": 9}});
        let status = json!({"identity": identity, "members": members, "figures": figures}).to_string();
        server.serve(Service::new().method("cluster.Status", move |()| status.clone()));
    }
    eventually("all answers", || {
        let result = run(&["status", "--cluster", &first.join(",")], "");
        let (Ok(output) | Err(output)) = &result;
        (!output.contains("no answer")).then_some(result)
    })
}

#[test]
fn status_fails_for_two_leaders_only_in_one_term() {
    let leader = |term: u64| json!({"term": term, "is_leader": true});
    let output = status_of([leader(3), leader(4), json!({"term": 4, "is_candidate": true})]).unwrap();
    let roles = ["old leader", " leader ", "candidate"];
    assert!(output.lines().zip(roles).all(|(line, role)| line.contains(role)), "{output}");
    has(&status_of([leader(4), leader(4), json!({"term": 4})]).unwrap_err(), "S0 and S1 are both leaders in term 4");
    has(&status_of([leader(3), json!({"term": 4}), json!({"term": 4})]).unwrap_err(), "there is no leader");
}
