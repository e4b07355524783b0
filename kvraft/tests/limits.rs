//! Tests the servers' limits on command size and on uncommitted bytes, and the clerks' backoff.

mod cluster;

use kvraft::{Cause, Clerk, ClerkError, Refusal, Request, SessionId, Settings, Why, Write, WriteOutcome};
use labrpc::{ClientEnd, Network, Service};
use labsim::node::Node;
use labsim::thread::{self, JoinHandle};
use labsim::time::{Duration, Instant};
use labsim::{Config, environment, links, simulate};
use raft_config::Limits;

use self::cluster::Cluster;

const SEEDS: u64 = 5;
const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);
/// The size in bytes of a small test value, which a clerk sends without calling `Admit` first.
const SMALL: usize = 10_000;
/// The size in bytes of a large test value, for which a clerk calls `Admit` first.
const LARGE: usize = 70_000;
const UNLIMITED: usize = usize::MAX;

/// Runs the test `body` once per seed on a simulated cluster, and returns the results. The servers limit one command to
/// `command_bytes`, and all uncommitted commands together to `uncommitted_bytes`.
fn with_limits<T: Send + 'static>(
    command_bytes: usize,
    uncommitted_bytes: usize,
    body: impl Fn(&Cluster) -> T + Copy + Send + 'static,
) -> Vec<T> {
    let run = move || {
        let mut limits = Limits::real_cluster();
        (limits.command_bytes, limits.uncommitted_bytes) = (command_bytes, uncommitted_bytes);
        environment::set(limits);
        body(&Cluster::new(Settings::default()))
    };
    (0..SEEDS).map(|seed| simulate(Config::seed(seed).time_limit(60 * SECOND), run).result.unwrap()).collect()
}

/// Returns the index of the server that is the leader in the highest term.
fn leader(cluster: &Cluster) -> usize {
    let statuses = cluster.servers.iter().map(|server| server.raft().status()).enumerate();
    statuses.filter(|(_, (_, is_leader))| *is_leader).max_by_key(|(_, (term, _))| *term).expect("a server leads").0
}

/// A test client: a clerk on its own simulated node. It has already performed one write, so it has a session and knows
/// the leader.
struct Client {
    node: Node,
    clerk: Clerk,
}

impl Client {
    fn new(cluster: &Cluster, number: usize) -> Self {
        let node = Node::new(format!("C{number}"));
        let mut clerk = Clerk::new(cluster.nodes.iter().map(|server| cluster.network.end(node, *server)).collect());
        let clerk = node.spawn("client", move || clerk.put("first", "").map(|()| clerk)).join().unwrap().unwrap();
        Self { node, clerk }
    }

    fn several(cluster: &Cluster, count: usize) -> Vec<Self> {
        (0..count).map(|number| Self::new(cluster, number)).collect()
    }

    fn spawn<T: Send + 'static>(self, body: impl FnOnce(Clerk) -> T + Send + 'static) -> JoinHandle<T> {
        self.node.spawn("client", move || body(self.clerk))
    }

    /// Spawns a thread that appends a value of `bytes` bytes to the key `k`.
    fn append(self, bytes: usize) -> JoinHandle<()> {
        self.spawn(move |mut clerk| clerk.append("k", "x".repeat(bytes)).unwrap())
    }
}

/// Waits for the appends to finish, and returns the length of the value stored under `k`.
fn length_after(cluster: &Cluster, appends: Vec<JoinHandle<()>>) -> usize {
    appends.into_iter().for_each(|append| append.join().unwrap());
    cluster.client("reader", |ends| Clerk::new(ends).get("k")).unwrap().len()
}

/// Cuts the servers off from each other while `count` clerks each append a value of `bytes` bytes, and returns how many
/// of those values the leader writes to its disk. Also checks that all appends succeed once that leader is re-elected.
fn values_taken_without_a_majority(cluster: &Cluster, count: usize, bytes: usize) -> usize {
    let clients = Client::several(cluster, count);
    let alone = leader(cluster);
    let (node, raft) = (cluster.nodes[alone], cluster.servers[alone].raft());
    let ((term, _), before) = (raft.status(), node.disk().written_bytes());
    cluster.set_joined(false);
    let appends = clients.into_iter().map(|client| client.append(bytes)).collect();
    thread::sleep(3 * SECOND);
    let taken = (node.disk().written_bytes() - before) as usize / bytes;

    // Reconnect the old leader to one follower. The old leader has the longer log, so only it can win the election.
    let follower = cluster.nodes[(alone + 1) % 3];
    links::change(node, follower, |link| link.up = true);
    links::change(follower, node, |link| link.up = true);
    assert_eq!(length_after(cluster, appends), count * bytes, "every append is executed once");
    assert!(leader(cluster) == alone && raft.status().0 > term, "the same server leads in a later term");
    taken
}

