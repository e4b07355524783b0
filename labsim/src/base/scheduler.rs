//! Lists the schedulers that can choose the next thread, and picks one of them for each seed.
//!
//! `sim/ready_queue.rs` implements them.

use super::random_stream::scramble;
use crate::base::shared_sort;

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
    /// thread drops to the lowest priority at one scheduling point in n. Priorities are drawn anew within about a
    /// millisecond, so no thread starves.
    Priorities(u32),
    /// Gives each operation its own random priority, and runs the highest (POS: Yuan et al., 2018). So a thread may
    /// stand still for long at any point, while the others take turns.
    Operations,
    /// Picks the next thread at random, weighted by how many steps each has left, which makes all interleavings about
    /// equally likely (URW: Zhao et al., 2025). The true numbers of steps are not known in advance, so each thread gets
    /// a random guess.
    Walk,
    /// Like the `Walk` scheduler, makes all interleavings about equally likely, but only those of one kind of operation
    /// (SURW: Zhao et al., 2025). The kind is drawn at random: locks, atomics, or all others. At such an operation it
    /// prefers threads that have more steps left.
    SelectiveWalk,
    /// Delays runnable threads at random, so that timers can fire before they run. `Delays(n)` does so at one
    /// scheduling point in n. Otherwise it schedules like `Operations`, which runs the operation with the highest
    /// random priority. A seed picks this scheduler only if [`delay_limit`](crate::Config::delay_limit) is set.
    Delays(u32),
}

impl Scheduler {
    /// The list from which a run's seed picks its scheduler. An entry that is repeated is picked that much more often.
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

    /// Picks the scheduler for `seed` from `USUAL`, and with `delays` also from `DELAYING`. If there are n entries,
    /// each block of n consecutive seeds uses each entry once, in shuffled order.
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
/// No rate fits all bugs. A torn update of two neighbouring lines needs a switch at
/// every point; a race between two long sections needs long stretches without one.
/// So [`Scheduler::USUAL`] has several rates, and a sweep of seeds tries them all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Preemption {
    /// With `OneIn(n)`, the next thread is drawn anew at one operation in n, on average. 1 means at every operation.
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
