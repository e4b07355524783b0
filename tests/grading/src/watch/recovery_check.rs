//! A server that is started from a copy of a disk, to check what it knows.
//!
//! Only a server can read the bytes on its disk. So a new server is started on a copy,
//! in a world of its own, until it publishes its first view. It sends no messages, and no time
//! passes for it. Whatever it does not know then, it would not know after a crash either. So this
//! finds a field that is never saved, or never read again, without any crash.
//!
//! When a failed run is made again, every promise and every sync is checked as long as that is
//! cheap, and then one in a few. In any other run a few random promises are checked, and one sync:
//! a start costs about as much as twenty calls, and more if there is a long log to read.
//!
//! `persisted.rs` defines what they must know.

use std::sync::Arc;
use std::time::Duration;

use labrpc::Network;
use labsim::disk::{self, Image};
use labsim::node::Node;
use labsim::rand::Stream;
use labsim::{Config, FailureKind, simulate};
use parking_lot::Mutex;
use raft_interface::{ServerId, Settings};

use super::persisted::{is_asked_to_store, is_excused, lacks, would_know};
use super::server_map::ServerMap;
use super::watcher::Watcher;
use super::{ClusterModel, Log, MessageEvent, OnDisk, Promise, RaftMessage, Server};
use crate::check::{Code, Finding};
use crate::student::{Start, student};

/// One in this number of promises of the chosen server is checked.
const ONE_IN: u64 = 256;
/// If every promise is checked: the cost of starts after which only some are made, in starts from
/// an almost empty disk.
const THOROUGH_COST: u64 = 1000;
/// Reading this number of bytes costs as much as another start.
const BYTES_A_START: u64 = 1000;
/// After that, one in this number of promises and syncs is checked.
const ONE_LATER: u64 = 32;
/// The sync that is checked in an ordinary run is one of the first 2^10 at most, and more likely an
/// early one; or one of the first few that have made a file shorter, if that comes before: when a
/// log is trimmed, the log and the snapshot must fit together.
const SYNCS_LOG2_MAX: u64 = 10;
const TRIMS_MAX: u64 = 8;
/// The virtual and CPU time in which a server must publish its first view.
const PATIENCE: Duration = Duration::from_secs(2);
/// The steps in which it must do so.
const STEPS_MAX: u64 = 200_000;

/// Starts servers from copies of disks, and decides when.
#[derive(Debug, Default)]
pub struct RecoveryCheck {
    servers: usize,
    settings: Settings,
    /// Every promise is checked.
    is_thorough: bool,
    /// The cost of the starts so far.
    cost: u64,
    /// The server whose promises are checked in an ordinary run.
    chosen: Option<ServerId>,
    /// The kinds of its messages that were checked once.
    seen: u8,
    count: u64,
    /// How many syncs, and how many that have made a file shorter, come before the one that is
    /// checked. None after that one.
    sync_due: Option<(u64, u64)>,
    /// The last known contents of each server's disk, and their version.
    cache: ServerMap<(u64, Arc<RecoveredState>)>,
    /// The promises that were checked against that version.
    asked: ServerMap<Vec<Promise>>,
}

/// The knowledge of a server that has just started.
#[derive(Debug)]
struct RecoveredState {
    /// The state that the server has read from its disk. Only the term is known if the server publishes nothing.
    disk: OnDisk,
    is_shown: bool,
}

impl Watcher for RecoveryCheck {
    fn thorough(&mut self) {
        self.is_thorough = true;
    }

    fn hear(&mut self, model: &ClusterModel, event: &MessageEvent<'_>) -> Result<(), Finding> {
        if !event.leaves || model.is_volatile || !labsim::is_simulated() || !self.is_drawn(event) {
            return Ok(());
        }
        let server = event.from;
        let promises: Vec<Promise> =
            Promise::made_by(model, event).filter(|promise| !is_excused(model, event, *promise)).collect();
        let version = disk::version_of(model.group.node(server));
        let is_known = self.cache.get(server).is_some_and(|(model, _)| *model == version);
        let asked = self.asked.or_default(server);
        if !is_known {
            asked.clear();
        }
        let new: Vec<Promise> = promises.into_iter().filter(|promise| !asked.contains(promise)).collect();
        if new.is_empty() {
            return Ok(());
        }
        asked.extend(&new);
        let knows = self.ask(model, server, event.at)?;
        for promise in new {
            let can_check = knows.is_shown || matches!(promise, Promise::Term(_));
            if can_check && let Some(lacks) = lacks(&knows.disk, &Log::default(), promise) {
                return Err(would_know(event, promise, &lacks, "checked by starting a server from a copy of its disk"));
            }
        }
        Ok(())
    }

    /// The data on the disk must be consistent now.
    fn synced(&mut self, model: &ClusterModel, server: ServerId, moment: Duration) -> Result<(), Finding> {
        if model.is_volatile || !labsim::is_simulated() || !self.is_sync_drawn(model.server(server)) {
            return Ok(());
        }
        let (knows, live) = (self.ask(model, server, moment)?, model.server(server));
        if !can_compare(live) {
            return Ok(());
        }
        for (index, entry) in live.log.entries() {
            let Some(stored) = knows.disk.at(index).filter(|stored| *stored != entry) else { continue };
            let finding =
                Finding::of(Code::DiskInconsistent, server, moment).index(index).subject(knows.disk.base.index);
            return Err(finding.actual(stored.term).expected(entry.term).evidence([moment]));
        }
        Ok(())
    }
}

