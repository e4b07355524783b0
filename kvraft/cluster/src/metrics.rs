//! Collects a server's metrics, for Prometheus and for the `status` subcommand.
//!
//! The metrics are derived from the state that Raft publishes for its tests and from disk events, so they also work
//! with a student's Raft.

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use labrpc::tcp::Serving;
use labsim::disk::Activity;
use labsim::watch::subscribe_outside;
use parking_lot::Mutex;
use prometheus::{Gauge, GaugeVec, Histogram, HistogramOpts, IntCounter, Opts, Registry, TextEncoder};
use raft::{Raft, RoleName, View};
use raft_config::Latest;

use crate::status::{Figures, Log};

/// The maximum number of uncommitted entries whose commit latency is being measured at one time.
const TIMED_MAX: usize = 10_000;

pub(crate) struct Metrics {
    seen: Mutex<ObservedState>,
    commit_seconds: Histogram,
    election_seconds: Histogram,
    sync_seconds: Histogram,
    raft: OnceLock<Arc<Raft>>,
    serving: OnceLock<Serving>,
}

#[derive(Default)]
struct ObservedState {
    figures: Figures,
    members: Option<Latest>,
    /// The latest term in which this server started an election. It prevents an election from being counted twice.
    campaigned: u64,
    candidacy: Candidacy,
    /// The index and the append time of a leader's uncommitted entries, for measuring commit latency.
    appended: VecDeque<(u64, Instant)>,
    waiting_for_room: u32,
    waiting_snapshots: u32,
}

/// The time at which this server became a candidate, if it is one. A candidacy can span several terms.
#[derive(Default)]
struct Candidacy(Option<Instant>);

impl Candidacy {
    /// Records the server's role at time `now`. If a candidacy has just ended, returns its duration.
    fn observe(&mut self, role: RoleName, now: Instant) -> Option<Duration> {
        if matches!(role, RoleName::Candidate) {
            self.0.get_or_insert(now);
            return None;
        }
        self.0.take().map(|since| now - since)
    }
}

fn histogram(name: &str, help: &str) -> Histogram {
    let buckets = prometheus::exponential_buckets(0.000_125, 2.0, 17).expect("they rise");
    Histogram::with_opts(HistogramOpts::new(name, help).buckets(buckets)).expect("its name is valid")
}

impl Metrics {
    /// Starts collecting metrics from the events that Raft and the disk publish.
    pub(crate) fn collect() -> Arc<Self> {
        let metrics = Arc::new(Self {
            seen: Mutex::default(),
            commit_seconds: histogram(
                "raft_commit_seconds",
                "Time from when the leader appends an entry until it is committed.",
            ),
            election_seconds: histogram(
                "raft_election_seconds",
                "Time from becoming a candidate to becoming leader or follower.",
            ),
            sync_seconds: histogram("raft_sync_seconds", "Duration of a disk sync."),
            raft: OnceLock::new(),
            serving: OnceLock::new(),
        });
        let [views, disk, members] = [(); 3].map(|()| Arc::clone(&metrics));
        subscribe_outside(move |view| views.observe_view(view));
        subscribe_outside(move |activity| disk.observe_disk(*activity));
        subscribe_outside(move |latest: &Latest| members.seen.lock().members = Some(latest.clone()));
        metrics
    }

    /// Registers the Raft instance from which the term and role are read. `first` is the cluster's initial
    /// configuration, which is reported until Raft publishes one.
    pub(crate) fn watch(&self, raft: Arc<Raft>, first: Latest) {
        self.seen.lock().members.get_or_insert(first);
        self.raft.get_or_init(|| raft);
    }

    pub(crate) fn watch_requests(&self, serving: Serving) {
        self.serving.get_or_init(|| serving);
    }

    fn observe_view(&self, view: &View) {
        let ObservedState { figures, campaigned, candidacy, appended, .. } = &mut *self.seen.lock();
        let log = figures.log.get_or_insert_default();
        let last = view.last.index;
        figures.is_candidate = matches!(view.role, RoleName::Candidate);
        if !matches!(view.role, RoleName::Follower) && view.term > *campaigned {
            *campaigned = view.term;
            figures.elections += 1;
        }
        if let Some(took) = candidacy.observe(view.role, Instant::now()) {
            self.election_seconds.observe(took.as_secs_f64());
        }

        // Commit latency is measured only on the leader, from the append until the commit.
        if !matches!(view.role, RoleName::Leader) {
            appended.clear();
        } else if last > log.last && appended.len() < TIMED_MAX {
            appended.push_back((last, Instant::now()));
        }
        let committed = appended.partition_point(|(index, _)| *index <= view.commit_index);
        appended.drain(..committed).for_each(|(_, since)| self.commit_seconds.observe(since.elapsed().as_secs_f64()));
        *log = Log { snapshot: view.base.index, applied: view.last_applied, committed: view.commit_index, last };
        figures.lag.clear();
        let followers = view.progress.iter().filter(|peer| peer.server != view.server);
        figures.lag.extend(followers.map(|peer| (peer.server.0, last.saturating_sub(peer.matched))));
    }

