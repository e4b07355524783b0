//! Runs a student's clerks and controllers, each on a node of its own, and waits for their calls.

use std::sync::Arc;

use grading::check::{Code, Finding};
use grading::harness::{Client, for_declared_timeouts};
use grading::student::Clerk;
use labsim::channel::{self, Receiver, RecvTimeoutError, Sender};
use labsim::node::Node;
use labsim::time::Duration;
use parking_lot::Mutex;
use shard_config::{ShardConfig, shard_of};

use crate::cluster::{Cluster, SERVERS};
use crate::faults::Trap;
use crate::student;
use crate::watch::{Diagnosis, OpenCall, remark};

/// How long a call may take while its groups work, for a Raft with the usual timeouts. The handout states it.
const PATIENCE_MS: u64 = 20_000;
/// The interval at which the test looks at a call that it waits for.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which the test looks whether a trap has sprung.
const TRAP_INTERVAL: Duration = Duration::from_millis(5);

type Job<C> = Box<dyn FnOnce(&mut C) + Send>;
type Activity = Arc<Mutex<Option<OpenCall>>>;

/// A node with one clerk or one controller, which does the test's jobs one after the other.
pub(crate) struct Actor<C> {
    pub(crate) node: Node,
    jobs: Sender<Job<C>>,
    activity: Activity,
}

/// A job that an actor has been given.
pub(crate) struct Task<T> {
    pub(crate) node: Node,
    result: Receiver<T>,
    activity: Activity,
}

/// A student's controller, whose calls are shown to the watcher.
pub(crate) struct Controller {
    cluster: Cluster,
    name: Arc<str>,
    inner: Box<dyn student::Controller>,
    activity: Activity,
}

/// A student's clerk, whose open call the test can see.
struct TrackedClerk {
    cluster: Cluster,
    name: Arc<str>,
    inner: Box<dyn Clerk>,
    activity: Activity,
}

impl<C> Actor<C> {
    pub(crate) fn start<T: Send + 'static>(&self, job: impl FnOnce(&mut C) -> T + Send + 'static) -> Task<T> {
        let (result_tx, result) = channel::bounded(1);
        // Neither channel has a receiver left if the actor has crashed, or if the test does not wait for it.
        let _ = self.jobs.send(Box::new(move |own| _ = result_tx.send(job(own))));
        Task { node: self.node, result, activity: Arc::clone(&self.activity) }
    }
}

impl<T> Task<T> {
    pub(crate) fn is_done(&self) -> bool {
        !self.result.is_empty()
    }
}

impl Cluster {
    /// Adds a client. Its calls are part of the run's history.
    pub(crate) fn add_client(&self) -> Actor<Client> {
        let ((jobs, due), activity) = (channel::unbounded::<Job<Client>>(), Activity::default());
        let ((node_tx, node_rx), programs, tracked) = (channel::bounded(1), self.programs, Arc::clone(&activity));
        let cluster = self.clone();
        let clerk = move |host: &grading::testbed::Host| -> Box<dyn Clerk> {
            let _ = node_tx.send(host.node());
            let inner = programs.clerk(host.ends("store").remove(0));
            Box::new(TrackedClerk { cluster, name: host.node().name(), inner, activity: tracked })
        };
        self.lab.client_with(&[], clerk, move |client| due.iter().for_each(|job| job(client)));
        Actor { node: node_rx.recv().expect("the client has started"), jobs, activity }
    }

    pub(crate) fn add_controller(&self) -> Actor<Controller> {
        let name = (0..).map(|number| format!("controller{number}")).find(|name| Node::named(name).is_none());
        let node = Node::new(name.expect("some name is free"));
        let ((jobs, due), activity) = (channel::unbounded::<Job<Controller>>(), Activity::default());
        let (cluster, tracked) = (self.clone(), Arc::clone(&activity));
        node.spawn("controller", move || {
            let inner = cluster.programs.controller(cluster.network().end(node, cluster.store_node()));
            let mut controller = Controller { cluster, name: node.name(), inner, activity: tracked };
            due.iter().for_each(|job| job(&mut controller));
        });
        Actor { node, jobs, activity }
    }

    /// Waits for the result of a task. All that the task needs must work by now, since a call that makes no progress
    /// for too long fails the run.
    pub(crate) fn finish<T>(&self, task: Task<T>) -> T {
        let begun = labsim::elapsed();
        loop {
            match task.result.recv_timeout(CHECK_INTERVAL) {
                Ok(result) => return result,
                Err(RecvTimeoutError::Timeout) => self.check_progress(&task, begun),
                Err(RecvTimeoutError::Disconnected) => {
                    self.end(Finding::quoting(Code::HarnessFault, format!("{} has ended", task.node.name())))
                }
            }
        }
    }

    /// Sets a trap for a controller, unless shrinking has left the trap out.
    pub(crate) fn set_trap(&self, controller: Node, trap: &Trap) {
        let fate = if trap.holds { "is held up" } else { "loses a message" };
        if self.keeps_fault(|| format!("{} {fate} {}", controller.name(), trap.point)) {
            self.faults().traps.insert(controller.id(), trap.clone());
        }
    }

    /// Waits until a trap has sprung, or until the task has ended without meeting it. Returns true in the first case.
    pub(crate) fn wait_for_trap<T>(&self, trap: &Trap, task: &Task<T>) -> bool {
        let begun = labsim::elapsed();
        while trap.sprung.get().is_none() && !task.is_done() {
            self.run_for(TRAP_INTERVAL);
            self.check_progress(task, begun);
        }
        trap.sprung.get().is_some()
    }

