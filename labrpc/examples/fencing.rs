//! An example of fencing tokens, which stop a client from writing after its lease on a lock has expired.
//!
//! Clients increment a number held by a `store`. A client gets a lease from a `lock` server, reads the number, and
//! writes the new value. Leases expire so that a crashed client cannot block the others. However, a client may not
//! notice that its lease has expired if it is paused just before writing, or if it has to retry a write. Each lease
//! therefore carries an increasing token, and the store rejects any token lower than one it has already seen.
//! `--careless` turns this check off.
//!
//! Meanwhile, the network loses one message in ten, servers crash and restart from their disks, and clients crash and
//! pause. The store asserts that no increment is lost, meaning that the number equals the count of executed writes.
//!
//! First try `-- --careless`:
//!
//! <!-- prints: cargo run -p labrpc --example fencing -- --careless -->
//! ```text
//! The careless store: 27 of 200 seeds lost an increment. The others completed 2750 increments.
//!
//! Seed 6, the story of lease 4
//!    0.414800 lock acquire        grants: lease 4 to C0
//!    0.417812 C0   adds           reads: Some(2) under lease 4
//!    0.433423 -    main           crashes: store
//!    0.453611 -    main           crashes: store
//!    0.510149 -    main           pauses: C0
//!    0.529824 store write          writes: 3 under lease 5
//!    0.635813 lock acquire        grants: lease 6 to C2
//!    0.651219 store write          writes: 3 under lease 4
//!   panicked: an increment was lost: after 4 writes the number is 3
//!
//! The careful store: 0 of 200 seeds lost an increment. The others completed 3176 increments.
//! ```
//!
//! C0 retried its write because the store crashed. By then, another client had already written 3 under lease 5.
//!
//! Then try these changes to the careful version:
//!
//! - Record the token in `write` instead of `read`. Five seeds fail.
//! - Let a restarted lock server grant leases immediately. No seed fails: the tokens provide safety, and the wait only
//!   avoids rejected writes.
//! - Do not `save` the token. Again no seed fails, but fewer increments complete. Why?

use std::collections::BTreeSet;
use std::process::ExitCode;

use labrpc::{ClientEnd, Message, Network, Service, decode, encode};
use labsim::disk::Disk;
use labsim::node::Node;
use labsim::rand::{below, between};
use labsim::sync::{Arc, Mutex};
use labsim::time::{Duration, Instant};
use labsim::{Config, Outcome, note, simulate, thread};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

const SEEDS: u64 = 200;
const FAULTS: u32 = 12; // The number of faults injected per run.
const LEASE: Duration = Duration::from_millis(100);

type Token = u64;

/// The persistent state of the example's storage server: the counter that clients increment, and the fencing tokens
/// that it has seen.
#[derive(Default, Serialize, Deserialize)]
struct Store {
    number: u64,
    newest: Token,
    /// The fencing token of each write that was executed. A lease allows one write, so a write with a known token is a
    /// duplicate.
    written: BTreeSet<Token>,
}

fn load<T: Default + DeserializeOwned>(disk: &Disk, file: &str) -> T {
    decode(&disk.read(file)).unwrap_or_default()
}

fn save(disk: &Disk, file: &str, value: &impl Serialize) {
    disk.replace(file, encode(value));
    disk.sync();
}

/// Returns the lock server, which grants leases. It stores only the last token, so after a restart it waits one lease
/// period, in case a client still holds an earlier lease.
fn lock_service(disk: Disk) -> Service {
    let lease = Mutex::new((load::<Token>(&disk, "token"), Instant::now() + LEASE));
    let acquire = move |name: String| {
        let (token, until) = &mut *lease.lock();
        (Instant::now() >= *until).then(|| {
            (*token, *until) = (*token + 1, Instant::now() + LEASE);
            save(&disk, "token", token); // Save before replying so that no token is issued twice.
            note!("grants", "lease {token} to {name}");
            *token
        })
    };
    Service::new().method("acquire", acquire)
}

/// Returns the storage service, which holds the counter that clients increment. Its `read` and `write` methods reject a
/// stale fencing token by replying `None`, unless `careless` disables that check.
fn store_service(disk: Disk, careless: bool) -> Service {
    let store = Arc::new(Mutex::new((load::<Store>(&disk, "store"), disk)));
    let reader_store = Arc::clone(&store);
    let is_stale = move |store: &Store, token| token < store.newest && !careless;
    let read = move |token: Token| {
        let (store, disk) = &mut *reader_store.lock();
        (!is_stale(store, token)).then(|| {
            store.newest = store.newest.max(token); // From now on, no older lease can write.
            save(disk, "store", store);
            store.number
        })
    };
    let write = move |(token, number): (Token, u64)| {
        let (store, disk) = &mut *store.lock();
        if is_stale(store, token) && !store.written.contains(&token) {
            note!("refuses", "{number} under lease {token}");
            return None;
        }
        if store.written.insert(token) {
            note!("writes", "{number} under lease {token}");
            store.number = number;
            let writes = store.written.len() as u64;
            assert!(number == writes, "an increment was lost: after {writes} writes the number is {number}");
            save(disk, "store", store);
        }
        Some(())
    };
    Service::new().method("read", read).method("write", write)
}

