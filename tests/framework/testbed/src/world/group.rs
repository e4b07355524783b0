//! Starts, crashes and restarts a group of servers that all run the same program.

use std::ops::Deref;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use labrpc::Service;
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::time::Duration;
use parking_lot::Mutex;

use super::{Host, Testbed, WeakTestbed};
use crate::check::{Code, Finding};
use crate::events;
use crate::topology::GroupLayout;

/// The choices for the maximum start delay of a new thread, in microseconds. Each group of a run draws one.
///
/// Threads start late on a busy machine. Without a delay, a candidate wins its election before the next server's timer
/// expires, which hides the bug of giving all servers the same timeout.
pub const THREAD_START_US: [u64; 5] = [0, 0, 200, 1000, 5000];

/// A group of servers that run one program, each on its own node, numbered from 0. It has the methods of its
/// [`Testbed`] too, and a failure reported through it names the group. Clones refer to the same group.
#[derive(Clone)]
pub struct Group {
    pub(super) testbed: Testbed,
    state: Arc<GroupState>,
}

pub(super) struct GroupState {
    layout: GroupLayout,
    /// The node and the status of each server. The lock is never held during a call to a server.
    pub(super) servers: Mutex<Vec<Server>>,
    program: Arc<dyn Program>,
}

#[derive(Clone, Copy)]
pub(super) struct Server {
    pub(super) node: Node,
    is_up: bool,
    /// False while the test has disconnected the server. A link works only if both of its ends are connected.
    pub(super) is_connected: bool,
}

/// The callbacks with which a `Group` starts and stops the program on each of its servers.
pub trait Program: Send + Sync {
    /// Starts the program on a server whose node is up. Returns false if the node crashes during startup.
    fn start(self: Arc<Self>, group: &Group, server: usize) -> bool;

    /// Stops a server: the implementation drops its state for that server, and calls `crash`, which crashes the
    /// server's node. `crash` never returns if it is called on one of that server's own threads.
    fn stop(&self, _server: usize, crash: &dyn Fn()) {
        crash();
    }

    /// Records the group's resource usage and coverage, after the test has finished.
    fn sum_up(self: Arc<Self>, _group: &Group) {}
}

struct Constructor(Box<dyn Fn(&Host) -> Service + Send + Sync>);

impl Program for Constructor {
    fn start(self: Arc<Self>, group: &Group, server: usize) -> bool {
        let (host, incarnation) = (group.host(server), group.node(server).incarnation());
        let Some(service) = group.construct(server, incarnation, move || (self.0)(&host)) else { return false };
        group.network().serve(group.node(server), service);
        true
    }
}

impl Testbed {
    /// Adds a group of servers named `name/S0`, `name/S1` and so on, and starts them. `constructor` runs on a server's
    /// node whenever the server starts or restarts, and returns the server's RPC service.
    ///
    /// # Panics
    ///
    /// If there are no servers, or if the name is taken or has other characters than letters, digits, `-` and `_`.
    pub fn group(
        &self,
        name: &str,
        servers: usize,
        constructor: impl Fn(&Host) -> Service + Send + Sync + 'static,
    ) -> Group {
        let choice = self.next_group_draws().below(THREAD_START_US.len() as u64);
        let start_delay = Duration::from_micros(THREAD_START_US[choice as usize]);
        let program = |_: &GroupLayout| Arc::new(Constructor(Box::new(constructor)));
        let (group, _) = self.add_group(Some(name), servers, false, start_delay, program);
        group.start_all();
        group
    }

    /// Adds and starts the only group of a test. The group is unnamed, so its servers are `S0`, `S1` and so on, and
    /// [`Host::ends`] finds them by the empty name. Their threads start without a random delay.
    ///
    /// # Panics
    ///
    /// If the test has other servers.
    pub fn only_group(&self, servers: usize, constructor: impl Fn(&Host) -> Service + Send + Sync + 'static) -> Group {
        assert_eq!(self.next_group(), 0, "cannot call `only_group` in a test that already has servers");
        let program = |_: &GroupLayout| Arc::new(Constructor(Box::new(constructor)));
        let (group, _) = self.add_group(None, servers, false, Duration::ZERO, program);
        group.start_all();
        group
    }

