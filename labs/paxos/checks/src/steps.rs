//! The handout steps. In the first four steps, the test is the only proposer, so they do not need a working clerk.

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
        .shows("an acceptor promises increasing ballots")
        .situation(
            "The test, acting as C0, prepares two increasing ballots for one key and a low ballot for another \
             key.",
        )
        .hints(&[
            "`registers.entry(key).or_default()` returns the key's register, creating it if necessary.",
            "Store the request's ballot in the register. Then return `Ok(Promise::new(..))` with the register's \
             accepted proposal.",
        ]),
    lab_step!(PART, task 2, step_accept_px)
        .shows("a promise reports the last accepted proposal")
        .situation("The test, acting as C0, gets two proposals accepted and prepares higher ballots after each one.")
        .hints(&[
            "A promise must report the ballot under which the state was accepted, not the most recently promised \
             ballot.",
            "Store `Some(Proposal::new(request.ballot, request.state))`. When you report the proposal in a promise, \
             clone it so that it stays in the register.",
        ]),
    lab_step!(PART, task 3, step_refuse_px)
        .shows("an acceptor refuses ballots below its promise")
        .situation(
            "The requests for ballot 1 arrive after those for ballot 2. S2 received the Accept for ballot 2 \
             but not the Prepare.",
        )
        .hints(&[
            "You can compare ballots with `<`. To refuse a request, reply with the promised ballot and leave the \
             register unchanged.",
            "When an acceptor accepts a proposal, it must also raise its promised ballot to the proposal's ballot.",
        ]),
    lab_step!(PART, task 4, step_restart_px)
        .shows("promises and accepted proposals survive a crash")
        .situation(
            "The acceptor crashes right after its reply to a Prepare is delivered, and again after its reply \
             to an Accept.",
        )
        .hints(&[
            "A crash loses everything written since the last `disk.sync()`. Both handlers must sync before they \
             return `Ok`.",
            "While holding the lock, call `disk.replace(name, labrpc::encode(&*registers))` and `disk.sync()`. In \
             `new`, call `disk.read(name)` and, if the result is not empty, pass it to `labrpc::decode`.",
        ]),
    lab_step!(PART, task 5, step_create_px)
        .shows("a single clerk can get and put")
        .situation(
            "One clerk makes each kind of call. All three acceptors are up, and they grant every request as \
             long as the ballots increase.",
        )
        .hints(&[
            "Each call needs a higher ballot than the previous one, so store the round number in the clerk.",
            "Write one function that runs both phases and takes a closure to compute the new state. For a get, the \
             closure leaves the state unchanged.",
        ]),
    lab_step!(PART, task 5, step_majority_px)
        .shows("a clerk waits only for a majority")
        .situation("Two of the five acceptors are down. An RPC to either of them takes up to 7 s to fail.")
        .hints(&[
            "A loop that waits for every reply does not finish until the slowest RPC returns or fails.",
            "In both phases, exit the loop as soon as `acceptors.len() / 2 + 1` acceptors have replied `Ok`.",
        ]),
    lab_step!(PART, task 6, step_outbid_px)
        .shows("a clerk retries with a higher ballot after a refusal")
        .situation("The test, acting as C0, has already prepared round 1,000,000 on every acceptor.")
        .hints(&[
            "If the clerk increases its round number by only one per attempt, it takes too long to catch up.",
            "Raise the clerk's round number to `refusal.promised.round`, then add one for the next ballot.",
        ]),
    lab_step!(PART, task 7, step_highest_ballot_px)
        .shows("a clerk builds on the state with the highest ballot")
        .situation(
            "S0 accepted version 2 in ballot 2. S1 accepted version 1 in ballot 3, and that state was chosen. \
             The clerk can reach both acceptors.",
        )
        .hints(&[
            "The higher version comes from an unfinished put that was superseded by a later round.",
            "Select among the reported proposals with `max_by_key(|proposal| proposal.ballot)`. Use the selected \
             proposal even if its state is `None`.",
        ]),
    lab_step!(PART, task 7, step_write_back_px)
        .shows("gets and rejected puts write back the state that they read")
        .situation(
            "A put has reached only S0. The clerk's first call reaches S0 and S1, and its second call reaches \
             S1 and S2.",
        )
        .hints(&[
            "What would the second call see if the first call read the state without writing it back?",
            "Run phase 2 for every call. If the call does not modify the state, propose the state unchanged.",
        ]),
    lab_step!(PART, task 8, step_maybe_px)
        .shows("a put whose outcome is unknown returns Maybe")
        .situation(
            "C0's proposal reaches only S0. Before C0 can retry, C1 either completes that proposal or supersedes it \
             with an identical put. The step tests both cases.",
        )
        .hints(&[
            "In both cases the retry finds the same state, so neither `Ok` nor `WrongVersion` is safe.",
            "Set a flag when you send an Accept that contains the put's own change, and leave the flag set for the \
             remaining rounds of that put.",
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
        testbed.run_for(SLOW_SYNC); // Let the slowest acceptor catch up, so all promises report the same state.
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
    // A new clerk's first `Prepare` is refused. The clerk has not proposed its change when it retries, so it must
    // not return `Maybe`.
    store.client().call(put("b", "y", 0));
    store.conclude();
}
