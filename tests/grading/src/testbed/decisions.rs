//! Marks the faults, rounds, commands and pauses of a test as decisions, which shrinking may remove from a failing run.
//!
//! Every crash and every cut is a [decision]. But most tests are scripts whose expectations need their
//! faults: "there is no leader now" is wrong if the cut before it is left out. So once a fault is left out, the test's
//! own verdicts are *excused*: they end the run, and do not fail it. The watchers' verdicts always count, and so do all of
//! a test whose setup is flexible (`Setup::flexible`).

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use labsim::decision::{self, Kind, Name};
use labsim::time::Duration;

use super::Testbed;

/// The number of lanes in a test round. A lane numbers the shrinkable decisions of one thread, so that threads do not
/// change each other's numbering.
pub(crate) const LANES: u64 = 0x100;

/// The counters that give each shrinkable decision of a run a stable name.
#[derive(Default)]
pub(super) struct DecisionCounts {
    /// The number of the current test round, counted from 1.
    round: u64,
    /// The number of decisions so far, for each kind and owner (a round and a lane).
    counts: BTreeMap<(Kind, u64), u64>,
    /// True once shrinking has removed a fault from this run.
    lacks_a_fault: bool,
}

impl Testbed {
    /// Begins a round of the test, and returns false if shrinking has removed it. Each round needs its own `number`,
    /// which identifies its faults.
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

    /// Returns true once shrinking has removed a fault from this run.
    pub(super) fn lacks_a_fault(&self) -> bool {
        self.state.decisions.lock().lacks_a_fault
    }

    pub(crate) fn begin_round(&self, number: u64) {
        self.state.decisions.lock().round = number.wrapping_add(1);
    }

    /// Iterates over the rounds in `0..count` that shrinking has not removed (see [`plays`](Self::plays)).
    pub fn rounds(&self, count: u32) -> impl Iterator<Item = u32> {
        (0..count).filter(|round| self.plays((*round).into(), || format!("the test plays round {round}")))
    }

    /// Returns true unless shrinking has removed the next decision of this kind in `lane`. Each thread counts its
    /// decisions in its own lane, and lane 0 is the test's main thread.
    pub fn keeps(&self, kind: Kind, lane: u64, text: impl Fn() -> String) -> bool {
        !decision::may_calm() || self.keeps_next(kind, lane, &text)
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
            self.artifacts().is_off_script.store(!self.state.is_flexible, Ordering::Relaxed);
        }
        is_kept
    }

    /// Returns true unless shrinking has removed the test's next fault. Call it before a fault made with `change_link`
    /// or `join`. The other fault functions call it themselves.
    pub fn keeps_fault(&self, text: impl Fn() -> String) -> bool {
        self.keeps(Kind::Fault, 0, text)
    }

    /// Returns `pause`, or zero if shrinking has removed it. Use it only for pauses that no check depends on.
    pub(crate) fn kept_pause(&self, pause: Duration) -> Duration {
        let is_kept =
            !pause.is_zero() && self.keeps(Kind::Pause, 0, || format!("the test waits {} ms", pause.as_millis()));
        if is_kept { pause } else { Duration::ZERO }
    }
}
