//! The steps of part VKV, in the order of the tasks in `docs/vkv.md`.

use grading::harness::Setup;
use grading::suites::{HandoutStep, step};
use linear::versioned::Answer;
use testbed::{Fault, FaultRule, Leg, Testbed};

use super::PART;
use super::client::RecordedClerk;
use super::cluster::Cluster;
use super::graded::{check_versions, snapshot_rpc_vkv, speed};
use super::workload::{put_during_election, read_all};
use crate::servers::{MS, stable_leader};

/// A setup in which shrinking cannot remove faults, because a step's expectations may depend on them.
const SCRIPTED: Setup = Setup::empty();

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART, 1, "step_get_vkv", SCRIPTED, |lab| get(lab))
        .shows("a get goes through the log")
        .situation(
            "The clerk's first server is the leader. The clerk reads a key that does not exist, and reads it again \
             after the leader is disconnected.",
        )
        .hints(&[
            "`self.servers[0].call::<GetArgs, Result<Option<Versioned>, NoResult>>(\"Get\", &args)` sends the request. \
             Both types must match those of the handler.",
            "The handler calls `self.rsm.submit(Command::Get(args))?`, and `Store::apply` looks up the key.",
        ]),
    step(PART, 2, "step_put_vkv", SCRIPTED, |lab| put(lab))
        .shows("a put takes effect only if its version matches the key's")
        .situation(
            "The clerk's first server is the leader. The clerk tries each case in the handout's table. Then four \
             clerks race to create the same keys.",
        )
        .hints(&[
            "A put's reply has two layers: `NoResult` comes from `submit`, and `PutError` comes from the store.",
            "Compare the versions in `Store::apply`, not in the handler. Only the log decides which put comes first.",
        ]),
    step(PART, 3, "step_retry_vkv", SCRIPTED, |lab| retry(lab))
        .shows("the clerk tries other servers until it gets a result")
        .situation("The clerk's first server is a follower. Later the leader crashes, and then a request is lost.")
        .hints(&[
            "Treat an error from `call` and a `NoResult` reply alike: move on to the next server.",
            "During an election, every server returns `NoResult`. Sleep briefly and start over.",
        ]),
    step(PART, 3, "step_remember_vkv", SCRIPTED, |lab| remember(lab))
        .shows("the clerk starts each call at the last known leader")
        .situation("The clerk's last server is the leader. The test counts the requests of twenty calls.")
        .hints(&[
            "Keep the index of the server that returned the last result in a field of `Clerk`.",
            "Send a request to one server at a time. Otherwise, no put has a first attempt that you can trust.",
        ]),
    step(PART, 3, "step_speed_vkv", SCRIPTED, |lab| speed(lab, 100, None))
        .shows("a call waits only for a majority")
        .situation("One client makes 100 puts in a row. They may take 33 ms each on average.")
        .hints(&[
            "Sleep only after failed attempts, and wake `submit` as soon as its result is ready.",
            "If you use your own Raft, `start` must trigger replication without waiting for the next heartbeat.",
        ]),
    step(PART, 4, "step_maybe_vkv", SCRIPTED, |lab| lost_reply(lab))
        .shows("a retried put returns `Maybe` instead of `WrongVersion`")
        .situation("A put succeeds, but its reply is lost. Later, a put is rejected on its first attempt.")
        .hints(&[
            "The retry is rejected because the put's own first attempt has changed the version.",
            "Track retries for each call separately. `WrongVersion` on a first attempt is certain, so return it.",
        ]),
    step(PART, 4, "step_duplicate_vkv", SCRIPTED, |lab| late_duplicate(lab))
        .shows("an attempt that returned `NoResult` counts as an attempt")
        .situation("All servers reject a put during an election. Duplicates of those requests reach the new leader.")
        .hints(&[
            "A reply tells you what happened to one copy of a request. Another copy may still take effect.",
            "Every attempt after the first is a retry, no matter why the earlier attempts failed.",
        ]),
    step(PART, 5, "step_snapshot_vkv", SCRIPTED, |lab| snapshot_rpc_vkv(lab))
        .shows("a snapshot contains every key with its value and version")
        .situation("S2 misses many puts and receives a snapshot. It then becomes the leader, and all keys are read.")
        .hints(&[
            "`labrpc::encode(&self.entries)` returns the bytes, and `labrpc::decode(snapshot)` reverses that.",
            "`restore` replaces the entire store, including the keys that it already contains.",
        ]),
];

fn get(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    let leader = stable_leader(&cluster);
    let client = cluster.client();
    client.run(leader, |clerk| clerk.get("k"));

    // End the step before the leader is allowed to return `NoResult`, which the clerk does not handle yet.
    cluster.disconnect(leader);
    let get = client.start(leader, |clerk| clerk.get("k"));
    cluster.run_for(100 * MS);
    cluster.check(!get.is_done(), || {
        format!("a get returned although S{leader} was disconnected, and could not commit it")
    });
}

fn put(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    let leader = stable_leader(&cluster);
    check_versions(&cluster, leader);

    // Handlers do not always overlap, so the clients race for several keys.
    let clients = Vec::from_iter((0..4).map(|_| cluster.client()));
    for round in cluster.rounds(8) {
        let create = move |clerk: &mut RecordedClerk| clerk.put(&format!("contended {round}"), "one", 0);
        let racers = Vec::from_iter(clients.iter().map(|client| client.start(leader, create)));
        racers.into_iter().for_each(|racer| _ = cluster.finish(racer));
        cluster.judge_history();
    }
}

/// Every attempt that takes effect also gets a reply, so the clerk does not need to support `Maybe` for this step.
fn retry(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    let old = stable_leader(&cluster);
    let client = cluster.client();
    client.run((old + 1) % cluster.count(), |clerk| clerk.write("k", "one"));

    cluster.crash(old);
    client.run(old, |clerk| clerk.get("k"));

    let new = stable_leader(&cluster);
    cluster.set_faults([FaultRule::on(Leg::Request).once().then(Fault::Lose)]);
    client.run(new, |clerk| clerk.write("k", "two"));
    read_all(&cluster, &client);
}

fn remember(testbed: &Testbed) {
    const CALLS: u64 = 20;

    let cluster = Cluster::start(testbed, 5, None);
    let leader = stable_leader(&cluster);
    let requests = cluster.client().run((leader + 1) % cluster.count(), |clerk| {
        clerk.write("k", "first");
        clerk.get("k");
        let before = clerk.cluster.traffic.lock().requests_of(clerk.calls.number());
        for _ in 0..CALLS / 2 {
            clerk.write("k", "next");
            clerk.get("k");
        }
        clerk.cluster.traffic.lock().requests_of(clerk.calls.number()) - before
    });
    cluster.check(requests < 2 * CALLS, || {
        format!("the clerk sent {requests} requests for {CALLS} calls, although the test injected no faults")
    });
}

fn lost_reply(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    cluster.client().run(stable_leader(&cluster), |clerk| {
        clerk.write("k", "one");
        clerk.cluster.set_faults([FaultRule::on(Leg::Reply).once().then(Fault::Lose)]);
        clerk.update("k", "two");
        clerk.get("k");
        clerk.expect_rejection("k", 0, &Answer::WrongVersion);
    });
}

fn late_duplicate(testbed: &Testbed) {
    let cluster = Cluster::start(testbed, 3, None);
    let client = cluster.client();
    for round in cluster.rounds(12) {
        put_during_election(&cluster, &client, format!("k{round}"));
    }
}
