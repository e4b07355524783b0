//! The replacement for `std::time`.

use std::ops::{Add, AddAssign, Sub, SubAssign};
pub use std::time::{Duration, SystemTimeError, TryFromFloatSecsError};
use std::{fmt, time};

use serde::{Deserialize, Serialize};

use crate::base::node_clock::CALENDAR_ORIGIN;
pub use crate::time::Instant;

/// The start of 1970, in UTC.
pub const UNIX_EPOCH: SystemTime = SystemTime(time::UNIX_EPOCH);

/// The resolution of std's `SystemTime` on Windows. Other systems use it too, so that a seed gives the same run on all.
const RESOLUTION_NANOS: u32 = 100;

/// A calendar time, like `std::time::SystemTime`. It converts to and from std's type, for use with files.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct SystemTime(time::SystemTime);

impl SystemTime {
    /// The start of 1970, in UTC.
    pub const UNIX_EPOCH: Self = UNIX_EPOCH;

    /// Returns the current time. A simulation starts at the beginning of 2024, and follows the calling node's clock.
    #[track_caller]
    pub fn now() -> Self {
        let Some(passed) = Instant::now().since_start() else { return Self(time::SystemTime::now()) };
        let excess = Duration::from_nanos((passed.subsec_nanos() % RESOLUTION_NANOS).into());
        UNIX_EPOCH + CALENDAR_ORIGIN + (passed - excess)
    }

    /// Returns the time from `earlier` to this time. If `earlier` is later, the error contains the difference.
    pub fn duration_since(&self, earlier: Self) -> Result<Duration, SystemTimeError> {
        self.0.duration_since(earlier.0)
    }

    /// Returns the time that has passed since this time. If it is in the future, the error contains the difference.
    #[track_caller]
    pub fn elapsed(&self) -> Result<Duration, SystemTimeError> {
        Self::now().duration_since(*self)
    }

    /// Returns `self + duration`, or `None` on overflow.
    pub fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    /// Returns `self - duration`, or `None` on overflow.
    pub fn checked_sub(&self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

impl Add<Duration> for SystemTime {
    type Output = Self;
    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration)
    }
}

impl AddAssign<Duration> for SystemTime {
    fn add_assign(&mut self, duration: Duration) {
        self.0 += duration;
    }
}

impl Sub<Duration> for SystemTime {
    type Output = Self;
    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

impl SubAssign<Duration> for SystemTime {
    fn sub_assign(&mut self, duration: Duration) {
        self.0 -= duration;
    }
}

impl From<time::SystemTime> for SystemTime {
    fn from(time: time::SystemTime) -> Self {
        Self(time)
    }
}

impl From<SystemTime> for time::SystemTime {
    fn from(time: SystemTime) -> Self {
        time.0
    }
}

impl fmt::Debug for SystemTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
