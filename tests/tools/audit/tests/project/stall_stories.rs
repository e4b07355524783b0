//! Tests how stories explain stalls in small non-Raft programs, given only the time at which the test began to wait.

use std::sync::Arc;
use std::time::Duration;

use labrpc::{ClientEnd, Network, Service};
use labsim::node::Node;
use labsim::sync::{Condvar, Mutex};
use labsim::{Config, channel, simulate, thread};
use runner::report::write_run_page;
use story::{Mark, Story};
use tests::check::{Code, Finding};
use tests::harness::Lab;
use tests::suites::{LabTest, PART_2A, Setup};

use super::runs::run_recorded;

const PAUSE: Duration = Duration::from_millis(100);
const PATIENCE: Duration = Duration::from_secs(6);

/// The lines and notes of a story, and the source text of the marked line.
#[derive(Debug)]
struct Explanation {
    text: String,
    marked: &'static str,
}

impl Explanation {
    fn of(server: fn() -> Service, client: fn(ClientEnd)) -> Self {
        Self::of_finding(server, client, &Finding::new(Code::TestFails).waited_since(Duration::ZERO))
    }

    fn of_finding(server: fn() -> Service, client: fn(ClientEnd), finding: &Finding) -> Self {
        let mut config = Config::seed(1).record(true);
        config.rules.waits_with_lock = true;
        let outcome = simulate(config, move || {
            grading::events::follow_values();
            let network = Network::new();
            network.observe(testbed::events::describe_message);
            let [server_node, client_node] = ["S0", "C0"].map(Node::new);
            network.serve(server_node, server_node.spawn("boot", server).join().unwrap());
            let end = network.end(client_node, server_node);
            client_node.spawn("client", move || {
                testbed::events::invokes(0, || "work".to_owned());
                client(end);
            });
            labsim::record::quietly(|| thread::sleep(PATIENCE));
            labsim::fail("no progress", ());
        });
        let (story, mark) = Story::with_mark(&outcome.record, 1, finding);
        let lines = story.steps.into_iter().map(|step| step.text).chain(story.beside);
        Self { text: Vec::from_iter(lines).join("\n"), marked: mark.and_then(source_text).unwrap_or_default() }
    }

    #[track_caller]
    fn shows(&self, words: &str, code: &str) {
        assert!(self.text.contains(words) && self.marked.contains(code), "{self:#?}");
    }
}

fn source_text(mark: Mark) -> Option<&'static str> {
    let line: usize = mark.place?.strip_prefix(file!())?.split(':').nth(1)?.parse().ok()?;
    include_str!("stall_stories.rs").lines().nth(line - 1)
}

fn refuses() -> Service {
    Service::new().method("Work", |_: u32| false)
}

fn calls_once(server: ClientEnd) {
    _ = server.call::<u32, bool>("Work", &7);
}

fn retries(server: ClientEnd) {
    while server.call("Work", &7_u32) != Ok(true) {
        thread::sleep(PAUSE);
    }
}

#[test]
fn a_mistyped_method_is_reported_at_its_call_with_the_known_methods() {
    Explanation::of(refuses, |server| _ = server.call::<(), ()>("Wrok", &()))
        .shows("C0 calls `Wrok`, but S0 has no such method; its methods are: Work", "Wrok");
}

#[test]
fn a_request_counts_as_repeated_even_if_a_counter_in_it_changes() {
    fn counts(server: ClientEnd) {
        for attempt in 0..=u32::MAX {
            _ = server.call::<_, bool>("Work", &attempt);
            thread::sleep(PAUSE);
        }
    }
    Explanation::of(refuses, retries).shows("C0 sends Work(7) 60 times to S0, and gets false", "while server.call");
    Explanation::of(refuses, counts).shows("C0 sends requests like Work(0) 60 times", "&attempt");
}

#[test]
fn the_window_is_inferred_for_time_limits_and_omissions_but_not_for_other_liveness_findings() {
    for finding in [Finding::new(Code::TimeLimit), Finding::new(Code::TestFails).by_omission()] {
        Explanation::of_finding(refuses, retries, &finding).shows("60 times", "while server.call");
    }
    assert_eq!(Explanation::of_finding(refuses, retries, &Finding::new(Code::TestFails)).marked, "");
}

#[test]
fn an_unanswered_request_is_reported_at_the_line_where_its_handler_waits() {
    let blocks = || Service::new().method("Work", |_: u32| thread::park());
    let polls = || Service::new().method("Work", |_: u32| (0..99).for_each(|_| thread::sleep(PAUSE)));
    Explanation::of(blocks, calls_once).shows("never resumes; it has not answered C0's request", "thread::park()");
    Explanation::of(polls, calls_once).shows("60 times, and is still waiting at the end", "thread::sleep");
}

#[test]
fn many_short_waits_under_a_lock_are_added_up() {
    fn server() -> Service {
        let state = Arc::new(Mutex::new(()));
        let theirs = Arc::clone(&state);
        thread::spawn("ticker", move || {
            loop {
                drop(theirs.lock());
                thread::sleep(PAUSE);
            }
        });
        Service::new().method("Work", move |_: u32| {
            let _held = state.lock();
            thread::sleep(5 * PAUSE);
            false
        })
    }
    Explanation::of(server, retries).shows("10 times while it holds a lock that blocks `ticker`", "5 * PAUSE");
}

