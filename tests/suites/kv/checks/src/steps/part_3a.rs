//! The steps of part 3A.
//!
//! Before task 4, a student's clerk calls only one server, so the network redirects its requests to the leader. Before
//! task 5, no step makes a clerk retry an append. Only the step for task 7 needs a clerk to give up on a partitioned
//! leader.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use labrpc::CallPhase;
use labsim::time::Duration;
use parking_lot::Mutex;

use super::cluster::{
    UnansweredAppend, client_at, client_at_leader, isolate_leader, leader, own_node, put_at_deposed_leader, wait_until,
    with_connected_client,
};
use grading::harness::{Client, ELECTION_TIME, Lab};
use grading::student::{Contents, student};
use grading::suites::{HandoutStep, PART_3A, Setup, step};
use testbed::check::{Code, Finding, LastAct};
use testbed::{Fault, FaultRule, Messages, WrongFact};

const THREE: Setup = Setup::reliable(3).key_value(None);

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_3A, 1, "step_submits_3a", THREE, submits)
        .shows("a put reaches Raft's log")
        .situation(
            "A client calls `put`, and its requests are delivered to the leader. The put does not have to return.",
        )
        .hints(&[
            "Add your method to the service that `self.raft.service()` returns. If you build a new `Service` instead, \
             Raft's RPCs are missing and no leader is elected.",
            "The clerk and the handler must use the same method name. The handler is a closure that owns a clone of \
             the server's `Arc`.",
            "The handler must pass the command to Raft, as in `self.raft.start(labrpc::encode(&command).into())`.",
        ]),
    step(PART_3A, 2, "step_waits_3a", THREE, waits)
        .shows("a put returns when its command is committed, and not before")
        .situation(
            "Several puts go to a working leader, whose handlers stall briefly after an unlock. Then the leader is \
             disconnected, and receives another put.",
        )
        .hints(&[
            "`start` returns before the command is committed, so the handler cannot reply yet.",
            "The apply thread must wake the handler. For example, keep a map from log indexes to channel senders. \
             The handler inserts a sender, and the apply thread removes it and sends the result.",
            "Hold your lock from before `start` until you have recorded the index. Release your lock before you wait \
             on a channel, because the apply thread needs that lock.",
        ]),
    step(PART_3A, 3, "step_reads_3a", THREE, reads)
        .shows("a get returns what puts and appends have written")
        .situation("One client reads and writes two keys. Its requests are delivered to the leader.")
        .hints(&[
            "A get of a missing key returns an empty string.",
            "A put replaces the old value, whereas an append adds to its end.",
            "An append to a missing key creates the key. `entry(key).or_default()` handles both cases.",
        ]),
    step(PART_3A, 3, "step_own_result_3a", THREE, own_results)
        .shows("each of several concurrent calls receives its own result")
        .situation("Four clients use one key each, at the same time. Their requests are delivered to the leader.")
        .hints(&[
            "Each request runs on its own thread, so several handlers may be waiting when a command is applied.",
            "Give each result to the handler that waits for that command's index, not to whichever handler is waiting.",
        ]),
    step(PART_3A, 3, "step_stale_read_3a", THREE, stale_read)
        .shows("a deposed leader does not answer a get from its own store")
        .situation(
            "The leader is disconnected, and a new leader overwrites a key. Then a client asks the old leader for \
             that key. The get does not have to return.",
        )
        .hints(&[
            "A disconnected leader does not know that it was replaced, so checking `raft.status()` is not enough.",
            "Pass the get to `raft.start`, and read the value when the command is applied. A deposed leader cannot \
             commit the command.",
        ]),
    step(PART_3A, 4, "step_finds_leader_3a", THREE, finds_leader)
        .shows("the clerk retries until it finds the leader")
        .situation("A client calls `put` before the first election, and then reads the key.")
        .hints(&[
            "If `start` fails, the command is not in the log. The clerk must be able to tell that reply from a \
             success.",
            "During an election, every server rejects the request. Do not give up after trying each server once.",
        ]),
    step(PART_3A, 4, "step_failover_3a", THREE, failover)
        .shows("a new leader serves the data after the old leader crashes")
        .situation("A client writes a key. Then the leader crashes, and the same client reads the key.")
        .hints(&[
            "`call` returns an error if the server is down. Do not return that error to your caller.",
            "After an error, try the next server instead of the same one.",
            "Followers must execute commands too, even though no handler is waiting for them.",
        ]),
    step(PART_3A, 5, "step_lost_reply_3a", THREE, lost_replies)
        .shows("a retried call takes effect once, and a new call is not mistaken for a retry")
        .situation(
            "The first replies to an append and to a get are lost. Then the client repeats the same append, and a \
             second client appends too.",
        )
        .hints(&[
            "Increment the sequence number once per call, outside the retry loop.",
            "Every clerk counts from the same number, so each clerk needs a different ID.",
            "A duplicate still needs a reply, and the reply to a duplicate get must contain the value.",
        ]),
    step(PART_3A, 5, "step_logged_twice_3a", THREE, logged_twice)
        .shows("a call that is in the log twice takes effect once")
        .situation("Two copies of an append arrive before either is committed.")
        .hints(&[
            "A check in the RPC handler is not enough, because neither copy has been executed when the second arrives.",
            "Check for duplicates in the apply thread, just before you execute each command.",
        ]),
    step(PART_3A, 5, "step_late_duplicate_3a", THREE, late_duplicates)
        .shows("a duplicate of an older call has no effect")
        .situation("A client makes a put and three appends. A second later, a copy of each request reaches the leader.")
        .hints(&[
            "A request is also a duplicate if its sequence number is lower than the last one executed for that clerk.",
            "A duplicate must not lower the sequence number that you have recorded.",
            "Puts need the check too, because a repeated put overwrites later writes.",
        ]),
    step(PART_3A, 5, "step_retry_elsewhere_3a", THREE, retry_elsewhere)
        .shows("a new leader recognizes a call that the old leader executed")
        .situation("An append is executed, but its replies are lost. The leader crashes, and the clerk retries.")
        .hints(&[
            "The new leader did not handle the first attempt. How can it know that the call was executed?",
            "Put the clerk's ID and the sequence number in the command. Record them on every server, whether or not a \
             handler is waiting.",
        ]),
    step(PART_3A, 6, "step_lost_command_3a", THREE, lost_command)
        .shows("a handler does not return the result of another command")
        .situation(
            "The leader is disconnected, and a new leader commits three puts. The old leader accepts another \
             client's put and is then reconnected, so its entry is replaced.",
        )
        .hints(&[
            "The index alone does not identify a command. Compare the term that `start` returned with the term in \
             the `ApplyMsg`.",
            "Comparing only sequence numbers is not enough, because two clerks can use the same number.",
            "If the terms differ, you must still wake the handler.",
        ]),
    step(PART_3A, 7, "step_times_out_3a", THREE, times_out)
        .shows("a call does not wait forever at a disconnected leader")
        .situation(
            "An append takes several seconds to commit. Then the leader is disconnected from the other servers \
             permanently, but the client can still reach it. The client appends again and reads the key.",
        )
        .hints(&[
            "Nothing more is applied on that server, so only a timeout can end the wait. Use `recv_timeout` on a \
             channel, or `wait_while_until` on a Condvar.",
            "The command may never be committed, so a timeout must not be reported as a success.",
            "After a timeout, the clerk must try a different server. It must keep the sequence number, because the \
             command may still be committed.",
        ]),
];

