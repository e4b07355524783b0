//! Defines deliberately failing variants of this folder's sample lab tests, each with a planted bug.

use labrpc::Service;
use labsim::disk::Image;
use labsim::node::Node;
use labsim::sync::Mutex;
use tests::harness::{ELECTION_TIME, Host, Retry, Testbed, command};
use tests::suites::{LabTest, Setup};

use super::ticket_server_example::{self, Counter, take_tickets};
use super::two_groups_example;

pub(crate) const LOST_DISK: LabTest = LabTest {
    name: "lost_disk_2c",
    setup: Setup::empty().flexible(0),
    body: |lab| lost_disk(lab),
    ..two_groups_example::TEST
};

pub(crate) const UNSYNCED_TICKETS: LabTest = LabTest {
    name: "unsynced_tickets_0a",
    body: |lab| take_tickets(lab, unsynced_server),
    ..ticket_server_example::TEST
};

/// A sample lab test that must fail: it restarts a server of the Raft group named `shard` with an erased disk. It first
/// injects unrelated faults, which shrinking should remove.
fn lost_disk(testbed: &Testbed) {
    let controller = testbed.raft_group("controller", &Setup::reliable(3));
    let shard = testbed.raft_group("shard", &Setup::reliable(5));
    controller.crash(1);
    shard.disconnect(4);
    controller.one(command(1), 2, Retry::Yes);
    shard.one(command(2), 4, Retry::Yes);
    shard.crash(1);
    if !shard.is_up(1) {
        let node = Node::named(&shard.name_of(1)).expect("it is a server");
        node.restart();
        node.disk().restore(&Image::default());
        node.crash();
    }
    testbed.run_for(ELECTION_TIME / 10);
    shard.restart(1);
    testbed.run_for(ELECTION_TIME);
}

/// A ticket server that does not sync its disk.
fn unsynced_server(host: &Host) -> Service {
    let disk = host.node().disk();
    let counter = Counter { ticket: disk.len("tickets") };
    let counter = Mutex::observed(counter, |counter, watch| watch.publish(|| counter.clone()));
    Service::new().method("Take", move |(): ()| {
        let mut counter = counter.lock();
        disk.append("tickets", b".");
        counter.ticket += 1;
        counter.ticket
    })
}
