//! Tests how labsim reports programs that bypass it by calling std or the OS, or by looping without a labsim call.
//!
//! Each program gets a report that names the thread and the source location. The process must survive, because these
//! tests run concurrently in one process.
//!
//! Programs that end the process are tested through the `lab` command.

#![cfg_attr(not(all(target_os = "linux", target_env = "gnu")), allow(unused, reason = "many tests need interposition"))]

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use labsim::node::Node;
use labsim::{Config, Failure, FailureKind, Outcome, simulate, thread};

use crate::common::{alone, in_own_process};

/// Returns a configuration that reports a stalled thread after only 300 ms. The limit applies to the thread's own CPU
/// time, so a busy machine does not cause false alarms.
fn short_stall_limit(seed: u64) -> Config {
    Config { stall_limit: Duration::from_millis(300), ..Config::seed(seed) }
}

fn failure<T: std::fmt::Debug>(outcome: Outcome<T>) -> Failure {
    assert!(outcome.abandoned, "{:?}", outcome.result);
    outcome.result.expect_err("the program is a bad one")
}

/// Asserts that `failure` has this `kind` and that its message contains `part`. It must also point to a line of this
/// file, and to the test's misbehaving thread, which is named `culprit` and runs on node S1.
fn assert_names(failure: &Failure, kind: FailureKind, part: &str) {
    assert_eq!(failure.kind, kind, "{failure}");
    assert!(failure.message.contains(part), "{failure}");
    assert!(failure.message.contains("`culprit`"), "{failure}");
    assert_eq!((failure.thread.as_str(), failure.node.as_deref()), ("culprit", Some("S1")), "{failure}");
    let place = failure.place.as_deref().unwrap_or("nowhere");
    assert!(place.contains("tests/outside.rs"), "{place}: {failure}");
}

/// Simulates `program` in a thread named `culprit` on node S1, alongside a thread that only sleeps.
fn run(config: Config, program: impl FnOnce() + Send + 'static) -> Outcome<()> {
    simulate(config, move || {
        let node = Node::new("S1");
        node.spawn("bystander", || thread::sleep(Duration::from_secs(1)));
        node.spawn("culprit", move || {
            thread::sleep(Duration::from_millis(1));
            program();
        })
        .join()
        .unwrap();
    })
}

#[inline(never)]
#[expect(unconditional_recursion)]
fn recurse(depth: u64) -> u64 {
    let frame = std::hint::black_box([depth; 32]);
    1 + recurse(depth + 1) + frame[(depth % 32) as usize]
}

#[test]
fn a_stack_overflow_is_named_and_survived() {
    let program = || {
        std::hint::black_box(recurse(0));
    };
    for seed in 0..3 {
        let failure = failure(run(Config::seed(seed), program));
        assert_names(&failure, FailureKind::StackOverflow, "overflowed its stack");
        assert!(failure.backtrace.as_deref().is_some_and(|stack| stack.contains("recurse")), "{:?}", failure.backtrace);
    }
}

#[test]
fn an_abort_is_named_and_survived() {
    let failure = failure(run(Config::seed(1), || std::process::abort()));
    assert_names(&failure, FailureKind::Panic, "aborted the program");
}

/// A value whose destructor loops forever. It calls into labsim in the loop if the flag is true.
struct SpinsInDrop(bool);
impl Drop for SpinsInDrop {
    fn drop(&mut self) {
        loop {
            if self.0 {
                thread::yield_now();
            }
            std::hint::spin_loop();
        }
    }
}

/// When a thread blocks on one of std's sync types, the report names that type and labsim's replacement.
#[test]
fn waits_for_std_are_distinguished() {
    let programs: [(fn(), &str); 3] = [
        (receives_forever, "a std::sync::mpsc channel; use labsim::channel"),
        (waits_at_a_barrier, "a std::sync::Barrier; use labsim::sync::Barrier"),
        (initializes_recursively, "OnceLock or LazyLock; use labsim::sync::OnceLock"),
    ];
    for (program, part) in programs {
        assert_names(&failure(run(short_stall_limit(1), program)), FailureKind::OutsideWorld, part);
    }
}

