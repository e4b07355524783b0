// Runs in which one thread writes a value, and another one reads it later.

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

fn derived_default() {
    keep(Counter { count: 0 });
    let other = Box::new(Counter::default());
    in_thread("reader", move || keep(other.count + 9));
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
