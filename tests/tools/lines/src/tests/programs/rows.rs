// Runs whose rows need folding or remarks: loops, helpers, stubs, panics and clocks.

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

fn named_closure() {
    let is_large = |number: &u64| *number > 80;
    let _unused = |number: u64| number;
    keep([81].into_iter().filter(is_large).count());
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

fn formatted_parameter() {
    fn peer_name(id: usize) -> String {
        format!("peer{id}")
    }
    let named = peer_name(74);
    keep(named);
}
