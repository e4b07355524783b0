//! A node's own clock: what it shows at a moment, and at which moment it shows a reading.
//!
//! A world has one time. A node's clock shows that at first, and departs from it
//! when its rate is changed or it is put forward. It never goes back: at a change
//! it continues from what it shows. Both conversions round so that, at the moment
//! computed for a reading, the clock never shows less than that reading.

use std::fmt;
use std::time::Duration;

/// A delay in words.
pub(crate) fn millis(delay: std::time::Duration) -> String {
    format!("{:.*} ms", usize::from(delay.as_millis() < 10), delay.as_secs_f64() * 1000.0)
}

/// Rates are in parts per this many.
const MILLION: u128 = 1_000_000;

/// The default one shows the world's time.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct NodeClock {
    /// Parts per million that it gains on the world's time.
    rate_ppm: i32,
    /// World time, in nanoseconds, when it was last changed.
    changed_at: u64,
    /// What it showed then.
    showed: u64,
}

impl NodeClock {
    /// How far a rate may lie from the true one, either way.
    pub(crate) const RATE_PPM_MAX: i32 = 900_000;

    /// What it shows at the world's `now`.
    pub(crate) fn reading(self, now: u64) -> u64 {
        let passed = u128::from(now.saturating_sub(self.changed_at));
        let counted = nanos(passed * self.parts() / MILLION);
        self.showed.saturating_add(counted)
    }

    /// The first moment of the world at which it shows `reading`. The end of
    /// the one clock is the end of the other: never.
    pub(crate) fn when(self, reading: u64) -> u64 {
        if reading == u64::MAX {
            return u64::MAX;
        }
        let counted = u128::from(reading.saturating_sub(self.showed));
        self.changed_at.saturating_add(nanos(self.passes(counted)))
    }

    /// How much time passes in the world while it counts `duration`.
    pub(crate) fn world_time(self, duration: Duration) -> Duration {
        Duration::from_nanos(nanos(self.passes(duration.as_nanos())))
    }

    /// The same clock, with another rate from the world's `now` on.
    pub(crate) fn with_rate(self, now: u64, rate_ppm: i32) -> Self {
        Self { rate_ppm, changed_at: now, showed: self.reading(now) }
    }

    /// The same clock, put forward by `ahead` at the world's `now`. `None` past
    /// the end of the clock.
    pub(crate) fn put_forward(self, now: u64, ahead: Duration) -> Option<Self> {
        let showed = self.reading(now).checked_add(u64::try_from(ahead.as_nanos()).ok()?)?;
        Some(Self { changed_at: now, showed, ..self })
    }

    /// How many parts it counts while a million pass.
    fn parts(self) -> u128 {
        u128::from((1_000_000 + self.rate_ppm).unsigned_abs())
    }

    /// World nanoseconds until it has counted that many more.
    fn passes(self, counted: u128) -> u128 {
        (counted * MILLION).div_ceil(self.parts())
    }
}

/// As many nanoseconds as a clock can show.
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