/// The watchdog distinguishes a loop from a wait even on systems that provide no per-thread statistics, such as macOS.
#[test]
#[ignore = "takes more than a second"]
fn a_loop_and_a_wait_are_distinguished_without_the_figures_of_linux() {
    if std::env::var_os("LAB_WATCHDOG").is_none() {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args([std::thread::current().name().unwrap(), "--exact", "--nocapture", "--include-ignored"]);
        let output = command.env("LAB_WATCHDOG", "clock").output().unwrap();
        return assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    }
    let config = || Config { stall_limit: Duration::from_secs(1), ..Config::seed(1) };
    let spins = || loop {
        std::hint::black_box(());
    };
    let looping = failure(run(config(), spins));
    // The limit is in wall-clock time, so on a very busy machine the loop may get too little CPU time to be recognized.
    if looping.kind != FailureKind::BusyLoop {
        let used = cpu_time::ProcessTime::now().as_duration();
        assert!(used < Duration::from_millis(600), "after {used:?} of CPU time: {looping}");
    }
    // The wait must be recognized even though the abandoned loop is still using CPU time in this process.
    assert_names(&failure(run(config(), receives_forever)), FailureKind::OutsideWorld, "a std::sync::mpsc channel");
}

fn receives_forever() {
    let (_tx, rx) = std::sync::mpsc::channel::<()>();
    let _ = rx.recv();
}

fn waits_at_a_barrier() {
    std::sync::Barrier::new(2).wait();
}

fn initializes_recursively() {
    static TWICE: std::sync::LazyLock<u32> = std::sync::LazyLock::new(|| *TWICE + 1);
    println!("{}", *TWICE);
}

/// If a destructor loops forever while a crash unwinds its thread, the report still names that thread.
#[test]
fn a_destructor_that_spins_while_its_thread_is_crashed_is_reported() {
    alone(|| {
        for (calls, kind, part) in [
            (true, FailureKind::Panic, "kept spinning in a destructor during unwinding"),
            (false, FailureKind::BusyLoop, "ran without calling into labsim"),
        ] {
            let outcome = simulate(short_stall_limit(1), move || {
                let node = Node::new("S1");
                node.spawn("culprit", move || {
                    let _spins = SpinsInDrop(calls);
                    thread::sleep(Duration::from_secs(1));
                });
                thread::sleep(Duration::from_millis(1));
                node.crash();
            });
            assert_names(&failure(outcome), kind, part);
        }
    });
}

struct PanicsInDrop;
impl Drop for PanicsInDrop {
    fn drop(&mut self) {
        panic!("in a destructor");
    }
}

#[test]
fn a_panic_in_a_destructor_of_a_dying_thread_is_named_and_survived() {
    let outcome = simulate(Config::seed(1), || {
        let node = Node::new("S1");
        node.spawn("culprit", || {
            let _panics = PanicsInDrop;
            thread::sleep(Duration::from_secs(1));
        });
        thread::sleep(Duration::from_millis(1));
        node.crash();
    });
    let failure = failure(outcome);
    assert_eq!(failure.kind, FailureKind::Panic, "{failure}");
    assert!(failure.message.contains("in a destructor"), "{failure}");
    // The test runner takes the panic hook when it exits, so check that doing so does not hang.
    let hook = std::panic::take_hook();
    std::panic::set_hook(hook);
}

#[test]
fn a_panic_during_a_panic_is_the_first_one() {
    let failure = failure(run(Config::seed(1), || {
        let _panics = PanicsInDrop;
        panic!("the cause");
    }));
    assert!(failure.message.contains("the cause"), "{failure}");
}

#[test]
fn a_panic_that_a_destructor_catches_is_not_an_abort() {
    struct Catches;
    impl Drop for Catches {
        fn drop(&mut self) {
            let _ = std::panic::catch_unwind(|| panic!("caught"));
        }
    }
    let outcome = run(Config::seed(1), || {
        let _catches = Catches;
        panic!("the cause");
    });
    assert!(!outcome.abandoned);
    assert!(outcome.result.unwrap_err().message.contains("the cause"));
}

