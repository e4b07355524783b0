//! Divides virtual time into *rounds*, which keep the priority-based strategies from starving a thread.
//!
//! Under those strategies, a rank is the start time of the current round plus an offset smaller than the round's
//! length. A thread that became ready in an earlier round therefore runs first, whatever its priority.

/// The length of a round in virtual nanoseconds (about 130 operations).
const ROUND_NANOS: u64 = 1 << 17;
/// The length of a round if `Config::delay_limit` is nonzero.
const LONG_ROUND_NANOS: u64 = 1 << 20;

pub(super) struct Rounds {
    /// The length of a round in nanoseconds. This is always a power of two.
    length: u64,
    /// The virtual time that the scheduler last reported.
    pub(super) now: u64,
}

impl Rounds {
    pub(super) fn new(may_delay: bool) -> Self {
        Self { length: if may_delay { LONG_ROUND_NANOS } else { ROUND_NANOS }, now: 0 }
    }

    #[inline]
    pub(super) fn length(&self) -> u64 {
        self.length
    }

    /// Returns the time at which the current round started.
    #[inline]
    pub(super) fn start(&self) -> u64 {
        self.now & !(self.length - 1)
    }
}
