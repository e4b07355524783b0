//! Runs a group of Raft servers under test, and provides the API for writing tests.
//!
//! A [`RaftGroup`] is a [`Group`] of Raft servers on a [`Testbed`]. Like the course's tests, it checks leadership and
//! agreement using only what a client could observe. In addition, its watchers (see `watch`) check the servers'
//! internal state against Raft's rules throughout the run. Each test receives a [`Lab`], which is the group described
//! by its [`Setup`], and may add more groups.
//!
//! `tests/README.md` lists the available functions by file.
//!
//! Boundary: this module uses Raft's public interface, and does not depend on any particular test.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use labsim::time::Duration;
use parking_lot::Mutex;
use raft_interface::{Bytes, Index, ServerId, Settings, StartError, Term};

use crate::events;
use crate::student::{self, Start};
use crate::topology::GroupLayout;
use crate::watch::{self, Applies, Coverage, Memory, Watchers};
use testbed::{Group, Host, THREAD_START_US, Testbed};

use self::clients::Clients;
use self::observer::Observer;

mod agreement;
mod bursts;
mod clerk_diagnosis;
mod client_shrinking;
mod clients;
mod compaction_checks;
mod custom_service;
mod deadline_extensions;
mod forwarded_methods;
mod leader_checks;
mod membership_requests;
mod observer;
mod run_artifacts;
mod run_stats;
mod server_lifecycle;
mod setup;
mod soft_limits;
#[cfg(test)]
pub(crate) mod stub_server;
mod term_history;
mod thread_stalls;
mod time_faults;
mod timeout_report;

pub use self::agreement::Retry;
#[doc(hidden)]
pub use self::bursts::{Bursts, Pacer};
#[doc(hidden)]
pub use self::client_shrinking::Timetable;
pub use self::clients::Client;
#[doc(hidden)]
pub use self::custom_service::AdaptedServer;
pub use self::deadline_extensions::for_declared_timeouts;
pub(crate) use self::deadline_extensions::{BatchAllowance, for_election_timeout};
pub use self::observer::{Events, Reports, ServerEvent, WeakLab};
pub use self::run_artifacts::RunArtifacts;
pub use self::run_stats::Stats;
pub(crate) use self::setup::ProgramSettings;
pub use self::setup::{Service, Setup};
pub use self::soft_limits::advice;
pub use self::term_history::{Cue, TermHistory};
pub(crate) use self::thread_stalls::START_THREAD;
pub use testbed::{ClientHandle, TIME_LIMIT, Watching};

/// A generous allowance for one election (`RaftElectionTimeout` in the Go course).
pub const ELECTION_TIME: Duration = Duration::from_millis(1000);

/// The choices for the longest start delay of a new thread in the key-value labs, in microseconds. Each run draws one.
/// The delay slows clients down, which would otherwise make thousands of calls a second, more than a real network
/// allows.
const KV_THREAD_START_US: [u64; 3] = [3000, 6000, 10000];

/// The file in which a server stores its snapshot. All other files count as Raft state.
const SNAPSHOT_FILE: &str = "snapshot";

/// The Raft group that a test's [`Setup`] asks for. Its servers are `S0`, `S1` and so on.
pub type Lab = RaftGroup;

/// A [`Group`] of Raft servers under test, together with the watchers that check them. Clones refer to the same group,
/// so that several threads of a test can use it.
#[derive(Clone)]
pub struct RaftGroup {
    group: Group,
    shared: Arc<Shared>,
}

/// A function that builds a server with a custom service on top of its Raft.
type Constructor = Arc<dyn Fn(&Host, Start) -> Arc<dyn student::Server> + Send + Sync>;

