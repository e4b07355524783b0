// Runs in which a value travels: in an RPC, through a channel, with a new thread, or on a disk.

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
