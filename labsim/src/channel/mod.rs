//! Channels with the same names, signatures and error types as crossbeam-channel 0.5.
//!
//! A channel belongs to the world in which it was created. In a simulation, every send and receive is a simulator
//! operation, and the seed determines which of several waiting threads is woken. Outside a simulation, these types wrap
//! real crossbeam channels.
//!
//! [`bounded(0)`](bounded) passes each message directly from a sender to a receiver. [`after`], [`at`], [`tick`] and
//! [`never()`] return receivers that have no sender. A [`Timer`] provides a similar receiver, but can also be reset and
//! stopped. [`select!`](crate::select) and [`Select`] wait on multiple channels.
//!
//! When its last receiver is dropped, an [`unbounded`] channel drops its unread messages. As in crossbeam, a
//! [`bounded`] channel keeps them until its last sender is dropped too. This matters if an unread request contains the
//! sender for a reply channel: as long as the requesting thread keeps its sender for the bounded channel, the reply
//! channel is never disconnected, and the thread waits forever.
//!
//! A killed thread drops its senders and receivers like any other values, so the other side sees the channel
//! disconnect. A send from one of its destructors fails as if no receivers were left.
//!
//! Boundary: channels carry messages between the threads of one world. Messages between nodes are sent as bytes over
//! [`links`](crate::links).

use std::collections::VecDeque;
use std::mem::ManuallyDrop;
use std::panic::{Location, RefUnwindSafe, UnwindSafe};
use std::sync::Arc;
use std::time::Duration;

use self::os_thread_timer::Alarm;
use self::simulated::{Channel, Unread};
use self::simulated_select::{Selectable, Side};
use self::unread_cleanup::Gate;
use crate::base::execution_mode::{Mode, mode};
use crate::sync::{Timeout, opaque};
use crate::time::Instant;
use crate::{dispatch, sim};

#[doc(inline)]
pub use crate::{select, select_biased};
pub use crossbeam_channel::{RecvError, RecvTimeoutError, SendError, SendTimeoutError, TryRecvError, TrySendError};

mod iter;
mod macros;
mod os_thread_timer;
mod os_threads;
mod rendezvous;
mod select;
mod simulated;
mod simulated_select;
mod timers;
mod unread_cleanup;

pub use self::iter::{IntoIter, Iter, TryIter};
pub use self::select::{
    ReadyTimeoutError, Select, SelectTimeoutError, SelectedOperation, TryReadyError, TrySelectError,
};
pub use self::timers::{Timer, after, at, never, tick};

/// Creates a channel of unlimited capacity, on which `send` never blocks.
///
/// ```
/// use labsim::{channel, thread};
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let (tx, rx) = channel::unbounded();
///     thread::spawn("producer", move || (0..3).for_each(|n| tx.send(n).unwrap()));
///     rx.iter().sum::<i32>()
/// });
/// assert_eq!(outcome.result.unwrap(), 3);
/// ```
#[track_caller]
pub fn unbounded<T>() -> (Sender<T>, Receiver<T>) {
    match mode() {
        Mode::Simulated => simulated(None, Unread::DropWithReceivers),
        Mode::Real | Mode::Outside => real_ends(crossbeam_channel::unbounded(), None),
    }
}

/// Creates a channel that holds at most `capacity` messages. `send` blocks while the channel is full.
///
/// A zero-capacity channel hands each message directly to a receiver. `send` returns once a receiver has taken the
/// message, and `try_send` fails unless a receiver is already waiting.
///
/// ```
/// use labsim::{channel, thread};
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let (tx, rx) = channel::bounded(0);
///     assert!(tx.try_send("nobody waits").is_err());
///     let receiver = thread::spawn("receiver", move || rx.recv());
///     tx.send("taken").unwrap();
///     receiver.join().unwrap()
/// });
/// assert_eq!(outcome.result.unwrap(), Ok("taken"));
/// ```
#[track_caller]
pub fn bounded<T>(capacity: usize) -> (Sender<T>, Receiver<T>) {
    match mode() {
        Mode::Simulated => simulated(Some(capacity), Unread::DropWithLastEnd),
        Mode::Real | Mode::Outside => real_ends(crossbeam_channel::bounded(capacity), None),
    }
}

