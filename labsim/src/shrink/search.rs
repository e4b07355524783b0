//! Searches for the smallest failing run, by choosing which faults and preemptions to leave out of the next replay.
//!
//! The algorithm is delta debugging (Zeller and Hildebrandt, 2002): omit all decisions of one kind, then half of them,
//! and so on down to individual decisions. However, runs are chaotic. Removing one message can make a server draw a
//! different timeout, so that a different server wins the election and later names refer to different messages. Two
//! techniques compensate for this:
//!
//! - Until the search starts removing a kind, it keeps all decisions of that kind, including any that did not occur in
//!   the original run. For example, a scenario that is replayed on its own still gets an unreliable network.
//! - If the failure disappears after a large removal, the removal is retried with other [variants](Kept::variant).

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use super::{Runner, ShrinkResult, Trial, TrialResult, Verdict};
use crate::base::decision::{Kept, Kind, Name, Taken};
use crate::base::shared_sort;

/// The kinds of decisions that the test itself makes, in the order in which the search tries to remove them.
const TEST_KINDS: [Kind; 5] = [Kind::Scenario, Kind::Size, Kind::Fault, Kind::Operation, Kind::Pause];
/// The kinds of decisions that the simulator makes, such as preemptions and lost messages. They are hard to remove
/// individually, because after most changes to a run, the same name refers to a different event.
pub(super) const SIMULATOR_KINDS: [Kind; 7] =
    [Kind::Preemption, Kind::WakeUp, Kind::Duplicate, Kind::Loss, Kind::SlowSync, Kind::LateStart, Kind::Delay];

/// How much longer a replay may last than the smallest failing run so far, in virtual time. This is roughly the
/// duration of one election.
const TIME_SLACK: Duration = Duration::from_millis(500);
/// The fixed margin in a replay's operation limit. The limit is 1.25 times the operation count of the smallest failing
/// run so far, plus this margin.
const OPERATION_SLACK: u64 = 20_000;
/// The fixed cost of starting a replay, expressed in simulator operations. It is charged to the budget in addition to
/// the replay's own operations.
pub(super) const TRIAL_COST: u64 = 300;
/// `keep_one_part` splits the events of one kind, such as client calls, into at most this many slices, and checks
/// whether a single slice reproduces the failure.
const PARTS: usize = 16;
/// The maximum number of simulator events of one kind, such as preemptions, that a shrunk run lists individually. A
/// longer list would be unreadable, so the run keeps the entire kind instead.
const STORY_MAX: usize = 200;

/// Minimizes a failed run by searching for the smallest subset of the faults and preemptions in `kept` that still
/// causes the failure. `first` is the result of the run that keeps all of them, and `runner` executes the replays.
///
/// The search starts new trials until they have used `budget` simulator operations in total. It always runs one more
/// trial after that, to look for a decision whose removal makes the run pass.
pub fn shrink(kept: Kept, first: TrialResult, budget: u64, runner: &mut dyn Runner) -> ShrinkResult {
    let horizon = first.elapsed;
    let mut search = Search {
        runner,
        kept,
        best: first,
        horizon,
        budget,
        limit: 0,
        spent: 0,
        trials: 0,
        tried_hashes: BTreeSet::new(),
        is_stopped: false,
    };

    // Work from coarse to fine. The last tenth of the budget is reserved for finding a required decision.
    search.run_stage(5, Search::remove_large_groups);
    search.run_stage(9, |search| search.halve(&[&SIMULATOR_KINDS[..], &TEST_KINDS].concat(), 1));
    Kind::all().for_each(|kind| search.freeze(kind));
    let is_minimal = search.run_stage(9, Search::remove_single_events).is_some();
    let neighbour = search.find_required_decision();
    ShrinkResult { kept: search.kept, neighbour, trials: search.trials, is_minimal }
}

/// The state of the search for the smallest failing run. The search proceeds in stages, each of which may use part of
/// the budget. Methods return `None` when the current stage has reached its limit.
struct Search<'a> {
    runner: &'a mut dyn Runner,
    /// The decisions kept by the smallest failing run so far. `best` holds that run's result.
    kept: Kept,
    best: TrialResult,
    /// The virtual time at which the original run failed.
    horizon: Duration,
    budget: u64,
    /// The current stage ends when `spent`, the total cost of all replays in simulator operations, reaches this limit.
    limit: u64,
    spent: u64,
    trials: u64,
    /// The hash of each `Kept` that has been tried, so that none is replayed twice.
    tried_hashes: BTreeSet<u64>,
    is_stopped: bool,
}

