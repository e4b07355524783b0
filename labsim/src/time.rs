//! Defines `Instant` on virtual time, which advances as threads take steps and jumps ahead when all of them wait.
//!
//! A simulated thread never waits for the machine. Each of its steps costs
//! about a microsecond of virtual time, and when every thread is blocked, the
//! clock is set to the earliest deadline. A ten-second election therefore costs
//! microseconds, and two runs of one seed see the same moments in the same order.
//!
//! Outside a simulation the same [`Instant`] reads the machine's monotonic
//! clock. The two kinds never mix: comparing or subtracting them panics.
//!
//! A node may have a clock of its own, which goes fast or slow
//! ([`Node::set_clock_rate`](crate::node::Node::set_clock_rate)) or ahead. Its
//! threads read that clock and wait by it. Moments of two nodes can be compared, as
//! numbers that two machines disagree about.
//!
//! Boundary: reads clocks and compares moments. Waiting is in
//! [`thread`](crate::thread), [`sync`](crate::sync) and
//! [`channel`](crate::channel).

use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::sync::OnceLock;

use crate::base::execution_mode::{Mode, mode};
use crate::base::node_clock::{Seconds, nanos};
use crate::real;

pub use std::time::Duration;

/// A moment in time. In a simulation it is the virtual time since the run began.
///
/// ```
/// use labsim::time::{Duration, Instant};
/// use labsim::{Config, simulate, thread};
/// let outcome = simulate(Config::seed(1), || {
///     let (begun, nap) = (Instant::now(), Duration::from_secs(3600 / 2));
///     thread::sleep(nap);
///     begun.elapsed() - nap
/// });
/// // Half an hour, which took no time, and a step or two.
/// assert!(outcome.result.unwrap() < Duration::from_micros(10));
/// ```
#[derive(Clone, Copy)]
pub struct Instant {
    /// The distance in nanoseconds between this instant and the zero of its clock. If `is_before` is set, the instant
    /// lies that far before the zero.
    nanos: u64,
    /// Whether the instant lies before the zero of its clock, so that `nanos` counts backwards. Subtracting a
    /// `Duration` can lead there.
    is_before: bool,
    clock: Clock,
}

/// Which clock a moment was read from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Clock {
    Virtual,
    Machine,
}

impl Instant {
    /// Returns the current time on the clock of the caller's node, which is virtual in a simulation. There it takes a
    /// step, so two readings by one thread always differ.
    #[track_caller]
    pub fn now() -> Self {
        match mode() {
            Mode::Simulated => {
                let place = std::panic::Location::caller();
                Self::at(crate::sim::with(|core| {
                    core.has_used_time.set(true);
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

    /// Returns the time from the start of the simulation to this moment, or zero if it is earlier. Returns `None` for a
    /// moment of the real clock. Takes no step.
    pub fn since_start(self) -> Option<Duration> {
        (self.clock == Clock::Virtual).then(|| Duration::from_nanos(self.virtual_nanos()))
    }

    /// Creates the virtual `Instant` that lies `nanos` nanoseconds after the start of a simulation.
    pub(crate) fn at(nanos: u64) -> Self {
        Self { nanos, is_before: false, clock: Clock::Virtual }
    }

    /// Returns the nanoseconds from the start of the simulation to this moment. Panics for a moment of the real clock.
    #[track_caller]
    pub(crate) fn virtual_nanos(self) -> u64 {
        self.same_clock(&Self::at(0));
        if self.is_before { 0 } else { self.nanos }
    }

    /// Converts a `std::time::Instant` to an `Instant` of the machine's real clock.
    pub(crate) fn from_std(moment: std::time::Instant) -> Self {
        let origin = machine_origin();
        let nanos = (moment.max(origin) - moment.min(origin)).as_nanos() as u64;
        Self { nanos, is_before: moment < origin, clock: Clock::Machine }
    }

    /// Converts an `Instant` of the machine's real clock to a `std::time::Instant`. Returns `None` if it is too far in
    /// the future for std. Panics for a virtual one.
    #[track_caller]
    pub(crate) fn to_std(self) -> Option<std::time::Instant> {
        self.same_clock(&Self { nanos: 0, is_before: false, clock: Clock::Machine });
        let (origin, apart) = (machine_origin(), Duration::from_nanos(self.nanos));
        if self.is_before { origin.checked_sub(apart).or(Some(origin)) } else { origin.checked_add(apart) }
    }

    /// Returns the time from `earlier` to this moment, or zero if `earlier` is later.
    #[track_caller]
    pub fn duration_since(&self, earlier: Instant) -> Duration {
        self.saturating_duration_since(earlier)
    }

    /// Returns the time from `earlier` to this moment, or zero if `earlier` is later.
    #[track_caller]
    pub fn saturating_duration_since(&self, earlier: Instant) -> Duration {
        self.checked_duration_since(earlier).unwrap_or_default()
    }

    /// Returns the time from `earlier` to this moment, or `None` if `earlier` is later.
    #[track_caller]
    pub fn checked_duration_since(&self, earlier: Instant) -> Option<Duration> {
        self.same_clock(&earlier);
        (self.signed() >= earlier.signed())
            .then(|| Duration::from_nanos(nanos(self.signed().abs_diff(earlier.signed()))))
    }

    /// Returns the time that has passed since this moment, or zero if it is in the future.
    #[track_caller]
    pub fn elapsed(&self) -> Duration {
        Self::now().saturating_duration_since(*self)
    }

    /// Returns the moment `duration` later, or `None` if that is past the end of the clock (584 years).
    pub fn checked_add(&self, duration: Duration) -> Option<Instant> {
        self.moved(duration.as_nanos() as i128)
    }

    /// Returns the moment `duration` earlier, or `None` if that is over a century before the clock began.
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
    fn same_clock(&self, other: &Instant) {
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

/// Nanoseconds on the machine's monotonic clock since the first call in this process.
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
        self.same_clock(other);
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

/// Formats the instant as seconds with three decimals, such as `12.345s`. It truncates and does not round, so that an
/// event is never shown later than it was.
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