/// Creates a [`bounded`] channel whose unread messages are dropped when its receiver is dropped, as in std. Its ends
/// must not be used in a `select`, and its receiver must not be cloned.
#[track_caller]
pub(crate) fn bounded_as_in_std<T>(capacity: usize) -> (Sender<T>, Receiver<T>) {
    match mode() {
        Mode::Simulated => simulated(Some(capacity), Unread::DropWithReceivers),
        Mode::Real | Mode::Outside => {
            real_ends(crossbeam_channel::bounded(capacity), (capacity > 0).then(|| Arc::new(Gate::new())))
        }
    }
}

#[track_caller]
fn simulated<T>(capacity: Option<usize>, unread: Unread) -> (Sender<T>, Receiver<T>) {
    let channel = Channel::new(capacity, unread, None);
    (Sender(SenderKind::Simulated(Arc::clone(&channel))), Receiver(ReceiverKind::Simulated(channel)))
}

fn real_ends<T>(
    (tx, rx): (crossbeam_channel::Sender<T>, crossbeam_channel::Receiver<T>),
    gate: Option<Arc<Gate>>,
) -> (Sender<T>, Receiver<T>) {
    (Sender(SenderKind::Real(tx, gate.clone())), Receiver(ReceiverKind::Real(rx, gate)))
}

/// Drops the messages, oldest first. As in crossbeam and std, if a destructor panics, the remaining messages are
/// leaked, because a second panic would abort the process.
fn drop_unread<T>(messages: VecDeque<T>) {
    let mut messages = ManuallyDrop::new(messages);
    while messages.pop_front().is_some() {}
    drop(ManuallyDrop::into_inner(messages));
}

/// Returns the calling thread's mode, which is either `Real` or `Outside`. Panics in a simulation, because a simulation
/// must not use a channel that was created outside it.
#[track_caller]
fn mode_outside() -> Mode {
    let mode = mode();
    assert!(mode != Mode::Simulated, "{CREATED_OUTSIDE}");
    mode
}

const CREATED_OUTSIDE: &str = "this simulation used a channel that was created outside it; create the channel inside \
    the simulation, and return results from the body";

/// The sending end of a channel. Clones send into the same channel.
///
/// All send methods fail once every receiver has been dropped. The error contains the unsent message.
pub struct Sender<T>(SenderKind<T>);

/// The receiving end of a channel. Clones share the channel, and each message goes to one of them.
///
/// All receive methods fail once the channel is empty and every sender has been dropped.
pub struct Receiver<T>(ReceiverKind<T>);

enum SenderKind<T> {
    Simulated(Arc<Channel<T>>),
    Real(crossbeam_channel::Sender<T>, Option<Arc<Gate>>),
}

enum ReceiverKind<T> {
    Simulated(Arc<Channel<T>>),
    Real(crossbeam_channel::Receiver<T>, Option<Arc<Gate>>),
    /// The receiver of a crossbeam timer channel on OS threads. The function converts each tick to the message type
    /// `T`. `T` is always `Instant` here, but the compiler cannot know that in generic code.
    RealTimer(crossbeam_channel::Receiver<std::time::Instant>, fn(Instant) -> T),
    /// The receiver of a resettable [`Timer`] on OS threads. The function converts each tick to the message type `T`,
    /// which is always `Instant`.
    Alarm(Arc<Alarm>, fn(Instant) -> T),
    /// The receiver that [`never()`] returns.
    Never,
}

impl<T> Sender<T> {
    /// Sends a message, blocking while the channel is full.
    #[track_caller]
    pub fn send(&self, message: T) -> Result<(), SendError<T>> {
        self.send_within(message, Timeout::Never).map_err(|error| SendError(error.into_inner()))
    }

    /// Sends a message without waiting. Fails if the channel is full.
    #[track_caller]
    pub fn try_send(&self, message: T) -> Result<(), TrySendError<T>> {
        self.send_within(message, Timeout::Zero).map_err(|error| match error {
            SendTimeoutError::Timeout(back) => TrySendError::Full(back),
            SendTimeoutError::Disconnected(back) => TrySendError::Disconnected(back),
        })
    }

    /// Sends a message, waiting up to `timeout` for space in the channel.
    #[track_caller]
    pub fn send_timeout(&self, message: T, timeout: Duration) -> Result<(), SendTimeoutError<T>> {
        self.send_within(message, Timeout::After(timeout))
    }

    /// Like [`send_timeout`](Self::send_timeout), but takes a deadline instead of a timeout.
    #[track_caller]
    pub fn send_deadline(&self, message: T, deadline: Instant) -> Result<(), SendTimeoutError<T>> {
        self.send_timeout(message, deadline.saturating_duration_since(Instant::now()))
    }

