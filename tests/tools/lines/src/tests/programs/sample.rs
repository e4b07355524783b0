//! Small runs whose listings the tests check. A test finds a line by a piece of its code, so each piece is unique.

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

fn fields() {
    let shared = new_state();
    change(&shared, "voter", |state| state.term += 1);
    change(&shared, "repeater", |state| state.term = if state.term > 1 { state.term.max(2) } else { 0 });
    change(&shared, "appender", |state| state.log.push(7));
    change(&shared, "idler", |state| state.log.truncate(5));
    change(&shared, "lender", |state| *state.next.get_mut(&1).unwrap() = 4);
    change(&shared, "reader", |state| {
        keep((state.term, state.commit, state.log.len(), state.next.len()));
    });
}

fn reset() {
    let shared = new_state();
    change(&shared, "first election", |state| state.commit = 1);
    change(&shared, "second election", |state| state.commit = 1);
    shared.lock().log.push(16);
    change(&shared, "reader", |state| keep((state.commit + 15, state.log.len())));
}

fn elements() {
    let shared = new_state();
    change(&shared, "first", |state| state.peers[0].matched = 5);
    change(&shared, "second", |state| {
        let peer = &mut state.peers[1];
        peer.matched = 5; // The same value, in another element.
    });
    change(&shared, "reader", |state| keep(state.peers[0].matched + 1));
    change(&shared, "mover", |state| state.peers[0].busy = true);
    change(&shared, "swapper", |state| state.peers.swap(0, 1));
    change(&shared, "reader", |state| keep(state.peers[0].matched + 2));
}

fn untraced() {
    let shared = new_state();
    change(&shared, "voter", |state| state.term = 20);
    change(&shared, "hider", |state| hidden!(state.term = 30));
    change(&shared, "reader", |state| keep(state.term + 3));
}

fn long_log() {
    let shared = new_state();
    change(&shared, "filler", |state| state.log = vec![100_000; 1_000]);
    change(&shared, "grower", |state| state.log.push(1));
    change(&shared, "idler", |state| state.log.truncate(5_000));
    change(&shared, "reader", |state| keep(state.log.len() + 4));
}

fn across_wait() {
    let shared = new_state();
    let copy = shared.lock().term * 100;
    change(&shared, "voter", |state| state.term = 40);
    keep(copy + 5);
}

fn message() {
    let [client, server] = ["client", "server"].map(Node::new);
    let network = Network::new();
    let service = Service::new().method("Vote", |asked: u64| {
        let term = asked - 1;
        let granted = asked > 5;
        (term, granted)
    });
    network.serve(server, service);
    let end = network.end(client, server);
    let asker = client.spawn("asker", move || {
        let reply: (u64, bool) = end.call("Vote", &9_u64).unwrap();
        keep(reply.0 + 6);
    });
    asker.join().unwrap();
}

fn wait_for(late: &Receiver<u64>) -> u64 {
    late.recv_timeout(MILLISECOND).unwrap_or(70)
}

fn waiting_handler() {
    let [client, server] = ["client", "server"].map(Node::new);
    let network = Network::new();
    let (_silent, late) = unbounded::<u64>();
    network.serve(server, Service::new().method("Wait", move |(): ()| wait_for(&late)));
    let end = network.end(client, server);
    let waiter = client.spawn("waiter", move || {
        let result: u64 = end.call("Wait", &()).unwrap();
        keep(result + 10);
    });
    waiter.join().unwrap();
}

#[derive(Debug)]
struct Answer {
    call: u64,
    is_stale: bool,
}

fn channel() {
    let (sender, receiver) = bounded(2);
    for (name, call) in [("early", 1), ("late", 2), ("unsent", 3)] {
        let sender = sender.clone();
        in_thread(name, move || {
            let answer = Answer {
                call,
                is_stale: call == 2,
            };
            keep(sender.try_send(answer));
        });
    }
    keep(receiver.recv());
    thread::sleep(MILLISECOND);
    let own = receiver.recv().unwrap();
    keep(own.is_stale);
}