struct Shared {
    /// The running instance of each server, or `None` while it is down. The lock is never held during a call to a
    /// server.
    servers: Mutex<Vec<Option<Arc<dyn student::Server>>>>,
    /// The number of servers in the initial membership, counted from `S0`.
    first_members: usize,
    settings: Settings,
    service: Service,
    /// A custom server constructor, which replaces the key-value service's constructor.
    constructor: Option<Constructor>,
    only: Option<u64>,
    /// True if the key-value service may answer a read without adding a log entry for it, by the ReadIndex protocol. A
    /// service that does not support that ignores it.
    reads_by_index: bool,
    /// The key-value service's session limit, if a script sets one. An evicted clerk may then return errors.
    sessions_max: Option<usize>,
    /// True if log size and snapshot count are checked. Unusual limits in a script turn these checks off.
    limits_log_size: bool,
    staggers_snapshots: bool,
    paused: Vec<AtomicBool>,
    /// For each server, the time until which the test's recording service stops processing apply messages.
    stalled_until: Vec<Mutex<Duration>>,
    thread_stalls: Arc<Mutex<thread_stalls::ThreadStalls>>,
    /// True once a leader has stepped down while a `TermHistory` kept it cut off, as a Raft with check-quorum does.
    steps_down_when_cut_off: AtomicBool,
    clients: Clients,
    snapshot_receivers: compaction_checks::Receivers,
    watchers: Arc<Mutex<Watchers>>,
    coverage: Arc<Mutex<Coverage>>,
    applies: Mutex<Applies>,
    observer: Arc<Observer>,
    memory: Memory,
}

impl Deref for RaftGroup {
    type Target = Group;

    fn deref(&self) -> &Group {
        &self.group
    }
}

impl testbed::GroupSetup for Setup {
    type Group = RaftGroup;

    fn start_group(&self, testbed: &Testbed, name: &str) -> RaftGroup {
        let setup = self.kept_in_group(testbed.next_group() + 1);
        RaftGroup::build(testbed, Some(name), setup.servers, &setup, None).started()
    }
}

impl RaftGroup {
    /// Creates a testbed with the servers of `setup`, and starts and connects them. Must be called inside a simulation.
    pub fn new(setup: &Setup, artifacts: RunArtifacts) -> Self {
        Self::with_first_members(setup.servers, setup, artifacts)
    }

    /// Starts the servers of `setup` as [`new`](Self::new) does, but makes only the first `first_members` of them
    /// cluster members (§6). The others wait until they are added.
    pub(crate) fn with_first_members(first_members: usize, setup: &Setup, artifacts: RunArtifacts) -> Self {
        Self::unstarted(first_members, setup, artifacts).started()
    }

    pub(crate) fn unstarted(first_members: usize, setup: &Setup, artifacts: RunArtifacts) -> Self {
        let testbed = Testbed::new(setup.reliable, setup.fewest_servers.is_some(), setup.watching, artifacts.log());
        Self::build(&testbed, None, first_members, setup, None)
    }

    fn started(self) -> Self {
        self.start_all();
        self
    }

