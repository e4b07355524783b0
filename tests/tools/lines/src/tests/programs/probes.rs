// Runs whose code is hard to probe, or whose replay fails.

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
