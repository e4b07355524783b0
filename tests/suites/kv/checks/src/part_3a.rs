//! Tests lab part 3A: a key-value service on Raft (§8).
//!
//! Most tests run the client workload in `workload.rs`. The client's methods are defined in `grading::harness`.

use labsim::time::Duration;

use super::workload::With::{Crashes, Partitions};
use super::workload::{crashes_and_partitions, expect_appends, shared_keys, text, workload};
use grading::harness::{ELECTION_TIME, Lab};
use grading::suites::{LabTest, PART_3A, Setup, test};
use testbed::check::{Code, Finding};

/// The time limit for 1000 successive appends by one client. That is 33.3 ms each, a third of a heartbeat interval.
const SPEED_LIMIT: Duration = Duration::from_millis(33_300);

const RELIABLE: Setup = Setup::reliable(5).key_value(None).flexible(3);
const UNRELIABLE: Setup = Setup::unreliable(5).key_value(None).flexible(3);

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_3A, "basic_3a", RELIABLE, basic).shows("one client reads its own writes"),
    test(PART_3A, "speed_3a", Setup::reliable(3).key_value(None), speed)
        .shows("a call does not wait for the next heartbeat"),
    test(PART_3A, "concurrent_3a", RELIABLE, |lab| workload(lab, 5, &[])).shows("many clients, each with its own key"),
    test(PART_3A, "unreliable_3a", UNRELIABLE, |lab| workload(lab, 5, &[])).shows("many clients on a lossy network"),
    test(PART_3A, "unreliable_one_key_3a", Setup::unreliable(3).key_value(None), unreliable_one_key)
        .shows("concurrent appends to one key each take effect exactly once"),
    test(PART_3A, "one_partition_3a", Setup::reliable(5).key_value(None), one_partition)
        .shows("only the majority side of a partition serves clients"),
    test(PART_3A, "many_partitions_one_client_3a", RELIABLE, |lab| workload(lab, 1, &[Partitions]))
        .shows("repeated partitions, with one client"),
    test(PART_3A, "many_partitions_many_clients_3a", RELIABLE, |lab| workload(lab, 5, &[Partitions]))
        .shows("repeated partitions, with many clients"),
    test(PART_3A, "persist_one_client_3a", RELIABLE, |lab| workload(lab, 1, &[Crashes]))
        .shows("no data is lost when all servers crash"),
    test(PART_3A, "persist_concurrent_3a", RELIABLE, |lab| workload(lab, 5, &[Crashes]))
        .shows("no data is lost when all servers crash, with many clients"),
    test(PART_3A, "persist_concurrent_unreliable_3a", UNRELIABLE, |lab| workload(lab, 5, &[Crashes]))
        .shows("all servers crash, on a lossy network"),
    test(PART_3A, "persist_partition_3a", RELIABLE, crashes_and_partitions).shows("crashes and partitions"),
    test(PART_3A, "persist_partition_unreliable_3a", UNRELIABLE, crashes_and_partitions)
        .shows("crashes, partitions and lost messages"),
    test(PART_3A, "persist_partition_unreliable_linearizable_3a", Setup { servers: 7, ..UNRELIABLE }, shared_keys)
        .shows("crashes, partitions and lost messages, with clients that share keys"),
];

fn basic(lab: &Lab) {
    workload(lab, 1, &[]);
    lab.kill_all();
}

/// Shows that successive appends are fast, because each waits only for a majority and not for the next heartbeat.
pub(crate) fn speed(lab: &Lab) {
    const APPENDS: u64 = 1000;

    lab.check_one_leader();
    let made = lab.with_client(|client| {
        client.put("0", "");
        let begun = labsim::elapsed();
        for number in 0..APPENDS {
            client.append("0", &text(0, 0, number));
            if labsim::elapsed() - begun > SPEED_LIMIT {
                return number + 1;
            }
        }
        expect_appends(client, 0, 0, APPENDS);
        APPENDS
    });

    lab.judge_history();
    if made < APPENDS {
        // The last append returned after the time limit, so it does not count.
        let in_time = made - 1;
        lab.end(
            Finding::new(Code::TooSlow)
                .actual(in_time)
                .expected(APPENDS)
                .subject(SPEED_LIMIT.as_millis())
                .detail(": each call should wait only for a majority"),
        );
    }
}

/// Shows that when several clients append to one key, each value appears exactly once, and each client's values appear
/// in order.
fn unreliable_one_key(lab: &Lab) {
    const CLIENTS: u64 = 5;
    const APPENDS: u64 = 10;

    let all: Vec<usize> = (0..lab.count()).collect();
    lab.with_client(|client| client.put("k", ""));
    let work = |number| {
        lab.client(&all, move |client| {
            for count in 0..APPENDS {
                if client.keeps_call(count, "Append", "k") {
                    client.append("k", &text(0, number, count));
                }
            }
        })
    };
    let clients: Vec<_> = (0..CLIENTS).map(work).collect();
    clients.into_iter().for_each(|client| lab.finish(client));
    lab.with_client(|client| client.get("k"));
    lab.judge_history();
}

/// Shows that a leader in a minority partition answers no clients, while the majority elects a new leader and keeps
/// serving. The calls that are waiting in the minority finish once the partition heals.
fn one_partition(lab: &Lab) {
    let first = lab.check_one_leader();
    lab.with_client(|client| {
        client.put("1", "13");
        client.expect("1", "13");
        // Two separate calls must both be executed, even if their arguments are identical.
        client.append("2", "x");
        client.append("2", "x");
        client.expect("2", "xx");
    });

    // Separate the leader and one follower from the other three servers.
    let minority = [first, (first + 1) % lab.count()];
    let majority: Vec<usize> = (0..lab.count()).filter(|server| !minority.contains(server)).collect();
    lab.split(&minority);
    let writes_14 = lab.client(&majority, |client| {
        client.put("1", "14");
        client.expect("1", "14");
    });
    lab.finish(writes_14);

    let put = lab.client(&minority, |client| client.put("1", "15"));
    let get = lab.client(&minority, |client| client.get("1"));
    let before = lab.calls_returned();
    lab.run_for(ELECTION_TIME);
    let returned = lab.calls_returned() - before;
    lab.judge_history(); // Check this first, because an incorrect result makes a more useful report.
    lab.require(returned == 0, Code::MinorityAnswers, || {
        format!(
            "{returned} of two calls returned, although their clients could reach only servers {minority:?} out of \
             five"
        )
    });

    let writes_16 = lab.client(&majority, |client| {
        client.expect("1", "14");
        client.put("1", "16");
        client.expect("1", "16");
    });
    lab.finish(writes_16);

    lab.connect_all();
    lab.connect_clients();
    lab.finish(put);
    lab.finish(get);
    lab.with_client(|client| client.expect("1", "15"));
    lab.judge_history();
}
