//! Tests three properties of whole runs: using a lock or channel from another run panics, blocked threads end when
//! their run ends, and trying many seeds finds races.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::mpsc;

use labsim::sync::atomic::{AtomicBool, Ordering::SeqCst};
use labsim::sync::{Barrier, Condvar, Mutex, Once, OnceLock, RwLock};
use labsim::time::{Duration, Instant};
use labsim::{Config, FailureKind, Outcome, Preemption, channel, run_real, simulate, thread};
use proptest::prelude::*;
use proptest::test_runner::{RngSeed, TestRunner};

use super::{LONG, SCENARIO_SEEDS, SEARCH_SEEDS, assert_failed, failure_of, panic_of, wait_until};
use crate::spawn_with;

// Using objects from another world.

/// Returns eight closures, each of which owns a synchronization object and uses it when called. Tests call the same
/// closure in two different runs to check that the second use is rejected.
fn uses() -> [Box<dyn Fn() + Send + Sync>; 8] {
    let (lock, once, value, barrier) = (RwLock::new(7), Once::new(), OnceLock::from(7), Barrier::new(1));
    let (locked, tried, notified, awaited) = (Mutex::new(7), Mutex::new(7), Condvar::new(), Condvar::new());
    [
        Box::new(move || assert_eq!(*locked.lock(), 7)),
        Box::new(move || _ = tried.try_lock()),
        Box::new(move || _ = (notified.notify_one(), notified.notify_all())),
        Box::new(move || _ = awaited.wait_for(&mut Mutex::new(()).lock(), super::SHORT)),
        Box::new(move || _ = (lock.read(), lock.try_read_for(LONG))),
        Box::new(move || once.call_once(|| ())),
        Box::new(move || _ = value.get()),
        Box::new(move || _ = barrier.wait()),
    ]
}

#[test]
fn the_objects_of_one_simulation_fail_elsewhere() {
    for each in uses().map(Arc::new) {
        let theirs = Arc::clone(&each);
        simulate(Config::seed(0), move || theirs()).result.unwrap();
        let theirs = Arc::clone(&each);
        assert_failed(&failure_of(0, move || theirs()), FailureKind::Panic, "belongs to another simulation");
        assert!(panic_of(|| each()).contains("belongs to another simulation"));
    }
}

#[test]
fn the_objects_of_os_threads_fail_in_a_simulation() {
    for each in uses().map(Arc::new) {
        each();
        let theirs = Arc::clone(&each);
        run_real(Config::seed(0), move || theirs()).result.unwrap(); // Allowed, since `run_real` also uses OS threads.
        assert_failed(&failure_of(0, move || each()), FailureKind::Panic, "belongs to OS threads");
    }
}

/// Shows that a plain std thread panics if it spawns into the scope of a simulation.
#[test]
fn a_scope_of_a_simulation_fails_on_an_os_thread() {
    let text = simulate(Config::seed(0), || {
        thread::scope(|scope| {
            let spawn = || panic_of(|| _ = scope.spawn("stray", || ()));
            std::thread::scope(|plain| plain.spawn(spawn).join().unwrap())
        })
    });
    assert!(text.result.unwrap().contains("belongs to a simulation was used outside"));
}

#[test]
fn a_channel_of_one_simulation_fails_elsewhere() {
    let untouched = channel::unbounded::<i32>;
    let used = || {
        let (tx, rx) = channel::unbounded();
        tx.send(1).unwrap();
        (tx, rx)
    };
    for make in [untouched as fn() -> _, used] {
        let (tx, rx) = simulate(Config::seed(0), make).result.unwrap();
        assert!(panic_of(|| tx.send(2)).contains("belongs to a simulation was used outside"));
        assert!(panic_of(|| rx.try_recv()).contains("belongs to a simulation was used outside"));
        let failure = failure_of(0, move || tx.try_send(2));
        assert_failed(&failure, FailureKind::Panic, "belongs to another simulation");
        let failure = failure_of(0, move || rx.recv());
        assert_failed(&failure, FailureKind::Panic, "belongs to another simulation");
    }
}

