//! The steps of parts 1A and 1B. Most of them run a single scenario from one of the graded tests.

use labsim::time::Duration;

use crate::part_1a::{RELIABLE, create, definite_rejections, lost_replies, lost_requests, race, versions, with_clerk};
use crate::part_1b::{
    doubtful_failure, doubtful_release, doubtful_success, hand_over, take_turns, two_locks, with_clients,
};
use crate::server::{Client, SingleServer};
use grading::harness::{Lab, TIME_LIMIT};
use grading::suites::{HandoutStep, step};
use grading::suites::{PART_1A, PART_1B};

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_1A, 1, "step_get_1a", RELIABLE, |lab| with_clerk(lab, |_, clerk| clerk.expect_get("k", None)))
        .shows("a get reaches the server and returns None for a missing key")
        .hints(&[
            "You need two functions: `Server::service` in server.rs registers a method under a name, and `Clerk::get` \
             in clerk.rs calls the method by that name. See \"Making an RPC\" in the handout for a complete example.",
            "The handler is a closure that owns a clone of the server's `Arc`. It locks the state, looks up the key \
             and returns an `Option<Versioned>`.",
            "The clerk and the handler must use the same method name, request type and reply type. No messages are \
             lost in this step, so for now you can call `expect` on the result.",
        ]),
    step(PART_1A, 2, "step_create_1a", RELIABLE, creates).shows("a put creates a key, and a get finds it").hints(&[
        "Add a second method to the service and call it from `Clerk::put`. Its request contains the key, the \
             value and the version.",
        "The put that creates a key passes version 0, but the new key is stored with version 1.",
    ]),
    step(PART_1A, 3, "step_versions_1a", RELIABLE, versions)
        .shows("a put takes effect only if its version matches the key's")
        .hints(&[
            "Check your handler against each row of the table in the handout. The report shows which call returned \
             the wrong result.",
            "A rejected put must not change anything. In particular, it must not create the key, which \
             `entry(key).or_default()` would do.",
            "The versions must be equal. Reject a put if its version is either too high or too low.",
        ]),
    step(PART_1A, 3, "step_race_1a", RELIABLE, |lab| race(lab, 4, 10))
        .shows("exactly one of several puts with the same version succeeds")
        .hints(&[
            "Each request runs on its own thread, so another put may run whenever your handler does not hold the lock.",
            "Acquire the lock once, and keep the guard in a variable while you compare the version and write the \
             value.",
        ]),
    step(PART_1A, 4, "step_retry_1a", RELIABLE, |lab| with_clerk(lab, lost_requests))
        .shows("the clerk retries a request until it receives a reply")
        .hints(&[
            "`call` returns an error if the request or the reply is lost. The error tells you nothing about the key, \
             so do not turn it into a result for your caller.",
            "In both `get` and `put`, retry the RPC in a loop until it succeeds. Use `labsim::thread::sleep` to wait \
             between attempts.",
        ]),
    step(PART_1A, 5, "step_maybe_1a", RELIABLE, |lab| with_clerk(lab, lost_replies))
        .shows("a put whose reply is lost returns Maybe")
        .hints(&[
            "The first attempt took effect, but its reply was lost. What is the key's version when the retry arrives?",
            "The server cannot tell that a request is a retry, but the clerk can. In the retry loop, record whether \
             an earlier attempt of this put went unanswered.",
        ]),
    step(PART_1A, 5, "step_certain_1a", RELIABLE, |lab| with_clerk(lab, definite_rejections))
        .shows("a put that definitely had no effect does not return Maybe")
        .hints(&[
            "Only one of the server's replies is ambiguous after a retry. If the key is still missing, could an \
             earlier attempt have taken effect?",
            "A retry affects only the current call to `put`. Track retries in a local variable, not in a field of \
             the clerk.",
        ]),
    step(PART_1B, 1, "step_acquire_1b", RELIABLE, |lab| acquire(&SingleServer::start(lab).client()))
        .shows("a client acquires a free lock with a put")
        .hints(&[
            "Use the lock's name as a key, and store the holder's ID as the value.",
            "This lock has never been used, so its key does not exist yet. Create the key with a put at version 0.",
        ]),
    step(PART_1B, 2, "step_wait_1b", RELIABLE, |lab| with_clients(lab, waits))
        .shows("a client cannot acquire a lock that another client holds")
        .hints(&[
            "`acquire` must not return while the key contains another handle's ID.",
            "The server does not notify clients when a key changes, so you need to poll: call `get` in a loop and \
             sleep between calls.",
        ]),
    step(PART_1B, 3, "step_release_1b", RELIABLE, |lab| with_clients(lab, hand_over))
        .shows("a waiting client gets the lock when its holder releases it")
        .hints(&[
            "Keys cannot be deleted, so `release` must write a value that `acquire` recognizes as \"free\".",
            "A put needs the key's current version. Either read it in `release` or save it in `acquire`. To acquire a \
             free lock whose key already exists, pass the version that `get` returned instead of 0.",
        ]),
    step(PART_1B, 3, "step_names_1b", RELIABLE, two_locks).shows("locks with different names are independent").hints(
        &[
            "In this step, one client acquires two locks. If both locks use the same key, the client waits forever.",
            "Derive the key from the `name` argument of `Lock::new`.",
        ],
    ),
    step(PART_1B, 4, "step_rivals_1b", RELIABLE, |lab| take_turns(&SingleServer::start(lab), 3, 2))
        .shows("when several clients see a free lock, only one acquires it")
        .hints(&[
            "Several clients may read the key before any of them writes it. The server accepts only one of their puts.",
            "Check the result of the put. If the put was rejected, the client does not hold the lock and must start \
             over by reading the key.",
        ]),
    step(PART_1B, 5, "step_maybe_won_1b", RELIABLE, |lab| with_clients(lab, doubtful_success))
        .shows("after Maybe, a client detects that it acquired the lock")
        .hints(&[
            "The put took effect but returned `Maybe`. A client that treats this as a failure ends up waiting for a \
             lock that it already holds.",
            "Read the key again. If it contains this handle's ID, the handle holds the lock.",
        ]),
    step(PART_1B, 5, "step_maybe_lost_1b", RELIABLE, |lab| with_clients(lab, doubtful_failure))
        .shows("after Maybe, a client detects that it did not acquire the lock")
        .hints(&[
            "The put returns `Maybe` in this step too, but this time another client acquired the lock between two \
             attempts.",
            "The key's value shows who acquired the lock, provided that every handle writes a different value. \
             Generate an ID in `Lock::new` with `labsim::rand::next_u64()`.",
        ]),
    step(PART_1B, 6, "step_maybe_freed_1b", RELIABLE, |lab| with_clients(lab, doubtful_release))
        .shows("a release that gets Maybe does not free the next holder's lock")
        .hints(&[
            "The put in `release` returned `Maybe`. Could anyone else have changed the key while this handle held the \
             lock?",
            "Only the holder changes the key, so the put must have taken effect. Another client may hold the lock by \
             now, so never overwrite another client's ID with \"free\".",
        ]),
];

fn creates(lab: &Lab) {
    with_clerk(lab, |_, clerk| {
        create(clerk, "k", "one");
        clerk.expect_get("k", Some(("one", 1)));
        clerk.expect_get("other", None);
    });
}

fn acquire(client: &Client) {
    client.run(|client| client.lock("a").acquire());
}

/// Lets `rival` ask for a lock that is never released. The run ends while it waits.
fn waits(client: &Client, rival: &Client) {
    let (server, (held_tx, held_rx)) = (client.server(), labsim::channel::bounded(1));
    client.spawn(move |client| {
        let mut lock = client.lock("a");
        lock.acquire();
        let _ = held_tx.send(());
        client.server().run_for(TIME_LIMIT);
    });
    let _ = rival.run(move |_| held_rx.recv());
    rival.spawn(|rival| rival.lock("a").acquire());
    server.run_for(Duration::from_secs(1));
}
