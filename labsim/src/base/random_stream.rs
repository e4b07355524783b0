//! Streams of random numbers, each keyed by a seed and a name.
//!
//! The `rand` module explains which code uses which stream.

use std::ops::Range;
use std::time::Duration;

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

/// A reproducible source of random numbers.
///
/// Two streams with the same key yield the same numbers on every machine, in every build.
#[derive(Clone, Debug)]
pub struct Stream {
    chacha: ChaCha8Rng,
}

impl Stream {
    /// Creates a reproducible random stream, keyed by the run's `seed` and by `name`, `owner` and `index`.
    ///
    /// `name` is the stream's purpose, such as `"link"`. `owner` is the smallest entity whose identity is unaffected
    /// when others are removed, such as the link from node 2 to node 0. `index` is a per-owner counter, such as the
    /// number of a message on that link. Streams with different keys are independent.
    ///
    /// ```
    /// use labsim::rand::Stream;
    /// let mut a = Stream::new(7, "fault", 0, 3);
    /// let mut b = Stream::new(7, "fault", 0, 3);
    /// assert_eq!(a.next_u64(), b.next_u64());
    /// assert_ne!(a.next_u64(), Stream::new(7, "fault", 0, 4).next_u64());
    /// ```
    #[inline] // Avoids hashing a constant name at run time, and copying the generator.
    pub fn new(seed: u64, name: &str, owner: u64, index: u64) -> Self {
        let mut key = [0; 32];
        key[..8].copy_from_slice(&seed.to_le_bytes());
        key[8..16].copy_from_slice(&fnv1a(name.as_bytes()).to_le_bytes());
        key[16..24].copy_from_slice(&owner.to_le_bytes());
        // The last eight bytes of the key remain zero. The index becomes ChaCha's stream number, which is designed to
        // produce independent output from the same key.
        let mut chacha = ChaCha8Rng::from_seed(key);
        chacha.set_stream(index);
        Self { chacha }
    }

    /// Returns the number of 64-bit words that were drawn from this stream.
    pub fn position(&self) -> u64 {
        (self.chacha.get_word_pos() / 2) as u64
    }

    /// Moves the stream to a [position](Self::position), so that the next draw continues from there.
    pub fn seek(&mut self, position: u64) {
        if position != self.position() {
            self.chacha.set_word_pos(2 * u128::from(position));
        }
    }

    /// Returns the next 64 random bits.
    pub fn next_u64(&mut self) -> u64 {
        self.chacha.next_u64()
    }

    /// Draws a number uniformly from `0..n`.
    ///
    /// # Panics
    ///
    /// Panics if `n` is 0, because the range is then empty.
    #[inline]
    pub fn below(&mut self, n: u64) -> u64 {
        below_with(n, || self.next_u64())
    }

    /// Returns true with probability `p`, which is clamped to `0.0..=1.0`.
    #[inline]
    pub fn chance(&mut self, p: f64) -> bool {
        chance_of(p, self.next_u64())
    }

    /// Draws a duration from the half-open `range`, with nanosecond resolution. Returns `range.start` if the range is
    /// empty.
    #[inline]
    pub fn between(&mut self, range: Range<Duration>) -> Duration {
        between_with(range, |n| self.below(n))
    }
}

/// Draws a number uniformly from `0..n` using Lemire's multiply-and-shift method, rejecting the few draws that would
/// bias the result.
#[inline]
#[track_caller]
pub(crate) fn below_with(n: u64, mut draw: impl FnMut() -> u64) -> u64 {
    assert!(n > 0, "cannot draw a number below 0; the bound must be at least 1");
    loop {
        let product = u128::from(draw()) * u128::from(n);
        let low = product as u64;
        // Only the lowest 2^64 mod n values of `low` are biased.
        if low >= n || low >= n.wrapping_neg() % n {
            return (product >> 64) as u64;
        }
    }
}

/// Converts random `bits` to a boolean that is true with probability `p`. Uses 53 bits, the precision of an `f64`.
#[inline]
pub(crate) fn chance_of(p: f64, bits: u64) -> bool {
    ((bits >> 11) as f64) < p * (1u64 << 53) as f64
}

