//! Gives each simulated thread its own stream of random numbers for the scheduler's choices.
//!
//! Each random choice is drawn from the stream of the thread that it affects. The value is a hash of the seed, the
//! thread's identity, the index of its latest preemption point, and the number of draws since that point. A thread's
//! identity consists of its parent, its node, its name and a counter that distinguishes siblings. As a result, removing
//! something from a run does not change the numbers that other threads draw.
//!
//! The strategies and `preemption.rs` base their choices on these numbers.

use crate::base::ids::Incarnation;
use crate::base::random_stream::{fnv1a, scramble};

/// The maximum number of child counters per thread. There is one counter for each combination of thread name and node,
/// and any further combinations share the last counter. The counts are used to seed the children's streams.
const KINDS_MAX: usize = 64;

/// One thread's own stream of random numbers, from which the scheduler makes its choices about that thread.
#[derive(Clone, Copy, Default)]
pub(super) struct Draws {
    /// The seed of this thread's random numbers: a hash of the run's seed and the thread's identity (its parent, node
    /// and name).
    pub(super) key: u64,
    pub(super) points: u64,
    last: u64,
}

impl Draws {
    pub(super) fn new(key: u64) -> Self {
        Self { key, points: 0, last: key }
    }

    /// Returns the first random number for the thread's next preemption point. The stream restarts at each point from
    /// the point's number, so extra draws at one point do not change those at later points.
    #[inline]
    pub(super) fn next_point(&mut self) -> u64 {
        self.points = self.points.wrapping_add(1);
        self.last = self.key.wrapping_add(self.points);
        self.next()
    }

    #[inline]
    pub(super) fn next(&mut self) -> u64 {
        self.last = scramble(self.last);
        self.last
    }

    /// Returns the stream's next random number, scaled to the range `0..n`.
    #[inline]
    pub(super) fn below(&mut self, n: u64) -> u64 {
        ((u128::from(self.next()) * u128::from(n)) >> 64) as u64
    }
}

/// Counts the threads that one thread has spawned, separately for each thread name and node. The counts give children
/// of the same name different streams of random numbers.
#[derive(Default)]
pub(super) struct Children(Vec<(u64, u64)>);

impl Children {
    /// Creates the stream of random numbers for a thread that `parent` spawns. The stream depends only on the parent,
    /// the child's name and node, and how many such children came before.
    pub(super) fn add(&mut self, parent: Draws, name: &str, incarnation: Option<Incarnation>) -> Draws {
        let kind =
            fnv1a(name.as_bytes()) ^ incarnation.map_or(0, |incarnation| (u64::from(incarnation.node.0) + 1) << 32);
        let at = self.0.iter().position(|(known, _)| *known == kind).unwrap_or_else(|| {
            if self.0.len() < KINDS_MAX {
                self.0.push((kind, 0));
            }
            self.0.len() - 1
        });
        self.0[at].1 += 1;
        Draws::new(scramble(scramble(parent.key ^ kind) ^ self.0[at].1))
    }

    pub(super) fn clear(&mut self) {
        self.0.clear();
    }
}
