//! The steps of parts 1A and 1B. Most of them are single scripts of those parts' tests.

use labsim::time::Duration;

use crate::part_1a::{RELIABLE, certain_refusals, create, lost_replies, lost_requests, race, versions, with_clerk};
use crate::part_1b::{
    doubtful_failure, doubtful_release, doubtful_success, hand_over, take_turns, two_locks, with_clients,
};
use crate::server::{Client, SingleServer};
use grading::harness::{Lab, TIME_LIMIT};
use grading::suites::{HandoutStep, step};
use grading::suites::{PART_1A, PART_1B};

pub(crate) const STEPS: &[HandoutStep] = &[
    step(PART_1A, 1, "step_get_1a", RELIABLE, |lab| with_clerk(lab, |_, clerk| clerk.expect_get("k", None)))
        .shows("a get reaches the server, and finds no key")
        .hints(&[
            "Two functions take part: `Server::service` in server.rs offers a method under a name, and `Clerk::get` in \
             clerk.rs calls that name. The handout's section \"A call\" has a whole example.",
            "The handler is a closure that owns a clone of the server's `Arc`. It takes the lock, looks the key up, and \
             returns an `Option<Versioned>`.",
            "The clerk and the handler must agree on the name and on both types. No message is lost in this step, so \
             you may `expect` the reply for now.",
        ]),
    step(PART_1A, 2, "step_create_1a", RELIABLE, creates)
        .shows("a put creates a key, and a get finds it")
        .hints(&[
            "Add a second method to the service, and call it in `Clerk::put`. Its request has the key, the value and \
             the version.",
            "A new key has version 1, although the put that creates it names version 0.",
        ]),
    step(PART_1A, 3, "step_versions_1a", RELIABLE, versions)
        .shows("a put takes effect only at the version of its key")
        .hints(&[
            "Go through the table in the handout row by row. The report names the call that has the wrong answer.",
            "A refused put changes nothing. In particular, it must not create its key, as `entry(key).or_default()` \
             would.",
            "The versions have to be equal: a put with a higher version than the key's is refused too.",
        ]),
    step(PART_1A, 3, "step_race_1a", RELIABLE, |lab| race(lab, 4, 10))
        .shows("of the clients that put at one version, exactly one succeeds")
        .hints(&[
            "Each request runs on its own thread, so another put may run whenever your handler does not hold the lock.",
            "Take the lock once, and keep the guard in a variable while you compare the version and write.",
        ]),
    step(PART_1A, 4, "step_retry_1a", RELIABLE, |lab| with_clerk(lab, lost_requests))
        .shows("the clerk repeats a call until a reply comes")
        .hints(&[
            "`call` returns an error if the request or the reply is lost. That says nothing about the key, so it is no \
             answer for your caller.",
            "Put the call into a loop without a limit on the tries, in `get` and in `put`. Pause between the tries with \
             `labsim::thread::sleep`.",
        ]),
    step(PART_1A, 5, "step_maybe_1a", RELIABLE, |lab| with_clerk(lab, lost_replies))
        .shows("a put whose reply is lost returns Maybe")
        .hints(&[
            "The first try has taken effect, and its reply is lost. Which version does the second try find?",
            "The server cannot help, since it does not know that a request is a retry. The clerk knows: let its loop \
             remember whether an earlier try of this put went without a reply.",
        ]),
    step(PART_1A, 5, "step_certain_1a", RELIABLE, |lab| with_clerk(lab, certain_refusals))
        .shows("a put that certainly had no effect says so")
        .hints(&[
            "Only one of the server's answers becomes doubtful on a later try. Can an earlier try have taken effect if \
             the key is still missing?",
            "The doubt belongs to one call of `put`. Keep it in a local variable, and not in the clerk.",
        ]),
    step(PART_1B, 1, "step_acquire_1b", RELIABLE, |lab| acquire(&SingleServer::start(lab).client()))
        .shows("a client takes a free lock by a put")
        .hints(&[
            "Let the lock's name be a key, and let the key's value say who holds the lock.",
            "Nobody has used this lock before, so the get finds no key. A put with version 0 creates it.",
        ]),
    step(PART_1B, 2, "step_wait_1b", RELIABLE, |lab| with_clients(lab, waits))
        .shows("a client does not get a lock that another client holds")
        .hints(&[
            "`acquire` must not return while the key says that another client holds the lock.",
            "The server does not tell a client when a key changes. So get the key in a loop, and sleep between the gets.",
        ]),
    step(PART_1B, 3, "step_release_1b", RELIABLE, |lab| with_clients(lab, hand_over))
        .shows("a waiting client gets the lock when its holder releases it")
        .hints(&[
            "A key cannot be removed. So `release` puts a value that means \"free\", and `acquire` has to know that value.",
            "A put needs the key's current version. `release` can get it, or `acquire` can remember it. A free lock \
             whose key exists is taken at the version that the get has returned, and not at version 0.",
        ]),
    step(PART_1B, 3, "step_names_1b", RELIABLE, two_locks)
        .shows("locks with different names are independent")
        .hints(&[
            "One client holds two locks here. It waits for ever if both locks use the same key.",
            "Derive the key from the `name` that `Lock::new` is given.",
        ]),
    step(PART_1B, 4, "step_rivals_1b", RELIABLE, |lab| take_turns(&SingleServer::start(lab), 3, 2))
        .shows("of the clients that see a free lock, only one gets it")
        .hints(&[
            "Several clients may all get the key before any of them puts. The server accepts only one of their puts.",
            "Look at the result of the put. A client whose put is refused does not hold the lock, and begins again with \
             a get.",
        ]),
    step(PART_1B, 5, "step_maybe_won_1b", RELIABLE, |lab| with_clients(lab, doubtful_success))
        .shows("a client finds out that its doubtful put has taken the lock")
        .hints(&[
            "The put has taken effect, and returns `Maybe`. If the client takes that for a failure, it waits for a lock \
             that it holds itself.",
            "Get the key again. If the value is this handle's own id, the handle holds the lock.",
        ]),
    step(PART_1B, 5, "step_maybe_lost_1b", RELIABLE, |lab| with_clients(lab, doubtful_failure))
        .shows("a client finds out that its doubtful put has not taken the lock")
        .hints(&[
            "This put returns `Maybe` too, but here a rival has taken the lock between two tries.",
            "Only the key's value tells the two cases apart, and only if each handle writes a value of its own. Draw an \
             id in `Lock::new`, with `labsim::rand::next_u64()`.",
        ]),
    step(PART_1B, 6, "step_maybe_freed_1b", RELIABLE, |lab| with_clients(lab, doubtful_release))
        .shows("a doubtful release does not free the lock of the next holder")
        .hints(&[
            "The put of `release` returns `Maybe`. Who else can have changed the key while this handle held the lock?",
            "Nobody can, so the put has taken effect. By now another client may hold the lock: never put \"free\" over \
             another client's id.",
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
