//! Tests lab part 1A: one server with versioned puts, and a clerk that calls it over a network that loses messages.

use std::collections::BTreeMap;

use labsim::rand::Stream;
use labsim::time::Duration;
use linear::versioned::Answer::{Found, Maybe, NoKey, Stored, WrongVersion};

use grading::harness::Lab;
use grading::suites::{LabTest, PART_1A, Setup, test};
use testbed::Leg;
use testbed::check::{Code, Finding};

use crate::server::{Client, RecordedClerk, SingleServer, lose_first};
use crate::student::Clerk;

/// The setup of a test that starts the single server itself, on a reliable network.
pub(crate) const RELIABLE: Setup = Setup::TESTBED;
/// The same setup on the course's unreliable network.
pub(crate) const UNRELIABLE: Setup = Setup::UNRELIABLE_TESTBED;
/// The setup for an adversary test, which runs with as many seeds as the other parts' adversary tests.
pub(crate) const ADVERSARY: Setup = Setup::ADVERSARY_TESTBED;

/// How many bytes the server's `Debug` output may grow by while its set of keys stays the same. This leaves room for a
/// few counters.
const GROWTH_BYTES_MAX: usize = 200;

pub(crate) const TESTS: &[LabTest] = &[
    test(PART_1A, "reliable_put_1a", RELIABLE, versions)
        .shows("a put takes effect only if its version matches the key's"),
    test(PART_1A, "racing_puts_1a", RELIABLE, |lab| race(lab, 10, 25))
        .shows("exactly one of several puts with the same version succeeds"),
    test(PART_1A, "memory_1a", RELIABLE, memory).shows("the server remembers nothing about its clients"),
    test(PART_1A, "lossy_put_1a", UNRELIABLE, lossy_put)
        .shows("a put takes effect at most once, and Maybe is used only when needed"),
    test(PART_1A, "adversary_1a", ADVERSARY, |lab| against_adversary(lab, random_calls))
        .shows("calls are linearizable when messages are lost, delayed or duplicated"),
];

/// Starts the server and one client, and runs `task` with a clerk on that client.
pub(crate) fn with_clerk(lab: &Lab, task: fn(&Client, &mut RecordedClerk)) {
    SingleServer::start(lab).client().run(move |client| task(client, &mut client.clerk()));
}

pub(crate) fn create(clerk: &mut RecordedClerk, key: &str, value: &str) {
    clerk.expect_put(key, value, 0, &Stored, "version 0 creates a missing key");
}

/// Tests each row of the handout's table. MIT calls this test ReliablePut.
pub(crate) fn versions(lab: &Lab) {
    with_clerk(lab, |_, clerk| {
        create(clerk, "k", "one");
        clerk.expect_get("k", Some(("one", 1)));
        clerk.expect_put("k", "again", 0, &WrongVersion, "the key has version 1");
        clerk.expect_put("k", "early", 2, &WrongVersion, "the key has version 1");
        clerk.expect_get("k", Some(("one", 1)));

        // An empty value must be treated like any other value.
        clerk.expect_put("k", "", 1, &Stored, "the key has version 1");
        clerk.expect_put("k", "", 1, &WrongVersion, "a put with version 1 has already succeeded");
        clerk.expect_get("k", Some(("", 2)));

        clerk.expect_put("other", "one", 1, &NoKey, "the key does not exist");
        clerk.expect_get("other", None);
        create(clerk, "other", "one");
        clerk.expect_get("other", Some(("one", 1)));
    });
}

/// Shows that only one put succeeds for each version of a key when clients race, each using the latest version that it
/// has seen. MIT calls this test PutConcurrentReliable.
pub(crate) fn race(lab: &Lab, clients: usize, turns: u64) {
    let server = SingleServer::start(lab);
    let racer = move |client: &Client| {
        let (mut clerk, mut version) = (client.clerk(), 0);
        for turn in (0..turns).filter(|turn| client.keeps_turn(*turn, "puts and gets")) {
            clerk.put("k", &format!("C{}.{turn}", client.number()), version);
            if let Found(_, found) = clerk.get("k") {
                version = found;
            }
        }
    };
    let clients = Vec::from_iter((0..clients).map(|_| server.client()));
    let racers = Vec::from_iter(clients.iter().filter(|client| client.takes_part()).map(|client| client.spawn(racer)));
    racers.into_iter().for_each(|racer| server.finish(racer));
    clients[0].run(|client| client.clerk().get("k"));
    server.judge_history();
}

