//! Runs each of a student's clerks and controllers on its own node, and waits for their calls to return.

use std::sync::Arc;

use grading::harness::{Client, for_declared_timeouts};
use grading::student::Clerk;
use labsim::channel;
use labsim::node::Node;
use labsim::time::Duration;
use shard_config::{ShardConfig, shard_of};
use testbed::check::{Code, Finding};
use testbed::{Actor, ClientHandle, Host};

use crate::cluster::{Cluster, SERVERS};
use crate::faults::Trap;
use crate::student;
use crate::watch::{Diagnosis, OpenCall, remark};

/// How long a call may take while the groups that it needs are available, assuming typical Raft timeouts. The handout
/// documents this limit.
const PATIENCE_MS: u64 = 20_000;
/// How often the test checks whether a trap has been triggered.
const TRAP_INTERVAL: Duration = Duration::from_millis(5);

/// A student's controller, whose calls are reported to the watcher.
pub(crate) struct Controller {
    cluster: Cluster,
    name: Arc<str>,
    inner: Box<dyn student::Controller>,
    node: Node,
}

/// A wrapper around a student's clerk that lets the test see which call is in progress.
struct TrackedClerk {
    cluster: Cluster,
    name: Arc<str>,
    inner: Box<dyn Clerk>,
    node: Node,
}

impl Cluster {
    /// Adds a client. Its calls are part of the run's history.
    pub(crate) fn add_client(&self) -> Actor<Client> {
        Actor::new(|inbox| {
            let (node_tx, node_rx) = channel::bounded(1);
            let cluster = self.clone();
            let clerk = move |host: &Host| -> Box<dyn Clerk> {
                let node = host.node();
                let _ = node_tx.send(node);
                let inner = cluster.programs.clerk(host.ends("store").remove(0));
                Box::new(TrackedClerk { cluster, name: node.name(), inner, node })
            };
            self.lab.client_with(&[], clerk, move |client| inbox.serve(client));
            node_rx.recv().expect("the client has started")
        })
    }

    pub(crate) fn add_controller(&self) -> Actor<Controller> {
        let name = (0..).map(|number| format!("controller{number}")).find(|name| Node::named(name).is_none());
        let node = Node::new(name.expect("some name is free"));
        let cluster = self.clone();
        Actor::new(|inbox| {
            node.spawn("controller", move || {
                let inner = cluster.programs.controller(cluster.network().end(node, cluster.store_node()));
                inbox.serve(&mut Controller { cluster, name: node.name(), inner, node });
            });
            node
        })
    }

    /// Runs `body`, recording `call` as in progress on `node` until it returns.
    fn track<T>(&self, node: Node, call: OpenCall, body: impl FnOnce() -> T) -> T {
        let index = self.calls().begin(node.id().0.into(), call);
        let output = body();
        self.calls().end(index, ());
        output
    }

    /// Waits for a task's result. Every server that the task needs must be available, because a call that makes no
    /// progress for too long fails the run.
    pub(crate) fn finish<T>(&self, task: ClientHandle<T>) -> T {
        let begun = labsim::elapsed();
        let node = task.node();
        self.wait_for(task, || self.check_progress(node, begun))
    }

    /// Sets a trap for a controller, unless shrinking has left the trap out.
    pub(crate) fn set_trap(&self, controller: Node, trap: &Trap) {
        let fate = if trap.holds { "is held up" } else { "loses a message" };
        if self.keeps_fault(|| format!("{} {fate} {}", controller.name(), trap.point)) {
            self.faults().set_trap(controller, trap);
        }
    }

    /// Waits until the trap is triggered or the task finishes. Returns true if the trap was triggered.
    pub(crate) fn wait_for_trap<T>(&self, trap: &Trap, task: &ClientHandle<T>) -> bool {
        let begun = labsim::elapsed();
        while trap.sprung.get().is_none() && !task.is_done() {
            self.run_for(TRAP_INTERVAL);
            self.check_progress(task.node(), begun);
        }
        trap.sprung.get().is_some()
    }