#[test]
fn a_lost_wakeup_is_reported_at_the_section_that_wakes_nobody() {
    fn server() -> Service {
        let is_ready = Arc::new(Mutex::new(false));
        Service::new().method("Work", move |_: u32| {
            let mut guard = is_ready.lock();
            let theirs = Arc::clone(&is_ready);
            thread::spawn("setter", move || *theirs.lock() = true);
            Condvar::new().wait(&mut guard);
        })
    }
    Explanation::of(server, calls_once).shows("`setter` of S0 takes the lock, but does not wake `Work`", "= true");
}

/// Starts a server whose handler forwards each request to the thread `worker`, and then replies with `false`.
fn with_worker(worker: fn(channel::Receiver<u32>)) -> Service {
    let (requests, queue) = channel::unbounded();
    thread::spawn("worker", move || worker(queue));
    Service::new().method("Work", move |request: u32| {
        _ = requests.send(request);
        false
    })
}

#[test]
fn a_thread_that_exits_or_neglects_its_channel_is_marked_instead_of_the_retries() {
    let exits = || with_worker(|queue| _ = queue.recv());
    let blocks = || with_worker(|queue| queue.iter().for_each(|_| thread::park()));
    Explanation::of(exits, retries).shows("`worker` of S0 exits", "queue.recv()");
    Explanation::of(blocks, retries).shows("`worker` of S0 starts waiting", "thread::park()");
}

#[test]
fn a_thread_that_exits_is_marked_in_its_loop_and_not_in_its_last_helper() {
    fn worker(queue: channel::Receiver<u32>) {
        _ = queue.recv();
        drop(Mutex::new(()).lock());
    }
    Explanation::of(|| with_worker(worker), retries).shows("`worker` of S0 exits", "queue.recv()");
}

#[test]
fn a_count_includes_the_requests_of_the_call_before_the_test_began_to_wait() {
    let finding = Finding::new(Code::TestFails).waited_since(5 * PAUSE);
    Explanation::of_finding(refuses, retries, &finding).shows("60 times", "while server.call");
}

#[test]
fn threads_that_are_idle_finished_or_replaced_are_omitted() {
    fn timer() {
        thread::sleep(PAUSE);
        thread::spawn("timer", timer);
    }
    fn server() -> Service {
        thread::spawn("timer", timer);
        thread::spawn("idle", thread::park);
        thread::spawn("loader", || drop(Mutex::new(()).lock()));
        with_worker(|queue| queue.iter().for_each(drop))
    }
    let explanation = Explanation::of(server, retries);
    explanation.shows("60 times", "while server.call");
    assert!(!["timer", "idle", "loader", "worker"].iter().any(|name| explanation.text.contains(name)));
}

const fn lab_test(body: fn(&Lab)) -> LabTest {
    LabTest { name: "stall", part: PART_2A, title: "", points: 0, setup: Setup::reliable(3), must_see: &[], body }
}

/// Starts a client that keeps retrying a request, waits for `PATIENCE`, and then fails the test.
fn wait_for_retries(lab: &Lab, server: fn() -> Service) {
    let since = labsim::elapsed();
    let node = Node::new("store");
    lab.network().serve(node, node.spawn("boot", server).join().unwrap());
    let end = lab.network().end(lab.node(0), node);
    lab.node(0).spawn("client", move || retries(end));
    lab.run_for(PATIENCE);
    lab.end(Finding::quoting(Code::TestFails, "no result").waited_since(since))
}

#[test]
fn the_page_of_a_stall_marks_the_repeated_requests() {
    fn body(lab: &Lab) {
        (0..3).for_each(|server| lab.node(server).crash());
        (0..2).for_each(|server| lab.node(server).restart());
        lab.network().serve(lab.node(1), refuses());
        let end = lab.network().end(lab.node(0), lab.node(1));
        lab.node(0).spawn("client", move || retries(end));
        lab.run_for(10 * PAUSE);
        lab.end(Finding::quoting(Code::TestFails, "no result").waited_since(Duration::ZERO))
    }
    const TEST: &LabTest = &lab_test(body);
    let (report, record) = run_recorded(TEST, 0);
    let repeated = record.events.iter().filter(|event| event.field("is_repetition").is_some());
    assert_eq!(repeated.filter(|send| send.text_of("method") == Some("Work")).count(), 10, "{:#?}", report.story);
    let mut page = std::fs::File::create(super::html_pages::failure_path("repetitions.html")).unwrap();
    write_run_page(&report, &record, &mut page).unwrap();
}

#[test]
#[ignore = "records two million events"]
fn a_stall_that_fills_the_record_is_explained_from_its_start() {
    fn server() -> Service {
        thread::spawn("poller", || (0..550_000).for_each(|_| thread::sleep(Duration::from_micros(10))));
        with_worker(|queue| _ = queue.recv())
    }
    const TEST: &LabTest = &lab_test(|lab| wait_for_retries(lab, server));
    let (report, record) = run_recorded(TEST, 0);
    assert!(record.dropped > 0);
    let story = report.story.unwrap();
    assert!(story.steps.iter().any(|step| step.text == "`worker` of store exits"), "{story:#?}");
}
