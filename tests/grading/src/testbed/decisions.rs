//! What shrinking may leave out of a test: faults, rounds, commands and pauses.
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

/// The number of lanes in a round. Each counts its decisions by itself, so that threads do not change each other's names.
pub(crate) const LANES: u64 = 0x100;

/// The counters by which a run names its decisions.
#[derive(Default)]
pub(super) struct DecisionCounts {
    /// The present round, from 1 on.
    round: u64,
    /// By kind and owner.
    counts: BTreeMap<(Kind, u64), u64>,
    /// A fault was left out.
    lacks_a_fault: bool,
}

impl Testbed {
    /// Begins a part of the test that shrinking may leave out, and returns whether it is played. Each part has its own
    /// number, by which its faults are named.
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

    /// True once the run has left out a fault.
    pub(super) fn lacks_a_fault(&self) -> bool {
        self.state.decisions.lock().lacks_a_fault
    }

    pub(crate) fn begin_round(&self, number: u64) {
        self.state.decisions.lock().round = number.wrapping_add(1);
    }

    /// The rounds among `0..count` that are [played](Self::plays).
    pub fn rounds(&self, count: u32) -> impl Iterator<Item = u32> {
        (0..count).filter(|round| self.plays((*round).into(), || format!("the test plays round {round}")))
    }

    /// True if the run keeps the next decision of this kind in this lane. Lane 0 is that of the test's own thread.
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

    /// True if the run keeps the test's next fault. For faults that are made with `change_link` or
    /// `join`; all other functions ask by themselves.
    pub fn keeps_fault(&self, text: impl Fn() -> String) -> bool {
        self.keeps(Kind::Fault, 0, text)
    }

    /// What the run keeps of a pause that no verdict depends on.
    pub(crate) fn kept_pause(&self, pause: Duration) -> Duration {
        let is_kept =
            !pause.is_zero() && self.keeps(Kind::Pause, 0, || format!("the test waits {} ms", pause.as_millis()));
        if is_kept { pause } else { Duration::ZERO }
    }
}
