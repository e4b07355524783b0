//! Tests that the code in the hints about std's types compiles.
//!
//! Each hint suggests a labsim item to use instead. If that item is used differently from its std counterpart, the hint
//! also shows a call, or a statement introduced by "as in". Every such item, call and statement must appear in the code
//! below.

use std::fs;

use super::root;

const FILES_WITH_HINTS: [&str; 5] = [
    "labsim/src/base/std_use_hints.rs",
    "labsim/src/interposed.rs",
    "labsim/src/sim/watchdog/failure_diagnosis.rs",
    "tests/tools/runner/src/report/std_use_warnings.rs",
    "raft/clippy.toml",
];

/// Compiles statements without running them, and keeps their text in `COMPILED`.
macro_rules! compiled {
    ($($code:tt)*) => {
        const COMPILED: &str = stringify!($($code)*);

        #[allow(unused, clippy::redundant_closure)]
        fn compiles() { $($code)* }
    };
}

compiled! {
    use labsim::channel; use labsim::channel::Receiver; use labsim::channel::Sender;
    use labsim::sync; use labsim::sync::Barrier; use labsim::sync::Condvar; use labsim::sync::Mutex;
    use labsim::sync::Once; use labsim::sync::OnceLock; use labsim::sync::RwLock;
    use labsim::sync::LazyLock; use labsim::sync::atomic; { use labsim::sync::{Once, OnceLock, LazyLock}; }
    use labsim::thread::current; use labsim::thread::park; use labsim::thread::scope;
    use labsim::thread::sleep; use labsim::thread::yield_now; use labsim::thread_local; use labsim::time::Instant;
    { use labsim::std_like::sync; use labsim::std_like::thread; use labsim::sync::{Mutex, RwLock, Condvar, Barrier}; }

    fn work() {}
    labsim::thread::spawn("name", move || work());
    scope(|scope| { scope.spawn("name", || work()); });

    let (mutex, lock, condvar) = (Mutex::new(0), RwLock::new(0), Condvar::new());
    let guard = lock.read();
    let guard = mutex.lock();
    let mut guard = guard;
    condvar.wait(&mut guard);

    let (tx, rx) = labsim::channel::unbounded();
    tx.send(0);
    let (tx, rx) = labsim::channel::bounded(1);
    tx.send(0);

    let [shortest, longest] = [1, 2].map(std::time::Duration::from_secs);
    labsim::rand::between(shortest..longest);
    labsim::rand::below(10);
    labsim::rand::next_u64();
    labsim::rand::rng();
}

/// Returns the path at the start of `text`, with the arguments or the list of names that follows it.
fn leading_code(text: &str) -> &str {
    let mut depth = 0;
    let end = text.find(|letter: char| {
        let is_inside = depth > 0;
        depth += i32::from("({".contains(letter)) - i32::from(")}".contains(letter));
        !(is_inside || depth > 0 || letter.is_alphanumeric() || "_:".contains(letter))
    });
    &text[..end.unwrap_or(text.len())]
}

#[test]
fn the_code_in_each_hint_compiles() {
    let dense = |code: &str| String::from_iter(code.split_whitespace()).replace('\\', "");
    for file in FILES_WITH_HINTS {
        let text = fs::read_to_string(root().join(file)).unwrap();
        let mut hinted = Vec::new();
        for line in text.lines().map(str::trim).filter(|line| !line.starts_with("//") && !line.starts_with("use ")) {
            hinted.extend(line.match_indices("labsim::").map(|(at, _)| format!("{};", leading_code(&line[at..]))));
            hinted.extend(line.split("as in `").skip(1).filter_map(|rest| rest.split('`').next()).map(str::to_owned));
        }
        assert!(!hinted.is_empty(), "{file} has no hints");
        hinted.retain(|code| !dense(COMPILED).contains(&dense(code)));
        assert!(hinted.is_empty(), "{file} suggests code that this test does not compile: {hinted:?}");
    }
}