    /// Returns the index that the next group will get, which is the number of groups so far.
    #[doc(hidden)]
    pub fn next_group(&self) -> u64 {
        self.state.groups.lock().len() as u64
    }

    /// Returns the random stream from which the next server group draws its settings, such as its threads' start delay.
    #[doc(hidden)]
    pub fn next_group_draws(&self) -> Stream {
        Stream::new(self.state.seed, "weather", 0, self.next_group())
    }

    /// Adds a group of servers to the testbed, without starting them. It creates their nodes, and calls `program` to
    /// build the `Program` that they run. Each new thread on these nodes starts after a random delay of up to
    /// `start_delay`.
    #[doc(hidden)]
    pub fn add_group<P: Program + 'static>(
        &self,
        name: Option<&str>,
        servers: usize,
        is_raft: bool,
        start_delay: Duration,
        program: impl FnOnce(&GroupLayout) -> Arc<P>,
    ) -> (Group, Arc<P>) {
        if let Some(name) = name {
            let is_word =
                !name.is_empty() && name.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter));
            assert!(is_word, "`{name}` is not a valid group name: use letters, digits, `-` and `_`");
            assert!(self.state.topology.lock().find(name).is_none(), "a group named `{name}` already exists");
            assert!(servers > 0, "group `{name}` has no servers");
        }
        let mut layout = GroupLayout { name: name.map(str::to_owned), is_raft, ..GroupLayout::unnamed(servers) };
        let server = |server| {
            let node = Node::new(layout.name_of(server_id(server)));
            node.set_start_delay(Duration::ZERO..start_delay);
            Server { node, is_up: false, is_connected: true }
        };
        let servers: Vec<Server> = (0..servers).map(server).collect();
        layout.first = servers.first().map_or(0, |server| server.node.id().0);
        let program = program(&layout);
        let state = Arc::new(GroupState { layout, servers: Mutex::new(servers), program: Arc::clone(&program) as _ });
        if state.layout.servers > 0 {
            self.state.groups.lock().push(Arc::clone(&state));
            let mut topology = self.state.topology.lock();
            topology.groups.push(state.layout.clone());
            labsim::environment::set(topology.clone());
        }
        events::group(&state.layout);
        (self.group_of(state), program)
    }

    fn group_of(&self, state: Arc<GroupState>) -> Group {
        Group { testbed: Self { state: Arc::clone(&self.state), scope: state.layout.name.clone() }, state }
    }

    /// Records the resource usage and the coverage of all groups, after the test has finished.
    #[doc(hidden)]
    pub fn sum_up_groups(&self) {
        self.findings().forget_round();
        let groups = self.state.groups.lock().clone();
        for state in groups {
            Arc::clone(&state.program).sum_up(&self.group_of(state));
        }
    }
}

/// A weak reference to a [`Group`], which does not keep it alive.
#[derive(Clone)]
pub struct WeakGroup {
    testbed: WeakTestbed,
    state: Weak<GroupState>,
}

impl WeakGroup {
    /// Upgrades the weak reference to the group. Returns `None` once the run is over.
    pub fn get(&self) -> Option<Group> {
        Some(self.testbed.get()?.group_of(self.state.upgrade()?))
    }
}

impl Deref for Group {
    type Target = Testbed;

    fn deref(&self) -> &Testbed {
        &self.testbed
    }
}

impl Group {
    /// The number of the group's servers, up or down.
    pub fn count(&self) -> usize {
        self.state.layout.servers as usize
    }

    /// A random server of the group, each equally likely.
    pub fn any_server(&self) -> usize {
        usize::try_from(self.below(self.count() as u64)).expect("a few servers")
    }

    /// Returns a server's name as reports and web pages show it, such as `S0` or `shard/S0`.
    pub fn name_of(&self, server: usize) -> String {
        self.state.layout.name_of(server_id(server))
    }

