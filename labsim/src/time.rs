//! Defines an `Instant` based on virtual time, which advances with each operation and jumps ahead when all threads are
//! blocked.
//!
//! A simulated thread never waits in real time. Each operation takes about a microsecond of virtual time, and when
//! every thread is blocked, the clock jumps to the earliest deadline. A ten-second election therefore takes only
//! microseconds to simulate, and two runs with the same seed observe exactly the same times.
//!
//! Outside a simulation, [`Instant`] reads the system's monotonic clock. Virtual and real instants cannot be mixed:
//! comparing or subtracting them panics.
//!
//! A node can have its own clock, which may run fast or slow
//! ([`Node::set_clock_rate`](crate::node::Node::set_clock_rate)) or jump ahead. The node's threads use that clock for
//! both readings and timeouts. Instants from different nodes can be compared, but as with real machines, their clocks
//! may disagree.
//!
//! Boundary: this module reads clocks and compares instants. For blocking operations, see [`thread`](crate::thread),
//! [`sync`](crate::sync) and [`channel`](crate::channel).

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::sync::OnceLock;

use crate::base::execution_mode::{Mode, mode};
use crate::base::node_clock::{Seconds, nanos};
use crate::real;

pub use std::time::Duration;

/// A point in time. In a simulation, it is measured in virtual time since the start of the run.
///
/// ```
/// use labsim::time::{Duration, Instant};
/// use labsim::{Config, simulate, thread};
/// let outcome = simulate(Config::seed(1), || {
///     let (begun, nap) = (Instant::now(), Duration::from_secs(3600 / 2));
///     thread::sleep(nap);
///     begun.elapsed() - nap
/// });
/// // The half-hour sleep takes no real time, and overshoots by only an operation or two.
/// assert!(outcome.result.unwrap() < Duration::from_micros(10));
/// ```
#[derive(Clone, Copy)]
pub struct Instant {
    /// The distance from the clock's origin, in nanoseconds. `is_before` gives the direction.
    nanos: u64,
    /// Whether the instant is before the clock's origin, which can happen after subtracting a `Duration`.
    is_before: bool,
    clock: Clock,
}

/// The clock that an instant was read from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Clock {
    Virtual,
    Machine,
}

impl Instant {
    /// Returns the current time on the calling node's clock. In a simulation, the time is virtual and reading it counts
    /// as an operation, so two readings by the same thread always differ.
    #[track_caller]
    pub fn now() -> Self {
        match mode() {
            Mode::Simulated => {
                let place = std::panic::Location::caller();
                Self::at(crate::sim::with(|core| {
                    core.mark_time_used();
                    core.point(place);
                    core.clock_now()
                }))
            }
            Mode::Real => {
                real::check();
                Self { nanos: real::clock_reading(machine_nanos()), is_before: false, clock: Clock::Machine }
            }
            Mode::Outside => Self { nanos: machine_nanos(), is_before: false, clock: Clock::Machine },
        }
    }

    /// Returns the time from the start of the simulation to this instant, saturating at zero. The result includes any
    /// drift or jumps of the node's clock, unlike [`elapsed`](crate::elapsed). Returns `None` if the instant came from
    /// the real clock. This is not a simulator operation.
    pub fn since_start(self) -> Option<Duration> {
        (self.clock == Clock::Virtual).then(|| Duration::from_nanos(self.virtual_nanos()))
    }

    /// Creates a virtual `Instant` at `nanos` nanoseconds after the start of a simulation.
    pub(crate) fn at(nanos: u64) -> Self {
        Self { nanos, is_before: false, clock: Clock::Virtual }
    }

    /// Returns the nanoseconds from the start of the simulation to this instant. Panics if the instant came from the
    /// real clock.
    #[track_caller]
    pub(crate) fn virtual_nanos(self) -> u64 {
        self.assert_same_clock(&Self::at(0));
        if self.is_before { 0 } else { self.nanos }
    }

    /// Converts a `std::time::Instant` to an `Instant` on the real clock.
    pub(crate) fn from_std(instant: std::time::Instant) -> Self {
        let origin = machine_origin();
        let nanos = (instant.max(origin) - instant.min(origin)).as_nanos() as u64;
        Self { nanos, is_before: instant < origin, clock: Clock::Machine }
    }

    /// Converts an `Instant` on the real clock to a `std::time::Instant`. Returns `None` if it is too far in the future
    /// for std to represent. Panics if the instant is virtual.
    #[track_caller]
    pub(crate) fn to_std(self) -> Option<std::time::Instant> {
        self.assert_same_clock(&Self { nanos: 0, is_before: false, clock: Clock::Machine });
        let origin = machine_origin();
        let distance = Duration::from_nanos(self.nanos);
        if self.is_before { origin.checked_sub(distance).or(Some(origin)) } else { origin.checked_add(distance) }
    }

