//! Runs the servers of a sharded store on a testbed, and passes the clerks' and controllers' messages to the watcher.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::{Arc, Weak};

use grading::harness::{Lab, RaftGroup, Setup};
use labrpc::{CallPhase, Network, ObservedMessage};
use labsim::decision::Kind;
use labsim::links::{self, Link};
use labsim::node::{Node, NodeId};
use labsim::time::Duration;
use parking_lot::{Mutex, MutexGuard};
use shard_config::GroupId;
use testbed::check::{Code, Finding};
use testbed::{Group, Testbed};

use crate::faults::Faults;
use crate::student::{Echo, PROGRAMS, Programs, Reply, Step};
use crate::watch::OpenCall;
use crate::watch::{Purpose, Route, Watcher};
use testbed::History;

/// The number of servers in each group.
pub(crate) const SERVERS: usize = 3;
/// How long a group is given to answer replayed requests.
const ECHO_TIME: Duration = Duration::from_millis(150);

/// The servers of one run. Clones refer to the same servers. Only the test's main thread may add nodes, since the nodes
/// of a group must be created consecutively.
#[derive(Clone)]
pub(crate) struct Cluster {
    /// A Raft group with no servers, which only records the history of all clients.
    pub(crate) lab: Lab,
    pub(crate) programs: &'static dyn Programs,
    max_raft_state: Option<usize>,
    store: Group,
    groups: Arc<Mutex<BTreeMap<GroupId, RaftGroup>>>,
    shared: Arc<Shared>,
}

/// The state that the network's observer uses. None of its locks is held during a simulator operation.
struct Shared {
    /// Every server and its group. The configuration store does not belong to a group.
    servers: Mutex<BTreeMap<NodeId, (Node, Option<GroupId>)>>,
    /// The names of the RPC methods that the groups' servers provide.
    methods: Mutex<BTreeSet<&'static str>>,
    watcher: Mutex<Watcher>,
    faults: Mutex<Faults>,
    /// The clerks' and controllers' calls, keyed by node ID.
    calls: Mutex<History<OpenCall, ()>>,
    /// Every Freeze, Install and Delete that a controller has sent, and the group that it was sent to.
    sent_steps: Mutex<BTreeMap<(Step, GroupId), Echo>>,
    /// The test's network. The network's observer must not own this handle, since that would create a reference cycle.
    network: Network,
}

impl Deref for Cluster {
    type Target = Testbed;

    fn deref(&self) -> &Testbed {
        &self.lab
    }
}

impl Cluster {
    /// Starts the configuration store. The groups will take a snapshot when their logs reach `max_raft_state` bytes.
    pub(crate) fn new(lab: &Lab, max_raft_state: Option<usize>) -> Self {
        let programs = *PROGRAMS.first().expect("the crate `tests` registers the programs with these tests");
        lab.network().set_long_delays(false);
        let store = lab.group("store", 1, |_| programs.store());
        let shared = Arc::new(Shared {
            servers: Mutex::new([(store.node(0).id(), (store.node(0), None))].into()),
            methods: Mutex::default(),
            watcher: Mutex::new(Watcher::new()),
            faults: Mutex::default(),
            calls: Mutex::default(),
            sent_steps: Mutex::default(),
            network: lab.network().clone(),
        });
        let observed: Weak<Shared> = Arc::downgrade(&shared);
        lab.network()
            .observe(move |message| observed.upgrade().into_iter().for_each(|all| all.observe(programs, message)));
        Self { lab: lab.clone(), programs, max_raft_state, store, groups: Arc::default(), shared }
    }

