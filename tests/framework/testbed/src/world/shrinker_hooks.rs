//! Lets shrinking omit individual faults, rounds, commands and pauses from a test.
//!
//! Every crash and link cut is a [decision] that shrinking may omit. However, most tests are scripts whose assertions
//! depend on their faults. For example, asserting that there is no leader is invalid if the preceding cut was omitted.
//! Once a fault has been omitted, the test's own assertion failures are therefore *excused*: they end the run without
//! failing it. Violations found by watchers always count, as do all failures in a test that uses `Setup::flexible`.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use labsim::decision::{self, Kind, Name};
use labsim::time::Duration;

use super::Testbed;
use crate::decision_ids::LANES;

/// The counters that give each fault, command and pause of a run a stable id, by which the shrinker can remove it.
#[derive(Default)]
pub(super) struct DecisionCounts {
    /// The current iteration (round) of the test's main loop, counted from 1.
    round: u64,
    /// The number of decisions made so far, by kind and owner ID. Each lane of each round has its own owner ID.
    counts: BTreeMap<(Kind, u64), u64>,
    lacks_a_fault: bool,
}

impl Testbed {
    /// Begins an iteration (round) of a test's main loop, and returns whether to run it. It is false if shrinking has
    /// left that round out of a failing run. Each round needs its own `number`, which identifies its faults, and `text`
    /// describes it.
    pub fn plays(&self, number: u64, text: impl Fn() -> String) -> bool {
        self.begin_round(number);
        // The decision stores the generator's position, so removing earlier rounds does not change this round's draws.
        let position = self.state.draws.lock().position();
        let Some(name @ Name(_, _, position)) = decision::recall(Name(Kind::Scenario, number, position), 0) else {
            return false;
        };
        self.state.draws.lock().seek(position);
        decision::keeps(name, text)
    }

    /// Returns true once shrinking has omitted one of the test's faults from this run.
    pub(super) fn lacks_a_fault(&self) -> bool {
        self.state.decisions.lock().lacks_a_fault
    }

    #[doc(hidden)]
    pub fn begin_round(&self, number: u64) {
        self.state.decisions.lock().round = number.wrapping_add(1);
        self.findings().forget_round();
    }

    /// Yields the numbers `0..count` for the iterations (rounds) of a test's main loop, and skips those that shrinking
    /// has left out of a failing run (see [`plays`](Self::plays)).
    pub fn rounds(&self, count: u32) -> impl Iterator<Item = u32> {
        (0..count).filter(|round| self.plays((*round).into(), || format!("the test plays round {round}")))
    }

    /// Returns whether the test should perform its next action of this `kind`, such as a fault or a command, which
    /// `text` describes. It is false if shrinking has left that action out of a failing run. Each thread of the test
    /// passes its own `lane` number, and the main thread passes 0.
    pub fn keeps(&self, kind: Kind, lane: u64, text: impl Fn() -> String) -> bool {
        !decision::may_omit() || self.keeps_next(kind, lane, &text)
    }

    fn keeps_next(&self, kind: Kind, lane: u64, text: &dyn Fn() -> String) -> bool {
        let name = {
            let names = &mut *self.state.decisions.lock();
            let owner = names.round.wrapping_mul(LANES) + lane % LANES;
            let count = names.counts.entry((kind, owner)).or_default();
            *count += 1;
            Name(kind, owner, *count)
        };
        let is_kept = decision::keeps(name, text);
        if kind == Kind::Fault && !is_kept {
            self.state.decisions.lock().lacks_a_fault = true;
            self.log().is_off_script.store(!self.state.is_flexible, Ordering::Relaxed);
        }
        is_kept
    }

    /// Returns whether the test should inject its next fault, which `text` describes. It is false if shrinking has left
    /// that fault out of a failing run. Call it before a fault made with `change_link` or `join`; the other fault
    /// functions call it themselves.
    pub fn keeps_fault(&self, text: impl Fn() -> String) -> bool {
        self.keeps(Kind::Fault, 0, text)
    }

    /// Returns `pause`, or zero if the pause was removed to shrink a failing run. Use it only for pauses that no
    /// check depends on.
    #[doc(hidden)]
    pub fn kept_pause(&self, pause: Duration) -> Duration {
        let is_kept =
            !pause.is_zero() && self.keeps(Kind::Pause, 0, || format!("the test waits {} ms", pause.as_millis()));
        if is_kept { pause } else { Duration::ZERO }
    }
}