/// Counts messages, whose values equal the counts.
fn counters() {
    let (sender, receiver) = unbounded();
    in_thread("producer", move || (0..4).for_each(|_| sender.send(1_usize).unwrap()));
    for round in 0..2 {
        keep(round + 17);
        _ = receiver.recv();
    }
    for (position, _) in receiver.iter().enumerate() {
        keep(position + 18);
    }
}

fn captured() {
    thread::sleep(MILLISECOND);
    let good = double(2) + 5;
    thread::spawn("child", move || {
        keep(good + 21);
        thread::sleep(MILLISECOND);
    });
    thread::sleep(MILLISECOND);
}

fn selected() {
    let (sender, receiver) = bounded(1);
    in_thread("producer", move || {
        let offer = 19 + 1;
        labsim::select! {
            send(sender, offer) -> sent => keep(sent),
        }
    });
    labsim::select! {
        recv(receiver) -> taken => keep(taken.unwrap() + 20),
    }
}

fn empty_channel() {
    let ((filling, full), (_unused, empty)) = (unbounded(), unbounded::<u8>());
    in_thread("producer", move || (0..4).for_each(|_| filling.send(22_u8).unwrap()));
    let (beside, _) = (empty.try_recv().ok(), full.try_recv().ok());
    let (after, _) = (empty.try_recv().ok(), take_one(&full));
    let (around, _) = (empty.try_recv().ok(), if after.is_none() { full.try_recv().ok() } else { None });
    let taken = full.recv_timeout(MILLISECOND * double(1) as u32).ok();
    thread::sleep(MILLISECOND);
    keep((beside, after, around, taken));
}

/// Each loop has begun many turns before its last message.
fn old_loops() {
    let (outbox, inbox) = unbounded();
    thread::spawn("producer", move || {
        for number in 0..20_u8 {
            thread::sleep(MILLISECOND);
            outbox.send(number + number).unwrap();
        }
    });
    while let Ok(direct) = inbox.recv()
        && direct < 20
    {
        keep(direct + 23);
    }
    while let Some(indirect) = next_of(&inbox) {
        keep(indirect + 24);
    }
}

/// One turn handles several messages.
fn queued() {
    let (queue, waiting) = unbounded();
    in_thread("producer", move || [27_u8, 28, 29, 25, 26].into_iter().for_each(|job| queue.send(job).unwrap()));
    while let Ok(job) = waiting.try_recv() {
        let is_urgent = job < 26;
        if is_urgent {
            keep("urgent job");
        }
    }
    keep("all jobs");
}

fn next_of(channel: &Receiver<u8>) -> Option<u8> {
    channel.recv().ok()
}

fn take_one(channel: &Receiver<u8>) -> Option<u8> {
    channel.try_recv().ok()
}

fn restart() {
    let node = Node::new("server");
    let saver = node.spawn("saver", move || {
        let vote = 3_u8;
        node.disk().save(vec![vote + 1], Vec::new());
    });
    saver.join().unwrap();
    node.crash();
    node.restart();
    let loader = node.spawn("loader", move || {
        let (saved, _) = node.disk().load();
        keep(saved[0] + 7);
    });
    loader.join().unwrap();
}

fn double(number: u64) -> u64 {
    number * 2
}

fn folding() {
    let shared = new_state();
    let (sender, _receiver) = unbounded();
    let mut state = shared.lock();
    let mut sorted = vec![3, double(state.term), 1];
    sorted.sort();
    for number in &sorted {
        state.commit += number;
    }
    for target in [None, None, Some(&sender)] {
        keep(target.map(|open| open.send(0)));
    }
    let long = [vec![1_000_000; 40], vec![1], vec![1_000_000; 40]].concat();
    let is_same = long == vec![1_000_000; 81];
    keep((is_same, sorted[sorted.len() / 2]));
}