#[test]
fn a_channel_of_os_threads_fails_in_a_simulation() {
    let (tx, rx) = channel::bounded(1);
    let failure = failure_of(0, move || tx.send(1));
    assert_failed(&failure, FailureKind::Panic, "a channel that was created outside it");
    let failure = failure_of(0, move || rx.recv_timeout(LONG));
    assert_failed(&failure, FailureKind::Panic, "a channel that was created outside it");
}

/// Shows that joining or unparking a thread of another simulation panics, even if this simulation has a thread at the
/// same index of its thread table.
#[test]
fn a_thread_of_one_simulation_is_not_joined_or_unparked_elsewhere() {
    let make = || (thread::spawn("theirs", || ()), thread::current());
    let (handle, main) = simulate(Config::seed(0), make).result.unwrap();
    assert!(panic_of(|| main.unpark()).contains("belongs to a simulation was used outside"));
    let failure = failure_of(0, move || main.unpark());
    assert_failed(&failure, FailureKind::Panic, "a thread that belongs to another simulation");
    let failure = failure_of(0, move || {
        thread::spawn("ours", || ());
        handle.join()
    });
    assert_failed(&failure, FailureKind::Panic, "a thread that belongs to another simulation");
}

#[test]
fn an_instant_of_one_clock_is_not_compared_with_another() {
    let virtual_moment = simulate(Config::seed(0), Instant::now).result.unwrap();
    let real_moment = Instant::now();
    let texts = [
        panic_of(|| virtual_moment < real_moment),
        panic_of(|| virtual_moment - real_moment),
        panic_of(|| virtual_moment.duration_since(real_moment)),
        panic_of(|| virtual_moment.checked_duration_since(real_moment)),
        panic_of(|| virtual_moment.elapsed()),
        panic_of(|| thread::sleep_until(virtual_moment)),
        panic_of(|| Mutex::new(7).try_lock_until(virtual_moment).is_some()),
        panic_of(|| Condvar::new().wait_until(&mut Mutex::new(7).lock(), virtual_moment)),
        panic_of(|| channel::unbounded::<()>().1.recv_deadline(virtual_moment)),
    ];
    for text in texts {
        assert!(text.contains("do not pass Instants into or out of a simulation"), "{text}");
    }
    let failure = failure_of(0, move || real_moment.elapsed());
    assert_failed(&failure, FailureKind::Panic, "do not pass Instants into or out of a simulation");
}

#[test]
fn a_real_world_is_not_started_inside_a_simulation() {
    let nested = failure_of(0, || run_real(Config::seed(1), || ()).seed);
    assert_failed(&nested, FailureKind::Panic, "cannot call `run_real` inside");
}

// How a world ends.

/// A duration that is longer than any test, but still within a run's time limit.
const FOREVER: Duration = Duration::from_secs(3000);

/// Named functions that each block forever, one for each way in which a thread can wait.
const WAITS: [(&str, fn()); 16] = [
    ("sleep", || thread::sleep(FOREVER)),
    ("recv", || receive(|rx| _ = rx.recv())),
    ("recv_timeout", || receive(|rx| _ = rx.recv_timeout(FOREVER))),
    ("send", || send(|tx| _ = tx.send(1))),
    ("send_timeout", || send(|tx| _ = tx.send_timeout(1, FOREVER))),
    ("wait", || Condvar::new().wait(&mut Mutex::new(()).lock())),
    ("wait_for", || _ = Condvar::new().wait_for(&mut Mutex::new(()).lock(), FOREVER)),
    ("wait_while", || Condvar::new().wait_while(&mut Mutex::new(()).lock(), |()| true)),
    ("park", thread::park),
    ("park_timeout", || thread::park_timeout(FOREVER)),
    ("join", || _ = thread::spawn("joined", || thread::sleep(FOREVER)).join()),
    ("yield", || wait_until(|| false)),
    ("once", || wait_for_another(|once| once.call_once(|| ()))),
    ("barrier", || _ = Barrier::new(2).wait()),
    ("scope", || thread::scope(|scope| _ = scope.spawn("scoped", || thread::sleep(FOREVER)))),
    ("scoped join", || thread::scope(|scope| _ = scope.spawn("scoped", || thread::sleep(FOREVER)).join())),
];

