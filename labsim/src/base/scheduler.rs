//! Lists the schedulers that can choose the next thread, and picks one of them for each seed.
//!
//! The schedulers are implemented in `sim/strategies`.

use super::random_stream::scramble;
use crate::base::shared_sort;

/// How a run chooses the next thread.
///
/// No single scheduler is good at finding every bug, so the seed selects one for each run, and a sweep over many seeds
/// tries them all. Numeric parameters must be at least 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Scheduler {
    /// Picks one of the ready threads uniformly at random, and picks again at this rate.
    Rate(Preemption),
    /// Runs the thread with the highest random priority (PCT: Burckhardt et al., 2010). With `Priorities(n)`, that
    /// thread drops to the lowest priority at one scheduling point in n. Priorities are redrawn within about a
    /// millisecond, so no thread starves.
    Priorities(u32),
    /// Gives each operation its own random priority, and runs the highest (POS: Yuan et al., 2018). As a result, a
    /// thread may be held up for a long time at any point while the others take turns.
    Operations,
    /// Picks the next thread at random, weighted by how many operations each has left, which makes all interleavings
    /// about equally likely (URW: Zhao et al., 2025). The true counts are not known in advance, so each thread gets a
    /// random estimate.
    Walk,
    /// Like `Walk`, but only equalizes the interleavings of one kind of operation (SURW: Zhao et al., 2025). The kind
    /// is chosen at random: locks, atomics, or everything else. At those operations, the scheduler favors threads that
    /// have more operations left.
    SelectiveWalk,
    /// Delays runnable threads at random, so that timers can fire before they run. `Delays(n)` does so at one
    /// scheduling point in n. Otherwise it schedules like `Operations`, which runs the operation with the highest
    /// random priority. A seed picks this scheduler only if [`delay_limit`](crate::Config::delay_limit) is set.
    Delays(u32),
}

impl Scheduler {
    /// The list from which a run's seed picks its scheduler. Repeated entries are picked proportionally more often.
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

    /// The schedulers that delay runnable threads. A run's seed picks from these as well as from `USUAL`, if
    /// `Config::delay_limit` is not zero.
    pub const DELAYING: &[Self] = &[Self::Delays(2), Self::Delays(4), Self::Delays(16), Self::Delays(500)];

    /// Picks the scheduler for `seed` from `USUAL`, plus `DELAYING` if `delays` is true. If there are n entries, each
    /// block of n consecutive seeds uses each entry once, in shuffled order.
    pub(crate) fn of_seed(seed: u64, delays: bool) -> Self {
        let entries = || Self::USUAL.iter().chain(if delays { Self::DELAYING } else { &[] });
        let count = entries().count() as u64;
        let mut deck: Vec<_> = (1..).map(|card| scramble(scramble(seed / count) ^ card)).zip(entries()).collect();
        shared_sort::by_key(&mut deck, |(order, _)| *order);
        *deck[(seed % count) as usize].1
    }

    pub(crate) fn has_rate_zero(self) -> bool {
        matches!(self, Self::Rate(Preemption::OneIn(0)) | Self::Priorities(0) | Self::Delays(0))
    }
}

/// How often a running thread may be preempted at an operation that labsim sees, such as taking a lock.
///
/// No single rate is good at finding every bug. A race between two adjacent lines needs frequent switches, whereas a
/// race between two long sections needs long stretches without one. [`Scheduler::USUAL`] therefore includes several
/// rates, and a sweep over many seeds tries them all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Preemption {
    /// `OneIn(n)` reconsiders which thread should run at one in every n operations, on average. `OneIn(1)` does so at
    /// every operation.
    OneIn(u32),
    /// Threads are never preempted. This hides all atomicity bugs, so no seed selects it. It is useful as a baseline
    /// for comparison.
    Never,
}

impl Preemption {
    /// The preemption rates that a seed can choose.
    pub const ALL: [Preemption; 5] = [
        Preemption::OneIn(1),
        Preemption::OneIn(3),
        Preemption::OneIn(10),
        Preemption::OneIn(30),
        Preemption::OneIn(100),
    ];
}