    fn build(
        testbed: &Testbed,
        name: Option<&str>,
        first_members: usize,
        setup: &Setup,
        constructor: Option<Constructor>,
    ) -> Self {
        let mut draws = testbed.next_group_draws();
        let mut any_of = |choices: usize| usize::try_from(draws.below(choices as u64)).expect("a few choices");
        let has_clients = matches!(setup.service, Service::KeyValue { .. });
        let starts_us: &[u64] = if has_clients { &KV_THREAD_START_US } else { &THREAD_START_US };
        let start_delay = Duration::from_micros(starts_us[any_of(starts_us.len())]);
        let drawn = ProgramSettings {
            batch_entries: setup.batches[any_of(setup.batches.len())],
            reads_by_index: has_clients && any_of(2) == 1,
            sessions_max: None,
            limits_log_size: true,
            staggers_snapshots: false,
        };
        let ProgramSettings { batch_entries, reads_by_index, sessions_max, limits_log_size, staggers_snapshots } =
            labsim::environment::get().unwrap_or(drawn);
        let settings = Settings { batch_entries };
        // Coverage is tracked by term and server number, which are relative to a group, so groups cannot share it.
        let coverage = if name.is_none() { Arc::clone(&RunArtifacts::of(testbed).coverage) } else { Arc::default() };
        let (group, shared) = testbed.add_group(name, setup.servers, true, start_delay, |layout: &GroupLayout| {
            let slack = labsim::is_simulated().then_some(start_delay);
            let watchers = Watchers::new(setup.servers, slack, settings, Arc::clone(&coverage));
            let watchers = watchers.of_group(layout, first_members);
            let watchers = if setup.volatile { watchers.without_disks() } else { watchers };
            let watchers = if testbed.watching() == Watching::Promises { watchers.thorough() } else { watchers };
            Arc::new(Shared {
                servers: Mutex::new(vec![None; setup.servers]),
                first_members,
                settings,
                service: setup.service,
                constructor,
                only: setup.only,
                reads_by_index,
                sessions_max,
                limits_log_size,
                staggers_snapshots,
                paused: (0..setup.servers).map(|_| AtomicBool::new(false)).collect(),
                stalled_until: (0..setup.servers).map(|_| Mutex::default()).collect(),
                thread_stalls: Arc::default(),
                steps_down_when_cut_off: AtomicBool::new(false),
                clients: Clients::default(),
                snapshot_receivers: Arc::default(),
                watchers: Arc::new(Mutex::new(watchers)),
                coverage,
                applies: Mutex::new(Applies::new(setup.servers)),
                observer: Arc::default(),
                memory: Memory::default(),
            })
        });
        let lab = Self { group, shared };
        if name.is_none() && setup.servers > 0 {
            let _ = lab.artifacts().servers.set(setup.servers);
        }
        if setup.servers > 0 {
            lab.install_watchers();
        }
        if has_clients {
            lab.network().set_long_delays(false);
            lab.note_methods();
            lab.note_snapshots();
        }
        lab
    }

    pub(crate) fn artifacts(&self) -> &RunArtifacts {
        RunArtifacts::of(self)
    }

    fn install_watchers(&self) {
        let _ = self.artifacts().watchers.set(Arc::clone(&self.shared.watchers));
        if self.watching() != Watching::Nothing {
            let (of_messages, of_disks) = (Arc::clone(&self.shared.observer), Arc::clone(&self.shared.observer));
            watch::install(
                &self.shared.watchers,
                self.network(),
                move |message| of_messages.show(&ServerEvent::Message(message)),
                move |server, change| of_disks.show_written(server, change),
            );
            let weak = self.downgrade();
            let warn = move |remark: String| weak.get().into_iter().for_each(|group| group.warn(remark.clone()));
            crate::watch::watch_for_piled_up_calls(self.network(), self.layout().clone(), Box::new(warn));
        }
    }

    /// Makes the watchers' timing checks, such as those of heartbeats and elections, allow `slack` extra time for slow
    /// threads and disks.
    pub(crate) fn allow_slack(&self, slack: Duration) {
        self.shared.watchers.lock().allow(slack);
    }

    /// Returns a random command, which in practice differs from all earlier ones.
    pub fn any_command(&self) -> Bytes {
        self.shared.memory.command(decimal(self.any_number()))
    }

    /// Returns how many commands from [`RaftGroup::any_command`] are still in memory, in a log, a message or the
    /// caller.
    pub fn commands_held(&self) -> u64 {
        self.shared.memory.held()
    }

    fn raft(&self, server: usize) -> Option<Arc<dyn student::Server>> {
        self.shared.servers.lock()[server].clone()
    }

    /// Runs `call` on a server, with the current thread acting as a thread of its node. Returns `None` if the server is
    /// down or paused, or crashes during the call.
    fn ask<T>(&self, server: usize, call: impl FnOnce(&dyn student::Server) -> T) -> Option<T> {
        let raft = self.raft(server).filter(|_| !self.shared.paused[server].load(Ordering::Relaxed))?;
        self.node(server).visit_while_up(move || call(&*raft)).ok()
    }

