//! Tests the testbed features that a sharded store needs: faults per group, calls between groups, and clients that use
//! several groups.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use grading::check::{Code, Finding};
use grading::student::{Clerk, student};
use grading::watch::FindingLog;
use labrpc::Service;
use labsim::node::Node;
use labsim::sync::Mutex;
use labsim::{Config, simulate};
use story::Story;
use tests::harness::{Group, Host, Lab, Retry, RunArtifacts, Setup, command};

/// Simulates `body` as a lab test with `setup`. If it fails, returns the failure and the report's steps that led to it.
fn run(setup: Setup, body: impl FnOnce(&Lab) + Send + 'static) -> Option<(Finding, Story)> {
    let findings = FindingLog::default();
    let installed = findings.clone();
    let outcome = simulate(Config::seed(1).record(true), move || {
        installed.install();
        body(&Lab::new(&setup, RunArtifacts::default()));
    });
    let finding = findings.cause_of(&outcome.result.err()?);
    let story = Story::of_finding(&outcome.record, setup.servers, Some(&finding));
    Some((finding, story))
}

fn echo(_: &Host) -> Service {
    Service::new().method("Echo", |number: u64| number)
}

fn node(group: &Group, server: usize) -> Node {
    Node::named(&group.name_of(server)).expect("it is a server")
}

#[test]
fn a_fault_of_one_server_reaches_other_groups_and_a_split_does_not() {
    let failure = run(Setup::empty(), |lab| {
        let (a, b) = (lab.group("a", 2, echo), lab.group("b", 3, echo));
        let reaches = |from: Node, to: Node| {
            let end = lab.network().end(from, to);
            from.spawn("caller", move || end.call::<u64, u64>("Echo", &1).is_ok()).join().expect("it ends")
        };
        let from_a0 = || [node(&a, 1), node(&b, 0), node(&b, 1)].map(|to| reaches(node(&a, 0), to));
        b.disconnect(0);
        assert_eq!(from_a0(), [true, false, true]);
        a.heal();
        assert_eq!(from_a0(), [true, false, true], "b/S0 is still disconnected");
        b.connect(0);
        a.split(&[0]);
        assert_eq!(from_a0(), [false, true, true]);
        a.heal();
        a.separate_from(&b);
        assert_eq!(from_a0(), [true, false, false]);
        b.heal();
        b.crash(1);
        assert_eq!((from_a0(), a.is_up(1)), ([true, true, false], true));
    });
    assert_eq!(failure, None);
}

/// A key-value client that sends keys that begin with `a` to one Raft group, and all other keys to another.
struct ShardedClerk([Box<dyn Clerk>; 2]);

impl ShardedClerk {
    fn of(&mut self, key: &str) -> &mut dyn Clerk {
        &mut *self.0[usize::from(!key.starts_with('a'))]
    }
}

impl Clerk for ShardedClerk {
    fn get(&mut self, key: &str) -> Result<String, String> {
        self.of(key).get(key)
    }
    fn put(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.of(key).put(key, value)
    }
    fn append(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.of(key).append(key, value)
    }
}

#[test]
fn servers_call_another_group_and_a_client_has_one_history_of_two_groups() {
    let failure = run(Setup::reliable(3).key_value(None), |controller| {
        let shard = Lab::with_service(controller, "shard", &Setup::reliable(5).key_value(Some(1000)), |host, start| {
            let (mut clerk, me) = (student().clerk(host.ends("")), host.number().to_string());
            labsim::thread::spawn("registration", move || clerk.append("all", &me));
            student().key_value(start, Some(1000), false, None)()
        });
        let clerk =
            |host: &Host| Box::new(ShardedClerk(["", "shard"].map(|group| student().clerk(host.ends(group))))) as _;
        let client = controller.client_with(&[0, 1, 2], clerk, |client| {
            client.put("apple", "1");
            client.put("pear", "2");
            client.expect("pear", "2");
        });
        controller.finish(client);
        controller.judge_history();
        controller.run_for(Duration::from_secs(1));
        shard.restart_all();
        controller.run_for(Duration::from_secs(3));
        assert_eq!(shard.with_client(|client| [client.get("apple"), client.get("pear")]), ["", "2"]);
        assert_eq!(controller.with_client(|client| client.get("all")).len(), 10, "five servers have started twice");
    });
    assert_eq!(failure, None);
}