fn start(lab: &Lab) -> usize {
    lab.start_all();
    leader(lab)
}

fn submits(lab: &Lab) {
    let leader = start(lab);
    let is_sent = Arc::new(AtomicBool::new(false));
    let observed = Arc::clone(&is_sent);
    lab.network().observe(move |message| {
        if let Some(Contents::AppendEntriesArgs(args)) = student().read(message.value) {
            observed.fetch_or(!args.entries.is_empty(), Ordering::Relaxed);
        }
    });

    let task = client_at_leader(lab, leader, |client| client.put("k", "v"));
    let client = task.node();
    let last_request = Arc::new(Mutex::new(None));
    let observed = Arc::clone(&last_request);
    lab.network().observe(move |message| {
        if message.caller == client && message.phase == CallPhase::RequestArrives {
            *observed.lock() = Some((message.to(), message.call));
        }
    });

    let since = labsim::elapsed();
    if wait_until(lab, || is_sent.load(Ordering::Relaxed)) {
        return;
    }
    let message = "expected the put to add an entry to the log, but no server has sent any entries";
    let mut finding = Finding::quoting(Code::ExpectationMissed, message).waited_since(since);
    let last_request = *last_request.lock();
    if let Some((server, call)) = last_request.and_then(|(node, call)| Some((lab.layout().server(node.id())?, call))) {
        finding = finding.missed_by(server, LastAct::HandledRequest(call));
    }
    finding.awaited = [leader as u32].into();
    lab.end(finding)
}