fn checked(number: u64) -> u64 {
    number.checked_sub(1).expect("it is positive")
}

fn panics() {
    for count in [1, 0] {
        keep(Answer {
            call: checked(count),
            is_stale: count > 9,
        });
    }
}

fn last(log: &[u64]) -> usize {
    log.iter().filter(|entry| **entry > 0).count()
}

fn endless() {
    let shared = new_state();
    change(&shared, "voter", |state| state.term = 50);
    let state = shared.lock();
    while state.term > 10 {
        for round in 0..3 {
            keep(last(&[round]));
        }
    }
}

fn clock() {
    let node = Node::new("fast");
    node.advance_clock(200 * MILLISECOND);
    node.spawn("ticker", || keep(Instant::now() + MILLISECOND)).join().unwrap();
    let sleeper = node.spawn("sleeper", || {
        thread::sleep(Duration::from_micros(28_600));
        keep("woken");
    });
    sleeper.join().unwrap();
}

#[derive(Debug, Default)]
struct Counter {
    count: u64,
}

fn derived_default() {
    keep(Counter { count: 0 });
    let other = Box::new(Counter::default());
    in_thread("reader", move || keep(other.count + 9));
}

impl State {
    fn save(&mut self) -> Result<(), ()> {
        Ok(())
    }

    fn compact(&mut self) {}

    #[expect(unreachable_code)]
    fn restore(&mut self) -> Option<u64> {
        return None;
        self.log.pop()
    }

    fn lag(&self) -> u64 {
        self.log.len() as u64 - self.term
    }

    fn advance(&mut self) {
        self.commit = self.log.len() as u64;
    }
}

/// Has so many rows that its helpers are folded.
fn with_helpers() {
    let shared = new_state();
    let mut guard = shared.lock();
    keep(guard.save());
    guard.log = vec![3; 60];
    guard.advance();
    guard.compact();
    keep(guard.restore());
    match guard.lag() {
        0 => {}
        _ => {
            guard.term = 60;
        }
    }
    folding();
}

#[derive(Debug)]
enum Input {
    Reply { peer: usize, upto: u64 },
}

/// Calls `reply` on a new thread, as an event loop's helper for RPCs does.
fn call_then(inbox: labsim::channel::Sender<Input>, reply: impl FnOnce() -> Input + Send + 'static) {
    thread::spawn("call", move || {
        thread::sleep(MILLISECOND);
        inbox.send(reply()).unwrap();
    });
}

fn relay() {
    let shared = new_state();
    change(&shared, "earlier", |state| state.peers[1].matched = 4);
    let (sender, inbox) = unbounded();
    let upto = 10 + 9;
    call_then(sender, move || Input::Reply { peer: 1, upto });
    let input = inbox.recv().unwrap();
    let state = &mut *shared.lock();
    match input {
        Input::Reply { peer, upto } => {
            state.peers[1].matched = state.peers[1].matched.max(upto) + peer as u64;
        }
    }
}

struct Wide {
    a: u8,
    b: u8,
    c: u8,
    d: u8,
    e: u8,
    f: u8,
    g: u8,
    h: u8,
    i: u8,
    j: u8,
}

fn many_values() {
    let wide = Arc::new(Wide { a: 1, b: 2, c: 3, d: 4, e: 5, f: 6, g: 7, h: 8, i: 9, j: 10 });
    thread::sleep(MILLISECOND);
    if wide.b > 0 {
        keep([wide.c, wide.d, wide.e, wide.f, wide.g, wide.h, wide.i, wide.j]);
        keep(wide.a + 13);
    }
    keep(0);
}

struct Task {
    id: Option<u64>,
    name: String,
}

/// The closures capture only `id`, so `name` can still be moved.
fn patterns() {
    let task = Task { id: Some(19), name: String::new() };
    let first = move || {
        let Task { id: Some(id), .. } = task else { return };
        keep(id);
    };
    let second = move || {
        if let Task { id: Some(found), .. } = task
            && found > 9
        {
            keep(found + 14);
        }
    };
    keep((first(), task.name));
    second();
}