/// A way to end a run: its name, the expected kind of failure if any, and the last action of the main thread.
type Ending = (&'static str, Option<FailureKind>, fn());

/// The ways in which a run ends while a thread waits.
const ENDINGS: [Ending; 3] = [
    ("the body returns", None, || ()),
    ("the body panics", Some(FailureKind::Panic), || panic!("on purpose")),
    ("a watcher says so", Some(FailureKind::Raised), || labsim::fail("on purpose", ())),
];

/// Starts a thread that blocks forever inside the initializer of a `Once`, and then calls `wait` with that `Once`.
fn wait_for_another(wait: fn(&Once)) {
    let shared = Arc::new((Once::new(), AtomicBool::new(false)));
    spawn_with("initialiser", &shared, move |shared| {
        shared.0.call_once(|| {
            shared.1.store(true, SeqCst);
            thread::sleep(FOREVER);
        });
    });
    wait_until(|| shared.1.load(SeqCst));
    wait(&shared.0);
}

fn receive(wait: fn(channel::Receiver<u32>)) {
    let (_tx, rx) = channel::unbounded();
    wait(rx);
}

fn send(wait: fn(channel::Sender<u32>)) {
    let (tx, _rx) = channel::bounded(1);
    tx.send(0).unwrap();
    wait(tx);
}

/// Starts a thread that blocks in `wait`, and then ends the run by calling `ending`. The blocked thread owns the sender
/// `gone`, so the test sees the channel close when that thread is unwound.
fn end_while_waiting(wait: fn(), ending: fn(), gone: mpsc::Sender<()>) {
    let begun = Arc::new(AtomicBool::new(false));
    spawn_with("waiting", &begun, move |begun| {
        let _gone = gone;
        begun.store(true, SeqCst);
        wait();
        labsim::fail("the wait came to an end", ());
    });
    wait_until(|| begun.load(SeqCst));
    (0..10).for_each(|_| thread::yield_now());
    ending();
}

/// Asserts that the run failed with the given `kind`, or passed if `kind` is `None`. Also asserts that the blocked
/// thread was unwound, which closes the channel `gone`.
#[track_caller]
fn assert_over(scenario: &str, outcome: Outcome<()>, kind: Option<FailureKind>, gone: &mpsc::Receiver<()>) {
    let (result, seed) = (outcome.result, outcome.seed);
    assert_eq!(result.as_ref().err().map(|failure| failure.kind), kind, "{scenario}, under seed {seed}: {result:?}");
    let still_there = gone.recv_timeout(LONG) == Err(mpsc::RecvTimeoutError::Timeout);
    assert!(!still_there, "{scenario}, under seed {seed}: the thread is still there");
}

#[test]
fn a_waiting_thread_ends_with_the_simulation() {
    for (wait_name, wait) in WAITS {
        for (ending_name, kind, ending) in ENDINGS {
            for seed in 0..SCENARIO_SEEDS / 5 {
                let (gone_tx, gone_rx) = mpsc::channel();
                let outcome = simulate(Config::seed(seed), move || end_while_waiting(wait, ending, gone_tx));
                assert_over(&format!("{wait_name}, and {ending_name}"), outcome, kind, &gone_rx);
            }
        }
    }
}

#[test]
fn a_waiting_thread_ends_with_the_real_world() {
    for (wait_name, wait) in WAITS {
        for (ending_name, kind, ending) in ENDINGS {
            let (gone_tx, gone_rx) = mpsc::channel();
            let outcome = run_real(Config::seed(0), move || end_while_waiting(wait, ending, gone_tx));
            assert_over(&format!("{wait_name}, and {ending_name}"), outcome, kind, &gone_rx);
        }
    }
}

/// Shows that when another thread fails the run, the blocked main thread is unwound too, whichever kind of wait it is
/// in.
#[test]
fn the_body_ends_where_it_waits_when_another_thread_fails() {
    for (wait_name, wait) in WAITS {
        let scenario = move |gone: mpsc::Sender<()>| {
            let _gone = gone;
            thread::spawn("failing", || panic!("on purpose"));
            wait();
        };
        let (gone_tx, gone_rx) = mpsc::channel();
        let outcome = simulate(Config::seed(0), move || scenario(gone_tx));
        assert_over(wait_name, outcome, Some(FailureKind::Panic), &gone_rx);
        let (gone_tx, gone_rx) = mpsc::channel();
        let outcome = run_real(Config::seed(0), move || scenario(gone_tx));
        assert_over(wait_name, outcome, Some(FailureKind::Panic), &gone_rx);
    }
}

/// Shows that the end of a run under `run_real` also stops a thread that is blocked on a mutex. The mutex's sleeping
/// holder is unwound, which releases the mutex.
#[test]
fn a_thread_that_waits_for_a_lock_ends_with_the_real_world() {
    let (gone_tx, gone_rx) = mpsc::channel::<()>();
    let outcome = run_real(Config::seed(0), || {
        let shared = Arc::new((Mutex::new(()), AtomicBool::new(false)));
        spawn_with("holder", &shared, move |shared| {
            let _guard = shared.0.lock();
            shared.1.store(true, SeqCst);
            thread::sleep(FOREVER);
        });
        wait_until(|| shared.1.load(SeqCst));
        thread::spawn("waiting", move || {
            let _gone = gone_tx;
            loop {
                drop(shared.0.lock());
            }
        });
        thread::sleep(super::SHORT);
    });
    assert_over("lock", outcome, None, &gone_rx);
}

/// Shows that a run reports its first failure, and not the later ones that follow from it.
#[test]
fn a_run_reports_its_first_failure() {
    for seed in 0..SCENARIO_SEEDS {
        let failure = failure_of(seed, || {
            let (tx, rx) = channel::unbounded::<()>();
            thread::spawn("first", move || {
                let _tx = tx;
                panic!("the cause");
            });
            rx.recv().expect("a consequence");
        });
        assert_failed(&failure, FailureKind::Panic, "the cause");
    }
}

// Finding bugs by trying many seeds.

/// Runs two threads that increment a counter, and returns the final value. Each thread unlocks between its read and its
/// write, so an update can be lost.
fn add_carelessly() -> u32 {
    let sum = Arc::new(Mutex::new(0));
    let add = |sum: &Mutex<u32>| {
        let seen = *sum.lock();
        *sum.lock() = seen + 1;
    };
    let theirs = Arc::clone(&sum);
    let other = thread::spawn("other", move || add(&theirs));
    add(&sum);
    other.join().unwrap();
    Arc::into_inner(sum).expect("the other thread is gone").into_inner()
}

#[test]
fn some_seed_loses_an_update() {
    let sums: Vec<_> = (0..SEARCH_SEEDS).map(|seed| simulate(Config::seed(seed), add_carelessly)).collect();
    let lost = sums.iter().filter(|outcome| *outcome.result.as_ref().unwrap() == 1).count() as u64;
    assert!(lost > 0, "none of {SEARCH_SEEDS} seeds loses an update");
    assert!(lost < SEARCH_SEEDS, "every seed loses it: nobody ever runs undisturbed");
}

#[test]
fn no_update_is_lost_without_preemption() {
    for seed in 0..SEARCH_SEEDS {
        let config = Config::seed(seed).preemption(Preemption::Never);
        assert_eq!(simulate(config, add_carelessly).result.unwrap(), 2, "under seed {seed}");
    }
}

/// A test program that waits on a `Condvar` for a flag that another thread sets. If `check_under_the_lock` is false, it
/// has a bug: it reads the flag without the lock, so the wakeup can be lost.
fn wait_for_flag(check_under_the_lock: bool) {
    let shared = Arc::new((Mutex::new(()), Condvar::new(), AtomicBool::new(false)));
    spawn_with("setter", &shared, move |shared| {
        let guard = shared.0.lock();
        shared.2.store(true, SeqCst);
        drop(guard);
        shared.1.notify_one();
    });
    let (lock, changed, flag) = &*shared;
    if check_under_the_lock {
        changed.wait_while(&mut lock.lock(), |()| !flag.load(SeqCst));
    } else if !flag.load(SeqCst) {
        // The other thread may set the flag and notify at this point, before this thread starts waiting.
        changed.wait(&mut lock.lock());
    }
}

#[test]
fn some_seed_loses_a_wakeup() {
    let failures: Vec<_> = (0..SEARCH_SEEDS)
        .filter_map(|seed| simulate(Config::seed(seed), || wait_for_flag(false)).result.err())
        .collect();
    let lost = failures.len() as u64;
    assert!(lost > 0 && lost < SEARCH_SEEDS, "{lost} of {SEARCH_SEEDS} seeds lose the wake-up");
    for failure in failures {
        assert_failed(&failure, FailureKind::Deadlock, "`main` waits");
        assert_failed(&failure, FailureKind::Deadlock, "a Condvar notification");
    }
}

#[test]
fn no_wakeup_is_lost_if_the_flag_is_checked_under_the_lock() {
    for seed in 0..SEARCH_SEEDS {
        let outcome = simulate(Config::seed(seed), || wait_for_flag(true));
        outcome.result.unwrap_or_else(|failure| panic!("under seed {seed}: {failure}"));
    }
}

// Random programs.

/// An action performed by a thread in a random program.
#[derive(Clone, Copy, Debug)]
enum Act {
    /// Adds the amount to the counter with this index. The test also tracks the total amount added.
    Add(usize, u32),
    /// Moves 1 from the counter `from` to the other counter, unless `from` is at zero.
    Move {
        from: usize,
    },
    /// Adds 1 to the counter with this index, if its lock can be taken within this many microseconds.
    TryAdd(usize, u64),
    /// Sends the thread's next sequence number to the main thread.
    Send,
    /// Waits on a `Condvar` until the first shared counter reaches a target value. The fields are the target and a
    /// timeout in microseconds.
    Await(u32, u64),
    Sleep(u64),
    Yield,
}

fn any_act() -> impl Strategy<Value = Act> {
    prop_oneof![
        (0..2usize, 0..10u32).prop_map(|(counter, n)| Act::Add(counter, n)),
        (0..2usize).prop_map(|from| Act::Move { from }),
        (0..2usize, 0..20u64).prop_map(|(counter, micros)| Act::TryAdd(counter, micros)),
        Just(Act::Send),
        (0..20u32, 0..50u64).prop_map(|(sum, micros)| Act::Await(sum, micros)),
        (0..50u64).prop_map(Act::Sleep),
        Just(Act::Yield),
    ]
}

/// The state shared by a random program's threads.
#[derive(Default)]
struct Ledger {
    counters: [Mutex<u32>; 2],
    rose: Condvar,
}

impl Ledger {
    /// Performs `act` on the shared counters, and returns how much it added to their sum.
    fn perform(&self, act: Act, mut send_next: impl FnMut()) -> u32 {
        match act {
            Act::Add(counter, n) => {
                *self.counters[counter].lock() += n;
                self.rose.notify_one();
                return n;
            }
            Act::TryAdd(counter, micros) => {
                let taken = self.counters[counter].try_lock_for(Duration::from_micros(micros));
                return taken.map_or(0, |mut counter| {
                    *counter += 1;
                    1
                });
            }
            Act::Move { from } => {
                // Always lock in the same order, or two concurrent moves could deadlock.
                let (mut a, mut b) = (self.counters[0].lock(), self.counters[1].lock());
                let (source, target) = if from == 0 { (&mut a, &mut b) } else { (&mut b, &mut a) };
                let moved = (**source).min(1);
                **source -= moved;
                thread::yield_now(); // The locks must hide this intermediate state from other threads.
                **target += moved;
            }
            Act::Await(sum, micros) => {
                let mut first = self.counters[0].lock();
                let in_time = Duration::from_micros(micros);
                self.rose.wait_while_for(&mut first, |first| *first < sum, in_time);
            }
            Act::Send => send_next(),
            Act::Sleep(micros) => thread::sleep(Duration::from_micros(micros)),
            Act::Yield => thread::yield_now(),
        }
        0
    }
}

/// Runs a random program, one thread for each list of actions. Checks that no addition is lost and messages keep their
/// order.
fn run_program(scripts: &[Vec<Act>]) {
    let ledger = Arc::new(Ledger::default());
    let (tx, rx) = channel::bounded(2);
    let workers: Vec<_> = scripts
        .iter()
        .cloned()
        .enumerate()
        .map(|(me, script)| {
            let (ledger, tx) = (Arc::clone(&ledger), tx.clone());
            thread::spawn(format!("worker {me}"), move || {
                let mut sent = 0;
                let mut send_next = || {
                    tx.send((me, sent)).expect("the body receives until we are gone");
                    sent += 1;
                };
                let added: u32 = script.iter().map(|act| ledger.perform(*act, &mut send_next)).sum();
                (added, sent)
            })
        })
        .collect();
    drop(tx);

    let received: Vec<(usize, u32)> = rx.iter().collect();
    let mut added_in_all = 0;
    for (me, worker) in workers.into_iter().enumerate() {
        let (added, sent) = worker.join().unwrap();
        let numbers = received.iter().filter(|(from, _)| *from == me).map(|(_, n)| *n);
        assert!(numbers.eq(0..sent), "worker {me} sent {sent} messages, there arrived {received:?}");
        added_in_all += added;
    }
    let kept: u32 = ledger.counters.iter().map(|counter| *counter.lock()).sum();
    assert_eq!(kept, added_in_all, "the counters hold another sum than was added");
}

#[test]
fn random_programs_keep_their_invariants_and_their_hash() {
    // Use a fixed seed, so that the generated cases are the same every time.
    let config = ProptestConfig {
        cases: 100,
        failure_persistence: None,
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::default()
    };
    let scripts = prop::collection::vec(prop::collection::vec(any_act(), 0..8), 1..5);
    TestRunner::new(config)
        .run(&(scripts, any::<u64>()), |(scripts, seed)| {
            let runs = [(); 2].map(|()| {
                let scripts = scripts.clone();
                simulate(Config::seed(seed), move || run_program(&scripts))
            });
            for run in &runs {
                prop_assert!(run.result.is_ok(), "{:?}", run.result);
            }
            let [first, again] = runs.map(|run| (run.hash, run.steps, run.elapsed, run.timer_events, run.threads));
            prop_assert_eq!(first, again, "two runs of one seed differ");
            Ok(())
        })
        .unwrap();
}

/// Shows that different seeds give different run hashes. Otherwise equal hashes for equal seeds would prove little.
#[test]
fn another_seed_is_another_run() {
    let scripts = [vec![Act::Add(0, 1), Act::Move { from: 0 }, Act::Send], vec![Act::Send, Act::TryAdd(1, 5)]];
    let hash_under = |seed| {
        let scripts = scripts.clone();
        simulate(Config::seed(seed), move || run_program(&scripts)).hash
    };
    let hashes: BTreeSet<u64> = (0..SCENARIO_SEEDS).map(hash_under).collect();
    assert_eq!(hashes.len() as u64, SCENARIO_SEEDS);
}
