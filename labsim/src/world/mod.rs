//! The common state of simulated and real worlds: nodes, links, disks, notes, watchers, the record,
//! and the first failure.
//!
//! Each table has its own lock, which is held for a few instructions, and never while other code
//! runs: values to drop and functions to call are taken out first. In a simulation these locks are
//! never contended.
//!
//! Boundary: data. Does not know which thread calls, and takes no step.

use std::any::Any;
use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;

use self::disks::DiskEntry;
use self::links::LinkTable;
use self::nodes::NodeTable;
use self::recorder::Recorder;
use self::watchers::WatchTable;
use crate::base::decision::{Kept, Taken};
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::{CallSite, Life, NodeId};
use crate::base::note::Note;
use crate::base::outcome::{Outcome, Trace};
use crate::base::stream::{Stream, scramble};

pub(crate) mod disks;
pub(crate) mod image;
pub(crate) mod links;
pub(crate) mod nodes;
pub(crate) mod recorder;
pub(crate) mod watchers;

/// The values of a world, or of the process; the newest last.
pub(crate) type Values = Mutex<Vec<Arc<dyn Any + Send + Sync>>>;

const REMARKS_KEPT: usize = 4;

/// How many of the statics that a run has found reset are named in its failure.
const STATICS_NAMED: usize = 3;

/// How long a table may stay locked when the run is over.
const FREE_WITHIN: Duration = Duration::from_millis(500);

/// The decisions that a simulation keeps, and those that it has taken so far.
#[derive(Debug)]
pub(crate) struct Decisions {
    pub(crate) kept: Kept,
    pub(crate) taken: Mutex<Taken>,
}

pub(crate) struct World {
    pub(crate) seed: u64,
    /// When a real world began. A simulation has its own clock.
    pub(crate) wall_start: std::time::Instant,
    pub(crate) nodes: Mutex<NodeTable>,
    pub(crate) links: LinkTable,
    pub(crate) disks: Mutex<BTreeMap<NodeId, DiskEntry>>,
    /// The last ones.
    pub(crate) notes: Mutex<VecDeque<Note>>,
    pub(crate) watchers: Mutex<WatchTable>,
    pub(crate) environment: Values,
    /// Not set in the run of a plain seed.
    pub(crate) decisions: OnceLock<Arc<Decisions>>,
    /// On only in a simulation that is recorded.
    pub(crate) record: Mutex<Recorder>,
    /// The stream of threads that belong to no node.
    draws: Mutex<Stream>,
    /// Replaces the machine's source of randomness.
    pub(crate) entropy: Mutex<Stream>,
    /// Some node's clock does not show the world's time.
    pub(crate) own_clocks: AtomicBool,
    failure: Mutex<Option<Failure>>,
    /// The last ones; they go with the failure.
    pub(crate) remarks: Mutex<VecDeque<Remark>>,
    /// The statics that the run has found reset after others had used them: each address, and where it was used.
    pub(crate) static_resets: Mutex<Vec<(usize, CallSite)>>,
    /// The run is over and its threads are unwound, which some of them may take for a panic.
    pub(crate) ignores_panics: AtomicBool,
}

/// Something that may explain a later failure.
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

    pub(crate) fn draw(&self, life: Option<Life>) -> u64 {
        match life {
            Some(life) => self.nodes.lock().draw(self.seed_of_nodes(), life),
            None => self.draws.lock().next_u64(),
        }
    }

    fn seed_of_nodes(&self) -> u64 {
        let Some(decisions) = self.decisions.get() else { return self.seed };
        decisions.taken.lock().has_variants = true;
        match decisions.kept.variant {
            0 => self.seed,
            variant => self.seed ^ scramble(variant),
        }
    }

    /// True if effects of `life` count: its node is up, and still in that life.
    pub(crate) fn is_current(&self, life: Life) -> bool {
        self.nodes.lock().is_current(life)
    }

    /// Keeps the first failure of a run; later ones are consequences.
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

    /// A node's name; its number if the table is locked, which the panic hook may find.
    pub(crate) fn name_if_free(&self, node: NodeId) -> String {
        match self.nodes.try_lock() {
            Some(nodes) => nodes.name(node).to_string(),
            None => format!("node {}", node.0),
        }
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.failure.lock().is_some()
    }

    /// Names the last statics that the run has found reset, if there are any.
    fn remark_on_statics(&self) -> Option<String> {
        let resets = self.static_resets.try_lock().filter(|resets| !resets.is_empty())?;
        let places: Vec<_> = resets.iter().rev().take(STATICS_NAMED).map(|(_, place)| place.to_string()).collect();
        Some(format!(
            "labsim resets its statics for each run, and has reset the static used at {}; for set-up that must happen \
             once in the process, such as a logger's, use std's Once, OnceLock or LazyLock",
            places.join(" and the one at ")
        ))
    }

    /// What these tables know of a run that is over. A thread that was stopped for good may have one
    /// locked, which is then left out.
    pub(crate) fn outcome(&self) -> Outcome<()> {
        let remarks = self.remarks.try_lock().map(|mut remarks| std::mem::take(&mut *remarks)).unwrap_or_default();
        let failure = self.failure.lock().take().map(|failure| {
            let on_statics = self.remark_on_statics();
            let follows_static_reset = on_statics.is_some();
            let remarks = remarks.into_iter().map(|remark| remark.text).chain(on_statics).collect();
            Failure { remarks, follows_static_reset, ..failure }
        });
        let notes = self.notes.try_lock_for(FREE_WITHIN).map(|mut notes| std::mem::take(&mut *notes));
        let record = self.record.try_lock_for(FREE_WITHIN).map(|mut record| record.take(failure.as_ref()));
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