fn waits(lab: &Lab) {
    put_with_stalled_handlers(lab, start(lab));

    let isolated = isolate_leader(lab);
    client_at(lab, isolated, move |client| {
        let called_at = labsim::elapsed();
        client.put("k", "uncommitted");
        let message = format!("a put returned, but its clerk could reach only S{isolated}, which cannot commit it");
        let finding = Finding::quoting(Code::MinorityAnswers, message).evidence([called_at]);
        client.lab().end(finding.wrong(WrongFact::Reply(called_at)))
    });
    lab.run_for(ELECTION_TIME);
}

/// Sends puts to the leader, and stalls each handler after a lock release. A command may then be applied before its
/// handler starts to wait for it.
fn put_with_stalled_handlers(lab: &Lab, leader: usize) {
    /// Long enough to commit a command, but shorter than a handler's timeout, because clerks do not retry until task 4.
    const STALL: Duration = Duration::from_millis(80);
    /// The step cannot tell which of a handler's lock releases follows `start`, so it tries this many of them.
    const UNLOCKS: u64 = 6;

    lab.finish(client_at_leader(lab, leader, move |client| {
        // The first call may register a session, using a different RPC.
        client.put("k", "first");
        let method = method_of_put(client);
        for skipped_unlocks in 0..UNLOCKS {
            client.lab().stall_thread(leader, method, skipped_unlocks, STALL);
            client.put("k", "committed");
            client.lab().run_for(STALL);
        }
    }));
}

/// Calls `put`, and returns the name of its RPC, which is also the name of the handler's thread.
fn method_of_put(client: &mut Client) -> &'static str {
    let method = Arc::new(OnceLock::new());
    let observed = Arc::clone(&method);
    let caller = own_node();
    client.lab().network().observe(move |message| {
        if message.caller == caller {
            observed.get_or_init(|| message.method);
        }
    });
    client.put("k", "second");
    method.get().copied().unwrap_or_default()
}

fn reads(lab: &Lab) {
    lab.finish(client_at_leader(lab, start(lab), |client| {
        client.expect("k", "");
        client.put("k", "old");
        client.put("k", "a");
        client.expect("k", "a");
        client.append("k", "b");
        client.append("other", "c");
        client.expect("k", "ab");
        client.expect("other", "c");
    }));
}

fn own_results(lab: &Lab) {
    const CLIENTS: usize = 4;
    const ROUNDS: usize = 3;

    fn write_and_read(client: &mut Client) {
        let key = format!("k{}", client.number());
        for round in 0..ROUNDS {
            let value = format!("{key}.{round}");
            client.put(&key, &value);
            client.expect(&key, &value);
        }
    }

    let leader = start(lab);
    let tasks = Vec::from_iter((0..CLIENTS).map(|_| client_at_leader(lab, leader, write_and_read)));
    tasks.into_iter().for_each(|task| lab.finish(task));
}

fn stale_read(lab: &Lab) {
    lab.finish(client_at_leader(lab, start(lab), |client| client.put("k", "old")));

    let deposed = isolate_leader(lab);
    lab.finish(client_at_leader(lab, leader(lab), |client| client.put("k", "new")));

    // A Raft may step down when it loses its quorum, and a clerk does not handle a rejection until task 4.
    if lab.status(deposed).is_some_and(|(_, leads)| leads) {
        client_at(lab, deposed, |client| client.expect("k", "new"));
        lab.run_for(ELECTION_TIME);
    }
}

