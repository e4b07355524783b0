//! Chooses the variations of a saved run that are tried when an edit to the program has made the run pass.
//!
//! A shrunk run has no decision to spare, so almost any edit can make it pass without fixing the bug. The search starts
//! close to the saved run, and each stage leaves more to chance. Every variation can itself be saved as a [`RunFile`].

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::search::{SIMULATOR_KINDS, TRIAL_COST};
use super::{RunFile, Trial};
use crate::base::decision::{Kept, Kind};
use crate::base::shared_sort;

/// The most variations in one stage. Only very short runs reach this limit before they have spent their budget.
const STAGE_TRIALS_MAX: u64 = 250;

/// What a variation changes. Each stage includes the changes of the earlier ones.
#[derive(Clone, Copy)]
enum Stage {
    /// The nodes draw other random numbers.
    Timeouts,
    /// The threads have another schedule. If the saved run needs a lost message, for example, others may be lost too.
    Schedule,
    /// The saved rounds of the test have all of their faults and calls again.
    Faults,
    /// Those rounds are played with another seed.
    Seed,
}

impl RunFile {
    /// Returns true if a replay that passed with this `hash` calls for variations: it is not the run that failed, and
    /// the user has not changed it deliberately.
    #[doc(hidden)]
    pub fn needs_variations(&self, hash: u64) -> bool {
        hash != self.hash && self.removed == 0 && !self.breaks.is_empty()
    }

    /// Passes the seed and the trial of each variation to `run`, until `run` breaks or `budget` operations are spent.
    /// To continue, `run` returns the cost of the trial. `has_variants` is true if the nodes draw random numbers.
    #[doc(hidden)]
    pub fn vary(&self, budget: u64, has_variants: bool, run: &mut dyn FnMut(u64, Trial) -> ControlFlow<(), u64>) {
        let all_stages = [Stage::Timeouts, Stage::Schedule, Stage::Faults, Stage::Seed];
        let stages = if has_variants { &all_stages[..] } else { &all_stages[1..] };
        let share = budget / stages.len() as u64;
        let mut spent = 0;
        for (shares, stage) in (1..).zip(stages) {
            for number in 1..=STAGE_TRIALS_MAX {
                if spent + TRIAL_COST >= shares * share {
                    break;
                }
                spent += TRIAL_COST;
                // A long run may use the shares of later stages, because it proves little unless it ends.
                let (seed, kept) = self.variation(*stage, number);
                let trial = Trial { step_limit: budget - spent, ..Trial::whole(kept) };
                let ControlFlow::Continue(cost) = run(seed, trial) else { return };
                spent += cost;
            }
        }
    }

    fn variation(&self, stage: Stage, number: u64) -> (u64, Kept) {
        let rescheduled = self.kept.variant.wrapping_add(number << Kept::SCHEDULE_SHIFT);
        let within_rounds = Kind::all().filter(|kind| *kind != Kind::Scenario);
        match stage {
            Stage::Timeouts => (self.seed, self.widened([], self.kept.variant.wrapping_add(number))),
            Stage::Schedule => {
                let needed = self.kept.names.iter().map(|name| name.kind());
                let kinds = needed.filter(|kind| SIMULATOR_KINDS.contains(kind)).chain([Kind::Preemption]);
                (self.seed, self.widened(kinds, rescheduled))
            }
            Stage::Faults => {
                // The numbers differ from the previous stage's, in case the test has no other decisions.
                let variant = rescheduled.wrapping_add(STAGE_TRIALS_MAX << Kept::SCHEDULE_SHIFT);
                (self.seed, self.widened(within_rounds.filter(|kind| *kind != Kind::Size), variant))
            }
            Stage::Seed => (self.seed.wrapping_add(number), self.widened(within_rounds, 0)),
        }
    }

    /// Returns the saved decisions together with all decisions of the given `kinds`.
    fn widened(&self, kinds: impl IntoIterator<Item = Kind>, variant: u64) -> Kept {
        let kinds: BTreeSet<Kind> = shared_sort::collect(self.kept.kinds.iter().copied().chain(kinds));
        let names = shared_sort::collect(self.kept.names.iter().copied().filter(|name| !kinds.contains(&name.kind())));
        Kept { kinds, names, variant, omitted: None }
    }
}