/// A loop that never calls labsim is reported as a busy loop. Holding a small amount of memory does not turn this into
/// a memory failure.
#[test]
fn a_loop_without_a_call_is_reported() {
    alone(|| {
        let outcome = run(short_stall_limit(1), || {
            let _little = vec![1_u8; 1 << 20];
            while std::hint::black_box(true) {}
        });
        assert!(!outcome.fatal, "it only spins");
        assert_names(&failure(outcome), FailureKind::BusyLoop, "without calling into labsim");
    });
}

#[test]
fn an_async_runtime_is_named_in_place_of_its_condvar() {
    /// A stand-in for tokio that blocks the same way as the real runtime.
    mod tokio {
        #[inline(never)]
        pub(super) fn block_on() {
            let lock = std::sync::Mutex::new(());
            drop(std::sync::Condvar::new().wait_while(lock.lock().unwrap(), |()| true));
        }
    }
    assert_names(&failure(run(short_stall_limit(1), tokio::block_on)), FailureKind::OutsideWorld, "an async runtime");
}

#[test]
fn a_contended_std_mutex_is_reported() {
    let lock = Arc::new(std::sync::Mutex::new(()));
    let program = move || {
        let theirs = Arc::clone(&lock);
        Node::current().unwrap().spawn("holder", move || {
            let _guard = theirs.lock().unwrap();
            thread::sleep(Duration::from_secs(1));
        });
        thread::sleep(Duration::from_millis(1));
        drop(lock.lock());
    };
    assert_names(&failure(run(short_stall_limit(1), program)), FailureKind::OutsideWorld, "a std::sync::Mutex");
}

