//! Lists the schedulers that can choose the next thread, and picks one of them for each seed.
//!
//! `sim/ready_queue.rs` implements them.

use super::stream::scramble;

/// How a run chooses the next thread.
///
/// No scheduler fits all bugs. So each run draws one, and a sweep of seeds tries them all. A number in a variant
/// must be at least 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Scheduler {
    /// Picks one of the ready threads uniformly at random, and preempts it at this rate.
    Rate(Preemption),
    /// Runs the thread with the highest random priority (PCT: Burckhardt et al., 2010). With `Priorities(n)`, that
    /// thread drops to the lowest priority at one scheduling point in n. Priorities are drawn anew at least once a
    /// millisecond, so no thread starves.
    Priorities(u32),
    /// Gives each operation its own random priority, and runs the highest (POS: Yuan et al., 2018). So a thread may
    /// stand still for long at any point, while the others take turns.
    Operations,
    /// Prefers threads that have more steps left, which makes all interleavings about equally likely (URW: Zhao et al.,
    /// 2025). There is no earlier run in which to count the steps, so each thread draws a guess.
    Walk,
    /// Makes all interleavings of one kind of operation about equally likely (SURW: Zhao et al., 2025). The kind is
    /// drawn at random: locks, atomics, or all others. At such an operation it prefers threads with more steps left, as
    /// `Walk` does.
    SelectiveWalk,
    /// Stalls threads at random, so that they race with timers. `Delays(n)` stalls at one scheduling point in n, and
    /// otherwise runs the operation with the highest random priority, as `Operations` does. Seeds draw this scheduler
    /// only if there is a [`delay_limit`](crate::Config::delay_limit).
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

    /// Returns the scheduler that `seed` uses. With n schedulers in the list, each block of n consecutive seeds uses
    /// each once, in shuffled order.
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

/// How often a running thread may be preempted at an operation that labsim sees, such as taking a lock.
///
/// No rate fits all bugs. A torn update of two neighbouring lines needs a switch at
/// every point; a race between two long sections needs long stretches without one.
/// So [`Scheduler::USUAL`] has several rates, and a sweep of seeds tries them all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Preemption {
    /// With `OneIn(n)`, a thread is preempted at one operation in n, on average. 1 means at every operation.
    OneIn(u32),
    /// Threads switch only where they must wait. This hides every atomicity bug, so no seed draws it; it exists for
    /// comparisons.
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
