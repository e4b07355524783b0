//! An example that shows what happens to a crashed node's threads: their stacks are unwound and their destructors run.
//!
//! Each part creates a node and crashes it while its threads are running. Notes from killed threads are discarded, so
//! the threads write to an in-memory log instead. The log is protected by a lock, which destructors are allowed to use.
//!
//! 1. Threads are unwound from youngest to oldest. Here the youngest needs a lock that the oldest holds, so the oldest
//!    is unwound early. Within a thread, values are dropped in reverse order of declaration, as usual.
//! 2. A killed thread's destructor cannot send, receive, spawn or crash a node, and its sleeps return immediately.
//! 3. `catch_unwind` can catch the unwind, but the next call into labsim starts unwinding again.
//! 4. If a thread keeps catching the unwind, the simulator abandons both the thread and the run.
//!
//! Things to try:
//! - Remove `_held` from the oldest thread.
//! - Replace `yield_now` with `thread::sleep`. The run fails, because the thread sleeps while holding a lock.
//! - In `crash`, add `let _log = log.lock();` before the node crashes. This shows that a killed thread's destructor
//!   must not wait for a thread that is still alive.
//!
//! See the `crash` example for the data that a node loses when it crashes.

use std::mem::DropGuard;
use std::panic::catch_unwind;
use std::sync::atomic::{AtomicU32, Ordering};

use labsim::channel::{Receiver, Sender, unbounded};
use labsim::node::Node;
use labsim::sync::{Arc, Mutex};
use labsim::time::Duration;
use labsim::{Config, Outcome, note, simulate, thread};

const HOUR: Duration = Duration::from_secs(3600);

type Log = Arc<Mutex<Vec<String>>>;

/// Runs `prepare`, which starts threads on a node, and crashes the node 1 ms later. Returns the threads' log.
fn crash(prepare: impl FnOnce(Node, Log) + Send + 'static) -> Outcome<Vec<String>> {
    simulate(Config::seed(1), move || {
        let (server, log) = (Node::new("server"), Log::default());
        prepare(server, Arc::clone(&log));
        thread::sleep(Duration::from_millis(1));
        server.crash();
        std::mem::take(&mut *log.lock())
    })
}

fn youngest_first(server: Node, log: Log) {
    let shared = Arc::new(Mutex::new(()));
    let says = move |text: &str| log.lock().push(text.to_owned());
    let (theirs, says_oldest, says_middle) = (Arc::clone(&shared), says.clone(), says.clone());
    server.spawn("oldest", move || {
        let _first = DropGuard::new((), |()| says_oldest("oldest: drops its first value"));
        let _second = DropGuard::new((), |()| says_oldest("oldest: drops its second value"));
        let _held = theirs.lock();
        loop {
            thread::yield_now();
        }
    });
    server.spawn("middle", move || {
        let _only = DropGuard::new((), |()| says_middle("middle: drops its value"));
        thread::sleep(HOUR);
    });
    server.spawn("youngest", move || {
        let _needs_lock = DropGuard::new((), |()| {
            says("youngest: wants the lock");
            let _guard = shared.lock();
            says("youngest: has the lock");
        });
        thread::sleep(HOUR);
    });
}

fn nothing_to_others(server: Node, log: Log) {
    let ((tx, rx), other) = (unbounded(), Node::new("other"));
    server.spawn("worker", move || {
        tx.send("from life").expect("somebody may receive");
        let _tries = DropGuard::new((), |()| try_all(&tx, &rx, other, &log));
        thread::sleep(HOUR);
    });
}

fn try_all(tx: &Sender<&str>, rx: &Receiver<&str>, other: Node, log: &Log) {
    let begun = labsim::elapsed();
    note!("note", "nobody will read this");
    other.crash();
    thread::sleep(HOUR);
    let tries = [
        format!("a send: {:?}", tx.send("from death")),
        format!("a receive, with a message queued: {:?}", rx.recv()),
        format!("a spawn and join: {:?}", thread::spawn("child", || ()).join().map_err(|_| "it never started")),
        format!("a crash of another node: it is {}", if other.is_up() { "up" } else { "down" }),
        format!("total time, with a one-hour sleep: {} us", (labsim::elapsed() - begun).as_micros()),
    ];
    log.lock().extend(tries);
}

/// Spawns a thread that catches its node's crash with `catch_unwind` up to `times` times, counting each catch in
/// `caught`. The counter is a std atomic, because after a crash only destructors may use labsim's atomics.
fn catches(server: Node, times: u32, caught: Arc<AtomicU32>) {
    server.spawn("survivor", move || {
        while caught.load(Ordering::Relaxed) < times {
            let slept = catch_unwind(|| thread::sleep(HOUR));
            caught.fetch_add(u32::from(slept.is_err()), Ordering::Relaxed);
        }
        thread::sleep(HOUR); // This call unwinds again, and this time nothing catches it.
        caught.store(0, Ordering::Relaxed);
    });
}

fn print(outcome: Outcome<Vec<String>>) {
    match outcome.result {
        Ok(log) => log.iter().for_each(|line| println!("   {line}")),
        Err(failure) => println!("{failure}"),
    }
    outcome.notes.iter().for_each(|note| println!("{note}")); // Prints nothing, since the notes were discarded.
}

fn main() {
    println!("1. The oldest, the middle and the youngest thread");
    print(crash(youngest_first));
    println!("\n2. Operations in a destructor");
    print(crash(nothing_to_others));
    for (part, times) in [(3, 3), (4, 2000)] {
        println!("\n{part}. A thread that tries to catch the crash {times} times");
        let caught = Arc::new(AtomicU32::new(0));
        let counter = Arc::clone(&caught);
        print(crash(move |server, _| catches(server, times, counter)));
        println!("   caught {} times", caught.load(Ordering::Relaxed));
    }
}