fn finds_leader(lab: &Lab) {
    lab.start_all();
    lab.with_client(|client| {
        client.put("k", "v");
        client.expect("k", "v");
    });
}

fn failover(lab: &Lab) {
    start(lab);
    lab.with_client(|client| {
        client.put("k", "v");
        client.lab().crash(leader(client.lab()));
        client.expect("k", "v");
    });
}

fn lost_replies(lab: &Lab) {
    /// Drops the next replies to the calling client. Dropping only one would not make every clerk retry, because a
    /// clerk may call several servers concurrently.
    fn lose_replies(lab: &Lab) {
        let replies = FaultRule::on(Messages::replies().caller(own_node()));
        lab.inject(replies.lasting(Duration::from_millis(200)).then(Fault::Lose));
    }

    start(lab);
    lab.with_client(|client| {
        client.put("k", "a");
        lose_replies(client.lab());
        client.append("k", "b");
        lose_replies(client.lab());
        client.expect("k", "ab");

        client.append("k", "c");
        client.append("k", "c");
        client.expect("k", "abcc");
    });
    lab.with_client(|client| {
        client.append("k", "d");
        client.expect("k", "abccd");
    });
}

/// Duplicates every subsequent request from the calling client. Each copy arrives `delay` after the original.
fn duplicate_requests(lab: &Lab, delay: Duration) {
    let requests = FaultRule::on(Messages::requests().caller(own_node()));
    lab.inject(requests.then(Fault::Duplicate(delay..delay + Duration::from_millis(1))));
}

fn logged_twice(lab: &Lab) {
    /// How long commits are delayed. This is longer than a handler thread can take to start.
    const COMMIT_DELAY: std::ops::Range<Duration> = Duration::from_millis(30)..Duration::from_millis(40);

    let leader = lab.node(start(lab));
    lab.with_client(move |client| {
        client.put("k", "a");
        client.lab().inject(FaultRule::on(Messages::replies().caller(leader)).then(Fault::Delay(COMMIT_DELAY)));
        duplicate_requests(client.lab(), Duration::ZERO);
        client.append("k", "b");
        client.expect("k", "ab");
    });
}

fn late_duplicates(lab: &Lab) {
    const DELAY: Duration = Duration::from_secs(1);
    /// A pause that makes the copies arrive in the order of their calls.
    const PAUSE: Duration = Duration::from_millis(100);

    start(lab);
    lab.with_client(|client| {
        client.put("k", "a");
        duplicate_requests(client.lab(), DELAY);
        client.put("other", "x");
        client.append("other", "y");
        client.append("k", "b");
        client.lab().run_for(PAUSE);
        client.append("k", "c");
        client.lab().run_for(DELAY + PAUSE);
        client.expect("k", "abc");
        client.expect("other", "xy");
    });
}

fn retry_elsewhere(lab: &Lab) {
    start(lab);
    let append = UnansweredAppend::start(lab);
    lab.crash(leader(lab));
    append.retry(lab);
}

fn lost_command(lab: &Lab) {
    lab.start_all();
    let deposed = isolate_leader(lab);
    leader(lab);
    with_connected_client(lab, |client| {
        for value in ["1", "2", "3"] {
            client.put("k", value);
        }
    });
    put_at_deposed_leader(lab, deposed);
}

fn times_out(lab: &Lab) {
    /// How long the commit is delayed. This is several times the handler timeout that the handout suggests.
    const COMMIT_DELAY: Duration = Duration::from_millis(2500);

    start(lab);
    lab.with_client(|client| {
        client.put("k", "a");

        // The followers store the append, so it is committed after its handler has timed out.
        let acknowledgments = Messages::replies().caller(client.lab().node(leader(client.lab())));
        client.lab().inject(FaultRule::on(acknowledgments).lasting(COMMIT_DELAY).then(Fault::Lose));
        client.append("k", "b");
        client.expect("k", "ab");
        client.lab().run_for(COMMIT_DELAY);

        isolate_leader(client.lab());
        client.append("k", "c");
        client.expect("k", "abc");
    });
}
