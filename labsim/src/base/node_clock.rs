//! A node's own clock, and the conversion between its readings and the simulation's true time.
//!
//! A simulation has a single true time. A node's clock matches it until a test changes the clock's rate or advances the
//! clock. A clock never runs backward: after a change, it continues from its current reading. The conversions are
//! rounded so that timers never expire early: `reading(when(r)) >= r`.

use std::fmt;
use std::time::Duration;

/// Formats a delay in milliseconds, with one decimal place if it is below 10 ms.
pub(crate) fn millis(delay: std::time::Duration) -> String {
    format!("{:.*} ms", usize::from(delay.as_millis() < 10), delay.as_secs_f64() * 1000.0)
}

/// The reading of the calendar clocks at virtual time zero: the start of 2024, as Unix time.
pub(crate) const CALENDAR_ORIGIN: Duration = Duration::from_secs(1_704_067_200);

/// The denominator for clock rates, which are in parts per million.
const MILLION: u128 = 1_000_000;

/// The clock of one node, which may drift or jump. The default clock shows the simulation's true time.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct NodeClock {
    /// How much faster than the true time the clock runs, in parts per million.
    rate_ppm: i32,
    /// The true time, in nanoseconds, of the last rate change or jump.
    changed_at: u64,
    /// The clock's reading at `changed_at`.
    reading_at_change: u64,
}

impl NodeClock {
    /// The largest allowed deviation of a clock's rate, in either direction.
    pub(crate) const RATE_PPM_MAX: i32 = 900_000;

    /// Returns the clock's reading at the true time `now`.
    pub(crate) fn reading(self, now: u64) -> u64 {
        let passed = now.saturating_sub(self.changed_at);
        // Most clocks do not drift, and need no 128-bit division.
        let counted =
            if self.rate_ppm == 0 { passed } else { nanos(u128::from(passed) * self.nanos_per_million() / MILLION) };
        self.reading_at_change.saturating_add(counted)
    }

    /// Returns the earliest true time at which the clock reaches `reading`. `u64::MAX` means "never" and is returned
    /// unchanged.
    pub(crate) fn when(self, reading: u64) -> u64 {
        if reading == u64::MAX {
            return u64::MAX;
        }
        let counted = u128::from(reading.saturating_sub(self.reading_at_change));
        self.changed_at.saturating_add(nanos(self.true_nanos_for(counted)))
    }

    /// Returns how much true time passes while this clock advances by `duration`.
    pub(crate) fn world_time(self, duration: Duration) -> Duration {
        Duration::from_nanos(nanos(self.true_nanos_for(duration.as_nanos())))
    }

    /// Returns a copy of this clock whose rate changes to `rate_ppm` at the true time `now`.
    pub(crate) fn with_rate(self, now: u64, rate_ppm: i32) -> Self {
        Self { rate_ppm, changed_at: now, reading_at_change: self.reading(now) }
    }

    /// Returns a copy of this clock that jumps forward by `ahead` at the true time `now`, or `None` if the reading
    /// would overflow.
    pub(crate) fn advanced_by(self, now: u64, ahead: Duration) -> Option<Self> {
        let reading_at_change = self.reading(now).checked_add(u64::try_from(ahead.as_nanos()).ok()?)?;
        Some(Self { changed_at: now, reading_at_change, ..self })
    }

    /// Returns how many nanoseconds this clock counts during a million nanoseconds of true time.
    fn nanos_per_million(self) -> u128 {
        u128::from((1_000_000 + self.rate_ppm).unsigned_abs())
    }

    /// Returns how many nanoseconds of true time pass while this clock advances by `counted` nanoseconds.
    fn true_nanos_for(self, counted: u128) -> u128 {
        (counted * MILLION).div_ceil(self.nanos_per_million())
    }
}

/// Converts a number of nanoseconds to `u64`, saturating at the maximum.
pub(crate) fn nanos(nanos: u128) -> u64 {
    u64::try_from(nanos).unwrap_or(u64::MAX)
}

/// A time in nanoseconds that is displayed as seconds with three decimal places. The value is truncated, so an event
/// never appears later than it happened.
pub(crate) struct Seconds(pub(crate) u64);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = self.0 / 1_000_000;
        write!(f, "{}.{:03}s", millis / 1000, millis % 1000)
    }
}