    /// Starts the servers of a new group, which is not in any configuration yet, and returns its ID. IDs start at 1.
    pub(crate) fn add_group(&self) -> GroupId {
        let id = self.groups.lock().len() as GroupId + 1;
        let (programs, max_raft_state, shared) = (self.programs, self.max_raft_state, Arc::downgrade(&self.shared));
        let setup = Setup::reliable(SERVERS).key_value(max_raft_state);
        let group = RaftGroup::with_service(self, &format!("g{id}"), &setup, move |_, start| {
            let server = programs.server(id, start, max_raft_state);
            if let Some(shared) = shared.upgrade().filter(|shared| shared.methods.lock().is_empty()) {
                let names = Vec::from_iter(server.service().names());
                shared.methods.lock().extend(names);
            }
            server
        });
        let nodes = Vec::from_iter((0..SERVERS).map(|server| group.node(server)));
        self.shared.servers.lock().extend(nodes.into_iter().map(|node| (node.id(), (node, Some(id)))));
        self.groups.lock().insert(id, group);
        id
    }

    /// Returns the addresses of a group's servers, for a configuration.
    pub(crate) fn addresses(group: GroupId) -> Vec<String> {
        (0..SERVERS).map(|server| format!("g{group}/S{server}")).collect()
    }

    pub(crate) fn raft_of(&self, group: GroupId) -> RaftGroup {
        self.groups.lock()[&group].clone()
    }

    pub(crate) fn rafts(&self) -> Vec<RaftGroup> {
        self.groups.lock().values().cloned().collect()
    }

    pub(crate) fn store_node(&self) -> Node {
        self.store.node(0)
    }

    pub(crate) fn take_down(&self, group: GroupId) {
        self.raft_of(group).crash_all();
    }

    pub(crate) fn bring_up(&self, group: GroupId) {
        self.raft_of(group).restart_missing();
    }

    /// Returns the groups whose servers are all down.
    pub(crate) fn down(&self) -> BTreeSet<GroupId> {
        let is_down = |group: &RaftGroup| (0..SERVERS).all(|server| !group.is_up(server));
        self.groups.lock().iter().filter(|(_, group)| is_down(group)).map(|(id, _)| *id).collect()
    }

    /// Disconnects a controller from all existing servers.
    pub(crate) fn cut_off(&self, controller: Node) {
        if self.keeps_fault(|| format!("{} is cut off", controller.name())) {
            self.shared.change_links_from(controller, |link| link.up = false);
        }
    }

    /// Repairs the links of a controller, and removes its trap. The requests that were held back are delivered.
    pub(crate) fn reconnect(&self, controller: Node) {
        self.faults().remove_trap(controller);
        self.shared.change_links_from(controller, |link| *link = Link::PERFECT);
    }

    /// Replays each earlier Freeze, Install and Delete that satisfies `is_wanted`, and waits long enough for a group
    /// with a leader to answer.
    ///
    /// The `echo` node sends each request to every server in its group. Unlike a duplicate created by the network, a
    /// replayed request therefore also reaches a new leader.
    pub(crate) fn echo_steps(&self, is_wanted: impl Fn(&Step) -> bool) {
        let node = Node::named("echo").unwrap_or_else(|| Node::new("echo"));
        let steps = self.shared.sent_steps.lock().clone();
        for ((step, group), echo) in steps.into_iter().filter(|((step, _), _)| is_wanted(step)) {
            if self.keeps(Kind::Duplicate, 0, || format!("{step} reaches g{group} again")) {
                for server in (0..SERVERS).map(|server| self.raft_of(group).node(server)) {
                    let (echo, end) = (Arc::clone(&echo), self.network().end(node, server));
                    node.spawn("echo", move || echo(&end));
                }
            }
        }
        self.run_for(ECHO_TIME);
    }

    pub(crate) fn calls(&self) -> MutexGuard<'_, History<OpenCall, ()>> {
        self.shared.calls.lock()
    }

    pub(crate) fn faults(&self) -> MutexGuard<'_, Faults> {
        self.shared.faults.lock()
    }

    /// Runs `body` on the watcher, and then reports the watcher's findings.
    pub(crate) fn with_watcher<T>(&self, body: impl FnOnce(&mut Watcher) -> T) -> T {
        self.shared.with_watcher(body)
    }

    /// Fails the run unless the clients' calls so far are linearizable.
    pub(crate) fn judge_history(&self) {
        if let Some((finding, calls)) = self.lab.history_violation() {
            self.end_in_any_case(self.with_watcher(|watcher| watcher.add_move(finding, &calls)));
        }
    }
}

