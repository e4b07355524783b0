//! Programs that print and log, as students' programs do. `own_output.rs` runs them.

use std::fmt;
use std::io::Write;

use labsim::decision::{self, Kind, Name};
use labsim::node::Node;
use labsim::sync::{Arc, Mutex};
use labsim::time::{Duration, Instant};
use labsim::{rand, thread};
use tests::harness::Lab;
use tests::suites::{LabTest, Part, Setup};

const fn test(name: &'static str, body: fn(&Lab)) -> LabTest {
    let part = Part { name: "1a", title: "output" };
    LabTest { name, part, title: "", points: 1, setup: Setup::reliable(0), must_see: &[], body }
}

pub(crate) static TESTS: [LabTest; 5] = [
    test("logs_1a", logs),
    test("own_logger_1a", own_logger),
    test("prints_1a", prints),
    test("prints_much_1a", prints_much),
    test("shrinks_1a", shrinks),
];

const MS: Duration = Duration::from_millis(1);

/// A value whose formatting takes a lock, draws a number and reads the clock.
struct Meddler(Arc<Mutex<u64>>);

impl fmt::Display for Meddler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        *self.0.lock() += rand::next_u64() % 2;
        write!(f, "{:?}", Instant::now().elapsed())
    }
}

fn logs(_: &Lab) {
    let (server, meddler) = (Node::new("S0"), Meddler(Arc::default()));
    let voter = server.spawn("voter", move || {
        thread::sleep(5 * MS);
        log::trace!(target: "raft::timer", "argument {}, formatting {meddler}", Instant::now().elapsed().as_secs());
        if log::log_enabled!(target: "raft::timer", log::Level::Trace) {
            drop(meddler.0.lock());
        }
        log::debug!(target: "raft::log", "{:?}", vec![0_u8; 1 << 20]);
        log::info!(target: "raft::election", "\x1b[2Jvotes\nfor S1");
    });
    voter.join().expect("it only logs");
    server.visit(|| log::warn!(target: "raft", "is called")).expect("it is up");
    panic!("the end");
}

/// Installs its own logger only for seed 2, after the process has already executed other runs.
fn own_logger(_: &Lab) {
    struct Logger;
    impl log::Log for Logger {
        fn enabled(&self, _: &log::Metadata<'_>) -> bool {
            true
        }
        fn log(&self, record: &log::Record<'_>) {
            eprintln!("[own] {}", record.args());
        }
        fn flush(&self) {}
    }
    if labsim::seed() == Some(2) {
        assert_eq!(log::max_level(), log::LevelFilter::Off);
        log::set_logger(&Logger).expect("no logger is installed");
        log::set_max_level(log::LevelFilter::Info);
    }
    Node::new("S0").spawn("voter", || log::info!("votes")).join().expect("it only logs");
}

fn prints(_: &Lab) {
    struct Farewell;
    impl Drop for Farewell {
        fn drop(&mut self) {
            println!("is dropped");
        }
    }
    let [first, second] = ["S0", "S1"].map(Node::new);
    first.spawn("early", || {
        let _farewell = Farewell;
        thread::sleep(MS);
        print!("half a line");
        thread::sleep(2 * MS);
        println!("before");
        labsim::note!("between", "two lines");
        eprintln!("after");
        thread::sleep(100 * MS);
    });
    second.spawn("late", || {
        thread::sleep(2 * MS);
        let _ = std::io::stdout().write_all(b"\xff\x1b[2J</script><b>\r\n");
        println!("{}", "x".repeat(5000));
    });
    thread::sleep(4 * MS);
    println!("the test");
    second.visit(|| println!("is called")).expect("it is up");
    labsim::simulate(labsim::Config::seed(0), || println!("another run")).result.expect("it only prints");
    first.crash();
    panic!("the end");
}

fn prints_much(_: &Lab) {
    labsim::note!("kept", "before the flood");
    (0..510_000).for_each(|_| log::info!(target: "raft", "x"));
    print!("{}", "x\n".repeat(300_000));
    println!("the last line");
}

/// Fails for every seed except 0. Only the last of its three faults is needed, so the shrunk run prints less.
fn shrinks(_: &Lab) {
    let seed = labsim::seed().expect("the run is simulated");
    let server = Node::new("S0").spawn("worker", move || {
        thread::sleep(MS);
        // Start a nested simulation, as the framework does when it checks a server's disk with a copy of that server.
        labsim::simulate(labsim::Config::seed(0), || println!("a copy starts")).result.expect("it only prints");
        if std::env::var_os("VERBOSE_PROGRAM").is_some() {
            (0..5).for_each(|_| println!("{}", "x".repeat(1 << 20)));
        }
        for fault in 0..3 {
            if decision::keeps(Name(Kind::Fault, 9000, fault), || format!("fault {fault} happens")) {
                println!("seed {seed} prints fault {fault}");
                log::debug!(target: "raft", "seed {seed} logs fault {fault}");
                labsim::note!("mine", "seed {seed} notes fault {fault}");
                assert!(seed == 0 || fault < 2, "the last fault");
            }
        }
    });
    server.join().expect("a panic ends the run");
}