#[test]
fn an_oversized_command_fails_immediately_3a() {
    for limit in [SMALL, LARGE] {
        with_limits(limit, UNLIMITED, move |cluster| {
            let client = Client::new(cluster, 0).spawn(move |mut clerk| {
                let begun = Instant::now();
                let failure = clerk.try_write("k", Write::Put("x".repeat(limit))).unwrap_err();
                assert_eq!(failure.cause, Cause::TooLarge { bytes: limit + 1, limit_bytes: Some(limit) });
                assert!(failure.to_string().contains(&format!("limit is {limit}; the command was not executed")));
                assert_eq!(clerk.try_get("k".repeat(limit + 1)), Err(failure));
                assert_eq!(clerk.put("k", "x".repeat(limit)), Err(ClerkError::NotExecuted(Why::OutOfPatience)));
                assert!(begun.elapsed() < 20 * MS, "three refusals took {:?}", begun.elapsed());

                assert_eq!(clerk.get("k"), Ok(String::new()));
                clerk.put("k", "x".repeat(limit - 1)).expect("it has exactly the limit's size");
            });
            client.join().unwrap();
        });
    }
}

#[test]
fn an_oversized_write_without_admit_is_reported_as_lost_3a() {
    with_limits(LARGE, UNLIMITED, |cluster| {
        Client::new(cluster, 0);
        let leader = leader(cluster);
        cluster.client("raw", move |ends| {
            let session = ends[leader].call::<_, Result<SessionId, Refusal>>("OpenSession", &()).unwrap().unwrap();
            let put = |number, bytes| {
                let request = Request { session, number, key: "k".to_owned(), write: Write::Put("x".repeat(bytes)) };
                ends[leader].call::<_, Result<WriteOutcome, Refusal>>("Write", &request).unwrap()
            };
            assert_eq!(put(1, LARGE), Err(Refusal::Lost));
            assert_eq!(put(2, LARGE - 1), Ok(WriteOutcome::Done));
        });
    });
}

#[test]
fn retries_of_an_uncommitted_write_share_its_entry_3a() {
    for bytes in [SMALL, LARGE] {
        let runs =
            with_limits(UNLIMITED, 100 * bytes, move |cluster| values_taken_without_a_majority(cluster, 2, bytes));
        assert_eq!(runs, [2; SEEDS as usize]);
    }
}

/// The leader appends a write to its log only once, even if committing takes so long that the call times out and the
/// clerk sends the write again.
#[test]
fn a_write_that_commits_slowly_is_appended_once_3a() {
    with_limits(UNLIMITED, 100 * SMALL, |cluster| {
        let client = Client::new(cluster, 0);
        let slow = cluster.nodes[leader(cluster)];
        for other in cluster.nodes.iter().filter(|node| **node != slow) {
            links::change(*other, slow, |link| link.delay = 600 * MS..601 * MS);
            // Delay the clerk's RPCs to the followers, so that the entry is applied before the clerk retries the
            // leader.
            links::change(client.node, *other, |link| link.delay = 200 * MS..201 * MS);
        }
        let before = slow.disk().written_bytes();
        client.append(SMALL).join().unwrap();
        assert_eq!((slow.disk().written_bytes() - before) as usize / SMALL, 1);
    });
}

/// A leader that has lost its majority stops appending when it reaches its limit on uncommitted bytes. Once re-elected,
/// it must accept commands again, because entries from its earlier term can be committed only together with a new
/// entry.
#[test]
fn a_leader_without_a_majority_stops_at_its_budget_and_recovers_3a() {
    for bytes in [SMALL, LARGE] {
        let runs = with_limits(UNLIMITED, 3 * bytes, move |cluster| values_taken_without_a_majority(cluster, 8, bytes));
        assert_eq!(runs, [3; SEEDS as usize]);
    }
}

#[test]
fn clerks_leave_a_busy_leader_that_was_cut_off_3a() {
    for bytes in [SMALL, LARGE] {
        with_limits(UNLIMITED, 1, move |cluster| {
            let clients = Client::several(cluster, 3);
            let cut_off = cluster.nodes[leader(cluster)];
            for other in cluster.nodes.iter().filter(|node| **node != cut_off) {
                links::change(cut_off, *other, |link| link.up = false);
                links::change(*other, cut_off, |link| link.up = false);
            }
            let appends = clients.into_iter().map(|client| client.append(bytes)).collect();
            assert_eq!(length_after(cluster, appends), 3 * bytes);
        });
    }
}

