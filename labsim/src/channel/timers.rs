//! Receivers whose messages are moments: `after`, `at` and `tick`; and `never`.
//!
//! Boundary: makes them. When a message is due is decided in `simulated.rs`.

use std::time::Duration;

use super::simulated::{Channel, Clock};
use super::{Receiver, ReceiverKind};
use crate::base::mode::{Mode, mode};
use crate::time::Instant;

/// A receiver that brings one message, `duration` from now: the moment that it
/// is due. It is never disconnected: a second receive waits for ever.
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

/// A receiver that brings one message at `moment`: that moment. If it has
/// passed already, the message is there at once.
///
/// # Panics
///
/// If `moment` is one of another clock: see [`Instant`].
#[track_caller]
pub fn at(moment: Instant) -> Receiver<Instant> {
    match mode() {
        Mode::Simulated => timer(moment, None),
        Mode::Real | Mode::Outside => match moment.to_std() {
            Some(moment) => Receiver(ReceiverKind::RealTimer(crossbeam_channel::at(moment), |moment| moment)),
            None => never(),
        },
    }
}

/// A receiver that brings a message each `duration`, the first one `duration`
/// from now: the moments that they are due. It is never disconnected.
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
            Some(first) => timer(first, Some(duration)),
            None => never(),
        },
        Mode::Real | Mode::Outside => {
            crate::real::check();
            Receiver(ReceiverKind::RealTimer(crossbeam_channel::tick(duration), |moment| moment))
        }
    }
}

/// A receiver that never brings anything, and is never disconnected: an arm of
/// a selection that is switched off.
#[track_caller]
pub fn never<T>() -> Receiver<T> {
    match mode() {
        // It counts a sender, which is never gone, and never sends.
        Mode::Simulated => {
            let channel = Channel::new(Some(0), None);
            channel.queue.lock().is_never = true;
            Receiver(ReceiverKind::Simulated(channel))
        }
        Mode::Real | Mode::Outside => Receiver(ReceiverKind::Real(crossbeam_channel::never())),
    }
}

#[track_caller]
fn timer(first: Instant, period: Option<Duration>) -> Receiver<Instant> {
    let clock = Clock { due: Some(first.virtual_nanos()), period, as_message: |moment| moment };
    Receiver(ReceiverKind::Simulated(Channel::new(Some(1), Some(clock))))
}