#[test]
fn blocking_input_is_reported() {
    let program = || {
        let (reader, _writer) = std::io::pipe().unwrap();
        let mut reader = reader;
        let _ = std::io::Read::read(&mut reader, &mut [0; 1]);
    };
    assert_names(&failure(run(short_stall_limit(1), program)), FailureKind::OutsideWorld, "a system call in ");
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn std_sleep_and_std_spawn_are_named_immediately() {
    let sleeps = failure(run(Config::seed(1), || std::thread::sleep(Duration::from_secs(3600))));
    assert_names(&sleeps, FailureKind::OutsideWorld, "use labsim::thread::sleep");
    let spawns = failure(run(Config::seed(1), || drop(std::thread::spawn(|| ()))));
    assert_names(&spawns, FailureKind::OutsideWorld, "use labsim::thread::spawn");
}

#[test]
#[cfg(target_os = "linux")]
fn growth_between_operations_is_stopped_and_freed() {
    let outcome = simulate(Config { memory_limit: 200 << 20, ..Config::seed(1) }, || {
        let mut hoard = Vec::new();
        loop {
            hoard.push(vec![1u8; 1 << 20]);
            thread::yield_now();
        }
    });
    assert!(!outcome.abandoned);
    let failure = outcome.result.unwrap_err();
    assert_eq!(failure.kind, FailureKind::Memory, "{failure}");
    assert!(failure.message.contains("MiB of memory"), "{failure}");
}

/// Returns values that normally differ between runs: a hash set's order, a random number, a duration and a hash.
fn careless() -> (Vec<u32>, u64, Duration, u64) {
    use rand::Rng;
    let set: HashSet<u32> = (0..50).collect();
    let begun = std::time::Instant::now();
    let drawn = rand::rng().next_u64();
    thread::sleep(Duration::from_millis(drawn % 20));
    let date = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    assert!(begun.elapsed() >= Duration::from_millis(drawn % 20), "std's clock is the simulation's");
    assert!(date.as_secs() / 3600 == 1_704_067_200 / 3600, "it is the first hour of 2024");
    (set.into_iter().collect(), drawn, begun.elapsed(), RandomState::new().hash_one(7))
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn randomness_and_clocks_of_std_obey_the_seed() {
    let run = |seed| {
        simulate(Config::seed(seed), || {
            let other = thread::spawn("other", careless);
            (careless(), other.join().unwrap())
        })
    };
    let mut seen = HashMap::new();
    for seed in 0..50 {
        let (first, second) = (run(seed), run(seed));
        assert_eq!(first.hash, second.hash, "seed {seed}");
        let value = first.result.unwrap();
        assert_eq!(value, second.result.unwrap(), "seed {seed}");
        assert_ne!(value.0.1, value.1.1, "the stream goes on");
        assert!(seen.insert(value.0.1, seed).is_none(), "seed {seed} draws what another one drew");
    }
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn a_loop_on_the_clock_of_std_ends() {
    let outcome = simulate(Config::seed(1), || {
        let begun = std::time::Instant::now();
        while begun.elapsed() < Duration::from_millis(50) {}
    });
    outcome.result.unwrap();
    assert!(outcome.elapsed >= Duration::from_millis(50));
}

/// Returns the result and the hash of a lost update under many seeds. `observe` is called in the middle of the race.
fn races_with(observe: fn()) -> Vec<(u32, u64)> {
    let race = move || {
        let sum = labsim::sync::Mutex::new(0);
        let add = || {
            let read = *sum.lock();
            observe();
            *sum.lock() = read + 1;
        };
        thread::scope(|scope| (0..2).for_each(|_| drop(scope.spawn("adder", add))));
        sum.into_inner()
    };
    (0..200).map(|seed| simulate(Config::seed(seed), race)).map(|run| (run.result.unwrap(), run.hash)).collect()
}

#[test]
fn reading_the_clock_of_std_does_not_change_the_run() {
    assert!(races_with(|| (0..100).for_each(|_| _ = std::time::SystemTime::now())) == races_with(|| ()));
}

#[test]
fn a_lookup_in_a_hash_map_does_not_change_the_run() {
    assert!(races_with(|| assert_eq!(HashMap::from([(1, 2)])[&1], 2)) == races_with(|| ()));
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn each_reading_of_the_clock_of_std_is_later_than_the_last() {
    let readings = simulate(Config::seed(1), || Vec::from_iter((0..30_000).map(|_| std::time::Instant::now())));
    assert!(readings.result.unwrap().is_sorted_by(|earlier, later| earlier < later));
}

#[test]
fn std_is_unchanged_outside_of_simulations() {
    let begun = std::time::Instant::now();
    std::thread::sleep(Duration::from_millis(2));
    assert!(begun.elapsed() >= Duration::from_millis(2));
    std::thread::spawn(|| ()).join().unwrap();
    let date = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap();
    assert!(date.as_secs() > 1_750_000_000, "{date:?}");
    assert_ne!(RandomState::new().hash_one(7), RandomState::new().hash_one(7));
}

/// When a simulated program calls `process::exit`, the real process exits with that code within seconds, even if the
/// caller of `simulate` never calls `labsim::exit`.
#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn a_process_ends_by_itself_after_a_fatal_outcome() {
    let Some(inner) = in_own_process() else {
        assert!(run(Config::seed(1), || std::process::exit(3)).fatal);
        return std::thread::sleep(Duration::from_secs(3600));
    };
    assert_eq!(inner.status.code(), Some(3));
}

/// A loop that keeps allocating and never calls labsim is reported as a memory failure, even far below the memory
/// limit. The outcome is marked `fatal`, which means that the process has to end.
#[test]
#[cfg(target_os = "linux")]
fn a_loop_that_takes_memory_is_named_and_fatal() {
    alone(|| {
        let program = || {
            let (mut kept, mut number) = (Vec::new(), 0_usize);
            while std::hint::black_box(true) {
                number += 1;
                // Allocate slowly and with a cap, so that memory use is still modest when the test ends.
                if number.is_multiple_of(10_000) && kept.len() < 400 {
                    kept.push(vec![1_u8; 1 << 20]);
                }
            }
        };
        let outcome = run(Config { memory_limit: 1 << 60, ..short_stall_limit(1) }, program);
        assert!(outcome.fatal, "it takes more and more");
        let failure = failure(outcome);
        assert_names(&failure, FailureKind::Memory, "keeps allocating memory (");
        assert!(failure.message.contains("in a loop without calling into labsim"), "{failure}");
    });
}

/// A slow program that loops forever, computing for `work` iterations and then sleeping for a millisecond. All the
/// computation is on one source line, so that stack samples point to that line.
fn works_slowly(work: u64) {
    loop {
        (0..work).for_each(|number| _ = std::hint::black_box(number));
        thread::sleep(Duration::from_millis(1));
    }
}

/// Returns a configuration that limits a run to one second of CPU time. That is long enough for the stack samples in
/// the failure report, even if one is taken late.
fn short_cpu_limit(seed: u64) -> Config {
    Config { cpu_limit: Duration::from_secs(1), ..Config::seed(seed) }
}

#[test]
#[ignore = "takes more than a second"]
fn operations_that_are_too_slow_are_reported() {
    let config = Config { stacks: true, ..short_cpu_limit(1) };
    let outcome = run(config, || works_slowly(500_000));
    assert!(!outcome.abandoned && !outcome.fatal, "it takes steps");
    assert!(outcome.cpu >= Duration::from_millis(900), "{:?}", outcome.cpu);
    let failure = outcome.result.unwrap_err();
    assert!(failure.message.contains(" to reach virtual time "), "{failure}");
    assert!(!failure.stacks.is_empty(), "the remaining threads have stacks");
    assert!(failure.message.ends_with("its operations are too slow"), "{failure}");
    if cfg!(target_os = "linux") {
        assert_names(&failure, FailureKind::CpuLimit, " s of CPU time");
        assert!(failure.message.contains(" samples show thread `culprit` at labsim/tests/outside.rs:"), "{failure}");
    }
}

#[test]
#[cfg(target_os = "linux")]
#[ignore = "waits for real timeouts"]
fn an_operation_that_is_too_slow_is_abandoned() {
    alone(|| {
        let config = Config { stall_limit: Duration::from_secs(3600), ..short_cpu_limit(1) };
        let failure = failure(run(config, || while std::hint::black_box(true) {}));
        assert_names(&failure, FailureKind::CpuLimit, "its operations are too slow");
    });
}

#[test]
#[ignore = "waits for real timeouts"]
fn destructors_that_are_too_slow_are_abandoned() {
    struct SlowInDrop;
    impl Drop for SlowInDrop {
        fn drop(&mut self) {
            // Stay below the limit on the number of labsim calls that a destructor may make.
            for _ in 0..40_000 {
                (0..5_000_000).for_each(|number: u64| _ = std::hint::black_box(number));
                drop(labsim::sync::Mutex::new(()).lock());
            }
        }
    }
    // A run cannot be stopped while it is in a destructor. This includes a destructor that is running because the run
    // was already told to stop.
    let config = || Config { cpu_limit: Duration::from_millis(300), ..Config::seed(1) };
    let dies = failure(run(config(), || {
        let _slow = SlowInDrop;
        panic!("the cause");
    }));
    assert!(dies.message.contains("the cause"), "{dies}");
    let outcome = run(config(), || {
        let _slow = SlowInDrop;
        works_slowly(500_000);
    });
    assert!(outcome.cpu < Duration::from_secs(10), "{:?}", outcome.cpu);
    let obeys = failure(outcome);
    assert_eq!(obeys.kind, FailureKind::CpuLimit, "{obeys}");
}

/// A thread that repeatedly blocks in the OS is reported, even though each wait stays below the stall limit.
#[test]
#[cfg(target_os = "linux")]
fn repeated_waits_for_the_machine_are_reported() {
    let outcome = run(short_cpu_limit(1), || {
        let socket = std::net::UdpSocket::bind("127.0.0.1:0").expect("a port is free");
        socket.set_read_timeout(Some(Duration::from_millis(300))).expect("it can wait");
        loop {
            let _ = socket.recv(&mut [0]);
            thread::sleep(Duration::from_millis(1));
        }
    });
    assert!(!outcome.abandoned && outcome.cpu < Duration::from_millis(500), "{:?}", outcome.cpu);
    let failure = outcome.result.unwrap_err();
    assert_names(&failure, FailureKind::CpuLimit, "it keeps blocking in system calls");
    assert!(failure.message.contains("most of it asleep, to reach virtual time "), "{failure}");
    assert!(failure.message.contains(" samples show thread `culprit` at labsim/tests/outside.rs:"), "{failure}");
}

/// A run fails if a thread-local's destructor blocks after the simulated program has ended, since the simulation's OS
/// thread then cannot exit.
#[test]
fn a_thread_local_whose_destructor_does_not_end_is_reported() {
    struct Waits;
    impl Drop for Waits {
        fn drop(&mut self) {
            std::thread::park_timeout(Duration::from_secs(3600));
        }
    }
    thread_local! {
        static WAITS: std::cell::RefCell<Option<Waits>> = const { std::cell::RefCell::new(None) };
    }
    let hurry = || Config { stall_limit: Duration::from_millis(500), ..Config::seed(1) };
    let outcome = simulate(hurry(), || WAITS.with(|waits| *waits.borrow_mut() = Some(Waits)));
    assert!(outcome.abandoned);
    let named = outcome.result.unwrap_err();
    assert_eq!(named.kind, FailureKind::Stuck, "{named}");
    assert!(named.message.contains("a thread-local value"), "{named}");
    // If the run has already failed, the earlier failure is reported.
    let broken = simulate(hurry(), || {
        WAITS.with(|waits| *waits.borrow_mut() = Some(Waits));
        panic!("the cause");
    });
    assert!(broken.abandoned && broken.result.unwrap_err().message.contains("the cause"));
}

/// A run that stays just within its CPU limit passes, even though labsim has started sampling its stacks for a report.
#[test]
#[ignore = "takes more than a second"]
fn a_run_within_its_cpu_limit_passes() {
    let outcome = run(Config { cpu_limit: Duration::from_secs(2), ..Config::seed(1) }, || {
        let used = cpu_time::ThreadTime::now();
        while used.elapsed() < Duration::from_millis(1700) {
            (0..500_000).for_each(|number: u64| _ = std::hint::black_box(number));
            thread::sleep(Duration::from_millis(1));
        }
    });
    assert!(outcome.result.is_ok(), "{:?}", outcome.result);
    assert!(outcome.cpu > Duration::from_millis(1650), "{:?}", outcome.cpu);
}

/// Tests how labsim reports hardware faults, such as a bad memory access or an illegal instruction.
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod faults {
    use super::*;

    fn is_named(says: &str, program: fn()) {
        if !cfg!(target_os = "linux") {
            return;
        }
        alone(|| {
            let outcome = run(Config::seed(1), program);
            assert!(outcome.fatal, "unsafe code may have written anywhere");
            let failure = failure(outcome);
            assert_names(&failure, FailureKind::Panic, says);
            assert!(failure.backtrace.as_deref().is_some_and(|stack| stack.contains("_is_reported")), "{failure}");
        });
    }

    #[test]
    fn unmapped_memory_is_reported() {
        is_named("was killed by SIGSEGV", || {
            let unmapped = std::hint::black_box(8_usize) as *mut u8;
            // SAFETY: This is deliberately unsound, in order to trigger a fault. `black_box` hides the invalid address
            // from the compiler.
            unsafe { unmapped.write_volatile(1) };
        });
    }

    /// A write to a non-canonical address is also reported, even though the processor raises a different kind of fault.
    #[test]
    fn an_invalid_address_is_reported() {
        is_named("was killed by SIG", || {
            let nowhere = std::hint::black_box(0x8000_0000_0000_0000_usize) as *mut u8;
            // SAFETY: This deliberately triggers a fault, as above.
            unsafe { nowhere.write_volatile(1) };
        });
    }

    #[test]
    fn an_illegal_instruction_is_reported() {
        is_named("was killed by SIGILL", || {
            println!("what follows is no instruction");
            // SAFETY: This deliberately triggers a fault, as above.
            unsafe {
                #[cfg(target_arch = "x86_64")]
                std::arch::asm!("ud2");
                #[cfg(target_arch = "aarch64")]
                std::arch::asm!("udf #0");
            }
        });
    }

    #[cfg(target_arch = "x86_64")]
    #[test]
    fn a_division_by_zero_is_reported() {
        is_named("was killed by SIGFPE", || {
            // SAFETY: This deliberately triggers a fault, as above.
            unsafe { std::arch::asm!("idiv {0:e}", in(reg) 0, inout("eax") 1 => _, inout("edx") 0 => _) };
        });
    }

    /// Executes a trap instruction.
    fn trap() {
        // SAFETY: This deliberately triggers a fault, as above.
        unsafe {
            #[cfg(target_arch = "x86_64")]
            std::arch::asm!("int3", "nop");
            #[cfg(target_arch = "aarch64")]
            std::arch::asm!("brk #1");
        }
    }

    #[test]
    fn a_trap_is_reported() {
        is_named("was killed by SIGTRAP", || {
            println!("what follows is a trap");
            trap();
        });
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_trap_of_another_os_thread_ends_the_process() {
        let Some(std::process::Output { status, .. }) = in_own_process() else {
            simulate(Config::seed(1), || ()).result.unwrap();
            return trap();
        };
        assert_eq!(std::os::unix::process::ExitStatusExt::signal(&status), Some(libc::SIGTRAP), "{status:?}");
    }

    /// A segmentation fault on an OS thread that is not running a simulation terminates the process as usual.
    #[test]
    #[cfg(target_os = "linux")]
    fn a_fault_of_another_os_thread_ends_the_process() {
        let Some(std::process::Output { status, .. }) = in_own_process() else {
            simulate(Config::seed(1), || ()).result.unwrap();
            let unmapped = std::hint::black_box(8_usize) as *mut u8;
            // SAFETY: This deliberately triggers a fault, as above.
            return unsafe { unmapped.write_volatile(1) };
        };
        assert_eq!(std::os::unix::process::ExitStatusExt::signal(&status), Some(11), "{status:?}");
    }
}

/// The test binary must start on older systems, so it cannot require `gettid`, which was added in glibc 2.30. std
/// refers to that function only through a weak symbol.
#[test]
fn no_recent_function_of_glibc_is_needed() {
    let program = std::env::current_exe().expect("it runs");
    let Ok(listed) = Command::new("nm").arg("-D").arg(program).output() else { return };
    let symbols = String::from_utf8_lossy(&listed.stdout);
    let needed = symbols.lines().find(|line| line.trim_start().starts_with("U gettid"));
    assert_eq!(needed, None);
}

/// labsim also resets statics between seeds in a statically linked, position-independent executable, where the kernel
/// places the heap far from the statics. This test requires the static C library.
#[test]
#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn statics_are_reset_in_a_static_pie() {
    // `cargo rustc` passes the flag only to this crate, so the dependencies are not rebuilt.
    let built = Command::new(env!("CARGO"))
        .args(["rustc", "--offline", "--package", "labsim-tests", "--test", "static_pie"])
        .args(["--message-format", "json-render-diagnostics", "--", "-C", "target-feature=+crt-static"])
        .output()
        .expect("cargo starts");
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    let executable =
        |line| Some(serde_json::from_str::<serde_json::Value>(line).ok()?["executable"].as_str()?.to_owned());
    let messages = String::from_utf8_lossy(&built.stdout);
    let program = messages.lines().rev().find_map(executable).expect("cargo names the program");
    let run = Command::new(program).output().expect("the program starts");
    let printed = String::from_utf8_lossy(&run.stdout);
    assert!(printed.contains("1 passed"), "{printed}");
}
