//! A node's own clock, and the conversion between its readings and the time of the world.
//!
//! A world has one true time. A node's clock shows that time until its rate is changed or it is put forward. It never
//! goes back: after a change it continues from its current reading. Both conversions round so that, at the moment
//! computed for a reading, the clock never shows less than that reading.

use std::fmt;
use std::time::Duration;

/// Formats a delay in milliseconds, for the text of a decision.
pub(crate) fn millis(delay: std::time::Duration) -> String {
    format!("{:.*} ms", usize::from(delay.as_millis() < 10), delay.as_secs_f64() * 1000.0)
}

/// The unit of clock rates, which are in parts per million.
const MILLION: u128 = 1_000_000;

/// The clock of one node. The default clock shows the world's time.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct NodeClock {
    /// How much faster than the world's time the clock runs, in parts per million.
    rate_ppm: i32,
    /// The world's time, in nanoseconds, at which the clock was last changed.
    changed_at: u64,
    /// The clock's reading at `changed_at`.
    showed: u64,
}

impl NodeClock {
    /// The largest allowed deviation of a clock's rate, in either direction.
    pub(crate) const RATE_PPM_MAX: i32 = 900_000;

    /// Returns what the clock shows when the world's time is `now`.
    pub(crate) fn reading(self, now: u64) -> u64 {
        let passed = u128::from(now.saturating_sub(self.changed_at));
        let counted = nanos(passed * self.parts() / MILLION);
        self.showed.saturating_add(counted)
    }

    /// Returns the earliest time of the world at which the clock shows `reading`. The largest reading means "never",
    /// and converts to the largest time.
    pub(crate) fn when(self, reading: u64) -> u64 {
        if reading == u64::MAX {
            return u64::MAX;
        }
        let counted = u128::from(reading.saturating_sub(self.showed));
        self.changed_at.saturating_add(nanos(self.passes(counted)))
    }

    /// Returns how much time passes in the world while the clock advances by `duration`.
    pub(crate) fn world_time(self, duration: Duration) -> Duration {
        Duration::from_nanos(nanos(self.passes(duration.as_nanos())))
    }

    /// Returns this clock with a new rate from the world's time `now` on.
    pub(crate) fn with_rate(self, now: u64, rate_ppm: i32) -> Self {
        Self { rate_ppm, changed_at: now, showed: self.reading(now) }
    }

    /// Returns this clock put forward by `ahead` at the world's time `now`, or None if its reading would overflow.
    pub(crate) fn put_forward(self, now: u64, ahead: Duration) -> Option<Self> {
        let showed = self.reading(now).checked_add(u64::try_from(ahead.as_nanos()).ok()?)?;
        Some(Self { changed_at: now, showed, ..self })
    }

    /// Returns how many units the clock counts while a million units pass in the world.
    fn parts(self) -> u128 {
        u128::from((1_000_000 + self.rate_ppm).unsigned_abs())
    }

    /// Returns how many nanoseconds pass in the world while the clock advances by `counted` nanoseconds.
    fn passes(self, counted: u128) -> u128 {
        (counted * MILLION).div_ceil(self.parts())
    }
}

/// Limits a number of nanoseconds to the largest reading of a clock.
pub(crate) fn nanos(nanos: u128) -> u64 {
    u64::try_from(nanos).unwrap_or(u64::MAX)
}

/// A reading in nanoseconds, printed as seconds with three decimals. They are cut off and not rounded: an event is
/// never shown later than it was.
pub(crate) struct Seconds(pub(crate) u64);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = self.0 / 1_000_000;
        write!(f, "{}.{:03}s", millis / 1000, millis % 1000)
    }
}