#[test]
fn a_clerk_reports_overload_when_it_times_out_3a() {
    with_limits(UNLIMITED, 1, |cluster| {
        let (first, second) = (Client::new(cluster, 0), Client::new(cluster, 1));
        cluster.set_joined(false);
        let append = first.append(SMALL);
        thread::sleep(10 * MS);
        let put = second.spawn(|clerk| clerk.with_patience(200 * MS).try_write("k", Write::Put(String::new())));
        let failure = put.join().unwrap().unwrap_err();
        assert_eq!((failure.cause, failure.maybe_executed), (Cause::Overloaded, false));

        cluster.set_joined(true);
        assert_eq!(length_after(cluster, vec![append]), SMALL);
    });
}

#[test]
fn under_overload_each_large_value_is_sent_once_and_small_calls_continue_3a() {
    const CLERKS: usize = 12;
    with_limits(UNLIMITED, LARGE, |cluster| {
        let (clients, small) = (Client::several(cluster, CLERKS), Client::new(cluster, CLERKS));
        let busy = cluster.nodes[leader(cluster)];
        for follower in cluster.nodes.iter().filter(|node| **node != busy) {
            links::change(*follower, busy, |link| link.delay = 40 * MS..41 * MS);
        }
        let before = cluster.network.traffic().bytes();
        let appends: Vec<_> = clients.into_iter().map(|client| client.append(LARGE)).collect();
        let small_calls = small.spawn(|mut clerk| {
            let begun = Instant::now();
            (0..5).for_each(|_| clerk.put("small", "v").unwrap());
            begun.elapsed() / 5
        });
        let mean = small_calls.join().unwrap();
        assert!(mean < 100 * MS, "a small put took {mean:?}, which is more than two round trips");

        appends.into_iter().for_each(|append| append.join().unwrap());
        let copies = (cluster.network.traffic().bytes() - before) as usize / LARGE;
        assert_eq!(copies, 3 * CLERKS, "each value goes to the leader, and from there to two followers");
        assert_eq!(length_after(cluster, Vec::new()), CLERKS * LARGE);
    });
}

/// Runs `body` with an RPC endpoint connected to a mock server. Returns the result and the number of RPCs made.
fn with_mock<T: Send + 'static>(
    seed: u64,
    service: impl FnOnce() -> Service + Send + 'static,
    body: impl FnOnce(ClientEnd) -> T + Send + 'static,
) -> (T, u64) {
    let run = move || {
        let (network, server, client) = (Network::new(), Node::new("S0"), Node::new("client"));
        network.serve(server, service());
        let end = network.end(client, server);
        (client.spawn("client", move || body(end)).join().unwrap(), network.traffic().calls())
    };
    simulate(Config::seed(seed).time_limit(60 * SECOND), run).result.unwrap()
}

/// Returns how long a Get takes, and how many attempts it needs, when there is no leader for the duration `outage`.
fn get_during(outage: Duration, seed: u64) -> (Duration, u64) {
    let service = move || {
        let end = Instant::now() + outage;
        let get = move |key: String| if Instant::now() < end { Err(Refusal::NotLeader) } else { Ok(key) };
        Service::new().method("Get", get)
    };
    with_mock(seed, service, |end| {
        let begun = Instant::now();
        Clerk::new(vec![end]).get("k").unwrap();
        begun.elapsed()
    })
}

#[test]
fn a_clerk_backs_off_with_jitter_3a() {
    let mut numbers_of_tries = Vec::new();
    for seed in 0..SEEDS {
        let (time, _) = get_during(5 * MS, seed);
        assert!(time < 15 * MS, "a handover of 5 ms has cost {time:?}");
        let (time, tries) = get_during(4 * SECOND, seed);
        assert!(time < 4 * SECOND + 55 * MS && tries < 130, "an outage of 4 s has cost {time:?} and {tries} tries");
        numbers_of_tries.push(tries);
    }
    assert!(numbers_of_tries.iter().any(|tries| *tries != numbers_of_tries[0]), "the pauses have no jitter");
}

/// A clerk does not retry a large request that the transport rejects. The mock server simulates the rejection by
/// omitting the `Write` method. Like a server without limits, it also has no `Admit` method.
#[test]
fn a_large_request_that_the_transport_rejects_is_not_retried_3a() {
    let service = || Service::new().method("OpenSession", |()| Ok::<_, Refusal>(SessionId(1)));
    let (result, calls) =
        with_mock(0, service, |end| Clerk::new(vec![end]).try_write("", Write::Put("x".repeat(LARGE))));
    let failure = result.unwrap_err();
    assert_eq!((failure.cause, failure.maybe_executed), (Cause::TooLarge { bytes: LARGE, limit_bytes: None }, false));
    assert!(calls <= 3, "{calls} calls");
}
