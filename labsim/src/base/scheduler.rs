//! The schedulers, which choose the next thread, and the choice of a scheduler by the seed.
//!
//! `sim/ready.rs` implements them.

use super::stream::scramble;

/// How a run chooses the next thread.
///
/// No scheduler fits all bugs. So each run draws one, and a sweep of seeds tries them all. A number in a variant
/// must be at least 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Scheduler {
    /// Each ready thread is as likely as any other, and the choice is made anew at this rate.
    Rate(Preemption),
    /// The thread with the highest priority runs. At one point in this many, it falls below all others (PCT:
    /// Burckhardt et al., 2010). Priorities are drawn anew at least once a millisecond, so no thread starves.
    Priorities(u32),
    /// Each operation has a priority of its own (POS: Yuan et al., 2018). So a thread may stand still for long at
    /// any point, while the others take turns.
    Operations,
    /// The more steps a thread has left, the more likely it is chosen, which makes all interleavings about equally
    /// likely (URW: Zhao et al., 2025). There is no earlier run in which to count the steps, so each thread draws a
    /// guess.
    Walk,
    /// Chooses like `Walk`, but only at one randomly drawn kind of point: locks, atomics, or all other points (SURW:
    /// Zhao et al., 2025).
    SelectiveWalk,
    /// Chooses like `Operations`, and at one point in this many also delays the thread while the clock goes on, so that
    /// it races with timers. Seeds draw this scheduler only if there is a [`delay_limit`](crate::Config::delay_limit).
    Delays(u32),
}

impl Scheduler {
    /// The schedulers that every seed chooses from. Some are listed twice, and are drawn twice as often.
    pub const USUAL: &[Self] = &[
        Self::Rate(Preemption::OneIn(1)),
        Self::Rate(Preemption::OneIn(3)),
        Self::Rate(Preemption::OneIn(10)),
        Self::Rate(Preemption::OneIn(30)),
        Self::Rate(Preemption::OneIn(100)),
        Self::Priorities(4),
        Self::Priorities(30),
        Self::Operations,
        Self::Operations,
        Self::Operations,
        Self::Walk,
        Self::SelectiveWalk,
    ];

    /// The further schedulers that a seed chooses from if threads may be delayed.
    pub const DELAYING: &[Self] = &[Self::Delays(2), Self::Delays(4), Self::Delays(16), Self::Delays(500)];

    /// Seeds are dealt their schedulers like cards: each block of as many seeds as there are entries gets each entry once.
    pub(crate) fn of_seed(seed: u64, delays: bool) -> Self {
        let entries = || Self::USUAL.iter().chain(if delays { Self::DELAYING } else { &[] });
        let count = entries().count() as u64;
        let mut deck: Vec<_> = (1..).map(|card| scramble(scramble(seed / count) ^ card)).zip(entries()).collect();
        deck.sort_by_key(|(order, _)| *order);
        *deck[(seed % count) as usize].1
    }

    pub(crate) fn has_rate_zero(self) -> bool {
        matches!(self, Self::Rate(Preemption::OneIn(0)) | Self::Priorities(0) | Self::Delays(0))
    }
}

/// How often a running thread may be preempted at a visible operation.
///
/// No rate fits all bugs. A torn update of two neighbouring lines needs a switch at
/// every point; a race between two long sections needs long stretches without one.
/// So [`Scheduler::USUAL`] has several rates, and a sweep of seeds tries them all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Preemption {
    /// The thread is preempted at one visible operation in this many, on average. 1 means at every operation.
    OneIn(u32),
    /// Threads switch only where they must wait. This hides every atomicity bug, so no seed draws it; it exists for
    /// comparisons.
    Never,
}

impl Preemption {
    /// The rates of the schedulers that a seed chooses from.
    pub const ALL: [Preemption; 5] = [
        Preemption::OneIn(1),
        Preemption::OneIn(3),
        Preemption::OneIn(10),
        Preemption::OneIn(30),
        Preemption::OneIn(100),
    ];
}
