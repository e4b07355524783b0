//! Tests labrpc's calls between nodes: what arrives, when it arrives, and how it is counted.
//!
//! Most tests use two nodes connected by a network. Time is virtual and the seeds are fixed, so even statistical
//! assertions are deterministic.
//!
//! | File | Topic |
//! |---|---|
//! | `delays_and_losses.rs` | the delays and loss rates of MIT's network |
//! | `links.rs` | one-way cuts, delays, duplicates and held messages |
//! | `crashes.rs` | how a pending call detects a crash or a cut link |
//! | `traffic_counters.rs` | calls, requests and bytes |
//! | `handlers.rs` | handler threads and concurrency |
//! | `misuse_messages.rs` | calling with a lock held, unknown methods and wrong types |
//! | `isolation_and_leaks.rs` | memory isolation between nodes, and cleanup after a run |
//! | `recorded_events.rs` | the events recorded for each call |
//! | `explanations.rs` | what the record says about each way to lose, delay or duplicate a message |
//! | `determinism.rs` | reproducible runs and independent random streams |
//! | `fault_shrinking.rs`, `fault_effects.rs` | removing faults by shrinking, and user-defined faults |
//! | `nonblocking_calls.rs` | `call_then` and `method_later` |
//! | `timeouts.rs` | `call_timeout` |
//! | `os_threads.rs` | the same calls on OS threads |
//! | `tcp.rs`, `tcp_gates.rs`, `tcp_limits.rs` | calls over TCP |

mod crashes;
mod delays_and_losses;
mod determinism;
mod explanations;
mod fault_effects;
mod fault_shrinking;
mod handlers;
mod isolation_and_leaks;
mod links;
mod misuse_messages;
mod nonblocking_calls;
mod os_threads;
mod recorded_events;
mod tcp;
mod tcp_gates;
mod tcp_limits;
mod timeouts;
mod traffic_counters;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use labrpc::{CallError, ClientEnd, Network, Service};
use labsim::links::Link;
use labsim::node::Node;
use labsim::time::{Duration, Instant};
use labsim::{Config, links as sim_links, simulate, thread};

/// The number of seeds under which `scenario` repeats each test. Each seed schedules the threads differently.
const SCENARIO_SEEDS: u64 = 20;

/// The tolerance for timing assertions. It is needed because each simulated operation takes a little virtual time.
const TOLERANCE: Duration = Duration::from_micros(500);

/// How long the handlers of [`Pair::serve_slow`] take.
const SLOW_MS: u64 = 1050;

/// The test fixture: a client node, a server node and the network between them. Initially, no service is registered.
struct Pair {
    client: Node,
    server: Node,
    network: Network,
    /// The handle through which the client calls the server.
    end: ClientEnd,
}

impl Pair {
    fn new() -> Self {
        let (client, server, network) = (Node::new("client"), Node::new("server"), Network::new());
        let end = network.end(client, server);
        Self { client, server, network, end }
    }

    /// Registers an `echo` method that returns its argument. Returns a counter of handler invocations.
    fn serve_echo(&self) -> Counter {
        self.serve_echo_after(|| ())
    }

    /// Registers an `echo` method that takes [`SLOW_MS`] to reply. Returns a counter of completed handler invocations.
    fn serve_slow(&self) -> Counter {
        self.serve_echo_after(|| thread::sleep(ms(SLOW_MS)))
    }

    fn serve_echo_after(&self, work: fn()) -> Counter {
        let ended = Counter::default();
        let counted = ended.clone();
        let echo = move |n: u64| {
            work();
            counted.add();
            n
        };
        self.network.serve(self.server, Service::new().method("echo", echo));
        ended
    }

    fn echo(&self, n: u64) -> Result<u64, CallError> {
        self.end.call("echo", &n)
    }

    /// Calls `echo` once, and returns the result and how long the call took.
    fn timed_echo(&self) -> (Result<u64, CallError>, Duration) {
        timed(|| self.echo(7))
    }

    /// Calls `echo` once, and asserts that the call is lost after `millis` milliseconds.
    #[track_caller]
    fn assert_lost_after(&self, millis: u64) {
        let (result, took) = self.timed_echo();
        assert_eq!(result, Err(CallError::Lost));
        assert_took(took, millis);
    }

    /// Calls `echo` once on a new thread, which returns the result and how long the call took.
    fn spawn_echo(&self) -> thread::JoinHandle<(Result<u64, CallError>, Duration)> {
        let end = self.end.clone();
        thread::spawn("aside", move || timed(|| end.call("echo", &7u64)))
    }

    /// Changes the link from the client to the server.
    fn change_request_link(&self, change: impl FnOnce(&mut Link)) {
        sim_links::change(self.client, self.server, change);
    }

    /// Changes the link from the server to the client.
    fn change_reply_link(&self, change: impl FnOnce(&mut Link)) {
        sim_links::change(self.server, self.client, change);
    }

    fn cut(&self) {
        self.change_request_link(|link| link.up = false);
        self.change_reply_link(|link| link.up = false);
    }

    fn heal(&self) {
        self.change_request_link(|link| link.up = true);
        self.change_reply_link(|link| link.up = true);
    }

    fn restart_server(&self) {
        self.server.crash();
        self.server.restart();
    }

    /// Calls `act` after a delay, on a thread of its own.
    fn after(&self, delay_ms: u64, act: impl FnOnce(&Pair) + Send + 'static) {
        let pair = Pair { end: self.end.clone(), network: self.network.clone(), ..*self };
        thread::spawn("fate", move || {
            thread::sleep(ms(delay_ms));
            act(&pair);
        });
    }
}

/// An action that a test performs on the two nodes or their network.
type Action = fn(&Pair);

/// A counter shared between a handler and its test.
#[derive(Clone, Default, Debug)]
struct Counter(Arc<AtomicU64>);

impl Counter {
    fn add(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }

    /// Returns the number of clones of this counter, this one included.
    fn ref_count(&self) -> usize {
        Arc::strong_count(&self.0)
    }
}

/// Runs `body` in a simulation and panics if the run fails.
fn run<T: Send + 'static>(seed: u64, body: impl FnOnce() -> T + Send + 'static) -> T {
    simulate(Config::seed(seed), body).result.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"))
}

/// Runs `body` with a fresh client and server (`Pair`), once for each of many seeds.
fn scenario(body: impl Fn(&Pair) + Copy + Send + 'static) {
    for seed in 0..SCENARIO_SEEDS {
        run(seed, move || body(&Pair::new()));
    }
}

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn timed<T>(act: impl FnOnce() -> T) -> (T, Duration) {
    let started = Instant::now();
    let value = act();
    (value, started.elapsed())
}

/// Converts a duration to whole milliseconds, asserting that the remainder is less than `TOLERANCE`.
#[track_caller]
fn whole_ms(took: Duration) -> u64 {
    let millis = took.as_millis() as u64;
    assert!(took - ms(millis) < TOLERANCE, "{took:?} is not a whole number of milliseconds");
    millis
}

/// Asserts that `took` is at least `millis` milliseconds and exceeds that by less than `TOLERANCE`.
#[track_caller]
fn assert_took(took: Duration, millis: u64) {
    assert!(took >= ms(millis) && took < ms(millis) + TOLERANCE, "it took {took:?} and not {millis} ms");
}
