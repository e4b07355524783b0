//! A sample lab without Raft, whose servers issue numbered tickets and must never issue the same ticket twice.

use labrpc::Service;
use labsim::sync::Mutex;
use labsim::time::Duration;
use tests::harness::{Host, Testbed};
use tests::suites::{LabTest, Part, Setup};

pub(crate) const TEST: LabTest = LabTest {
    name: "tickets_0a",
    part: Part { name: "0a", title: "a ticket server" },
    title: "no ticket is handed out twice",
    points: 0,
    setup: Setup::empty().flexible(0),
    must_see: &[],
    body: |lab| take_tickets(lab, ticket_server),
};

#[test]
fn tickets_0a() {
    tests::run::cargo_test_of(&TEST);
}

#[derive(Clone, serde::Serialize)]
pub(crate) struct Counter {
    pub(crate) ticket: usize,
}

/// Starts a ticket server. It restores its counter from a file that has one byte per issued ticket.
fn ticket_server(host: &Host) -> Service {
    let disk = host.node().disk();
    let counter = Counter { ticket: disk.len("tickets") };
    let counter = Mutex::observed(counter, |counter, watch| watch.publish(|| counter.clone()));
    Service::new().method("Take", move |(): ()| {
        let mut counter = counter.lock();
        disk.append("tickets", b".");
        disk.sync();
        counter.ticket += 1;
        counter.ticket
    })
}

pub(crate) fn take_tickets(testbed: &Testbed, server: fn(&Host) -> Service) {
    let desks = testbed.group("desk", 2, server);
    let mut highest = [0; 2];
    desks.watch("tickets rise", move |_, server, counter: &Counter| {
        let before = std::mem::replace(&mut highest[server], counter.ticket);
        if counter.ticket > before { Ok(()) } else { Err(format!("ticket {} follows {before}", counter.ticket)) }
    });
    for _ in testbed.rounds(5) {
        let client = testbed
            .spawn_client(|host| host.ends("desk").iter().all(|desk| desk.call::<(), usize>("Take", &()).is_ok()));
        testbed.check(testbed.join_client(client), || "a desk does not answer".to_owned());
        let server = desks.any_server();
        desks.crash(server);
        testbed.run_for(Duration::from_millis(100));
        desks.restart(server);
    }
}
