//! Timer channels. `after`, `at`, `tick` and `Timer` deliver a timestamp when they expire, and `never` delivers
//! nothing.
//!
//! The expiration logic is in `simulated.rs` and `os_thread_timer.rs`.

use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use super::os_thread_timer::Alarm;
use super::simulated::{Channel, Clock, Unread};
use super::{Receiver, ReceiverKind, mode_outside};
use crate::base::execution_mode::{Mode, mode};
use crate::time::Instant;
use crate::{dispatch, sim};

/// A timer that can be reset and stopped, like `time.Timer` in Go 1.23.
///
/// When the timer expires, its [`receiver`](Self::receiver) delivers one *tick*, which is the `Instant` at which the
/// timer was due. [`reset`](Self::reset) and [`stop`](Self::stop) discard any pending tick, so you never need to drain
/// the channel. Neither method blocks. You can call them from any thread, even while holding a lock or while another
/// thread is waiting for the tick. Clones refer to the same timer.
///
/// A timer does not use a background thread, so there is no thread to shut down. It follows the clock of the node whose
/// threads use it.
///
/// A timer can be reset after a thread has received a tick but before that thread has acquired your lock. If this race
/// matters, store the deadline in the locked state, set the timer with [`reset_at`](Self::reset_at), and compare the
/// deadline with the current time after acquiring the lock.
///
/// ```
/// use labsim::channel::{self, Timer};
/// use labsim::thread;
/// use labsim::time::Duration;
/// const TIMEOUT: Duration = Duration::from_millis(300);
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let timer = Timer::new(TIMEOUT);
///     let (_alive, killed) = channel::bounded::<()>(0);
///     let theirs = timer.clone();
///     thread::spawn("heartbeats", move || {
///         for _ in 0..5 {
///             thread::sleep(Duration::from_millis(100));
///             theirs.reset(TIMEOUT);
///         }
///     });
///     labsim::select! {
///         recv(timer.receiver()) -> tick => format!("no heartbeat until {}", tick.unwrap()),
///         recv(killed) -> _ => "killed".to_owned(),
///     }
/// });
/// assert_eq!(outcome.result.unwrap(), "no heartbeat until 0.800s");
/// ```
#[derive(Clone, Debug)]
pub struct Timer {
    ticks: Receiver<Instant>,
}

impl Timer {
    /// Creates a timer that expires `duration` from now.
    #[track_caller]
    pub fn new(duration: Duration) -> Self {
        let timer = Self::stopped();
        timer.reset(duration);
        timer
    }

    /// Creates a timer that does not run until it is reset.
    #[track_caller]
    pub fn stopped() -> Self {
        let ticks = match mode() {
            Mode::Simulated => simulated(None, None),
            Mode::Real | Mode::Outside => alarm(None, None),
        };
        Self { ticks }
    }

    /// Returns the receiver that delivers the ticks, for use with `recv` or [`select!`](crate::select). It is never
    /// disconnected. If several threads are waiting for a tick, only one of them gets it.
    pub fn receiver(&self) -> &Receiver<Instant> {
        &self.ticks
    }

    /// Restarts the timer so that it expires `duration` from now, whether it is currently running, stopped or expired.
    /// Returns true if this cancels a pending tick, meaning that the timer was running or its tick had not been
    /// received yet.
    #[track_caller]
    pub fn reset(&self, duration: Duration) -> bool {
        self.set(Instant::now().checked_add(duration))
    }

    /// Restarts the timer so that it expires at `deadline`, or immediately if the deadline has passed. Like
    /// [`reset`](Self::reset), returns true if this cancels a pending tick.
    ///
    /// # Panics
    ///
    /// Panics if `deadline` comes from a different clock. See [`Instant`].
    #[track_caller]
    pub fn reset_at(&self, deadline: Instant) -> bool {
        self.set(Some(deadline))
    }

    /// Stops the timer until it is reset. Like [`reset`](Self::reset), returns true if the timer was running or its
    /// tick had not been received yet. Any thread that is waiting for the tick keeps waiting.
    #[track_caller]
    pub fn stop(&self) -> bool {
        self.set(None)
    }

    #[track_caller]
    fn set(&self, due: Option<Instant>) -> bool {
        let place = Location::caller();
        // A killed thread's destructors must not affect the timer.
        match &self.ticks.0 {
            ReceiverKind::Simulated(channel) => sim::inside(place, |core| {
                core.point(place);
                channel.owner.in_simulation(core, place);
                !core.is_dying() && channel.set_due(core, due.map(Instant::virtual_nanos))
            }),
            ReceiverKind::Alarm(alarm, _) => {
                mode_outside();
                dispatch::check();
                // Convert the deadline now, so that an `Instant` from the wrong clock causes a panic in the caller
                // instead of in the waiting thread.
                let due = due.filter(|due| due.to_std().is_some());
                !dispatch::is_dying() && alarm.set(due)
            }
            _ => unreachable!("`stopped` makes no such receiver"),
        }
    }
}