impl Shared {
    fn with_watcher<T>(&self, body: impl FnOnce(&mut Watcher) -> T) -> T {
        let mut watcher = self.watcher.lock();
        let (output, findings) = (body(&mut watcher), watcher.take_findings());
        drop(watcher); // Unlock first, because reporting a finding may end the run.
        findings.into_iter().for_each(testbed::report);
        output
    }

    /// Passes a message between a server and a clerk or controller to the watcher, and then applies any faults to it.
    fn observe(&self, programs: &dyn Programs, message: &ObservedMessage<'_>) {
        let servers = self.servers.lock();
        let Some(&(_, group)) = servers.get(&message.server.id()) else { return };
        if servers.contains_key(&message.caller.id()) {
            return;
        }
        drop(servers);
        match message.phase {
            CallPhase::RequestLeaves => {
                let route = Route {
                    caller: message.caller.name(),
                    server: message.server.name(),
                    group,
                    method: message.method,
                };
                self.check_method(&route);
                self.with_watcher(|watcher| {
                    watcher.request_leaves(message.call, route, programs.request(message.value))
                });
            }
            CallPhase::RequestArrives => return self.with_watcher(|watcher| watcher.request_arrives(message.call)),
            CallPhase::ReplyLeaves => {
                let reply = programs.reply(message.value);
                self.with_watcher(|watcher| watcher.reply_leaves(message.call, reply));
                if !matches!(reply, Reply::Done(_)) {
                    return;
                }
            }
            CallPhase::ReplyArrives => return self.with_watcher(|watcher| watcher.reply_arrives(message.call)),
        }
        let purpose = self.watcher.lock().purpose(message.call);
        if let Some(shard) = purpose.shard().filter(|_| message.phase == CallPhase::RequestLeaves) {
            labsim::record::amend(message.event, || vec![("shard", shard.into())]);
        }
        if let (Purpose::Step(step), Some(group)) = (&purpose, group)
            && let Some(echo) = programs.echo(message.method, message.value)
        {
            self.sent_steps.lock().entry((*step, group)).or_insert(echo);
        }
        let fate = self.faults.lock().fate(message, &purpose);
        if let Some(diversion) = fate.diversion {
            self.network.divert(message.call, message.phase, diversion);
        }
        if let Some(controller) = fate.held {
            self.change_links_from(controller, |link| link.held = true);
        }
    }

    /// Fails the run if a request names a method that the groups do not provide. The caller would otherwise retry
    /// forever.
    fn check_method(&self, Route { caller, group, method, .. }: &Route) {
        let methods = self.methods.lock();
        if group.is_some() && !methods.contains(method) {
            let known = Vec::from_iter(methods.iter().copied()).join("`, `");
            let text = format!("{caller} called the method `{method}`, but the group's servers provide only `{known}`");
            drop(methods);
            testbed::report(Finding::quoting(Code::UnknownMethod, text));
        }
    }

    fn change_links_from(&self, node: Node, change: impl Fn(&mut Link)) {
        let servers = Vec::from_iter(self.servers.lock().values().map(|(server, _)| *server));
        servers.into_iter().for_each(|server| links::change(node, server, &change));
    }
}

impl Purpose {
    fn shard(&self) -> Option<usize> {
        match self {
            Self::Read(shard) | Self::Write(shard) => Some(*shard),
            Self::Step(step) => Some(step.shard),
            Self::Publish(_) | Self::Claim(_) | Self::Lookup | Self::Other => None,
        }
    }
}