/// Shows that the server's state does not grow while many clerks write to one key. MIT's version,
/// MemPutManyClientsReliable, needs 20,000 clerks because it measures the heap. This test needs fewer because its
/// measurement is exact.
fn memory(lab: &Lab) {
    const CLERKS: u64 = 500;
    const VALUE_BYTES: usize = 100;

    let server = SingleServer::start(lab);
    let (client, empty) = (server.client(), server.state_size());
    let value = |version: u64| format!("{version:x>VALUE_BYTES$}");
    client.run(move |client| create(&mut client.clerk(), "k", &value(0)));
    let before = server.state_size();
    if before < empty + VALUE_BYTES {
        let message = format!(
            "a put of {VALUE_BYTES} bytes returned Ok, but the server's `Debug` output did not grow by that much"
        );
        server.end(Finding::quoting(Code::ServerStateHidden, message));
    }

    for version in 1..=CLERKS {
        client.run(move |client| {
            let mut clerk = client.clerk();
            clerk.expect_put("k", "refused", 0, &WrongVersion, "the key already exists");
            clerk.expect_put("k", &value(version), version, &Stored, "the versions match");
            clerk.expect_get("k", Some((&value(version), version + 1)));
        });
        let growth = server.state_size().saturating_sub(before);
        if growth > GROWTH_BYTES_MAX {
            let message = format!(
                "the server's `Debug` output grew by {growth} bytes while {version} clerks overwrote one key; the \
                 limit is {GROWTH_BYTES_MAX}"
            );
            server.end(Finding::quoting(Code::ServerGrows, message));
        }
    }
}

/// Shows that a put that returns `Maybe` has taken effect exactly once if no other client writes. MIT calls this test
/// UnreliableNet. Scripted losses come first, so that every seed covers them.
fn lossy_put(lab: &Lab) {
    const PUTS: u64 = 100;

    let server = SingleServer::start(lab);
    let [client, rival] = [server.client(), server.client()];
    server.network().set_reliable(true);
    let script = |round, what: &str, script: fn(&Client, &mut RecordedClerk)| {
        if server.plays(round, || format!("the test loses {what}")) {
            client.run(move |client| script(client, &mut client.clerk()));
        }
    };
    script(0, "requests", lost_requests);
    script(1, "the reply to a successful put", lost_replies);
    script(2, "the reply to a refused put", definite_rejections);
    if server.plays(3, || "a rival writes the same value".to_owned()) {
        same_value(&client, &rival);
    }

    server.network().set_reliable(false);
    client.run(|client| {
        let (mut clerk, mut version) = (client.clerk(), 0);
        for turn in (0..PUTS).filter(|turn| client.keeps_turn(*turn, "puts and gets")) {
            let value = format!("value {turn}");
            if clerk.put("k", &value, version) == Maybe {
                // The put has taken effect, so another put with the same version must not overwrite it.
                clerk.put("k", "too late", version);
            }
            version += 1;
            if clerk.get("k") != Found(value.clone(), version) {
                client.server().judge_history();
                client
                    .server()
                    .blame_last_call(Code::WrongAnswer, &format!("but should have returned {}", Found(value, version)));
            }
        }
    });
    server.judge_history();
}

/// Shows that a clerk retries a call whose requests are lost, and then reports a definite success.
pub(crate) fn lost_requests(client: &Client, clerk: &mut RecordedClerk) {
    let loss = lose_first(Leg::Request).lasting(Duration::from_secs(2));
    client.disturb_next_put(loss.clone());
    clerk.expect_put("a", "one", 0, &Stored, "only requests were lost");
    for loss in [loss, lose_first(Leg::Reply)] {
        client.disturb_next_get(loss.clone());
        clerk.expect_get("a", Some(("one", 1)));
    }
}

