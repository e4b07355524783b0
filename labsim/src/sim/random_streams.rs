//! Gives each simulated thread its own stream of random numbers for the scheduler's choices.
//!
//! Each choice is drawn by the thread that it concerns. Its name is (the thread, the number of its last point, how
//! many draws came since), and its value is a hash of the seed and that name. A thread is named by its parent, its
//! node, its own name, and how many such threads its parent has spawned before. So if something is taken out of a run,
//! all other threads keep their draws.
//!
//! `ready_queue.rs` and `preemption.rs` base their choices on these numbers.

use crate::base::ids::Life;
use crate::base::stream::{fnv1a, scramble};

/// The most groups (by thread name and node) in which a thread counts the threads it spawns. Further ones share a
/// count.
const KINDS_MAX: usize = 64;

/// One thread's stream of random numbers for scheduling.
#[derive(Clone, Copy, Default)]
pub(super) struct Draws {
    /// A hash of the seed and the thread's name.
    pub(super) key: u64,
    pub(super) points: u64,
    last: u64,
}

impl Draws {
    pub(super) fn new(key: u64) -> Self {
        Self { key, points: 0, last: key }
    }

    /// Advances to the thread's next preemption point, and returns the first random number for it.
    #[inline]
    pub(super) fn next_point(&mut self) -> u64 {
        self.points += 1;
        self.last = self.key.wrapping_add(self.points);
        self.next()
    }

    #[inline]
    pub(super) fn next(&mut self) -> u64 {
        self.last = scramble(self.last);
        self.last
    }

    /// Returns a random number in `0..n`.
    #[inline]
    pub(super) fn below(&mut self, n: u64) -> u64 {
        ((u128::from(self.next()) * u128::from(n)) >> 64) as u64
    }
}

/// Counts the threads that one thread has spawned, separately for each thread name and node.
#[derive(Default)]
pub(super) struct Children(Vec<(u64, u64)>);

impl Children {
    /// Counts one more child thread of `parent`, and returns the child's stream of random numbers.
    pub(super) fn add(&mut self, parent: Draws, name: &str, life: Option<Life>) -> Draws {
        let kind = fnv1a(name.as_bytes()) ^ life.map_or(0, |life| (u64::from(life.node.0) + 1) << 32);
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