/// Returns a receiver that delivers one message after `duration`. The message is the `Instant` at which the timer was
/// due. The channel is never disconnected, so a second receive blocks forever.
///
/// The duration is measured from this call, not from the start of the receive. If the receiver is cloned, only one of
/// the clones gets the message.
///
/// ```
/// use labsim::channel::{self, after};
/// use labsim::time::Duration;
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let (_tx, rx) = channel::unbounded::<u32>();
///     labsim::select! {
///         recv(rx) -> message => panic!("nobody sends, and yet {message:?} came"),
///         recv(after(Duration::from_secs(5))) -> moment => moment.unwrap(),
///     }
/// });
/// assert_eq!(outcome.result.unwrap().to_string(), "5.000s");
/// ```
#[track_caller]
pub fn after(duration: Duration) -> Receiver<Instant> {
    Instant::now().checked_add(duration).map_or_else(never, at)
}

/// Returns a receiver that delivers one message at `moment`, or immediately if that time has passed. The message is
/// `moment` itself.
///
/// # Panics
///
/// Panics if `moment` comes from a different clock. See [`Instant`].
#[track_caller]
pub fn at(moment: Instant) -> Receiver<Instant> {
    match mode() {
        Mode::Simulated => simulated(Some(moment.virtual_nanos()), None),
        Mode::Real => moment.to_std().map_or_else(never, |_| alarm(Some(moment), None)),
        Mode::Outside => match moment.to_std() {
            Some(moment) => Receiver(ReceiverKind::RealTimer(crossbeam_channel::at(moment), |moment| moment)),
            None => never(),
        },
    }
}

/// Returns a receiver that delivers a message every `duration`, starting `duration` from now. Each message is the
/// `Instant` at which it was due. The channel is never disconnected.
///
/// At most one message is pending at a time. If a message is received late, the next one is due `duration` after that
/// receive.
///
/// ```
/// use labsim::channel::tick;
/// use labsim::time::Duration;
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let ticks = tick(Duration::from_millis(100));
///     ticks.iter().take(3).map(|moment| moment.to_string()).collect::<Vec<_>>()
/// });
/// assert_eq!(outcome.result.unwrap(), ["0.100s", "0.200s", "0.300s"]);
/// ```
#[track_caller]
pub fn tick(duration: Duration) -> Receiver<Instant> {
    match mode() {
        Mode::Simulated => match Instant::now().checked_add(duration) {
            Some(first) => simulated(Some(first.virtual_nanos()), Some(duration)),
            None => never(),
        },
        Mode::Real => alarm(Instant::now().checked_add(duration), Some(duration)),
        Mode::Outside => Receiver(ReceiverKind::RealTimer(crossbeam_channel::tick(duration), |moment| moment)),
    }
}

/// Returns a receiver that never delivers a message and is never disconnected. Use it to disable a `select!` arm.
pub const fn never<T>() -> Receiver<T> {
    Receiver(ReceiverKind::Never)
}

/// Creates a temporary channel for a receive on [`never()`] to block on. The `never()` receiver does not belong to any
/// run, so it has no underlying channel of its own.
#[track_caller]
pub(super) fn silent<T>() -> Receiver<T> {
    Receiver(match mode() {
        // The sender count stays at 1 although no `Sender` exists, so the channel stays empty and connected.
        Mode::Simulated => ReceiverKind::Simulated(Channel::new(Some(0), Unread::DropWithReceivers, None)),
        Mode::Real | Mode::Outside => ReceiverKind::Real(crossbeam_channel::never(), None),
    })
}

#[track_caller]
fn simulated(due: Option<u64>, period: Option<Duration>) -> Receiver<Instant> {
    let clock = Clock { due, period, as_message: |moment| moment };
    Receiver(ReceiverKind::Simulated(Channel::new(Some(1), Unread::DropWithReceivers, Some(clock))))
}

/// Creates a timer for OS threads. Unlike crossbeam's timers, it follows the node's clock.
fn alarm(due: Option<Instant>, period: Option<Duration>) -> Receiver<Instant> {
    Receiver(ReceiverKind::Alarm(Arc::new(Alarm::new(due, period)), |moment| moment))
}