    #[track_caller]
    fn send_within(&self, message: T, timeout: Timeout) -> Result<(), SendTimeoutError<T>> {
        let place = Location::caller();
        match &self.0 {
            SenderKind::Simulated(channel) => sim::inside(place, |core| {
                core.point(place);
                let serial = channel.owner.in_simulation(core, place);
                core.record_put(serial, &message, place);
                channel.send(core, message, timeout, place)
            }),
            SenderKind::Real(tx, None) => os_threads::send(tx, message, timeout),
            SenderKind::Real(tx, Some(gate)) => gate.send(tx, message, timeout),
        }
    }

    /// Returns the number of messages in the channel.
    #[track_caller]
    pub fn len(&self) -> usize {
        dispatch::begin_operation(Location::caller());
        match &self.0 {
            SenderKind::Simulated(channel) => channel.len(Location::caller()),
            SenderKind::Real(tx, _) => tx.len(),
        }
    }

    /// Returns true if the channel is empty.
    #[track_caller]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns true if the channel is full.
    #[track_caller]
    pub fn is_full(&self) -> bool {
        self.capacity() == Some(self.len())
    }

    /// Returns the channel's capacity, or `None` if it is unbounded.
    pub fn capacity(&self) -> Option<usize> {
        match &self.0 {
            SenderKind::Simulated(channel) => channel.capacity,
            SenderKind::Real(tx, _) => tx.capacity(),
        }
    }

    /// Returns true if both senders belong to the same channel.
    pub fn same_channel(&self, other: &Sender<T>) -> bool {
        match (&self.0, &other.0) {
            (SenderKind::Simulated(a), SenderKind::Simulated(b)) => Arc::ptr_eq(a, b),
            (SenderKind::Real(a, _), SenderKind::Real(b, _)) => a.same_channel(b),
            _ => false,
        }
    }
}

impl<T> Receiver<T> {
    /// Receives the oldest message, blocking while the channel is empty.
    #[inline] // Every extra stack frame slows down unwinding.
    #[track_caller]
    pub fn recv(&self) -> Result<T, RecvError> {
        self.receive(Timeout::Never).map_err(|_| RecvError)
    }

    /// Receives the oldest message without blocking. Fails if the channel is empty.
    #[track_caller]
    pub fn try_recv(&self) -> Result<T, TryRecvError> {
        self.receive(Timeout::Zero).map_err(|error| match error {
            RecvTimeoutError::Timeout => TryRecvError::Empty,
            RecvTimeoutError::Disconnected => TryRecvError::Disconnected,
        })
    }

    /// Receives the oldest message, waiting up to `timeout` for one to arrive.
    #[track_caller]
    pub fn recv_timeout(&self, timeout: Duration) -> Result<T, RecvTimeoutError> {
        self.receive(Timeout::After(timeout))
    }

    /// Like [`recv_timeout`](Self::recv_timeout), but takes a deadline instead of a timeout.
    #[track_caller]
    pub fn recv_deadline(&self, deadline: Instant) -> Result<T, RecvTimeoutError> {
        self.recv_timeout(deadline.saturating_duration_since(Instant::now()))
    }

    #[track_caller]
    fn receive(&self, timeout: Timeout) -> Result<T, RecvTimeoutError> {
        let place = Location::caller();
        match &self.0 {
            ReceiverKind::Simulated(channel) => sim::inside(place, |core| {
                core.point(place);
                let serial = channel.owner.in_simulation(core, place);
                if timeout != Timeout::Zero {
                    core.no_lock_held_at_channel("receives", place, || channel.is_ready(core, Side::Receive));
                }
                let received = channel.receive(core, timeout.until(core), place);
                received.inspect(|message| core.record_take(serial, message, place))
            }),
            ReceiverKind::Never => timers::silent().receive(timeout),
            ReceiverKind::Real(rx, _) => os_threads::receive(rx, timeout),
            ReceiverKind::RealTimer(rx, as_message) => os_threads::receive_tick(rx, timeout).map(as_message),
            ReceiverKind::Alarm(alarm, as_message) => receive_alarm(alarm, timeout).map(as_message),
        }
    }

    /// Returns the number of messages in the channel.
    #[track_caller]
    pub fn len(&self) -> usize {
        dispatch::begin_operation(Location::caller());
        match &self.0 {
            ReceiverKind::Simulated(channel) => channel.len(Location::caller()),
            ReceiverKind::Real(rx, _) => rx.len(),
            ReceiverKind::RealTimer(rx, _) => rx.len(),
            ReceiverKind::Alarm(alarm, _) => alarm.is_due().into(),
            ReceiverKind::Never => 0,
        }
    }