    /// Ends the run if the open call of a task has made no progress for too long since the time `begun`.
    fn check_progress<T>(&self, task: &Task<T>, begun: Duration) {
        let Some(call) = task.activity.lock().clone() else { return };
        let last_step_at = self.with_watcher(|watcher| watcher.last_step_at());
        let since = call.since.max(begun).max(if call.shard.is_none() { last_step_at } else { begun });
        if labsim::elapsed() < since + Duration::from_millis(for_declared_timeouts(PATIENCE_MS)) {
            return;
        }
        // A wrong answer is the better explanation, and may be the cause.
        self.judge_history();
        let (name, down) = (task.node.name(), self.down());
        match self.with_watcher(|watcher| watcher.diagnose(&name, &call, &down)) {
            Diagnosis::Found(mut finding) => {
                finding.waited_since = Some(since);
                self.end(finding.by_omission())
            }
            Diagnosis::SilentGroup(group, text) => {
                let group = self.raft_of(group);
                let waits = format!("{name}'s {} does not return", call.method);
                if let Some(finding) = group.clerk_at_fault(task.node, call.since, since, &waits) {
                    group.end(finding);
                }
                group.fail_waiting("NoProgress", since, &Vec::from_iter(0..SERVERS), &text)
            }
        }
    }
}

impl Controller {
    pub(crate) fn init(&mut self, first: &ShardConfig) {
        let at = remark(|| format!("{} calls init with configuration {}", self.name, first.number));
        self.cluster.with_watcher(|watcher| watcher.propose(first, at));
        self.call("init", |inner| inner.init(first));
    }

    pub(crate) fn query(&mut self) -> ShardConfig {
        let floor = self.cluster.with_watcher(|watcher| watcher.current_number());
        let config = self.call("query", |inner| inner.query());
        let text = format!("{}'s query returns configuration {}", self.name, config.number);
        self.cluster.with_watcher(|watcher| watcher.is_current(&config, floor, &text));
        config
    }

    /// Calls `change_to`, and returns the time by which a finding cites its return.
    pub(crate) fn change_to(&mut self, next: &ShardConfig) -> Duration {
        self.cluster.with_watcher(|watcher| watcher.call_begins(&self.name, Some(next)));
        self.call("change_to", |inner| inner.change_to(next));
        self.cluster.with_watcher(|watcher| watcher.call_ends(&self.name, "change_to"))
    }

    /// Calls `recover`, and returns the time by which a finding cites its return.
    pub(crate) fn recover(&mut self) -> Duration {
        self.cluster.with_watcher(|watcher| watcher.call_begins(&self.name, None));
        self.call("recover", |inner| inner.recover());
        self.cluster.with_watcher(|watcher| watcher.call_ends(&self.name, "recover"))
    }

    /// Changes to `next` while no other controller is at work, and ends the run unless `next` is current afterwards.
    pub(crate) fn change_alone(&mut self, next: &ShardConfig) {
        let returned_at = self.change_to(next);
        self.expect_current(next, Code::ChangeNotMade, "change_to", returned_at);
    }

    /// Calls `recover`, and ends the run unless the change to `interrupted` is complete afterwards.
    pub(crate) fn recover_to(&mut self, interrupted: &ShardConfig) {
        let returned_at = self.recover();
        self.expect_current(interrupted, Code::ChangeNotRecovered, "recover", returned_at);
    }

    fn expect_current(&mut self, wanted: &ShardConfig, code: Code, method: &str, returned_at: Duration) {
        let (current, wanted) = (self.query().number, wanted.number);
        if current < wanted {
            let text = format!("after {}'s {method}, configuration {current} is current, and not {wanted}", self.name);
            let moments = self.cluster.with_watcher(|watcher| watcher.moments_of_change(wanted));
            let moments = moments.into_iter().chain([returned_at, remark(|| text.clone())]);
            self.cluster.end(Finding::quoting(code, text).evidence(moments).by_omission());
        }
    }

    /// Replaces the student's controller by a new one on the same node.
    pub(crate) fn renew(&mut self) {
        let node = Node::current().expect("a controller runs on its node");
        self.inner = self.cluster.programs.controller(self.cluster.network().end(node, self.cluster.store_node()));
    }

    fn call<T>(&mut self, method: &'static str, body: impl FnOnce(&mut dyn student::Controller) -> T) -> T {
        tracked(&self.activity, OpenCall { since: labsim::elapsed(), method, shard: None }, || body(&mut *self.inner))
    }
}

impl TrackedClerk {
    fn call<T>(
        &mut self,
        method: &'static str,
        key: &str,
        body: impl FnOnce(&mut dyn Clerk) -> Result<T, String>,
    ) -> Result<T, String> {
        let call = OpenCall { since: labsim::elapsed(), method, shard: Some(shard_of(key)) };
        let result = tracked(&self.activity, call.clone(), || body(&mut *self.inner));
        result.inspect(|_| self.cluster.with_watcher(|watcher| watcher.clerk_returns(&self.name, &call)))
    }
}

impl Clerk for TrackedClerk {
    fn get(&mut self, key: &str) -> Result<String, String> {
        self.call("get", key, |clerk| clerk.get(key))
    }

    fn put(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.call("put", key, |clerk| clerk.put(key, value))
    }

    fn append(&mut self, key: &str, value: &str) -> Result<(), String> {
        self.call("append", key, |clerk| clerk.append(key, value))
    }
}

fn tracked<T>(activity: &Activity, call: OpenCall, body: impl FnOnce() -> T) -> T {
    *activity.lock() = Some(call);
    let output = body();
    *activity.lock() = None;
    output
}
