//! The seeded random number generator that the adversary uses to plan a run.

use labsim::rand::Stream;

/// A random number generator with an independent stream for one part of the adversary's plan.
#[derive(Debug)]
pub(super) struct Rng(Stream);

impl Rng {
    /// Creates the generator for the random parameters of the fault scenario with number `index`.
    pub(super) fn of_fault(seed: u64, index: u64) -> Self {
        Self(Stream::new(seed, "faults", 0, index))
    }

    /// Creates the generator for the choices that apply to a whole run, such as the number of servers.
    pub(super) fn of_run(seed: u64) -> Self {
        Self(Stream::new(seed, "plan", 0, 0))
    }

    pub(super) fn of_clients(seed: u64) -> Self {
        Self(Stream::new(seed, "callers", 0, 0))
    }

    /// Creates the generator for a swarm test's script. `part` must be different for each swarm test.
    pub(super) fn of_swarm(seed: u64, part: u64) -> Self {
        Self(Stream::new(seed, "swarm", part, 0))
    }

    /// Creates the generator for the trigger at position `index` in the scenario with number `fault`.
    pub(super) fn of_trigger(seed: u64, fault: u64, index: u64) -> Self {
        Self(Stream::new(seed, "trigger", fault, index))
    }

    /// Returns a random number from `low` to `high`, both included.
    pub(super) fn from(&mut self, low: u64, high: u64) -> u64 {
        low + self.0.below(high - low + 1)
    }

    pub(super) fn count(&mut self, low: usize, high: usize) -> usize {
        usize::try_from(self.from(low as u64, high as u64)).expect("a small number")
    }

    pub(super) fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.count(0, choices.len() - 1)]
    }

    pub(super) fn chance(&mut self, p: f64) -> bool {
        self.0.chance(p)
    }

    pub(super) fn shuffle<T>(&mut self, things: &mut [T]) {
        for last in (1..things.len()).rev() {
            things.swap(last, self.count(0, last));
        }
    }
}