impl Search<'_> {
    /// Runs `stage` until it finishes, or until the search as a whole has spent `tenths` tenths of its budget.
    fn run_stage(&mut self, tenths: u64, stage: impl FnOnce(&mut Self) -> Option<()>) -> Option<()> {
        self.limit = self.budget / 10 * tenths;
        stage(self)
    }

    /// Runs the first, coarse stage of the search, which tries to remove large parts of the test and entire kinds of
    /// simulator events, such as all preemptions. If the failure depends on such a kind, all of its events are kept for
    /// now.
    fn remove_large_groups(&mut self) -> Option<()> {
        // Freeze the set of client calls. Otherwise, clients that call as fast as they can would make more calls as
        // faults are removed.
        if self.names(Kind::Operation).len() > STORY_MAX {
            self.freeze(Kind::Operation);
        }
        self.adopt([Kept::default()], 1)?;
        for variants in [1, 4, 16] {
            self.keep_one_part(Kind::Scenario, variants)?;
            self.keep_one_part(Kind::Operation, variants)?;
            self.remove_kinds(&SIMULATOR_KINDS, 4 * variants)?;
            for kind in SIMULATOR_KINDS {
                self.remove_kinds(&[kind], 2 * variants)?;
            }
            self.halve(&TEST_KINDS, variants)?;
        }
        Some(())
    }

    fn remove_kinds(&mut self, kinds: &[Kind], variants: u64) -> Option<()> {
        if self.best.taken.count(|kind| kinds.contains(&kind)) == 0 {
            self.kept = self.without(kinds); // No such events occurred, so omitting them changes nothing.
        }
        self.adopt([self.without(kinds)], variants).map(drop)
    }

    /// Removes individual events from the failing run until every remaining event is needed to cause the failure.
    fn remove_single_events(&mut self) -> Option<()> {
        loop {
            let before = self.kept.clone();
            self.halve(&Vec::from_iter(Kind::all()), 1)?;
            if self.kept == before {
                return Some(());
            }
        }
    }

    /// Tries to reproduce the failure with only one slice of the events of `kind`, starting with the last slice. Most
    /// failures need only one scenario or one short burst of calls, and such runs are also cheap. Each slice is tried
    /// with up to `variants` sets of random timeouts.
    fn keep_one_part(&mut self, kind: Kind, variants: u64) -> Option<()> {
        let names = self.names(kind);
        let none = self.without(&[kind]);
        if names.len() > PARTS || kind == Kind::Scenario && names.len() > 1 {
            self.adopt(names.rchunks(names.len().div_ceil(PARTS)).map(|part| with(&none, part)), variants)?;
        }
        Some(())
    }

    /// Removes unneeded events of the given `kinds` by trying progressively smaller groups: all events, halves,
    /// quarters, and so on down to single events. Alternates between the kinds, so that a kind that cannot be removed
    /// does not use up the budget. Each removal is tried with up to `variants` sets of random timeouts.
    fn halve(&mut self, kinds: &[Kind], variants: u64) -> Option<()> {
        let mut parts = 1;
        loop {
            for kind in kinds {
                loop {
                    let has_removed = self.remove_parts(*kind, parts, variants)?;
                    if !has_removed {
                        break;
                    }
                }
            }
            if kinds.iter().all(|kind| self.names(*kind).len() <= parts) {
                return Some(());
            }
            parts *= 2;
        }
    }

    /// Splits the events of `kind` into `parts` chronological slices, and removes each slice that is not needed for the
    /// failure. Each removal is tried with up to `variants` sets of random timeouts. Returns whether any slice was
    /// removed.
    fn remove_parts(&mut self, kind: Kind, parts: usize, variants: u64) -> Option<bool> {
        let size = self.names(kind).len().div_ceil(parts).max(1);
        let mut from = 0;
        let mut has_removed = false;
        loop {
            let names = self.names(kind);
            let none = self.without(&[kind]);
            let without_slice_at = |at| with(&none, names[..at].iter().chain(names.iter().skip(at + size)));
            let Some(nth) = self.adopt((from..names.len()).step_by(size).map(without_slice_at), variants)? else {
                return Some(has_removed);
            };
            from += nth * size;
            has_removed = true;
        }
    }

    /// Returns the distinct ids of the events of `kind`, such as lost messages, in the smallest failing run so far.
    fn names(&self, kind: Kind) -> Vec<Name> {
        let mut seen = BTreeSet::new();
        self.best.taken.names.iter().copied().filter(|name| name.kind() == kind && seen.insert(*name)).collect()
    }

    /// Returns a candidate for the next replay: the smallest failing run so far, without any event of `kinds`.
    fn without(&self, kinds: &[Kind]) -> Kept {
        let mut kept = self.kept.clone();
        kept.kinds.retain(|kind| !kinds.contains(kind));
        kept.names.retain(|name| !kinds.contains(&name.kind()));
        kept
    }

    /// Replaces "keep every event of `kind`" with an explicit list of those that occurred in the smallest failing run
    /// so far. That run stays the same, but later replays cannot gain new events of this kind. Does nothing if the list
    /// would be too long.
    fn freeze(&mut self, kind: Kind) {
        let max_listed = if SIMULATOR_KINDS.contains(&kind) { STORY_MAX } else { Taken::LISTED_MAX };
        if self.best.taken.count(|other| other == kind) <= max_listed {
            self.kept = with(&self.without(&[kind]), &self.names(kind));
        }
    }

    /// Replays the `candidates` (sets of decisions to keep) until one reproduces the failure, and adopts it as the new
    /// smallest run. Each is tried with up to `variants` sets of random timeouts.
    ///
    /// Returns `Some(Some(index))` for the adopted candidate, `Some(None)` if no candidate reproduces the failure, and
    /// `None` if the search has to stop.
    fn adopt(&mut self, candidates: impl IntoIterator<Item = Kept>, variants: u64) -> Option<Option<usize>> {
        // A candidate is an improvement only if it does not run much longer than the best run so far.
        let time_limit = self.best.elapsed.min(self.horizon).saturating_add(TIME_SLACK);
        let step_limit = self.best.steps + self.best.steps / 4 + OPERATION_SLACK;

        // Try each candidate with its current variant first. Other variants matter only if nodes draw random numbers.
        let variants = if self.best.taken.has_variants { variants } else { 1 };
        let current = self.kept.clone();
        let mut pending =
            candidates.into_iter().enumerate().filter(|(_, kept)| *kept != current).flat_map(|(nth, kept)| {
                let own = kept.variant;
                let variants = [own].into_iter().chain((1..variants).filter(move |variant| *variant != own));
                variants
                    .map(move |variant| (nth, Trial { kept: Kept { variant, ..kept.clone() }, time_limit, step_limit }))
            });
        loop {
            let is_new = |(_, trial): &(usize, Trial)| !self.tried_hashes.contains(&digest(&trial.kept));
            let (indices, trials): (Vec<_>, Vec<_>) =
                pending.by_ref().filter(is_new).take(self.runner.width().max(1)).unzip();
            if trials.is_empty() {
                return Some(None);
            }
            if self.spent >= self.limit {
                return None;
            }
            let results = self.run(&trials)?;
            // Use only the results that a sequential search would have reached, so that parallelism does not affect the
            // outcome.
            for ((nth, trial), result) in indices.into_iter().zip(trials).zip(results) {
                if self.spent >= self.limit {
                    return None;
                }
                self.charge(&trial, &result);
                self.tried_hashes.insert(digest(&trial.kept));
                if result.verdict == Verdict::Same && result.elapsed <= time_limit && result.steps <= step_limit {
                    let names = result.taken.names.iter().copied().filter(|name| trial.kept.names.contains(name));
                    self.kept = Kept { names: shared_sort::collect(names), ..trial.kept };
                    self.best = result;
                    return Some(Some(nth));
                }
            }
        }
    }

    /// Finds one event, such as a fault, whose removal makes the failing run pass. It tries the latest faults and
    /// preemptions first, which are the likeliest causes: an early one may only decide which server becomes leader.
    fn find_required_decision(&mut self) -> Option<Name> {
        let mut names: Vec<Name> =
            self.best.taken.names.iter().rev().copied().filter(|name| self.kept.names.contains(name)).collect();
        shared_sort::by_key(&mut names, |name| match name.kind() {
            Kind::Operation => 1,
            Kind::Scenario | Kind::Size | Kind::Pause => 2,
            _ => 0,
        });
        for name in names {
            let mut trial = Trial::whole(self.kept.clone());
            trial.kept.names.remove(&name);
            let result = self.run(std::slice::from_ref(&trial))?.pop()?;
            self.charge(&trial, &result);
            if result.verdict == Verdict::Passed {
                return Some(name);
            }
            if self.spent >= self.budget {
                break;
            }
        }
        None
    }

    fn run(&mut self, trials: &[Trial]) -> Option<Vec<TrialResult>> {
        let results = if self.is_stopped { None } else { self.runner.run(trials) };
        self.is_stopped = results.is_none();
        results
    }

    fn charge(&mut self, trial: &Trial, result: &TrialResult) {
        let names = (trial.kept.names.len() + result.taken.names.len()) as u64;
        let cost =
            if result.verdict == Verdict::Lost { self.budget / 2 } else { result.steps + result.overhead + names };
        self.spent = self.spent.saturating_add(TRIAL_COST + cost);
        self.trials += 1;
        self.runner.progress(self.spent, &self.best);
    }
}

fn with<'a>(kept: &Kept, names: impl IntoIterator<Item = &'a Name>) -> Kept {
    let mut kept = kept.clone();
    kept.names.extend(names);
    kept
}

fn digest(kept: &Kept) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(kept)
}