    /// Returns the time from `earlier` to this instant, or zero if `earlier` is later.
    #[track_caller]
    pub fn duration_since(&self, earlier: Instant) -> Duration {
        self.saturating_duration_since(earlier)
    }

    /// Returns the time from `earlier` to this instant, or zero if `earlier` is later.
    #[track_caller]
    pub fn saturating_duration_since(&self, earlier: Instant) -> Duration {
        self.checked_duration_since(earlier).unwrap_or_default()
    }

    /// Returns the time from `earlier` to this instant, or `None` if `earlier` is later.
    #[track_caller]
    pub fn checked_duration_since(&self, earlier: Instant) -> Option<Duration> {
        self.assert_same_clock(&earlier);
        (self.signed() >= earlier.signed())
            .then(|| Duration::from_nanos(nanos(self.signed().abs_diff(earlier.signed()))))
    }

    /// Returns the time that has passed since this instant, or zero if it is in the future.
    #[track_caller]
    pub fn elapsed(&self) -> Duration {
        Self::now().saturating_duration_since(*self)
    }

    /// Returns `self + duration`, or `None` if the result exceeds the clock's range of 584 years.
    pub fn checked_add(&self, duration: Duration) -> Option<Instant> {
        self.moved(duration.as_nanos() as i128)
    }

    /// Returns `self - duration`, or `None` if the result is more than a century before the clock's origin.
    pub fn checked_sub(&self, duration: Duration) -> Option<Instant> {
        self.moved(-(duration.as_nanos() as i128))
    }

    #[inline]
    fn signed(&self) -> i128 {
        if self.is_before { -i128::from(self.nanos) } else { self.nanos.into() }
    }

    fn moved(&self, nanos: i128) -> Option<Self> {
        const CENTURY_NANOS: i128 = 36_525 * 86_400 * 1_000_000_000;
        let moved = Some(self.signed() + nanos).filter(|moved| *moved >= -CENTURY_NANOS)?;
        Some(Self { nanos: moved.unsigned_abs().try_into().ok()?, is_before: moved < 0, clock: self.clock })
    }

    #[inline]
    #[track_caller]
    fn assert_same_clock(&self, other: &Instant) {
        if self.clock != other.clock {
            panic_for_two_clocks(self.clock, other.clock);
        }
    }
}

#[cold]
#[track_caller]
fn panic_for_two_clocks(one: Clock, other: Clock) -> ! {
    panic!(
        "cannot combine an Instant from the {one:?} clock with one from the {other:?} clock; do not pass Instants \
         into or out of a simulation"
    );
}

/// Returns the nanoseconds elapsed on the system's monotonic clock since the first call in this process.
pub(crate) fn machine_nanos() -> u64 {
    machine_origin().elapsed().as_nanos() as u64
}

fn machine_origin() -> std::time::Instant {
    static ORIGIN: OnceLock<std::time::Instant> = OnceLock::new();
    *ORIGIN.get_or_init(std::time::Instant::now)
}

impl PartialEq for Instant {
    #[track_caller]
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Instant {}

impl Hash for Instant {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.nanos.hash(state);
    }
}

impl PartialOrd for Instant {
    #[track_caller]
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Instant {
    #[track_caller]
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.assert_same_clock(other);
        self.signed().cmp(&other.signed())
    }
}

impl Add<Duration> for Instant {
    type Output = Instant;
    #[track_caller]
    fn add(self, duration: Duration) -> Instant {
        self.checked_add(duration).expect("clock overflow: the maximum time is 584 years")
    }
}

impl AddAssign<Duration> for Instant {
    #[track_caller]
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl Sub<Duration> for Instant {
    type Output = Instant;
    #[track_caller]
    fn sub(self, duration: Duration) -> Instant {
        self.checked_sub(duration).expect("an Instant cannot be more than a century before the start of the run")
    }
}

impl SubAssign<Duration> for Instant {
    #[track_caller]
    fn sub_assign(&mut self, duration: Duration) {
        *self = *self - duration;
    }
}

impl Sub for Instant {
    type Output = Duration;
    #[track_caller]
    fn sub(self, earlier: Instant) -> Duration {
        self.duration_since(earlier)
    }
}

/// Formats the instant as seconds with three decimal places, such as `12.345s`. The value is truncated rather than
/// rounded, so an event never appears later than it happened.
impl fmt::Display for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.is_before { "-" } else { "" }, Seconds(self.nanos))
    }
}

impl fmt::Debug for Instant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
