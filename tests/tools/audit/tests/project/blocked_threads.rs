//! Tests that when a lab test times out, its report lists the blocked threads.

use std::time::Duration;

use labsim::node::Node;
use labsim::{Config, channel, simulate};
use tests::check::Finding;
use tests::harness::{Lab, RunArtifacts, Setup};
use tests::story::Story;
use tests::watch::FindingLog;

/// Runs a test that times out while a server's thread is blocked in a send. Returns the failure and its story. The
/// thread is on the leader if `at_leader`, and on a follower otherwise.
fn waited(setup: Setup, at_leader: bool) -> (Finding, Story) {
    let findings = FindingLog::default();
    let installed = findings.clone();
    let outcome = simulate(Config::seed(1).record(true), move || {
        installed.install();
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

/// A report falls back on these lines if its run is not repeated with recording, as after an interrupted sweep.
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

/// Calls `method` of a server whose method `Work` runs `handler`, until the test gives up. Returns the report's extra
/// lines, and its origin.
fn call_until_timeout(method: &'static str, handler: fn(())) -> (Vec<String>, Option<story::Origin>) {
    explain_call(method, handler, &Finding::new(tests::check::Code::NoProgress))
}

fn explain_call(method: &'static str, handler: fn(()), finding: &Finding) -> (Vec<String>, Option<story::Origin>) {
    let outcome = simulate(Config::seed(1).record(true), move || {
        let network = labrpc::Network::new();
        let [server, client] = ["server", "client"].map(Node::new);
        network.serve(server, labrpc::Service::new().method("Work", handler));
        let end = network.end(client, server);
        client.spawn("caller", move || end.call_then("call", method, (), |_, _: Result<(), _>| {}));
        labsim::thread::sleep(Duration::from_secs(5));
        labsim::fail("no progress", ());
    });
    (Story::of_finding(&outcome.record, 1, Some(finding)).beside, story::Origin::of(&outcome.record, 1, finding))
}

#[test]
fn a_mistyped_method_is_reported_at_its_call_with_the_known_methods() {
    let (lines, origin) = call_until_timeout("Wrok", drop);
    assert_eq!(lines, ["client calls `Wrok`, but server has no such method; its methods are: Work"]);
    assert!(origin.unwrap().place.unwrap().starts_with(file!()));
    assert_eq!(call_until_timeout("Work", drop), (vec![], None));
}

#[test]
fn an_unanswered_call_is_reported_with_the_line_of_its_handler() {
    let blocks: (fn(()), _) = (|()| labsim::thread::park(), line!());
    let polls: (fn(()), _) = (|()| (0..99).for_each(|_| labsim::thread::sleep(Duration::from_millis(99))), line!());
    for (handler, line) in [blocks, polls] {
        let text = call_until_timeout("Work", handler).0.concat();
        assert!(text.starts_with("server has not answered the `Work` call that it received from client"), "{text}");
        assert!(text.ends_with(&format!("{}:{line}", file!())), "{text}");
    }
}

#[test]
fn a_blocked_handler_is_omitted_only_if_the_finding_marks_its_very_line() {
    let (handler, line): (fn(()), _) = (|()| labsim::thread::park(), line!());
    for (marked, count) in [(line, 0), (line * 10, 1)] {
        let place = format!("{}:{marked}:1", file!());
        let mut finding = Finding::quoting(tests::check::Code::NoProgress, format!("a thread waits at {place}"));
        finding.place = Some(place);
        assert_eq!(explain_call("Work", handler, &finding).0.len(), count);
    }
}