    /// Fails the run if the node's current call has made no progress for too long. Time before `begun` does not count.
    fn check_progress(&self, node: Node, begun: Duration) {
        let Some(call) = self.calls().open_call(node.id().0.into()).map(|open| open.call.clone()) else { return };
        let last_step_at = self.with_watcher(|watcher| watcher.last_step_at());
        let since = call.since.max(begun).max(if call.shard.is_none() { last_step_at } else { begun });
        if labsim::elapsed() < since + Duration::from_millis(for_declared_timeouts(PATIENCE_MS)) {
            return;
        }
        // Check for an incorrect result first, because it makes a more useful report and may be why the call is stuck.
        self.judge_history();
        let (name, down) = (node.name(), self.down());
        match self.with_watcher(|watcher| watcher.diagnose(&name, &call, &down)) {
            Diagnosis::Found(finding) => self.end(finding.waited_since(since)),
            Diagnosis::SilentGroup(group, text) => {
                let group = self.raft_of(group);
                let waits = format!("{name}'s {} did not return", call.method);
                if let Some(finding) = group.clerk_at_fault(node, call.since, since, &waits) {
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

    /// Calls `change_to`, and returns the timestamp of its return event for use in findings.
    pub(crate) fn change_to(&mut self, next: &ShardConfig) -> Duration {
        self.cluster.with_watcher(|watcher| watcher.call_begins(&self.name, Some(next)));
        self.call("change_to", |inner| inner.change_to(next));
        self.cluster.with_watcher(|watcher| watcher.call_ends(&self.name, "change_to"))
    }

    /// Calls `recover`, and returns the timestamp of its return event for use in findings.
    pub(crate) fn recover(&mut self) -> Duration {
        self.cluster.with_watcher(|watcher| watcher.call_begins(&self.name, None));
        self.call("recover", |inner| inner.recover());
        self.cluster.with_watcher(|watcher| {
            let returned_at = watcher.call_ends(&self.name, "recover");
            watcher.recovery_ends(&self.name, returned_at);
            returned_at
        })
    }

    /// Calls `change_to`, and fails the run unless `next` becomes the current configuration. No other controller may be
    /// active.
    pub(crate) fn change_alone(&mut self, next: &ShardConfig) {
        let returned_at = self.change_to(next);
        self.expect_current(next, Code::ChangeNotMade, "change_to", returned_at);
    }

    /// Calls `recover`, and fails the run unless the change to `interrupted` is complete afterward.
    pub(crate) fn recover_to(&mut self, interrupted: &ShardConfig) {
        let returned_at = self.recover();
        self.expect_current(interrupted, Code::ChangeNotRecovered, "recover", returned_at);
    }

    fn expect_current(&mut self, wanted: &ShardConfig, code: Code, method: &str, returned_at: Duration) {
        let (current, wanted) = (self.query().number, wanted.number);
        if current < wanted {
            let text =
                format!("after {}'s {method}, the current configuration was {current} instead of {wanted}", self.name);
            let moments = self.cluster.with_watcher(|watcher| watcher.moments_of_change(wanted));
            let moments = moments.into_iter().chain([returned_at, remark(|| text.clone())]);
            self.cluster.end(Finding::quoting(code, text).evidence(moments).by_omission());
        }
    }

    /// Replaces the student's controller with a new one on the same node.
    pub(crate) fn renew(&mut self) {
        self.inner = self.cluster.programs.controller(self.cluster.network().end(self.node, self.cluster.store_node()));
    }

    fn call<T>(&mut self, method: &'static str, body: impl FnOnce(&mut dyn student::Controller) -> T) -> T {
        self.cluster
            .track(self.node, OpenCall { since: labsim::elapsed(), method, shard: None }, || body(&mut *self.inner))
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
        let result = self.cluster.track(self.node, call.clone(), || body(&mut *self.inner));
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