/// Returns true if `range` turns a delay off, because it is zero or reversed. Any other `a..a` is a fixed delay.
pub(crate) fn is_no_delay(range: &Range<Duration>) -> bool {
    range.end.is_zero() || range.end < range.start
}

pub(crate) fn between_with(range: Range<Duration>, below: impl FnOnce(u64) -> u64) -> Duration {
    let width = range.end.saturating_sub(range.start).as_nanos();
    let width = u64::try_from(width).unwrap_or(u64::MAX);
    if width == 0 {
        return range.start;
    }
    range.start + Duration::from_nanos(below(width))
}

/// Draws one reproducible duration from `range` by hashing the four values that would key a `Stream`. For a single
/// draw, this is cheaper than creating a `Stream`, which generates 32 numbers at a time.
#[inline(always)]
pub(crate) fn between_once(seed: u64, name: &str, owner: u64, index: u64, range: Range<Duration>) -> Duration {
    let bits = [seed, owner, index].into_iter().fold(fnv1a(name.as_bytes()), |bits, part| scramble(bits ^ part));
    between_with(range, |n| ((u128::from(bits) * u128::from(n)) >> 64) as u64)
}

/// Applies one round of SplitMix64, a bijection that maps adjacent numbers to unrelated ones.
#[inline]
pub(crate) fn scramble(number: u64) -> u64 {
    let bits = number.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

/// Hashes a name to 64 bits with FNV-1a. It need not be strong, because ChaCha mixes the result.
#[inline]
pub(crate) fn fnv1a(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reports and grades refer to seeds, so a seed must produce the same numbers even after a dependency update.
    #[test]
    fn the_numbers_of_a_seed_never_change() {
        let mut stream = Stream::new(42, "golden", 1, 2);
        let drawn: Vec<u64> = (0..3).map(|_| stream.next_u64()).collect();
        assert_eq!(drawn, GOLDEN_BITS);
        let small: Vec<u64> = (0..8).map(|_| stream.below(10)).collect();
        assert_eq!(small, GOLDEN_BELOW_10);
        let flips: Vec<bool> = (0..8).map(|_| stream.chance(0.25)).collect();
        assert_eq!(flips, GOLDEN_QUARTERS);
        let millis = Duration::from_millis(250)..Duration::from_millis(500);
        assert_eq!(stream.between(millis), GOLDEN_TIMEOUT);
    }
    const GOLDEN_BITS: [u64; 3] = [858_811_149_650_431_938, 15_124_275_265_475_331_461, 2_527_745_772_374_039_275];
    const GOLDEN_BELOW_10: [u64; 8] = [5, 9, 0, 8, 9, 7, 5, 0];
    const GOLDEN_QUARTERS: [bool; 8] = [false, false, false, false, true, true, true, false];
    const GOLDEN_TIMEOUT: Duration = Duration::from_nanos(295_247_892);

    #[test]
    fn every_part_of_the_key_matters() {
        let first = |seed, name, owner, index| Stream::new(seed, name, owner, index).next_u64();
        let base = first(1, "a", 1, 1);
        for other in [first(2, "a", 1, 1), first(1, "b", 1, 1), first(1, "a", 2, 1), first(1, "a", 1, 2)] {
            assert_ne!(base, other);
        }
    }

    #[test]
    fn bounds_hold_and_every_value_occurs() {
        let mut stream = Stream::new(5, "bounds", 0, 0);
        for n in [1, 2, 3, 7, 1000, u64::MAX] {
            for _ in 0..1000 {
                assert!(stream.below(n) < n, "a draw below {n} reached it");
            }
        }
        let seen: std::collections::BTreeSet<u64> = (0..1000).map(|_| stream.below(7)).collect();
        assert_eq!(seen.len(), 7);
        assert!((0..1000).all(|_| !stream.chance(0.0) && stream.chance(1.0)));
        let heads = (0..100_000).filter(|_| stream.chance(0.3)).count();
        assert!((29_000..31_000).contains(&heads), "{heads} of 100000 at p = 0.3");
        let start = Duration::from_millis(3);
        assert_eq!(stream.between(start..start), start);
    }
}