    /// Returns a server's term and whether it claims to lead, or `None` if it is down.
    pub fn status(&self, server: usize) -> Option<(Term, bool)> {
        let status = self.ask(server, |raft| raft.status())?;
        // Once a server has reported its term, its startup is over, so check any views that were held back.
        let judged = self.shared.watchers.lock().end_startup(server_id(server));
        judged.unwrap_or_else(|finding| watch::end_run(*finding));
        Some(status)
    }

    /// Offers a command to one server. Returns the index and term that the command will have if it is
    /// ever committed; None if the server is down or does not lead.
    pub fn start(&self, server: usize, command: impl Into<Bytes>) -> Option<(Index, Term)> {
        if !self.is_up(server) {
            return None;
        }
        let command = command.into();
        self.shared.watchers.lock().offers(&command);
        let call = events::calls(self.node(server).id().0 as usize, &command);
        let taken = match self.ask(server, |raft| raft.start(command)) {
            Some(Ok(id)) => {
                self.shared.applies.lock().offer(id.index);
                self.shared.observer.show(&ServerEvent::Accepts { server });
                Some((id.index, id.term))
            }
            Some(Err(StartError::NotLeader | StartError::Killed)) | None => None,
        };
        events::returns(call, taken);
        taken
    }

    /// The size in bytes of Raft's state on the disk of a server that is up, without the snapshot.
    pub fn state_bytes(&self, server: usize) -> usize {
        let files = self.node(server).disk().files();
        files.iter().filter(|(name, _)| name != SNAPSHOT_FILE).map(|(_, bytes)| bytes).sum()
    }

    /// The size in bytes of the snapshot on the disk of a server.
    pub fn snapshot_bytes(&self, server: usize) -> usize {
        let files = self.node(server).disk().files();
        files.iter().filter(|(name, _)| name == SNAPSHOT_FILE).map(|(_, bytes)| bytes).sum()
    }

    /// Returns which service runs on top of Raft on each server.
    pub fn service(&self) -> Service {
        self.shared.service
    }

    pub(crate) fn reads_by_index(&self) -> bool {
        self.shared.reads_by_index
    }

    /// Returns the number of the one scenario that the test is restricted to, or `None` if it runs all of them.
    pub fn only(&self) -> Option<u64> {
        self.shared.only
    }

    /// Returns one line of status for each server: its term, whether it leads, and its last applied index if that is
    /// known.
    pub fn describe(&self) -> String {
        let line = |id: usize| {
            let (name, cut) = (self.name_of(id), if self.is_connected(id) { "" } else { ", disconnected" });
            let applied = self.known_applied_index(id).map_or(String::new(), |index| format!(", applied {index}"));
            match self.status(id) {
                Some((term, true)) => format!("  {name}: leads term {term}{applied}{cut}"),
                Some((term, false)) => format!("  {name}: in term {term}{applied}{cut}"),
                None if self.shared.paused[id].load(Ordering::Relaxed) => format!("  {name}: paused{cut}"),
                None => format!("  {name}: down{cut}"),
            }
        };
        (0..self.count()).map(line).collect::<Vec<_>>().join("\n")
    }

    /// Returns the last index that a server has applied. Only the test's own service reports what it receives, so for
    /// any other service the index comes from the server's view, if it has one.
    fn known_applied_index(&self, server: usize) -> Option<Index> {
        let server = server_id(server);
        match self.shared.service {
            Service::Recorder { .. } if self.shared.constructor.is_none() => {
                Some(self.shared.applies.lock().last(server))
            }
            _ => self.shared.watchers.lock().server(server).last_view.map(|view| view.last_applied),
        }
    }
}

/// Returns a command that holds the decimal digits of `number`, so that a report can show it.
pub fn command(number: u64) -> Bytes {
    decimal(number).into()
}

fn decimal(number: u64) -> Vec<u8> {
    number.to_string().into_bytes()
}

pub(crate) fn server_id(server: usize) -> ServerId {
    ServerId(u32::try_from(server).expect("a few servers"))
}