/// Shows that a put whose reply is lost takes effect once, and returns `Maybe`.
pub(crate) fn lost_replies(client: &Client, clerk: &mut RecordedClerk) {
    // A clerk may use several RPCs for one put, so try dropping later replies too. A failure report describes the last
    // put.
    const REPLIES_BEFORE_THE_LOSS: [u32; 5] = [0, 1, 2, 3, 0];

    for (version, after) in (0..).zip(REPLIES_BEFORE_THE_LOSS) {
        client.disturb_next_put(lose_first(Leg::Reply).skip(after.into()));
        let value = format!("value {}", version + 1);
        let answer = clerk.put("b", &value, version);
        client.server().judge_history();
        if answer == Maybe {
            return clerk.expect_get("b", Some((&value, version + 1)));
        }
    }
    let reason =
        "although its first reply was lost; the server must reject the retry, and the clerk must then return Maybe";
    client.server().blame_last_call(Code::MaybeMissing, reason);
}

/// Shows that a clerk returns a definite error when the replies prove that a put had no effect, even if an earlier call
/// lost a reply.
pub(crate) fn definite_rejections(client: &Client, clerk: &mut RecordedClerk) {
    client.disturb_next_put(lose_first(Leg::Reply));
    clerk.expect_put("c", "one", 1, &NoKey, "the key did not exist, and only version 0 creates a key");
    create(clerk, "c", "one");
    clerk.expect_put("c", "two", 0, &WrongVersion, "a put with version 0 has already succeeded");
}

/// Shows that a clerk does not mistake another client's write of the same value for its own.
fn same_value(client: &Client, rival: &Client) {
    let server = client.server();
    client.disturb_next_put(lose_first(Leg::Request).lasting(Duration::from_millis(200)));
    let puts = [client, rival].map(|client| client.spawn(|client| client.clerk().put("d", "same", 0)));
    puts.into_iter().for_each(|put| _ = server.finish(put));
    server.judge_history();
}

/// Runs `work` on a few clients for several rounds while injecting random faults into their links. At the end of each
/// round, the links are repaired and every client must finish. `work` receives the round number and a random stream.
pub(crate) fn against_adversary(lab: &Lab, work: fn(&Client, u64, Stream)) {
    const ROUNDS: u32 = 4;
    const FAULT_STEPS: u32 = 8;

    let server = SingleServer::start(lab);
    let clients = Vec::from_iter((0..2 + server.below(3)).map(|_| server.client()));
    let takers = Vec::from_iter(clients.iter().filter(|client| client.takes_part()));
    for round in server.rounds(ROUNDS).map(u64::from) {
        let start = |client: &&Client| {
            let draws = Stream::new(labsim::seed().unwrap_or_default(), "work", client.number(), round);
            client.spawn(move |client| work(client, round, draws))
        };
        clients.iter().for_each(Client::add_random_fault);
        let tasks = Vec::from_iter(takers.iter().map(start));
        for _ in 0..FAULT_STEPS {
            server.run_for(Duration::from_millis(10 + server.below(200)));
            clients.iter().for_each(Client::add_random_fault);
        }

        clients.iter().for_each(Client::repair_links);
        tasks.into_iter().for_each(|task| server.finish(task));
        server.judge_history();
    }
}

/// Makes random calls on two keys. Each put names a version that this client has seen, since a late copy of a put with
/// a higher version could take effect after the original was rejected.
fn random_calls(client: &Client, round: u64, mut draws: Stream) {
    const TURNS: u64 = 20;

    let (mut clerk, mut seen) = (client.clerk(), BTreeMap::<&str, u64>::new());
    // Every other round begins with keys that do not exist.
    let keys = ["x", "y"].map(|letter| format!("{letter}{}", round / 2));
    for turn in (0..TURNS).map(|turn| round * TURNS + turn) {
        let (key, kind) = (&keys[usize::from(draws.chance(0.25))], draws.below(8));
        let pause = Duration::from_millis(20 * draws.below(4));
        if !client.keeps_turn(turn, &format!("{} {key}", if kind < 3 { "gets" } else { "puts" })) {
            continue;
        }
        let version = seen.entry(key).or_default();
        let own = format!("C{}.{turn}", client.number());
        let answer = match kind {
            0..3 => clerk.get(key),
            3 => clerk.put(key, &own, version.saturating_sub(1)),
            4 => clerk.put(key, "same", *version),
            _ => clerk.put(key, &own, *version),
        };
        match answer {
            Found(_, found) => *version = found,
            Stored => *version += 1,
            _ => {}
        }
        client.server().run_for(pause);
    }
    client.server().run_for(Client::STRAGGLER_TIME);
    keys.iter().for_each(|key| _ = clerk.get(key));
}