/// A thread waits for a commit index. It is woken for the first change, but not for a second one.
fn applier(has_second_change: bool) {
    let shared = new_state();
    let changed = Arc::new(Condvar::new());
    let (own, notifier) = (Arc::clone(&shared), Arc::clone(&changed));
    thread::spawn("applier", move || {
        let mut state = own.lock();
        while state.commit < 40 {
            changed.wait(&mut state);
        }
        keep("applies");
        keep("and again");
    });
    change(&shared, "early", |state| state.commit = 19);
    notifier.notify_all();
    if has_second_change {
        change(&shared, "last", |state| state.commit = 40);
    }
    thread::sleep(MILLISECOND);
}

fn named_closure() {
    let is_large = |number: &u64| *number > 80;
    let _unused = |number: u64| number;
    keep([81].into_iter().filter(is_large).count());
}

fn crash() {
    eprintln!("the last words");
    labsim::exit(3);
}

/// Has the same effect on a replay as a full disk.
fn unwritable() {
    let folder = std::env::var(probed::protocol::FOLDER_VARIABLE).unwrap();
    keep(std::fs::create_dir(format!("{folder}/{}", probed::protocol::RECORDING_FILE)));
}

struct Emptied(RefCell<Vec<u8>>);

impl Debug for Emptied {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        self.0.take().fmt(formatter)
    }
}

fn disturbing_debug() {
    let (emptied, plain) = (Emptied(RefCell::new(vec![1, 2])), 8);
    let left = emptied.0.borrow().len() + plain;
    keep(left);
}

struct Job {
    id: u64,
    name: String,
}

enum Role {
    Leader { counts: Vec<u64> },
}

/// Each statement would fail to compile if its probes borrowed or captured more than it does.
fn unusual() {
    let job = Job { id: 4, name: "a//b".to_owned() };
    let task = move || {
        let Job { id, .. } = job;
        id + 8
    };
    let mut name = job.name;
    let (mut first, mut second) = (task(), job.id);
    (first, second) = (second, first);
    let mut count = 0;
    Counter { count } = Counter { count: count + 6 };
    #[cfg(not(any()))]
    name.push('!');
    #[cfg(any())]
    missing.push('?');
    let is_path = name.is_empty() || name.contains("a//b");

    let shared = new_state();
    let state = &mut *shared.lock();
    let peer = &mut state.peers[2];
    peer.matched = state.term + first;
    let mut role = Role::Leader { counts: vec![0] };
    let Role::Leader { counts } = &mut role;
    counts[0] = second;
    mem::swap(&mut state.term, &mut state.commit);
    keep((is_path, state.log.drain(..).count()));
}

impl Counter {
    fn encode(&self) {}

    fn decode(&mut self, _bytes: &[u8]) {}
}

fn many_stubs() {
    with_helpers();
    Counter::default().encode();
    Counter::default().decode(&[]);
}

fn iterated_element() {
    let shared = new_state();
    let mut filled = shared.lock();
    filled.log = vec![0; 2];
    filled.log[0] = 71;
    drop(filled);
    in_thread("counter", move || {
        let counted = shared.lock();
        for stored in counted.log.iter().skip(1) {
            keep(*stored + 72);
        }
    });
}

fn shared_atomic() {
    let is_done = Arc::new(AtomicBool::new(false));
    let setter = Arc::clone(&is_done);
    in_thread("setter", move || setter.store(true, Ordering::SeqCst));
    in_thread("getter", move || {
        if is_done.load(Ordering::SeqCst) {
            thread::sleep(MILLISECOND);
        }
    });
}

fn formatted_parameter() {
    fn peer_name(id: usize) -> String {
        format!("peer{id}")
    }
    let named = peer_name(74);
    keep(named);
}
