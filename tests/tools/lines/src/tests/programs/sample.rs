//! Small runs whose listings the tests check. A test finds a line by a piece of its code, so each piece is unique.
//!
//! This file holds what the runs share. `SAMPLE` appends the files with the runs, so that all of them are one module.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::{self, Debug, Formatter};
use std::mem;

use labrpc::{Network, Service};
use labsim::channel::{Receiver, bounded, unbounded};
use labsim::node::Node;
use labsim::sync::atomic::{AtomicBool, Ordering};
use labsim::sync::{Arc, Condvar, Mutex};
use labsim::thread;
use labsim::time::{Duration, Instant};

const MILLISECOND: Duration = Duration::from_millis(1);

pub fn run(name: &str) {
    let run: fn() = match name {
        "fields" => fields,
        "elements" => elements,
        "reset" => reset,
        "captured" => captured,
        "counters" => counters,
        "selected" => selected,
        "empty" => empty_channel,
        "old loops" => old_loops,
        "queued" => queued,
        "untraced" => untraced,
        "wait" => across_wait,
        "message" => message,
        "waiting" => waiting_handler,
        "channel" => channel,
        "restart" => restart,
        "folding" => folding,
        "panic" => panics,
        "endless" => endless,
        "clock" => clock,
        "debug" => disturbing_debug,
        "unusual" => unusual,
        "default" => derived_default,
        "crash" => crash,
        "closure" => named_closure,
        "helpers" => with_helpers,
        "stubs" => many_stubs,
        "iterated" => iterated_element,
        "atomic" => shared_atomic,
        "formatted" => formatted_parameter,
        "relay" => relay,
        "many" => many_values,
        "patterns" => patterns,
        "unwoken" => || applier(true),
        "woken" => || applier(false),
        "unwritable" => unwritable,
        _ => long_log,
    };
    run();
}

/// Runs `work` in a turn of another thread.
fn in_thread(name: &'static str, work: impl FnOnce() + Send + 'static) {
    thread::sleep(MILLISECOND);
    thread::spawn(name, work).join().unwrap();
}

fn keep<T>(_: T) {}

macro_rules! hidden {
    ($statement:expr) => {
        $statement
    };
}

#[derive(Clone, Debug)]
struct Peer {
    matched: u64,
    busy: bool,
}

#[derive(Debug)]
struct State {
    term: u64,
    commit: u64,
    log: Vec<u64>,
    peers: Vec<Peer>,
    next: BTreeMap<u32, u64>,
}

fn new_state() -> Arc<Mutex<State>> {
    let peer = Peer { matched: 0, busy: false };
    Arc::new(Mutex::new(State {
        term: 1,
        commit: 0,
        log: Vec::new(),
        peers: vec![peer; 3],
        next: BTreeMap::from([(1, 1)]),
    }))
}

fn change(shared: &Arc<Mutex<State>>, name: &'static str, work: fn(&mut State)) {
    let own = Arc::clone(shared);
    in_thread(name, move || work(&mut own.lock()));
}

fn double(number: u64) -> u64 {
    number * 2
}

#[derive(Debug, Default)]
struct Counter {
    count: u64,
}
