//! Tests the testbed with a server that counts its calls.

use std::sync::Arc;
use std::time::Duration;

use labrpc::Service;
use labsim::Config;
use labsim::sync::Mutex;

use crate::check::{Class, Rule};
use crate::finding_log::{FindingLog, Strictness};
use crate::*;

const EVEN: CodeDefinition = CodeDefinition::warning("even-count", "Odd", "Nothing is lost.");
const WRONG: CodeDefinition = CodeDefinition::safety("wrong-count", "Counting", "A call is counted twice.");
const STUCK: CodeDefinition = CodeDefinition::failure("count-stuck", "NoProgress", "The test's goal is missed.");
const SECOND: Duration = Duration::from_secs(1);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
struct Count(u64);

impl Model for Count {
    type Call = &'static str;
    type Reply = u64;

    fn apply(&self, _: &&'static str, reply: Option<&u64>) -> Option<Self> {
        reply.is_none_or(|reply| *reply == self.0 + 1).then_some(Self(self.0 + 1))
    }
}

/// Runs a test with the server `S0`. Returns the finding that has ended the run, and the run's warnings.
fn run(strictness: Strictness, test: fn(&Group)) -> (Option<Finding>, Vec<Finding>) {
    let log = FindingLog::new(strictness);
    let installed = log.clone();
    let outcome = labsim::simulate(Config::seed(1), move || {
        installed.install();
        let testbed = Testbed::new(true, true, Watching::Steps, RunLog::default());
        test(&testbed.only_group(1, |_| {
            let count = Arc::new(Mutex::observed(Count(0), |count, watch| watch.publish(|| count.clone())));
            Service::new().method("Add", move |(): ()| {
                let mut count = count.lock();
                count.0 += 1;
                count.0
            })
        }));
    });
    (outcome.result.err().map(|failure| log.cause_of(&failure)), log.warnings())
}

fn passes(test: fn(&Group)) {
    assert_eq!(run(Strictness::Strict, test).0, None);
}

/// Makes `count` calls without retrying, and returns the replies. A failed call yields 0.
fn replies(server: &Group, count: usize) -> Vec<u64> {
    server.join_client(
        server.spawn_client(move |host| {
            Vec::from_iter((0..count).map(|_| host.ends("")[0].call("Add", &()).unwrap_or(0)))
        }),
    )
}

/// Makes two recorded calls, retrying each until it gets a reply, and checks them for linearizability.
fn count_twice(server: &Group) {
    let clients = Clients::new(server);
    let task = clients.add().spawn(|client| {
        let end = client.host().ends("").remove(0);
        for _ in 0..2 {
            client.call("add", || (0..).find_map(|_| end.call("Add", &()).ok()).expect("the tries have no end"));
        }
    });
    clients.finish(task, 20 * SECOND, STUCK);
    clients.judge(Count(0), WRONG);
}

#[test]
fn a_rule_hits_only_its_messages_after_the_skipped_ones() {
    passes(|server| {
        let other = server.inject(FaultRule::on(Messages::requests().method("Other")).then(Fault::Lose));
        let of_server = server.inject(FaultRule::on(Messages::requests().caller(server.node(0))).then(Fault::Lose));
        let rule = server.inject(FaultRule::on(Messages::replies()).skip(1).once().then(Fault::Lose));
        assert_eq!(replies(server, 4), [1, 0, 3, 4]);
        assert!(rule.has_hit() && !other.has_hit() && !of_server.has_hit());
    });
}

#[test]
fn a_rule_delays_duplicates_and_ends() {
    passes(|server| {
        let delay = server.inject(FaultRule::on(Messages::replies()).then(Fault::Delay(SECOND..2 * SECOND)));
        assert!(replies(server, 1) == [1] && labsim::elapsed() >= SECOND);
        delay.remove();
        server.inject(FaultRule::on(Messages::requests()).lasting(SECOND).then(Fault::Duplicate(SECOND..2 * SECOND)));
        assert_eq!(replies(server, 2), [2, 3]);
        for expected in [6, 7] {
            server.run_for(3 * SECOND);
            assert_eq!(replies(server, 1), [expected]);
        }
    });
}

#[test]
fn a_chance_hits_some_messages() {
    passes(|server| {
        server.network().set_long_delays(false);
        server.inject(FaultRule::on(Messages::requests()).chance(0.25).then(Fault::Lose));
        let lost = replies(server, 200).iter().filter(|reply| **reply == 0).count();
        assert!((30..70).contains(&lost), "{lost}");
    });
}

#[test]
fn a_watcher_warns_and_the_run_continues_unless_it_is_strict() {
    let test = |server: &Group| {
        server.watch_values(|_, _, count: &Count| count.0.is_multiple_of(2).then(|| EVEN.finding("it is even")));
        assert_eq!(replies(server, 4), [1, 2, 3, 4]);
    };
    let (end, warnings) = run(Strictness::Lenient, test);
    assert!(end.is_none() && warnings.len() == 1, "{end:?} {warnings:?}");
    assert_eq!((warnings[0].definition(), warnings[0].class(), warnings[0].node), (EVEN, Class::Warning, Some(0)));
    assert_eq!(run(Strictness::only(EVEN), test).0.map(|end| end.definition()), Some(EVEN));
    assert_eq!(run(Strictness::only(WRONG), test).0, None);
}

#[test]
fn a_watcher_of_messages_ends_the_run_at_the_sender() {
    let (end, _) = run(Strictness::Lenient, |server| {
        server.watch_messages(|message| (message.value.downcast_ref() == Some(&3_u64)).then(|| WRONG.finding("three")));
        replies(server, 4);
    });
    let end = end.expect("the run has failed");
    assert_eq!((end.definition(), end.node, end.sentence().as_str()), (WRONG, Some(0), "three"));
}

#[test]
fn the_model_finds_a_call_that_is_counted_twice() {
    passes(count_twice);
    let (end, _) = run(Strictness::Lenient, |server| {
        server.inject(FaultRule::on(Messages::replies()).skip(1).once().then(Fault::Lose));
        count_twice(server);
    });
    let end = end.expect("the run has failed");
    assert!(end.definition() == WRONG && end.sentence().starts_with("C0's add returns 3 at"), "{end:?}");
    assert_eq!(end.moments.len(), 2, "both calls are cited");
}

#[test]
fn a_call_that_stays_open_ends_the_run() {
    let (end, _) = run(Strictness::Lenient, |server| {
        server.inject(FaultRule::on(Messages::requests()).then(Fault::Lose));
        count_twice(server);
    });
    let end = end.expect("the run has failed");
    assert_eq!((end.sentence().as_str(), end.rule), ("C0's add has not returned after 20 s", Some(Rule::NoProgress)));
}

#[test]
fn a_stored_finding_keeps_a_code_that_this_program_lacks() {
    let stored = serde_json::to_string(&WRONG.finding("it is wrong")).unwrap();
    let read: Finding = serde_json::from_str(&stored).unwrap();
    assert_eq!((read.code, read.rule, read.definition()), (Code::Registered, Some(Rule::Registered), WRONG));
    assert_eq!(read.rule_id().map(|rule| rule.as_str()), Some("Counting"));
    assert_ne!(read.signature(), EVEN.finding("it is wrong").signature());
}
