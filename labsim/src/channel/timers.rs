//! Creates channels that deliver the time when a timer fires: `after`, `at`, `tick` and `Timer`. `never` delivers
//! nothing.
//!
//! When a message is due is decided in `simulated.rs` and `os_thread_timer.rs`.

use std::panic::Location;
use std::sync::Arc;
use std::time::Duration;

use super::os_thread_timer::Alarm;
use super::simulated::{Channel, Clock, Unread};
use super::{Receiver, ReceiverKind, mode_outside};
use crate::base::execution_mode::{Mode, mode};
use crate::time::Instant;
use crate::{dispatch, sim};

/// A timer that can be reset and stopped, like `time.Timer` of Go 1.23.
///
/// When the timer expires, its [`receiver`](Self::receiver) brings one *tick*: the moment at which it was due. After
/// [`reset`](Self::reset) or [`stop`](Self::stop), no tick from before can be received, so there is nothing to drain.
/// Neither call waits: make them from any thread, with a lock held or not, also while another thread waits for the tick.
/// Clones are the same timer.
///
/// A timer has no thread of its own, so it leaves none behind. It goes by the clock of the node whose threads use it.
///
/// A thread that has received a tick may still have to wait for your lock, and another thread may reset the timer
/// meanwhile. If that matters, keep the deadline under the lock, set the timer with [`reset_at`](Self::reset_at), and
/// compare the deadline with the clock once you have the lock.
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
            Mode::Real | Mode::Outside => Receiver(ReceiverKind::Alarm(Arc::new(Alarm::stopped()), |moment| moment)),
        };
        Self { ticks }
    }

    /// The receiver of the ticks, for `recv` or [`select!`](crate::select). It is never disconnected. If several threads
    /// wait for a tick, one of them gets it.
    pub fn receiver(&self) -> &Receiver<Instant> {
        &self.ticks
    }

    /// Restarts the timer, so that it expires `duration` from now. It may be running, stopped or expired. Returns true
    /// if this cancels a tick: the timer was running, or its tick was not received yet.
    #[track_caller]
    pub fn reset(&self, duration: Duration) -> bool {
        self.set(Instant::now().checked_add(duration))
    }

    /// Restarts the timer, so that it expires at `deadline`, or at once if that has passed. Returns true if this
    /// cancels a pending tick, as [`reset`](Self::reset) does.
    ///
    /// # Panics
    ///
    /// If `deadline` is a moment of another clock: see [`Instant`].
    #[track_caller]
    pub fn reset_at(&self, deadline: Instant) -> bool {
        self.set(Some(deadline))
    }

    /// Stops the timer until it is reset. Returns true if it was running or its tick was not received yet, as
    /// [`reset`](Self::reset) does. A thread that waits for the tick goes on waiting.
    #[track_caller]
    pub fn stop(&self) -> bool {
        self.set(None)
    }

    #[track_caller]
    fn set(&self, due: Option<Instant>) -> bool {
        let place = Location::caller();
        // What a dying thread does has no effect.
        match &self.ticks.0 {
            ReceiverKind::Simulated(channel) => sim::inside(place, |core| {
                core.point(place);
                channel.owner.in_simulation(core, place);
                !core.is_dying() && channel.set_due(core, due.map(Instant::virtual_nanos))
            }),
            ReceiverKind::Alarm(alarm, _) => {
                mode_outside();
                dispatch::check();
                // A moment of another clock panics here, and not in the thread that waits.
                let due = due.filter(|due| due.to_std().is_some());
                !dispatch::is_dying() && alarm.set(due)
            }
            _ => unreachable!("`stopped` makes no such receiver"),
        }
    }
}

/// Returns a receiver that gets one message after `duration`: the `Instant` at which it was due. It is never
/// disconnected, so a second receive waits for ever.
///
/// The time runs from this call, not from the receive. Clones share the message.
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

/// Returns a receiver that gets the message `moment` at that time, or at once if that time has passed.
///
/// # Panics
///
/// If `moment` is one of another clock: see [`Instant`].
#[track_caller]
pub fn at(moment: Instant) -> Receiver<Instant> {
    match mode() {
        Mode::Simulated => simulated(Some(moment.virtual_nanos()), None),
        Mode::Real | Mode::Outside => match moment.to_std() {
            Some(moment) => Receiver(ReceiverKind::RealTimer(crossbeam_channel::at(moment), |moment| moment)),
            None => never(),
        },
    }
}

/// Returns a receiver that gets a message every `duration`, first `duration` from now. Each message is the `Instant` at
/// which it was due. It is never disconnected.
///
/// At most one message waits to be received. If it was not taken in time, the next
/// one is due `duration` after it is taken.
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
        Mode::Real | Mode::Outside => {
            crate::real::check();
            Receiver(ReceiverKind::RealTimer(crossbeam_channel::tick(duration), |moment| moment))
        }
    }
}

/// Returns a receiver that never gets a message and is never disconnected. Use it to switch an arm of `select!` off.
pub const fn never<T>() -> Receiver<T> {
    Receiver(ReceiverKind::Never)
}

/// Returns a channel for one receive on [`never()`], which belongs to no run and so has nothing to wait on.
#[track_caller]
pub(super) fn silent<T>() -> Receiver<T> {
    Receiver(match mode() {
        // It counts a sender, which is never gone, and never sends.
        Mode::Simulated => ReceiverKind::Simulated(Channel::new(Some(0), Unread::GoWithReceivers, None)),
        Mode::Real | Mode::Outside => ReceiverKind::Real(crossbeam_channel::never(), None),
    })
}

#[track_caller]
fn simulated(due: Option<u64>, period: Option<Duration>) -> Receiver<Instant> {
    let clock = Clock { due, period, as_message: |moment| moment };
    Receiver(ReceiverKind::Simulated(Channel::new(Some(1), Unread::GoWithReceivers, Some(clock))))
}
