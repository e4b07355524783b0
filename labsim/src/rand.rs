//! Random numbers that derive from the run's seed. Each node, and each message on a link, draws from its own stream.
//!
//! The seed is the only entropy of a simulation. If all draws came from one generator, one message more would shift
//! every later draw, and a failing run could not be shrunk step by step. So a [`Stream`] is keyed by
//! `(seed, name, owner, index)`: each message of a link has one, and so has each life of a node. The choices of the
//! scheduler are keyed by thread in the same way.
//!
//! The generator is ChaCha with 8 rounds. The library's distributions change
//! between versions, so they are made here from `next_u64` alone, and a
//! golden test pins what they return.
//!
//! Students draw with the free functions of this module. In a simulation and
//! in a real world they draw from the stream of the calling thread's node and
//! life; outside of both, from the operating system.
//!
//! Boundary: knows seeds and names. Does not know which code draws, or why.

use std::convert::Infallible;
use std::ops::Range;
use std::time::Duration;

use crate::base::random_stream::{below_with, between_with, chance_of};
use crate::dispatch;

pub use crate::base::random_stream::Stream;

/// Draws 64 random bits from the random stream of the calling thread's node.
pub fn next_u64() -> u64 {
    dispatch::draw()
}

/// Draws a number uniformly from `0..n`.
///
/// ```
/// let outcome = labsim::simulate(labsim::Config::seed(3), || labsim::rand::below(6) + 1);
/// assert!((1..=6).contains(&outcome.result.unwrap()));
/// ```
///
/// # Panics
///
/// If `n` is 0.
#[track_caller]
pub fn below(n: u64) -> u64 {
    below_with(n, dispatch::draw)
}

/// Returns true with the probability `p`, which is clamped to the range from 0 to 1.
pub fn chance(p: f64) -> bool {
    chance_of(p, dispatch::draw())
}

/// Draws a duration from `range`, to the nanosecond and without its end. An empty range yields its start.
///
/// This is how an election timeout is drawn:
///
/// ```
/// use std::time::Duration;
/// let timeout = labsim::rand::between(Duration::from_millis(250)..Duration::from_millis(500));
/// assert!(timeout >= Duration::from_millis(250) && timeout < Duration::from_millis(500));
/// ```
pub fn between(range: Range<Duration>) -> Duration {
    between_with(range, below)
}

/// Returns a generator that implements the traits of the `rand` crate. Unlike `rand::rng()`, it follows the seed on every
/// operating system.
///
/// ```
/// use rand::RngExt;
/// let draw = |seed| {
///     let outcome = labsim::simulate(labsim::Config::seed(seed), || labsim::rand::rng().random_range(0..1_000_000));
///     outcome.result.unwrap()
/// };
/// assert_eq!(draw(1), draw(1));
/// assert_ne!(draw(1), draw(2));
/// ```
pub fn rng() -> NodeRng {
    NodeRng
}

/// The generator that [`rng`] returns. It draws from the random stream of the calling thread's node.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct NodeRng;

impl rand::TryRng for NodeRng {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok(next_u64() as u32)
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(next_u64())
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        for chunk in bytes.chunks_mut(8) {
            chunk.copy_from_slice(&next_u64().to_le_bytes()[..chunk.len()]);
        }
        Ok(())
    }
}
