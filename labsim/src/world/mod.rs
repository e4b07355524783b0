//! Defines `World`, the shared state of one simulated or real run. It holds the nodes, links, disks, notes, watchers,
//! events and the first failure.
//!
//! Each table has its own lock, which is held only briefly and never while outside code runs. Values are moved out of a
//! table before they are dropped, and callbacks before they are called. In a simulation, these locks are never
//! contended.
//!
//! Boundary: this module only holds data. It does not know which thread is calling, and performs no simulator
//! operations.

use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;

use self::disk_contents::DiskEntry;
use self::link_table::LinkTable;
use self::node_table::NodeTable;
use self::recorder::Recorder;
use self::watchers::WatchTable;
use crate::base::decision::{Kept, Taken};
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::{CallSite, Incarnation, NodeId};
use crate::base::note::Note;
use crate::base::outcome::Outcome;
use crate::base::random_stream::{Stream, scramble};
use crate::base::trace::Trace;

pub(crate) mod disk_contents;
pub(crate) mod disk_image;
pub(crate) mod link_table;
pub(crate) mod node_table;
pub(crate) mod recorder;
pub(crate) mod watchers;

/// The settings that `environment::set` has stored for one run or for the whole process, oldest first.
pub(crate) type Values = Mutex<Vec<Arc<dyn Any + Send + Sync>>>;

const REMARKS_KEPT: usize = 4;

/// The maximum number of reset statics that a failure report lists.
const STATICS_LISTED: usize = 3;

/// How long to wait for the lock on the notes or recorded events at the end of a run. A thread abandoned by the
/// watchdog may hold the lock forever, in which case the outcome omits that data.
const LOCK_TIMEOUT: Duration = Duration::from_millis(500);

/// The state of one shrinking trial: which faults and preemptions are allowed, and which have occurred so far.
#[derive(Debug)]
pub(crate) struct Decisions {
    pub(crate) kept: Kept,
    pub(crate) taken: Mutex<Taken>,
}

pub(crate) struct World {
    pub(crate) seed: u64,
    /// The wall-clock time at which the run began. Only runs on real threads use it, as a simulation has its own clock.
    pub(crate) wall_start: std::time::Instant,
    pub(crate) nodes: Mutex<NodeTable>,
    pub(crate) links: LinkTable,
    pub(crate) disks: Mutex<BTreeMap<NodeId, DiskEntry>>,
    /// The latest log lines (notes) that code in the run has written. They end up in the run's outcome.
    pub(crate) notes: Mutex<VecDeque<Note>>,
    /// Whether each note is also printed when it is written.
    pub(crate) prints_notes: AtomicBool,
    pub(crate) watchers: Mutex<WatchTable>,
    pub(crate) environment: Values,
    /// Restricts the run to selected faults and preemptions during shrinking, and logs those that occur. It is unset in
    /// a normal run, where none are omitted.
    pub(crate) decisions: OnceLock<Arc<Decisions>>,
    /// The recorder of the run's events, which is switched on only in a recorded simulation.
    pub(crate) record: Mutex<Recorder>,
    /// The stream that labsim's `rand` uses for threads that do not belong to a node. Each node has its own stream.
    draws: Mutex<Stream>,
    /// The stream that replaces the operating system's entropy source, so that the run stays reproducible.
    pub(crate) entropy: Mutex<Stream>,
    /// Whether any node's clock deviates from the run's global clock.
    pub(crate) own_clocks: AtomicBool,
    failure: Mutex<Option<Failure>>,
    /// The most recent hints that may explain a later failure, such as a scheduling delay. If the run fails, they are
    /// added to its report.
    pub(crate) remarks: Mutex<VecDeque<Remark>>,
    /// The previously used statics that were reset for this run. Each entry holds the static's address and the source
    /// location where this run used it.
    pub(crate) static_resets: Mutex<Vec<(usize, CallSite)>>,
    /// Whether panics are ignored because the run is over. Unwinding its threads may make some of them panic.
    pub(crate) ignores_panics: AtomicBool,
}

/// A hint that is attached to the report if the run fails later.
pub(crate) struct Remark {
    pub(crate) text: String,
    pub(crate) is_about_a_delay: bool,
}