    /// Lists the names of these servers for use in a sentence, such as `S0, S1 and S2`.
    pub fn listed(&self, servers: impl IntoIterator<Item = usize>) -> String {
        let names: Vec<_> = servers.into_iter().map(|server| self.name_of(server)).collect();
        match &names[..] {
            [] => "no server".to_owned(),
            [one] => one.clone(),
            [others @ .., last] => format!("{} and {last}", others.join(", ")),
        }
    }

    #[doc(hidden)]
    pub fn layout(&self) -> &GroupLayout {
        &self.state.layout
    }

    /// Returns a weak reference to the group, for use in data that the group itself owns.
    #[doc(hidden)]
    pub fn weak_group(&self) -> WeakGroup {
        WeakGroup { testbed: self.weak(), state: Arc::downgrade(&self.state) }
    }

    pub(super) fn state(&self) -> &Arc<GroupState> {
        &self.state
    }

    /// The node on which a server runs.
    pub fn node(&self, server: usize) -> Node {
        self.state.servers.lock()[server].node
    }

    /// Returns the total number of requests that the group's servers have started to handle since each last restarted.
    pub fn requests(&self) -> u64 {
        (0..self.count()).map(|server| self.network().requests_to(self.node(server))).sum()
    }

    /// True unless the server has crashed and has not been started since.
    pub fn is_up(&self, server: usize) -> bool {
        self.state.servers.lock()[server].is_up
    }

    /// Stops a server abruptly: its threads end where they are, and data that it has not synced to its disk is lost.
    /// Does nothing if the server is down.
    pub fn crash(&self, server: usize) {
        if self.keeps_fault(|| format!("{} crashes", self.name_of(server))) {
            self.stop(server);
        }
    }

    /// Crashes a server unconditionally. The public `crash` differs in that shrinking may leave it out of a failing
    /// run.
    #[doc(hidden)]
    pub fn stop(&self, server: usize) {
        self.disturb();
        let node = self.node(server);
        self.state.servers.lock()[server].is_up = false;
        self.testbed.state.recorded_values.lock().forget(node.id());
        self.state.program.stop(server, &|| {
            node.crash();
            self.network().withdraw(node);
        });
    }

    /// Restarts a crashed server from its disk, leaving its links as they are. An observer may crash it again before
    /// this returns.
    pub fn restart(&self, server: usize) {
        if self.is_up(server) && self.lacks_a_fault() {
            return; // Shrinking omitted the crash.
        }
        if self.testbed.state.has_other_restarts.load(Ordering::Relaxed) && self.node(server).is_up() {
            return;
        }
        self.node(server).restart();
        self.start_server(server);
    }

    /// Crashes all servers of the group, and starts them again.
    pub fn restart_all(&self) {
        self.crash_all();
        self.restart_missing();
    }

    #[doc(hidden)]
    pub fn crash_all(&self) {
        (0..self.count()).for_each(|server| self.crash(server));
    }

    /// Starts the servers that are down.
    #[doc(hidden)]
    pub fn restart_missing(&self) {
        (0..self.count()).filter(|server| !self.is_up(*server)).for_each(|server| self.restart(server));
    }

    /// Starts all servers for the first time.
    #[doc(hidden)]
    pub fn start_all(&self) {
        (0..self.count()).for_each(|server| self.start_server(server));
    }

    fn start_server(&self, server: usize) {
        if Arc::clone(&self.state.program).start(self, server) {
            self.state.servers.lock()[server].is_up = true;
        }
    }

    /// Runs `constructor` on a thread of a server's node, and returns its result. Returns `None` if the node crashes
    /// meanwhile, which is detected by comparing with `incarnation`, the node's restart count before the call.
    #[doc(hidden)]
    pub fn construct<T: Send + 'static>(
        &self,
        server: usize,
        incarnation: u32,
        constructor: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let node = self.node(server);
        let started = node.spawn("start", constructor).join();
        node.is_in_incarnation(incarnation).then(|| {
            started
                .unwrap_or_else(|_| self.end(Finding::quoting(Code::HarnessFault, format!("S{server} did not start"))))
        })
    }
}

pub(super) fn server_id(server: usize) -> u32 {
    u32::try_from(server).expect("a few servers")
}