#[test]
fn a_wait_that_times_out_names_the_threads_and_the_faults_of_its_own_group() {
    let failure = run(Setup::reliable(3), |lab| {
        lab.spawn_client(|_| ()); // Leaves a gap between the two groups' node ids.
        let shard = lab.raft_group("shard", &Setup::reliable(2));
        lab.crash(0);
        shard.crash(1);
        let (sender, _kept) = labsim::channel::bounded(0);
        node(&shard, 0).spawn("worker", move || _ = sender.send(()));
        shard.one(command(1), 2, Retry::Yes);
    });
    let (finding, story) = failure.expect("one of two is no majority");
    assert_eq!(finding.group.as_deref(), Some("shard"));
    assert!(finding.notes.iter().any(|note| note.starts_with("`worker` of shard/S0")), "{:?}", finding.notes);
    let steps: Vec<&str> = story.steps.iter().map(|step| &*step.text).collect();
    assert!(steps.contains(&"shard: S1 crashes") && steps.iter().all(|step| !step.contains("S0 crashes")), "{steps:?}");
    assert!(story.servers.iter().any(|row| row.starts_with("shard/S1  down")), "{:?}", story.servers);
}

#[test]
fn a_watcher_of_the_testbed_judges_all_groups_and_a_watcher_of_a_group_only_its_own() {
    let failure = run(Setup::empty(), |lab| {
        let owner = |_: &Host| {
            let shard = Mutex::observed(0, |shard: &u8, watch| watch.publish(|| *shard));
            *shard.lock() = 7;
            Service::new()
        };
        let (first, mut owners) = (lab.group("a", 2, owner), Vec::new());
        first.watch("only a", |group, _, _: &u8| if group == "a" { Ok(()) } else { Err(group.to_owned()) });
        lab.watch("one owner", move |group, _, shard: &u8| {
            owners.push(group.to_owned());
            if owners[0] == group { Ok(()) } else { Err(format!("{} has shard {shard} too", owners[0])) }
        });
        first.restart_all();
        lab.group("b", 1, owner);
    });
    let (finding, story) = failure.expect("two groups own one shard");
    assert_eq!(finding.sentence(), "in group b: S0 violates `one owner`: a has shard 7 too");
    assert_eq!((finding.code, &story.servers[..]), (Code::TestFindsViolation, &["b/S0  value 7".to_owned()][..]));
}

#[test]
fn a_client_that_never_ends_and_a_wrong_name_fail_the_run() {
    let message = |body: fn(&Lab)| run(Setup::empty(), body).expect("the run fails").0.message();
    let waits = message(|lab| lab.join_client(lab.spawn_client(|_| labsim::thread::sleep(Duration::from_secs(999)))));
    assert_eq!(waits, "client C0 had not finished when the run ended at 120 s");
    assert!(
        message(|lab| drop([(); 2].map(|()| lab.group("a", 1, echo)))).contains("a group named `a` already exists")
    );
    assert!(message(|lab| drop(lab.group("a/b", 1, echo))).contains("`a/b` is not a valid group name"));
    assert!(message(|lab| drop(lab.group("a", 0, echo))).contains("has no servers"));
    assert!(
        message(|lab| drop(lab.join_client(lab.spawn_client(|host| host.ends("b"))))).contains("there is no group `b`")
    );
}

#[test]
fn a_service_that_keeps_its_host_is_dropped_with_the_run() {
    let calls = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&calls);
    let failure = run(Setup::empty(), move |lab| {
        lab.group("a", 1, move |host| {
            let (host, counted) = (host.clone(), Arc::clone(&counted));
            Service::new().method("Count", move |(): ()| counted.fetch_add(host.ends("b").len(), Ordering::Relaxed))
        });
        lab.group("b", 2, echo);
        lab.join_client(lab.spawn_client(|host| host.ends("a")[0].call::<(), usize>("Count", &()).is_ok()));
    });
    assert_eq!((failure, calls.load(Ordering::Relaxed), Arc::strong_count(&calls)), (None, 2, 1));
}