impl RecoveryCheck {
    /// For this number of servers with these settings. `seed` chooses the server to check.
    pub fn new(servers: usize, settings: Settings, seed: u64) -> Self {
        let mut draws = Stream::new(seed, "shadow", 0, 0);
        let scale = draws.below(SYNCS_LOG2_MAX);
        Self {
            servers,
            settings,
            chosen: seed.checked_rem(servers as u64).map(|server| ServerId(server as u32)),
            sync_due: Some((draws.below(1 << scale), draws.below(TRIMS_MAX))),
            ..Self::default()
        }
    }

    /// True if the disk is to be checked after this sync.
    fn is_sync_drawn(&mut self, live: &Server) -> bool {
        if self.is_thorough {
            return self.is_affordable();
        }
        let Some((syncs, trims)) = &mut self.sync_due else { return false };
        if *syncs > 0 && !(live.has_trimmed && *trims == 0) {
            *syncs -= 1;
            *trims = trims.saturating_sub(u64::from(live.has_trimmed));
            return false;
        }
        // If it can't be compared now, the next sync is checked.
        let can_compare = can_compare(live);
        if can_compare {
            self.sync_due = None;
        }
        can_compare
    }

    /// True if a message that leaves now is to be compared with the disk.
    fn is_drawn(&mut self, event: &MessageEvent<'_>) -> bool {
        if self.is_thorough {
            return self.is_affordable();
        }
        if Some(event.from) != self.chosen {
            return false;
        }
        let kind = match event.said {
            RaftMessage::RequestVote(_) => 0,
            RaftMessage::Vote(reply) if reply.granted => 1,
            RaftMessage::Appended(reply) if reply.success => 2,
            RaftMessage::Installed(_) => 3,
            _ => return false,
        };
        let is_first = self.seen & 1 << kind == 0;
        self.seen |= 1 << kind;
        self.count += 1;
        is_first || self.count.is_multiple_of(ONE_IN)
    }

    /// If every promise is checked: true if one more check is affordable.
    fn is_affordable(&mut self) -> bool {
        self.count += 1;
        self.cost < THOROUGH_COST || self.count.is_multiple_of(ONE_LATER)
    }

    fn ask(
        &mut self,
        model: &ClusterModel,
        server: ServerId,
        moment: Duration,
    ) -> Result<Arc<RecoveredState>, Finding> {
        let node = model.group.node(server);
        let version = disk::version_of(node);
        if let Some((model, knows)) = self.cache.get(server)
            && *model == version
        {
            return Ok(Arc::clone(knows));
        }
        let image = disk::image_of(node);
        self.cost += 1 + image.files().map(|(_, bytes)| bytes.len() as u64).sum::<u64>() / BYTES_A_START;
        let knows = start(self.servers, model.members.first_count(), server, self.settings, image).map_err(|why| {
            Finding::of(Code::RestartFails, server, moment).detail(format!(": {why}")).evidence([moment])
        })?;
        let knows = Arc::new(knows);
        self.cache.insert(server, (version, Arc::clone(&knows)));
        Ok(knows)
    }
}

/// False while the server handles a request to store something: that may be on its disk already, and not yet in a view.
fn can_compare(live: &Server) -> bool {
    live.last_view.is_some() && !is_asked_to_store(live)
}

/// Starts server `me` of this number of servers from `image`, in a world of its own.
fn start(
    servers: usize,
    first_members: usize,
    me: ServerId,
    settings: Settings,
    image: Image,
) -> Result<RecoveredState, String> {
    let shown = Arc::new(Mutex::new(None));
    let first = Arc::clone(&shown);
    let limits = Config { cpu_limit: PATIENCE, step_limit: STEPS_MAX, ..Config::seed(0) };
    let outcome = simulate(limits.time_limit(PATIENCE), move || {
        labsim::watch::tolerate(|_| true); // The run itself gives these warnings.
        let nodes: Vec<Node> = (0..servers).map(|server| Node::new(format!("S{server}"))).collect();
        let (network, node) = (Network::new(), nodes[me.0 as usize]);
        let disk = node.disk();
        disk.restore(&image);
        student().subscribe(Box::new(move |_, _, view| {
            let mut first = first.lock();
            if first.is_none() {
                *first = Some(OnDisk::read_in(view));
                drop(first);
                labsim::fail("it has published a view", ()); // Nothing else is needed.
            }
        }));
        let ends = nodes[..first_members].iter().map(|peer| network.end(node, *peer)).collect();
        let (unstarted, _applied) = student().raft(Start { ends, me, disk, settings }, true);
        let raft = node.spawn("start", unstarted).join();
        raft.map_or(0, |raft| raft.status().0)
    });
    let disk = shown.lock().take();
    match (outcome.result, disk) {
        (Ok(_), Some(disk)) => Ok(RecoveredState { disk, is_shown: true }),
        (Ok(term), None) => Ok(RecoveredState { disk: OnDisk { term, ..OnDisk::default() }, is_shown: false }),
        (Err(failure), Some(disk)) if failure.kind == FailureKind::Raised => {
            Ok(RecoveredState { disk, is_shown: true })
        }
        (Err(failure), _) => Err(failure.to_string()),
    }
}