    /// Returns true if the channel is empty.
    #[track_caller]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns true if the channel is full.
    #[track_caller]
    pub fn is_full(&self) -> bool {
        self.capacity() == Some(self.len())
    }

    /// Returns the channel's capacity, or `None` if it is unbounded.
    pub fn capacity(&self) -> Option<usize> {
        match &self.0 {
            ReceiverKind::Simulated(channel) => channel.capacity,
            ReceiverKind::Real(rx, _) => rx.capacity(),
            ReceiverKind::RealTimer(rx, _) => rx.capacity(),
            ReceiverKind::Alarm(..) => Some(1),
            ReceiverKind::Never => Some(0),
        }
    }

    /// Returns true if both receivers belong to the same channel.
    pub fn same_channel(&self, other: &Receiver<T>) -> bool {
        match (&self.0, &other.0) {
            (ReceiverKind::Simulated(a), ReceiverKind::Simulated(b)) => Arc::ptr_eq(a, b),
            (ReceiverKind::Never, ReceiverKind::Never) => true,
            (ReceiverKind::Real(a, _), ReceiverKind::Real(b, _)) => a.same_channel(b),
            (ReceiverKind::RealTimer(a, _), ReceiverKind::RealTimer(b, _)) => a.same_channel(b),
            (ReceiverKind::Alarm(a, _), ReceiverKind::Alarm(b, _)) => Arc::ptr_eq(a, b),
            _ => false,
        }
    }

    /// Returns an iterator that waits for each message, and ends once the channel is empty and disconnected.
    pub fn iter(&self) -> Iter<'_, T> {
        Iter { receiver: self }
    }

    /// Returns a non-blocking iterator over the queued messages.
    pub fn try_iter(&self) -> TryIter<'_, T> {
        TryIter { receiver: self }
    }
}

/// Blocks an OS thread until a resettable timer expires.
#[track_caller]
fn receive_alarm(alarm: &Arc<Alarm>, timeout: Timeout) -> Result<Instant, RecvTimeoutError> {
    mode_outside();
    let ticks = Receiver(ReceiverKind::Alarm(Arc::clone(alarm), |moment| moment));
    let mut select = Select::new();
    select.recv(&ticks);
    let selected = select.run(timeout, Location::caller()).ok_or(RecvTimeoutError::Timeout)?;
    Ok(selected.recv(&ticks)?)
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Self(match &self.0 {
            SenderKind::Simulated(channel) => {
                channel.queue.lock().senders += 1;
                SenderKind::Simulated(Arc::clone(channel))
            }
            SenderKind::Real(tx, gate) => SenderKind::Real(tx.clone(), gate.clone()),
        })
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Self(match &self.0 {
            ReceiverKind::Simulated(channel) => {
                channel.queue.lock().receivers += 1;
                ReceiverKind::Simulated(Arc::clone(channel))
            }
            ReceiverKind::Real(rx, gate) => ReceiverKind::Real(rx.clone(), gate.clone()),
            ReceiverKind::RealTimer(rx, as_message) => ReceiverKind::RealTimer(rx.clone(), *as_message),
            ReceiverKind::Alarm(alarm, as_message) => ReceiverKind::Alarm(Arc::clone(alarm), *as_message),
            ReceiverKind::Never => ReceiverKind::Never,
        })
    }
}

impl<T> Drop for Sender<T> {
    fn drop(&mut self) {
        if let SenderKind::Simulated(channel) = &self.0 {
            channel.drop_end(Side::Send);
        }
    }
}

impl<T> Drop for Receiver<T> {
    fn drop(&mut self) {
        match &self.0 {
            ReceiverKind::Simulated(channel) => channel.drop_end(Side::Receive),
            ReceiverKind::Real(rx, Some(gate)) => gate.close(rx),
            ReceiverKind::Real(_, None)
            | ReceiverKind::RealTimer(..)
            | ReceiverKind::Alarm(..)
            | ReceiverKind::Never => {}
        }
    }
}

// As in crossbeam, a panic cannot leave a channel in an inconsistent state.
impl<T> UnwindSafe for Sender<T> {}
impl<T> RefUnwindSafe for Sender<T> {}
impl<T> UnwindSafe for Receiver<T> {}
impl<T> RefUnwindSafe for Receiver<T> {}

opaque!(Sender<T>, Receiver<T>, Select<'a>, SelectedOperation<'a>);
