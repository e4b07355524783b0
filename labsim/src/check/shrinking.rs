//! Minimizes a failed run of `check`, by replaying it with fewer faults and preemptions. `crate::shrink` chooses the
//! replays.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::{Body, Check};
use crate::base::config::Config;
use crate::base::failure::{Failure, FailureKind};
use crate::base::ids::CallSite;
use crate::base::outcome::Outcome;
use crate::decision::{Decider, Kept, Taken};
use crate::shrink::{RunFile, Runner, Trial, TrialResult, Verdict, shrink};

/// The total budget, in simulator operations, for all the replays that shrink or vary one run.
pub(super) const OPERATION_BUDGET: u64 = 4_000_000;
/// The CPU time limit for those replays. It matters for programs whose operations are very slow.
pub(super) const CPU_MAX: Duration = Duration::from_secs(20);

/// A test body with a fixed seed and configuration, which can be replayed any number of times.
pub(super) struct Program {
    pub(super) config: Config,
    pub(super) body: Body,
    pub(super) place: CallSite,
}

impl Program {
    pub(super) fn with_seed(&self, seed: u64) -> Self {
        Self { config: Config { seed, ..self.config.clone() }, body: Arc::clone(&self.body), place: self.place }
    }

    /// Replays the test body with only the faults and preemptions in `kept`, after `change` has adjusted the
    /// configuration. Returns the outcome, and the faults and preemptions that have happened.
    pub(super) fn run(&self, kept: &Kept, change: impl FnOnce(&mut Config)) -> (Outcome<()>, Taken) {
        let decider = Decider::new(kept.clone());
        let run_decider = decider.clone();
        let body = Arc::clone(&self.body);
        let body: Body = Arc::new(move || {
            run_decider.install();
            body();
        });
        let check = Check { seeds: self.config.seed..=self.config.seed, config: self.config.clone() };
        (check.config(change).sweep(&body, self.place), decider.take())
    }

    /// Minimizes a failed run. Returns the smallest run that fails in the same way, and all the faults and
    /// preemptions of the original run.
    pub(super) fn smallest(&self, original: &Outcome<()>) -> Option<(RunFile, Taken)> {
        self.shrunk(Kept::all(), original, OPERATION_BUDGET)
    }

    /// Like [`smallest`](Self::smallest), for a run that had only the decisions in `kept`.
    pub(super) fn shrunk(&self, kept: Kept, original: &Outcome<()>, budget: u64) -> Option<(RunFile, Taken)> {
        let failure = original
            .result
            .as_ref()
            .err()
            .filter(|_| is_reproducible(original) && original.steps < OPERATION_BUDGET)?;
        let mut trials = Trials { program: self, wanted: signature(failure), cpu_left: Some(CPU_MAX) };

        // Rerun the seed to collect its decisions. A run that does not repeat exactly cannot be shrunk.
        let (first, all) = Some(self.run(&kept, |_| {})).filter(|(first, _)| first.hash == original.hash)?;
        let shrunk = shrink(kept, trials.judge(&first, all.clone()), budget, &mut trials);

        // Decisions get descriptions only in a recorded run, so replay the result once more with recording on.
        let (small, taken) = self.run(&shrunk.kept, |config| config.record = true);
        let failure = small.result.err().filter(|failure| signature(failure) == trials.wanted)?;
        let file = RunFile {
            test: std::thread::current().name().unwrap_or("main").to_owned(),
            seed: original.seed,
            breaks: failure.message.lines().next().unwrap_or_default().to_owned(),
            hash: small.hash,
            neighbour: shrunk.neighbour,
            kept: shrunk.kept,
            story: taken.story,
            ..RunFile::default()
        };
        Some((file, all))
    }
}

/// Returns true if a replay can reproduce this outcome. That is not the case if a thread could not be unwound, or if
/// the run hit a machine-dependent limit on CPU time or memory.
pub(super) fn is_reproducible(outcome: &Outcome<()>) -> bool {
    !outcome.abandoned && !outcome.result.as_ref().is_err_and(|failure| failure.kind.depends_on_machine())
}

/// The properties that must match for two failures to count as the same: the kind, the source location, the line in
/// labsim that detected the failure, and the locations where any deadlocked threads wait.
type Signature = (FailureKind, Option<String>, CallSite, BTreeSet<CallSite>);

fn signature(failure: &Failure) -> Signature {
    (failure.kind, failure.place.clone(), failure.check, failure.waits.clone())
}

struct Trials<'a> {
    program: &'a Program,
    wanted: Signature,
    /// The remaining CPU time for shrinking. It becomes `None`, which stops the search, when the time runs out or a
    /// replay has to be abandoned.
    cpu_left: Option<Duration>,
}

impl Trials<'_> {
    fn judge(&self, outcome: &Outcome<()>, taken: Taken) -> TrialResult {
        let verdict = match &outcome.result {
            Ok(()) => Verdict::Passed,
            Err(_) if !is_reproducible(outcome) => Verdict::Lost,
            Err(failure) if signature(failure) == self.wanted => Verdict::Same,
            Err(_) => Verdict::Other,
        };
        TrialResult { verdict, taken, elapsed: outcome.elapsed, steps: outcome.steps, overhead: 0 }
    }
}

impl Runner for Trials<'_> {
    fn run(&mut self, trials: &[Trial]) -> Option<Vec<TrialResult>> {
        let run_trial = |trial: &Trial| {
            let cpu_left = self.cpu_left?;
            let (outcome, taken) = self.program.run(&trial.kept, |config| {
                config.time_limit = config.time_limit.min(trial.time_limit);
                config.step_limit = config.step_limit.min(trial.step_limit);
            });
            // Stop after an abandoned run, because each one leaks an OS thread.
            self.cpu_left = cpu_left.checked_sub(outcome.cpu).filter(|_| !outcome.abandoned);
            Some(self.judge(&outcome, taken))
        };
        trials.iter().map(run_trial).collect()
    }
}
