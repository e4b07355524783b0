//! The steps of the handout. In the first four steps the test is the only proposer, so they need no clerk.

use grading::lab_step;
use grading::suites::HandoutStep;
use linear::versioned::Answer::{Missing, NoKey, Stored, WrongVersion};
use testbed::Testbed;

use crate::PART;
use crate::client::{found, get, put};
use crate::graded::SLOW_SYNC;
use crate::store::Store;

pub(crate) const STEPS: &[HandoutStep] = &[
    lab_step!(PART, task 1, step_promise_px)
        .shows("an acceptor promises rising ballots")
        .situation("The test, as C0, prepares two rising ballots for one key, and a low ballot for another key.")
        .hints(&[
            "`registers.entry(key).or_default()` returns the register of a key, and creates it if it is new.",
            "Store the request's ballot in the register, and answer `Ok(Promise::new(..))` with its accepted proposal.",
        ]),
    lab_step!(PART, task 2, step_accept_px)
        .shows("a promise reports the last accepted proposal")
        .situation("The test, as C0, gets two proposals accepted, and prepares higher ballots after each of them.")
        .hints(&[
            "A promise reports the ballot under which the state was accepted, and not the ballot that was promised last.",
            "Store `Some(Proposal::new(request.ballot, request.state))`. A later promise clones it, and leaves it in place.",
        ]),
    lab_step!(PART, task 3, step_refuse_px)
        .shows("an acceptor refuses ballots below its promise")
        .situation("The requests of ballot 1 arrive after those of ballot 2. S2 has seen only the Accept of ballot 2.")
        .hints(&[
            "Ballots can be compared with `<`. A refusal names the ballot that the acceptor has promised, and changes nothing.",
            "An acceptor that accepts a ballot has to raise its promise to that ballot too.",
        ]),
    lab_step!(PART, task 4, step_restart_px)
        .shows("promises and accepted proposals survive a crash")
        .situation("The acceptor crashes as soon as its promise has arrived, and again as soon as its acceptance has.")
        .hints(&[
            "A crash loses all that was written since the last `disk.sync()`. Both handlers have to sync before they say yes.",
            "Under the lock, call `disk.replace(name, labrpc::encode(&*registers))` and `disk.sync()`. In `new`, pass \
             `disk.read(name)` to `labrpc::decode`, unless it is empty.",
        ]),
    lab_step!(PART, task 5, step_create_px)
        .shows("a lone clerk gets and puts")
        .situation("One clerk makes each kind of call. All three acceptors answer, and refuse no rising ballot.")
        .hints(&[
            "Each call needs a higher ballot than the call before it, so keep the round in the clerk.",
            "Write one function for both phases, which takes the change of the state as a closure. A get changes nothing.",
        ]),
    lab_step!(PART, task 5, step_majority_px)
        .shows("a clerk waits only for a majority")
        .situation("Two of five acceptors are down. A call to one of them takes up to 7 s to fail.")
        .hints(&[
            "A loop over all replies ends only when the slowest call has ended.",
            "Leave the loop as soon as `acceptors.len() / 2 + 1` acceptors have said yes. Do so in both phases.",
        ]),
    lab_step!(PART, task 6, step_outbid_px)
        .shows("a refused clerk tries again with a higher ballot")
        .situation("The test, as C0, has prepared round 1,000,000 at all acceptors.")
        .hints(&[
            "Counting up by one for each try takes too long.",
            "Raise the clerk's round to `refusal.promised.round`, and add one for the next ballot.",
        ]),
    lab_step!(PART, task 7, step_highest_ballot_px)
        .shows("a clerk builds on the state with the highest ballot")
        .situation("S0 has version 2 from ballot 2. S1 has version 1 from ballot 3, which is chosen. The clerk reaches both.")
        .hints(&[
            "The higher version belongs to a put that a later round has overruled.",
            "Use `max_by_key(|proposal| proposal.ballot)` on the reported proposals, even if the winner's state is `None`.",
        ]),
    lab_step!(PART, task 7, step_write_back_px)
        .shows("a get and a refused put complete the state that they have found")
        .situation("A put has reached only S0. The clerk finds it through S0 and S1, and then asks S1 and S2.")
        .hints(&[
            "What would the second call find, if the first call had only looked?",
            "Run phase 2 for every call, with the unchanged state if the call changes nothing.",
        ]),
    lab_step!(PART, task 8, step_maybe_px)
        .shows("a put that may have taken effect says so")
        .situation(
            "A proposal of C0 reaches only S0. Before C0 can retry, C1 completes that proposal in one case, and overrules it \
             with an equal put of its own in another.",
        )
        .hints(&[
            "In both cases the retry finds the same state, so neither `Ok` nor `WrongVersion` is safe.",
            "Keep a flag across the rounds of one put, and set it when you send the put's own change.",
        ]),
];