    fn observe_disk(&self, activity: Activity) {
        let mut seen = self.seen.lock();
        match activity {
            Activity::Synced { bytes, took } => {
                self.sync_seconds.observe(took.as_secs_f64());
                seen.figures.synced_bytes += bytes as u64;
            }
            Activity::Full => seen.waiting_for_room += 1,
            Activity::HasRoom => seen.waiting_for_room -= 1,
            Activity::StageWaits => seen.waiting_snapshots += 1,
            Activity::StageDone => seen.waiting_snapshots -= 1,
            _ => {}
        }
        seen.figures.is_snapshot_waiting = seen.waiting_snapshots > 0;
        seen.figures.is_disk_full = seen.waiting_for_room > 0;
    }

    pub(crate) fn members(&self) -> Latest {
        self.seen.lock().members.clone().expect("`watch` was called")
    }

    pub(crate) fn open_requests(&self) -> usize {
        self.serving.get().map_or(0, Serving::open_requests)
    }

    pub(crate) fn figures(&self) -> Figures {
        let (term, is_leader) = self.raft.get().map(|raft| raft.status()).unwrap_or_default();
        let mean_ms = |of: &Histogram| {
            (of.get_sample_count() > 0).then(|| 1e3 * of.get_sample_sum() / of.get_sample_count() as f64)
        };
        Figures {
            process: std::process::id(),
            term,
            is_leader,
            commit_ms: mean_ms(&self.commit_seconds),
            syncs: self.sync_seconds.get_sample_count(),
            sync_ms: mean_ms(&self.sync_seconds),
            open_requests: self.open_requests() as u64,
            ..self.seen.lock().figures.clone()
        }
    }

    /// Returns the server's current metrics in the Prometheus text format, as served at `/metrics`.
    pub(crate) fn page(&self) -> prometheus::Result<String> {
        let registry = Registry::new();
        let figures = self.figures();
        let is_waiting = figures.is_disk_full || figures.is_snapshot_waiting;
        let mut gauges = vec![
            ("raft_term", "The current term.", figures.term),
            ("raft_is_leader", "1 if this server is the leader.", figures.is_leader.into()),
            ("raft_disk_full", "1 while a write is waiting for disk space.", is_waiting.into()),
            ("raft_open_requests", "Requests awaiting a reply.", figures.open_requests),
        ];
        if let Some(Log { snapshot, applied, committed, last }) = figures.log {
            gauges.extend([
                ("raft_snapshot_index", "Index of the last entry in the snapshot.", snapshot),
                ("raft_commit_index", "Index of the last entry known to be committed.", committed),
                ("raft_uncommitted_entries", "Entries not yet committed.", last.saturating_sub(committed)),
                (
                    "raft_unapplied_entries",
                    "Committed entries that the service has not received.",
                    committed.saturating_sub(applied),
                ),
            ]);
        }
        for (name, help, value) in gauges {
            let gauge = Gauge::new(name, help)?;
            gauge.set(value as f64);
            registry.register(Box::new(gauge))?;
        }
        for (name, help, value) in [
            ("raft_elections_total", "Elections started by this server.", figures.elections),
            ("raft_synced_bytes_total", "Bytes written to the journal.", figures.synced_bytes),
        ] {
            let counter = IntCounter::new(name, help)?;
            counter.inc_by(value);
            registry.register(Box::new(counter))?;
        }
        let lag =
            Opts::new("raft_follower_lag_entries", "Entries in the leader's log that a follower has not acknowledged.");
        let lag = GaugeVec::new(lag, &["follower"])?;
        figures.lag.iter().for_each(|(id, entries)| lag.with_label_values(&[format!("S{id}")]).set(*entries as f64));
        registry.register(Box::new(lag))?;
        registry.register(Box::new(self.commit_seconds.clone()))?;
        registry.register(Box::new(self.election_seconds.clone()))?;
        registry.register(Box::new(self.sync_seconds.clone()))?;
        TextEncoder::new().encode_to_string(&registry.gather())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_election_lasts_from_the_first_candidacy_until_it_is_won_or_lost() {
        use RoleName::{Candidate, Follower, Leader};
        let (mut candidacy, start) = (Candidacy::default(), Instant::now());
        let roles = [Follower, Candidate, Candidate, Candidate, Leader, Leader, Follower, Candidate, Follower];
        let moments = (0..).map(|second| start + Duration::from_secs(second));
        let durations = roles.into_iter().zip(moments).filter_map(|(role, now)| candidacy.observe(role, now));
        assert_eq!(Vec::from_iter(durations), [3, 1].map(Duration::from_secs));
    }
}
