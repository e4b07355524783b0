//! Tests that when a lab test times out or deadlocks, its report lists the blocked threads.

use std::time::Duration;

use grading::watch::FindingLog;
use labsim::node::Node;
use labsim::sync::{Arc, Mutex};
use labsim::{Config, channel, simulate, thread};
use story::Story;
use tests::check::{Code, Finding};
use tests::harness::{Lab, RunArtifacts, Setup};

/// Runs a test that times out while a server's thread is blocked in a send. Returns the failure and its story. The
/// thread is on the leader if `at_leader`, and on a follower otherwise.
fn waited(setup: Setup, at_leader: bool) -> (Finding, Story) {
    let findings = FindingLog::default();
    let installed = findings.clone();
    let outcome = simulate(Config::seed(1).record(true), move || {
        installed.install();
        grading::events::follow_values();
        let lab = Lab::new(&setup, RunArtifacts::default());
        let server = (lab.check_one_leader() + usize::from(!at_leader)) % 3;
        let (answer, _kept) = channel::bounded(0);
        Node::named(&format!("S{server}")).expect("it is a server").spawn("worker", move || _ = answer.send(()));
        lab.run_for(Duration::from_secs(2));
        lab.fail_waiting("NoProgress", Duration::from_secs(1), &[0, 1, 2], "no answer")
    });
    let finding = findings.cause_of(&outcome.result.expect_err("the test gives up"));
    let story = Story::of_finding(&outcome.record, 3, Some(&finding));
    (finding, story)
}

#[test]
fn a_blocked_thread_is_named_with_its_line_and_since_when() {
    let (finding, story) = waited(Setup::reliable(3).key_value(None), true);
    let line = &finding.notes[0];
    assert!(line.starts_with("`worker` of S") && line.contains(file!()) && line.contains("since"), "{line}");
    let wait = story.steps.iter().find(|step| step.text.contains("starts waiting to send")).expect("it is a step");
    assert!(wait.place.as_ref().is_some_and(|place| place.starts_with(file!())), "{wait:?}");
    assert_eq!((Some(wait.at), finding.thread.as_deref()), (finding.since, Some("worker")));
}

#[test]
fn a_blocked_thread_that_need_not_be_the_cause_is_listed_and_not_blamed() {
    let (finding, story) = waited(Setup::reliable(3).key_value(None), false);
    assert!(finding.notes.last().is_some_and(|line| line.starts_with("`worker` of S")), "{:?}", finding.notes);
    assert_eq!((finding.thread, &*story.headline), (None, "No answer"));
}

/// A report falls back on the status lines if its run was not repeated with recording, as after an interrupted sweep.
#[test]
fn the_status_lines_have_the_applied_index_under_a_key_value_service() {
    let outcome = simulate(Config::seed(1), || {
        let lab = Lab::new(&Setup::reliable(3).key_value(None), RunArtifacts::default());
        lab.finish(lab.client(&[0, 1, 2], |client| client.put("key", "value")));
        lab.run_for(Duration::from_secs(1));
        lab.describe()
    });
    let lines = outcome.result.expect("the put succeeds");
    assert!(lines.matches(", applied ").count() == 3 && !lines.contains("applied 0"), "{lines}");
}

/// Runs a test in which two background threads of a server take two locks in opposite orders. Each thread sleeps for
/// `between` while it holds its first lock. Returns the failure and its story.
fn with_opposite_orders(between: Duration) -> (Finding, Story) {
    let findings = FindingLog::default();
    let installed = findings.clone();
    let outcome = simulate(Config { lock_order: true, ..Config::seed(1).record(true) }, move || {
        installed.install();
        let lab = Lab::new(&Setup::reliable(3), RunArtifacts::default());
        let locks = Arc::new([Mutex::new(()), Mutex::new(())]);
        for (name, first) in [("ticker", 0), ("saver", 1)] {
            let locks = Arc::clone(&locks);
            Node::named("S0").expect("it is a server").spawn(name, move || {
                thread::sleep(Duration::from_millis(10 * first as u64));
                let _first = locks[first].lock();
                if !between.is_zero() {
                    thread::sleep(between);
                }
                let _second = locks[1 - first].lock();
            });
        }
        lab.run_for(Duration::from_secs(1));
    });
    let finding = findings.cause_of(&outcome.result.expect_err("the test fails"));
    let story = Story::of_finding(&outcome.record, 3, Some(&finding));
    (finding, story)
}

#[test]
fn a_deadlock_of_background_threads_fails_a_short_test() {
    let (finding, story) = with_opposite_orders(Duration::from_millis(50));
    assert_eq!(finding.code, Code::Deadlock);
    assert!(finding.at < Duration::from_millis(70), "the second thread blocks after about 60 ms: {finding:?}");
    let places = story.lock_orders.iter().flat_map(|order| &order.locks).map(|lock| &lock.place);
    assert_eq!(places.filter(|place| place.starts_with(file!())).count(), 4, "{story:?}");
}

#[test]
fn a_deadlock_that_has_not_happened_is_called_possible() {
    let (finding, story) = with_opposite_orders(Duration::ZERO);
    assert_eq!(finding.code, Code::PossibleDeadlock);
    assert_eq!(story.headline, "Two threads take two locks in opposite orders");
}
