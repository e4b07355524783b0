//! Tests the building blocks of the fault-injecting adversary against the solution.

use std::sync::Arc;

use grading::adversary::{Calls, Director, FaultAction, Moment, Trigger};
use labrpc::CallPhase;
use labsim::{Config, simulate};
use parking_lot::Mutex;
use tests::harness::{Lab, RunArtifacts, Setup};

/// Starts a simulated cluster from `setup`, and runs `body` with its `Lab` and a `Director` that injects faults.
fn play(setup: Setup, body: fn(&Lab, &mut Director<'_>)) {
    let outcome = simulate(Config::seed(3), move || {
        let lab = Lab::new(&setup, RunArtifacts::default());
        body(&lab, &mut Director::new(&lab));
    });
    outcome.result.unwrap();
}

#[test]
fn a_repair_of_everything_cancels_later_repairs() {
    play(Setup::reliable(3), |lab, director| {
        director.inject(0, FaultAction::Crash(40));
        assert!(!lab.is_up(0));
        director.pass(60);
        assert!(lab.is_up(0), "it was down for 40 ms");

        director.inject(1, FaultAction::Isolate(40));
        director.inject(2, FaultAction::Crash(40));
        director.repair();
        assert!(lab.is_up(2));
        lab.crash(2);
        director.pass(100);
        assert!(!lab.is_up(2), "the fault that would have restarted it is over");
    });
}

#[test]
fn commands_can_end_at_a_snapshot() {
    play(Setup::reliable(3).snapshot_every(10), |lab, director| {
        let leader = director.leader_after(0, 2000).expect("there is one");
        for (least, last) in [(1, 9), (10, 19), (11, 39)] {
            director.give_up_to_snapshot(leader.server, least);
            director.pass(300);
            assert_eq!([0, 1, 2].map(|server| lab.applied(server)), [last; 3]);
        }
    });
}

/// A fault that is set to fire on a disk write crashes the server that made the write, even if that server is just
/// starting.
#[test]
fn a_trigger_affects_the_server_that_caused_the_moment() {
    play(Setup::reliable(3), |lab, director| {
        let trigger = Trigger { at: Moment::Writes, deed: FaultAction::Crash(10_000), p: 1.0, times: 1 };
        director.arm(&[trigger], 0);
        director.pass(1500);
        assert_eq!((0..3).filter(|server| !lab.is_up(*server)).count(), 1, "the first candidate has written");
        assert!(director.leader_after(0, 2000).is_some(), "two of three go on");
        director.repair();
        assert!((0..3).all(|server| lab.is_up(server)));
    });
}

#[test]
fn requests_come_twice_and_all_calls_are_answered() {
    play(Setup::reliable(3).key_value(None), |lab, director| {
        let counts = Arc::new(Mutex::new((0, 0)));
        let counted = Arc::clone(&counts);
        lab.network().observe(move |message| match message.phase {
            _ if message.caller.id().0 < 3 => {}
            CallPhase::RequestLeaves => counted.lock().0 += 1,
            CallPhase::RequestArrives => counted.lock().1 += 1,
            CallPhase::ReplyLeaves | CallPhase::ReplyArrives => {}
        });
        let callers = Calls { clients: 2, doubled: 1.0, late: (0.5, 300) }.begin(lab);
        director.pass(3000);
        let (left, arrived) = *counts.lock();
        assert!(left > 20 && arrived > left * 3 / 2, "{arrived} of {left}");
        callers.heal_test(director);
    });
}