impl World {
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            seed,
            wall_start: std::time::Instant::now(),
            nodes: Mutex::default(),
            links: LinkTable::default(),
            disks: Mutex::default(),
            notes: Mutex::default(),
            prints_notes: AtomicBool::new(false),
            watchers: Mutex::default(),
            environment: Mutex::default(),
            decisions: OnceLock::new(),
            record: Mutex::default(),
            draws: Mutex::new(Stream::new(seed, "no node", 0, 0)),
            entropy: Mutex::new(Stream::new(seed, "entropy", 0, 0)),
            own_clocks: AtomicBool::new(false),
            failure: Mutex::new(None),
            remarks: Mutex::default(),
            static_resets: Mutex::default(),
            ignores_panics: AtomicBool::new(false),
        }
    }

    pub(crate) fn draw(&self, incarnation: Option<Incarnation>) -> u64 {
        match incarnation {
            Some(incarnation) => self.nodes.lock().draw(self.node_seed(), incarnation),
            None => self.draws.lock().next_u64(),
        }
    }

    fn node_seed(&self) -> u64 {
        let Some(decisions) = self.decisions.get() else { return self.seed };
        decisions.taken.lock().has_variants = true;
        match decisions.kept.variant {
            0 => self.seed,
            variant => self.seed ^ scramble(variant),
        }
    }

    /// Returns true if `incarnation` is still running, meaning that its node has not crashed since it began.
    pub(crate) fn is_current(&self, incarnation: Incarnation) -> bool {
        self.nodes.lock().is_current(incarnation)
    }

    /// Records `failure` if it is the run's first. Later ones are only consequences, and are dropped.
    pub(crate) fn fail(&self, failure: Failure) {
        let mut first = self.failure.lock();
        if first.is_none() && !self.ignores(&failure) {
            *first = Some(failure);
        }
    }

    pub(crate) fn ignores(&self, failure: &Failure) -> bool {
        failure.kind == FailureKind::Panic && self.ignores_panics.load(Ordering::Relaxed)
    }

    /// Notes something that may explain a later failure.
    pub(crate) fn remark(&self, text: String) {
        self.add_remark(Remark { text, is_about_a_delay: false });
    }

    pub(crate) fn add_remark(&self, remark: Remark) {
        let mut remarks = self.remarks.lock();
        if remarks.len() == REMARKS_KEPT {
            remarks.pop_front();
        }
        remarks.push_back(remark);
    }

    /// Returns a node's name. Falls back to "node N" if the node table is locked, which can happen in the panic hook.
    pub(crate) fn name_if_free(&self, node: NodeId) -> String {
        match self.nodes.try_lock() {
            Some(nodes) => nodes.name(node).to_string(),
            None => format!("node {}", node.0),
        }
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.failure.lock().is_some()
    }

    /// Returns a hint for the failure report that lists the statics most recently reset for this run, if any.
    fn remark_on_statics(&self) -> Option<String> {
        let resets = self.static_resets.try_lock().filter(|resets| !resets.is_empty())?;
        let places: Vec<_> = resets.iter().rev().take(STATICS_LISTED).map(|(_, place)| place.to_string()).collect();
        Some(format!(
            "labsim resets its statics for each run, including the static used at {}; for setup that must happen \
             once per process, such as installing a logger, use std's Once, OnceLock or LazyLock",
            places.join(" and the one at ")
        ))
    }

    /// Builds the outcome of a finished run from its failure, notes and recorded events. Omits any data that an
    /// abandoned thread still has locked.
    pub(crate) fn outcome(&self) -> Outcome<()> {
        let remarks = self.remarks.try_lock().map(|mut remarks| std::mem::take(&mut *remarks)).unwrap_or_default();
        let failure = self.failure.lock().take().map(|failure| {
            let on_statics = self.remark_on_statics();
            let follows_static_reset = on_statics.is_some();
            let remarks = remarks.into_iter().map(|remark| remark.text).chain(on_statics).collect();
            Failure { remarks, follows_static_reset, ..failure }
        });
        let notes = self.notes.try_lock_for(LOCK_TIMEOUT).map(|mut notes| std::mem::take(&mut *notes));
        let record = self.record.try_lock_for(LOCK_TIMEOUT).map(|mut record| record.take(failure.as_ref()));
        let mut record = record.unwrap_or_default();
        if !record.events.is_empty() {
            record.nodes = self.nodes.try_lock().map_or(Vec::new(), |nodes| nodes.names());
        }
        Outcome {
            result: failure.map_or(Ok(()), Err),
            seed: self.seed,
            elapsed: Duration::ZERO,
            steps: 0,
            timer_events: 0,
            threads: 0,
            hash: 0,
            cpu: Duration::ZERO,
            abandoned: false,
            fatal: false,
            notes: notes.unwrap_or_default().into(),
            trace: Trace::default(),
            record,
        }
    }
}
