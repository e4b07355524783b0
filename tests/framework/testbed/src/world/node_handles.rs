//! Gives each server and client a handle to its simulated machine (`Host`), and runs a test's clients.

use labrpc::ClientEnd;
use labsim::channel::{self, Receiver, RecvTimeoutError};
use labsim::node::Node;
use labsim::time::Duration;

use super::group::server_id;
use super::{Group, Testbed, WeakTestbed};
use crate::check::{Code, Finding};
use crate::topology::Topology;

/// The interval at which a test checks for progress while it waits for a client.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// A handle to the node on which a server or client runs. A service may keep a clone to reach groups added later.
#[derive(Clone)]
pub struct Host {
    testbed: WeakTestbed,
    node: Node,
    number: usize,
}

/// A handle with which a test waits for the result of a client's task.
pub struct ClientHandle<T> {
    node: Node,
    done: Receiver<T>,
}

impl<T> ClientHandle<T> {
    pub(crate) fn new(node: Node, done: Receiver<T>) -> Self {
        Self { node, done }
    }

    /// The node on which the task runs.
    pub fn node(&self) -> Node {
        self.node
    }

    /// Returns true if the task has finished.
    pub fn is_done(&self) -> bool {
        !self.done.is_empty()
    }
}

impl Host {
    /// The number of a server in its group, or the number of a client.
    pub fn number(&self) -> usize {
        self.number
    }

    /// Returns the simulated machine that this server or client runs on, which owns its disk.
    pub fn node(&self) -> Node {
        self.node
    }

    /// Returns an RPC endpoint for calling each server of the named group. The test's main group has the empty name.
    ///
    /// # Panics
    ///
    /// If the test has not added such a group yet.
    #[track_caller]
    pub fn ends(&self, group: &str) -> Vec<ClientEnd> {
        let Some(testbed) = self.testbed.get() else { return Vec::new() };
        let layout = testbed.state.topology.lock().find(group).cloned();
        let Some(layout) = layout else {
            panic!(
                "there is no group `{group}` yet; add it before the group that calls it, or put servers that call each other \
                 into one group"
            )
        };
        let servers = (0..layout.servers as usize).filter_map(|server| Node::named(&layout.name_of(server_id(server))));
        servers.map(|server| testbed.network().end(self.node, server)).collect()
    }

    /// Starts a client thread on this node, which builds the client with `make` and then runs `task` on it. The
    /// returned handle receives the task's result, before the client is dropped.
    #[doc(hidden)]
    pub fn run<C, T: Send + 'static>(
        self,
        make: impl FnOnce(&Self) -> C + Send + 'static,
        task: impl FnOnce(&mut C) -> T + Send + 'static,
    ) -> ClientHandle<T> {
        let (done_tx, done) = channel::bounded(1);
        let node = self.node;
        self.node.spawn("client", move || {
            let mut client = make(&self);
            let _ = done_tx.send(task(&mut client)); // The test may have dropped the handle.
        });
        ClientHandle { node, done }
    }
}

impl Group {
    #[doc(hidden)]
    pub fn host(&self, server: usize) -> Host {
        Host { testbed: self.weak(), node: self.node(server), number: server }
    }
}

impl Testbed {
    /// Runs `task` as a new client, on a node of its own that can reach the servers of all groups.
    pub fn spawn_client<T: Send + 'static>(&self, task: impl FnOnce(&Host) -> T + Send + 'static) -> ClientHandle<T> {
        self.add_client().run(Host::clone, |host| task(host))
    }

    /// Waits for the result of a client's task. Fails the run if the time limit of the test comes first.
    pub fn join_client<T>(&self, client: ClientHandle<T>) -> T {
        let since = labsim::elapsed();
        let name = client.node.name();
        let limit = *self.state.time_limit.lock();
        self.wait_for(client, || {
            if labsim::elapsed() + 2 * CHECK_INTERVAL >= limit {
                let message = format!("client {name} had not finished when the run ended at {} s", limit.as_secs());
                self.end(Finding::quoting(Code::TestFails, message).waited_since(since));
            }
        })
    }

    /// Waits for the result of a task, and calls `check` once a second meanwhile. `check` ends the run if the task
    /// makes no progress.
    pub fn wait_for<T>(&self, task: ClientHandle<T>, mut check: impl FnMut()) -> T {
        loop {
            if let Some(result) = self.poll_client(&task) {
                return result;
            }
            check();
        }
    }

    /// Adds the node of a new client, which can reach the servers of all groups.
    pub fn add_client(&self) -> Host {
        let mut clients = self.state.clients.lock();
        let number = clients.len();
        clients.push(Node::new(Topology::client_name(number as u64)));
        Host { testbed: self.weak(), node: clients[number], number }
    }

    /// Waits up to [`CHECK_INTERVAL`] for the result of a client's task.
    fn poll_client<T>(&self, client: &ClientHandle<T>) -> Option<T> {
        match client.done.recv_timeout(CHECK_INTERVAL) {
            Ok(result) => Some(result),
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => {
                let message = format!("{} exited without returning a result", client.node.name());
                self.end(Finding::quoting(Code::HarnessFault, message))
            }
        }
    }
}