/// Runs a client that repeatedly acquires a lease and increments the stored number. It needs no persistent state.
fn run_client(name: &str, lock: &ClientEnd, store: &ClientEnd) {
    loop {
        let requested_at = Instant::now();
        let Some(token) = call_with_retries::<_, Option<Token>>(lock, "acquire", &name.to_owned()) else {
            thread::sleep(between(Duration::ZERO..LEASE / 4));
            continue;
        };
        let number = call_with_retries::<_, Option<u64>>(store, "read", &token);
        note!("reads", "{number:?} under lease {token}");
        if let Some(number) = number
            && requested_at.elapsed() < LEASE
        {
            // The lease was valid when we checked, but it may expire before the write arrives.
            call_with_retries::<_, Option<()>>(store, "write", &(token, number + 1));
        }
    }
}

/// Repeats a call until it gets a reply. The server may execute the request several times.
fn call_with_retries<A: Serialize + Message, R: DeserializeOwned + Message>(
    end: &ClientEnd,
    method: &'static str,
    args: &A,
) -> R {
    std::iter::repeat_with(|| end.call(method, args)).find_map(Result::ok).expect("it asks for ever")
}

/// Runs one simulation in which clients increment a shared counter under leases, while nodes crash and clients pause.
/// Returns the counter's final value. If `careless` is set, the store ignores fencing tokens.
fn run(seed: u64, careless: bool) -> Outcome<u64> {
    simulate(Config::seed(seed), move || {
        let network = Network::new();
        network.set_reliable(false);
        network.set_long_delays(false); // A call to a server that is down fails within 100 ms.
        let nodes @ [lock, store, ..] = ["lock", "store", "C0", "C1", "C2"].map(Node::new);
        let start = |node: Node| match &*node.name() {
            "lock" => network.serve(node, lock_service(node.disk())),
            "store" => network.serve(node, store_service(node.disk(), careless)),
            _ => {
                let (lock, store) = (network.end(node, lock), network.end(node, store));
                drop(node.spawn("adds", move || run_client(&node.name(), &lock, &store)));
            }
        };
        nodes.into_iter().for_each(start);

        for _ in 0..FAULTS {
            thread::sleep(between(Duration::ZERO..2 * LEASE));
            let node = nodes[below(nodes.len() as u64) as usize];
            if node.name().starts_with('C') && below(4) > 0 {
                note!("pauses", "{}", node.name());
                node.pause();
                thread::sleep(between(Duration::ZERO..4 * LEASE));
                node.resume();
            } else {
                note!("crashes", "{}", node.name());
                node.crash();
                node.restart();
                start(node);
            }
        }
        load::<Store>(&store.disk(), "store").number
    })
}

/// Runs the simulation under every seed, prints a summary, and returns the first run in which an increment of the
/// counter was lost. If `careless` is set, the store ignores fencing tokens.
fn sweep(careless: bool) -> Option<Outcome<u64>> {
    let (failed, passed): (Vec<_>, Vec<_>) =
        (0..SEEDS).map(|seed| run(seed, careless)).partition(|run| run.result.is_err());
    let increments: u64 = passed.iter().flat_map(|run| &run.result).sum();
    let variant = if careless { "careless" } else { "careful" };
    println!(
        "The {variant} store: {} of {SEEDS} seeds lost an increment. The others completed {increments} increments.",
        failed.len()
    );
    failed.into_iter().next()
}

/// Prints the log messages that explain how a failed run lost an increment: the lease used for the last write, the
/// crashes and pauses since that lease was granted, and the preceding write.
fn print_notes(outcome: &Outcome<u64>) {
    let lease = outcome.notes.last().and_then(|last| last.text.split_once("lease ")).map_or("", |(_, lease)| lease);
    let mentions_lease =
        |text: &str| text.split_once("lease ").is_some_and(|(_, rest)| rest.split(' ').next() == Some(lease));
    let granted = outcome.notes.iter().position(|note| mentions_lease(&note.text)).unwrap_or(0);
    let before = outcome.notes.len().saturating_sub(3);
    println!("\nSeed {}, the story of lease {lease}", outcome.seed);
    for (at, note) in outcome.notes.iter().enumerate().skip(granted) {
        if mentions_lease(&note.text) || at >= before || ["pauses", "crashes"].contains(&&*note.topic) {
            println!("{note}");
        }
    }
    if let Err(failure) = &outcome.result {
        println!("  {}\n", failure.message);
    }
}

fn main() -> ExitCode {
    if std::env::args().any(|arg| arg == "--careless") {
        sweep(true).iter().for_each(print_notes);
    }
    ExitCode::from(u8::from(sweep(false).is_some()))
}
