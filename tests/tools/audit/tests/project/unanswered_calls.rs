//! Tests which code a report blames when a call never returns. This covers both a client's calls to a service and the
//! test's calls into a server.

use std::sync::Arc;
use std::time::Duration;

use grading::raft_interface::{Bytes, EntryId, Index, StartError, Term};
use grading::student::{Clerk, Server};
use grading::watch::FindingLog;
use labrpc::{ClientEnd, Service};
use labsim::{Config, channel, simulate, thread};
use story::Story;
use tests::check::{Code, Finding};
use tests::harness::{Lab, RunArtifacts, Setup};

/// A clerk that never returns. It asks the servers in `order` in turn, and pauses after each try.
struct Endless {
    ends: Vec<ClientEnd>,
    order: Vec<usize>,
    /// The pause after each try, or `None` to block forever after the first one.
    pause: Option<Duration>,
}

impl Clerk for Endless {
    fn get(&mut self, _: &str) -> Result<String, String> {
        for server in self.order.iter().cycle() {
            _ = self.ends[*server].call::<(), ()>("Ask", &());
            match self.pause {
                Some(pause) => thread::sleep(pause),
                None => thread::park(),
            }
        }
        unreachable!("the order is not empty")
    }

    fn put(&mut self, _: &str, _: &str) -> Result<(), String> {
        unreachable!("the tests only read")
    }

    fn append(&mut self, _: &str, _: &str) -> Result<(), String> {
        unreachable!("the tests only read")
    }
}

/// Disconnects the leader, and waits for a clerk that asks the servers at these offsets from the leader's index.
fn waited(distances: &'static [usize], pause_ms: Option<u64>) -> (Finding, Vec<String>) {
    let findings = FindingLog::default();
    let installed = findings.clone();
    let outcome = simulate(Config::seed(1).record(true), move || {
        installed.install();
        let lab = Lab::new(&Setup::reliable(3).key_value(None), RunArtifacts::default());
        let old = lab.check_one_leader();
        lab.disconnect(old);
        let order = distances.iter().map(|distance| (old + distance) % 3).collect();
        let pause = pause_ms.map(Duration::from_millis);
        let clerk = move |host: &tests::harness::Host| Box::new(Endless { ends: host.ends(""), order, pause }) as _;
        lab.finish(lab.client_with(&[0, 1, 2], clerk, |client| client.get("k")))
    });
    let finding = findings.cause_of(&outcome.result.expect_err("the test gives up"));
    let story = Story::of_finding(&outcome.record, 3, Some(&finding));
    (finding, story.steps.into_iter().map(|step| step.text).collect())
}

#[test]
fn a_clerk_that_stays_with_a_leader_that_is_cut_off_is_blamed() {
    let (finding, story) = waited(&[0], Some(500));
    let message = finding.message();
    assert_eq!(finding.code, Code::ClerkStuck, "{message}");
    assert!(
        ["not contacting the leader", "cannot reach a majority", "leader of term 2"]
            .iter()
            .all(|part| message.contains(part)),
        "{message}"
    );
    let repetition = story.iter().find(|step| step.starts_with("C0 sends Ask ")).expect("the story shows the request");
    assert!(repetition.contains(" times to S") && repetition.contains("the latest leader is S"), "{story:?}");
}

#[test]
fn a_clerk_that_sleeps_or_is_blocked_is_blamed() {
    let [sleeps, is_blocked] = [Some(60_000), None].map(|pause_ms| waited(&[0, 1, 2], pause_ms).0);
    assert_eq!([sleeps.code, is_blocked.code], [Code::ClerkStuck; 2]);
    assert!(sleeps.message().contains("guess: the clerk sleeps for too long"), "{}", sleeps.message());
    assert!(is_blocked.place.is_some_and(|place| place.starts_with(file!())));
}

#[test]
fn a_clerk_that_asks_all_servers_is_not_blamed() {
    assert_eq!(waited(&[0, 1, 2], Some(500)).0.code, Code::NoProgress);
}

/// A server whose `start` waits for a reply from an event loop. The reply takes one second.
struct EventLoop(channel::Sender<channel::Sender<()>>);

impl Server for EventLoop {
    fn service(&self) -> Service {
        Service::new()
    }

    fn status(&self) -> (Term, bool) {
        (0, false)
    }

    fn start(&self, _: Bytes) -> Result<EntryId, StartError> {
        let (reply_tx, reply_rx) = channel::bounded(1);
        self.0.send(reply_tx).expect("the loop runs");
        reply_rx.recv().expect("the loop answers");
        Err(StartError::NotLeader)
    }

    fn snapshot(&self, _: Index, _: Bytes) {}

    fn kill(&self) {}
}

#[test]
fn a_call_into_a_server_ends_with_its_crash() {
    let outcome = simulate(Config::seed(1), || {
        FindingLog::default().install();
        let lab = Lab::new(&Setup::empty(), RunArtifacts::default());
        let group = Lab::with_service(&lab, "g", &Setup::reliable(1).key_value(None), |_, _| {
            let (request_tx, requests) = channel::unbounded::<channel::Sender<()>>();
            thread::spawn("loop", move || {
                for reply in requests {
                    thread::sleep(Duration::from_secs(1));
                    _ = reply.send(());
                }
            });
            Arc::new(EventLoop(request_tx))
        });
        let crashed = group.clone();
        thread::spawn("fault", move || {
            thread::sleep(Duration::from_millis(100));
            crashed.crash(0);
        });
        group.start(0, "command")
    });
    assert_eq!(outcome.result.unwrap(), None);
}