fn step_promise_px(testbed: &Testbed) {
    let rival = Store::start(testbed, 1).rival();
    rival.prepare("k", 1, &[0]);
    rival.prepare("k", 5, &[0]);
    rival.prepare("other", 2, &[0]);
}

fn step_accept_px(testbed: &Testbed) {
    let rival = Store::start(testbed, 1).rival();
    rival.prepare("k", 1, &[0]).accept(&rival.begin_put("k", "x", 0), &[0]);
    rival.prepare("k", 2, &[0]).accept(&rival.begin_put("k", "y", 1), &[0]);
    rival.prepare("k", 3, &[0]);
    rival.prepare("k", 4, &[0]);
    rival.prepare("other", 1, &[0]);
}

fn step_refuse_px(testbed: &Testbed) {
    let rival = Store::start(testbed, 3).rival();
    let older = rival.prepare("k", 1, &[1, 2]);
    let newer = rival.prepare("k", 2, &[0, 1]);
    older.prepare_too_late(0, &newer);
    older.accept_too_late(&None, 0, &newer);

    newer.accept(&rival.begin_put("k", "x", 0), &[1, 2]);
    older.accept_too_late(&None, 2, &newer);
    rival.prepare("k", 3, &[0, 1, 2]);
}

fn step_restart_px(testbed: &Testbed) {
    let store = Store::with_sync_time(testbed, 1, SLOW_SYNC);
    let rival = store.rival();
    let older = rival.prepare("k", 1, &[0]);
    let newer = rival.prepare("k", 2, &[0]);
    store.reboot(0);
    older.send_accept(0, &None);

    newer.accept(&rival.begin_put("k", "x", 0), &[0]);
    store.reboot(0);
    rival.prepare("other", 1, &[0]);
    store.reboot(0);
    rival.prepare("k", 3, &[0]);
}

fn step_create_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    let client = store.client();
    for (call, answer) in [
        (get("k"), Missing),
        (put("k", "x", 1), NoKey),
        (put("k", "x", 0), Stored),
        (put("k", "y", 0), WrongVersion),
        (put("k", "y", 1), Stored),
        (get("k"), found("y", 2)),
    ] {
        client.expect(call, &answer);
        testbed.run_for(SLOW_SYNC); // The slowest acceptor catches up, so that all promises report the same state.
    }
}

fn step_majority_px(testbed: &Testbed) {
    let store = Store::start(testbed, 5);
    store.any_split().1.into_iter().for_each(|acceptor| store.crash(acceptor));
    let client = store.client();
    client.expect(put("k", "x", 0), &Stored);
    client.expect(get("k"), &found("x", 1));
}

fn step_outbid_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    store.rival().prepare("k", 1_000_000, &store.all());
    store.client().expect(put("k", "x", 0), &Stored);
}

fn step_highest_ballot_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    let rival = store.rival();
    let chosen = rival.begin_put("k", "x", 0);
    rival.prepare("k", 1, &[0, 1, 2]).accept(&chosen, &[0, 1, 2]);
    rival.prepare("k", 2, &[0, 1]).accept(&rival.begin_put("k", "y", 1), &[0]);
    rival.prepare("k", 3, &[1, 2]).accept(&chosen, &[1, 2]);

    let client = store.client();
    client.reach(&[0, 1]);
    client.call(get("k"));
    store.conclude();
}

fn step_write_back_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    let rival = store.rival();
    let client = store.client();
    for (key, call) in [("a", get("a")), ("b", put("b", "y", 0))] {
        rival.prepare(key, 1, &[0, 1, 2]).accept(&rival.begin_put(key, "x", 0), &[0]);
        client.reach(&[0, 1]);
        client.call(call);
        client.reach(&[1, 2]);
        client.call(get(key));
    }
    store.conclude();
}

fn step_maybe_px(testbed: &Testbed) {
    let store = Store::start(testbed, 3);
    let [writer, other] = [store.client(), store.client()];
    for (key, reached, call) in [("a", [0, 1], get("a")), ("b", [1, 2], put("b", "x", 0))] {
        writer.start_stranded(put(key, "x", 0), 0);
        other.reach(&reached);
        other.call(call);
        writer.reach(&store.all());
        writer.drain();
    }
    // A new clerk is refused at first. It retries without having proposed its change, so its answer is certain.
    store.client().call(put("b", "y", 0));
    store.conclude();
}
