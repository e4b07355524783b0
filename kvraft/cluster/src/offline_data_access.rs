//! Inspects or modifies a server's stored files by running this workspace's Raft on them in a simulation.
//!
//! The file format is private to the Raft implementation, so this program relies on that implementation to find the end
//! of the log, to list the members and to change them.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow};
use labrpc::Network;
use labsim::disk::Image;
use labsim::node::Node;
use labsim::{Config, channel, simulate, thread, watch};
use parking_lot::Mutex;
use raft::{Raft, ServerId, View};
use raft_config::{Configuration, Latest, Servers};

use crate::backup_format::Files;

/// How long the simulated servers run between checks on a membership change. This is long enough for an election or for
/// one phase of the change.
const PAUSE: Duration = Duration::from_secs(2);
/// The number of checks, at intervals of `PAUSE`, after which a simulated membership change is considered to have
/// failed.
const PAUSES_MAX: usize = 60;

/// What a server's stored files contain: the last log entry and the cluster configurations. They are found by starting
/// Raft on the files in a simulation.
#[derive(Clone, Default)]
pub(crate) struct Contents {
    /// The term and the index of the last log entry, or `None` if the Raft implementation does not publish its state.
    pub(crate) last: Option<(u64, u64)>,
    /// The cluster configurations in the log, in order. Empty if the Raft implementation lacks membership changes (lab
    /// part 2E).
    pub(crate) configurations: Vec<Latest>,
}

/// A simulated cluster in which every server starts with the same files.
struct SimulatedCluster {
    network: Network,
    image: Image,
    /// The addresses of the cluster's initial servers.
    first: Vec<String>,
    published: Arc<Mutex<Contents>>,
}

/// Finds the last log entry and the cluster configurations in a server's stored `files` by starting Raft on them in a
/// simulation. `first` lists the addresses of the cluster's initial servers.
pub(crate) fn inspect(files: &Arc<Files>, first: &[String]) -> Result<Contents> {
    run(files, first, |cluster| cluster.inspect())
}

/// Rewrites a server's `files` so that the `new` servers are the only members, by simulating a membership change.
pub(crate) fn replace_members(files: &Arc<Files>, first: &[String], new: Servers) -> Result<Files> {
    let replaced = run(files, first, move |cluster| {
        let current = cluster.inspect().configurations.pop()?.configuration;
        let members = current.members().chain(new.iter().map(|(id, address)| (*id, address.as_str())));
        let rafts: Vec<_> = members.map(|(id, address)| cluster.start(id, node(address))).collect();
        for _ in 0..PAUSES_MAX {
            thread::sleep(PAUSE);
            let latest = cluster.published.lock().configurations.iter().max_by_key(|latest| latest.index)?.clone();
            let (old, proposed) = latest.configuration.old_and_new();
            if *proposed != new {
                let command = Configuration::CatchingUp { old: old.clone(), new: new.clone() }.to_command();
                let _ = rafts.iter().find(|raft| raft.start(command.clone().into()).is_ok());
            } else if latest.configuration.next().is_none() {
                thread::sleep(PAUSE);
                let disk = node(new.values().next()?).disk();
                return Some(disk.files().into_iter().map(|(name, _)| (name.clone(), disk.read(&name))).collect());
            }
        }
        None
    });
    replaced?.ok_or_else(|| anyhow!("this workspace's Raft did not complete the membership change"))
}

fn run<T: Send + 'static>(
    files: &Arc<Files>,
    first: &[String],
    body: impl FnOnce(SimulatedCluster) -> T + Send + 'static,
) -> Result<T> {
    // Raise the simulator's resource limits, which are meant for tests and are too low for a large store.
    let day = Duration::from_secs(24 * 3600);
    let config = Config {
        stall_limit: day,
        cpu_limit: day,
        memory_limit: 1 << 60,
        busy_limit: 1 << 60,
        channel_limit: usize::MAX,
        ..Config::lenient(1)
    };
    let files = Arc::clone(files);
    let first = first.to_vec();
    simulate(config, move || body(SimulatedCluster::new(&files, first))).result.map_err(|failure| {
        let why = failure.message.lines().next().unwrap_or_default();
        anyhow!(
            "this workspace's Raft failed while running on the saved data; use the build that wrote the data \
            (simulation error: {why})"
        )
    })
}

/// Returns the simulated node that stands in for the real server at `address`, and creates it if necessary.
fn node(address: &str) -> Node {
    Node::named(address).unwrap_or_else(|| Node::new(address))
}

impl SimulatedCluster {
    fn new(files: &Files, first: Vec<String>) -> Self {
        let disk = Node::new("source").disk();
        files.iter().for_each(|(name, bytes)| disk.replace(name, bytes.clone()));
        disk.sync();
        let published = Arc::new(Mutex::new(Contents::default()));
        let [views, configurations] = [(); 2].map(|()| Arc::clone(&published));
        watch::subscribe(move |_, view: &View| _ = views.lock().last.get_or_insert((view.last.term, view.last.index)));
        watch::subscribe(move |_, latest: &Latest| {
            // Create a node for every member, because Raft may request an RPC endpoint for any of them.
            latest.configuration.members().for_each(|(_, address)| _ = node(address));
            configurations.lock().configurations.push(latest.clone());
        });
        Self { network: Network::new(), image: disk.image(), first, published }
    }

    /// Starts one simulated Raft server on the stored files, and returns the last log entry and the configurations that
    /// it publishes. The server is stopped before any election.
    fn inspect(&self) -> Contents {
        let reader = Node::new("reader");
        let _raft = self.start(0, reader);
        thread::sleep(Duration::from_millis(1));
        reader.crash();
        self.published.lock().clone()
    }

    /// Starts Raft as server `id` on the simulated node `own`, from a copy of the stored files. No service runs on it,
    /// so committed commands are discarded.
    fn start(&self, id: u32, own: Node) -> Arc<Raft> {
        own.disk().restore(&self.image);
        let ends = self.first.iter().map(|address| self.network.end(own, node(address))).collect();
        let raft = own.spawn("start", move || {
            let (apply_tx, apply_rx) = channel::unbounded();
            thread::spawn("applier", move || while apply_rx.recv().is_ok() {});
            Raft::new(ends, ServerId(id), own.disk(), apply_tx, raft::Settings::default())
        });
        let raft = raft.join().expect("a panic ends the run");
        self.network.serve(own, raft.service());
        raft
    }
}
