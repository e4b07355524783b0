//! Random numbers derived from the run's seed. Each node, and each message on a link, draws from its own stream.
//!
//! The seed is a simulation's only source of entropy. If all numbers came from one generator, a single extra message
//! would shift every later draw, and a failing run could not be shrunk incrementally. Instead, each message on a link
//! and each incarnation of a node gets its own [`Stream`], keyed by `(seed, name, owner, index)`. Similarly, the
//! scheduler's choices are keyed by thread.
//!
//! The generator is ChaCha with 8 rounds. The `rand` crate's distributions change between versions, so labsim
//! implements its own on top of `next_u64`, and a golden test pins their output.
//!
//! Student code should use the free functions in this module. During a run, whether simulated or on OS threads, they
//! draw from the stream of the calling thread's node incarnation. Outside a run, they use randomness from the operating
//! system.
//!
//! Boundary: this module deals only with seeds and stream names, regardless of who uses the numbers and why.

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
/// Panics if `n` is 0.
#[track_caller]
pub fn below(n: u64) -> u64 {
    below_with(n, dispatch::draw)
}

/// Returns true with probability `p`, which is clamped to `0.0..=1.0`.
pub fn chance(p: f64) -> bool {
    chance_of(p, dispatch::draw())
}

/// Draws a duration from the half-open `range`, with nanosecond resolution. Returns `range.start` if the range is
/// empty.
///
/// For example, to choose an election timeout:
///
/// ```
/// use std::time::Duration;
/// let timeout = labsim::rand::between(Duration::from_millis(250)..Duration::from_millis(500));
/// assert!(timeout >= Duration::from_millis(250) && timeout < Duration::from_millis(500));
/// ```
#[track_caller]
pub fn between(range: Range<Duration>) -> Duration {
    crate::sim::value_flow::note_draw(std::panic::Location::caller());
    between_with(range, below)
}

/// Returns a generator that implements the `rand` crate's traits. Unlike with `rand::rng()`, the seed determines its
/// output on every operating system.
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
    type Error = !;

    fn try_next_u32(&mut self) -> Result<u32, !> {
        Ok(next_u64() as u32)
    }

    fn try_next_u64(&mut self) -> Result<u64, !> {
        Ok(next_u64())
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), !> {
        for chunk in bytes.chunks_mut(8) {
            chunk.copy_from_slice(&next_u64().to_le_bytes()[..chunk.len()]);
        }
        Ok(())
    }
}
