//! Selection: one of several sends and receives, whichever can go on first.
//!
//! [`Select`] is the list of operations, [`SelectedOperation`] the one that was claimed for the
//! thread, which has to finish it. In a simulation `choose.rs` claims; outside, crossbeam does,
//! with the thread's cancellation as one more operation.
//!
//! Left out: crossbeam's `ready`, which finishes nothing, and its biased
//! selection.
//!
//! Boundary: the public interface. Channels carry the operations out.

use std::panic::Location;
use std::time::Duration;

use crossbeam_channel::{RecvError, SendError};

use super::choose::{Claim, Operation, Side, choose};
use super::{MADE_OUTSIDE, Receiver, ReceiverKind, Sender, SenderKind, mode_outside};
use crate::base::ids::CallSite;
use crate::base::mode::{Mode, mode};
use crate::real;
use crate::sim::{self, Why};
use crate::sync::Timeout;
use crate::time::Instant;

pub use crossbeam_channel::{SelectTimeoutError, TrySelectError};

/// An end of a channel, of whatever type its messages are.
pub(super) trait End {
    /// Its operation in a simulation. If it was made outside there is none, and it is added to
    /// `select`.
    fn operation<'s>(&'s self, select: Option<&mut crossbeam_channel::Select<'s>>) -> Option<Operation<'s>>;
}

impl<T> End for Sender<T> {
    fn operation<'s>(&'s self, select: Option<&mut crossbeam_channel::Select<'s>>) -> Option<Operation<'s>> {
        match &self.0 {
            SenderKind::Simulated(channel) => return Some(Operation { target: &**channel, side: Side::Send }),
            SenderKind::Real(tx) => select.map(|select| select.send(tx)),
        };
        None
    }
}

impl<T> End for Receiver<T> {
    fn operation<'s>(&'s self, select: Option<&mut crossbeam_channel::Select<'s>>) -> Option<Operation<'s>> {
        match &self.0 {
            ReceiverKind::Simulated(channel) => return Some(Operation { target: &**channel, side: Side::Receive }),
            ReceiverKind::Real(rx) => select.map(|select| select.recv(rx)),
            ReceiverKind::RealTimer(rx, _) => select.map(|select| select.recv(rx)),
        };
        None
    }
}

/// A list of sends and receives, of which the first that can go on is taken.
///
/// As `crossbeam_channel::Select`; [`select!`](crate::select) is easier where
/// the list is known beforehand. An operation is ready too if it would fail
/// because the other end is gone. Selecting panics if a channel of the list
/// belongs to another world.
///
/// ```
/// use labsim::channel::{self, Select};
/// use labsim::thread;
/// let outcome = labsim::simulate(labsim::Config::seed(1), || {
///     let (senders, receivers): (Vec<_>, Vec<_>) = (0..3).map(|_| channel::unbounded()).unzip();
///     thread::spawn("sender", move || senders[1].send("from the second"));
///
///     let mut select = Select::new();
///     for rx in &receivers {
///         select.recv(rx);
///     }
///     let first = select.select();
///     let index = first.index();
///     (index, first.recv(&receivers[index]))
/// });
/// let (index, message) = outcome.result.unwrap();
/// assert!(index != 1 || message == Ok("from the second"));
/// ```
#[derive(Clone, Default)]
pub struct Select<'a> {
    /// Each with the index that the caller knows it by.
    ends: Vec<(usize, &'a dyn End)>,
    added: usize,
    /// In a real world, disconnected when the thread is cancelled: a thread that waits must notice
    /// that.
    cancelled: Option<crossbeam_channel::Receiver<()>>,
}

impl<'a> Select<'a> {
    /// A list without operations.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds the sending of a message. Returns its index: 0 for the first
    /// operation, and so on.
    pub fn send<T>(&mut self, tx: &'a Sender<T>) -> usize {
        self.add(tx)
    }

    /// Adds the receiving of a message. Returns its index.
    pub fn recv<T>(&mut self, rx: &'a Receiver<T>) -> usize {
        self.add(rx)
    }

    fn add(&mut self, end: &'a dyn End) -> usize {
        self.ends.push((self.added, end));
        self.added += 1;
        self.added - 1
    }

    /// Takes an operation out of the list. The others keep their indexes.
    ///
    /// # Panics
    ///
    /// If there is none under `index`.
    pub fn remove(&mut self, index: usize) {
        let at = self.ends.iter().position(|(known_as, _)| *known_as == index);
        self.ends.remove(at.expect("no operation has this index"));
    }

    /// Takes an operation that is ready; fails if none is.
    #[track_caller]
    pub fn try_select(&mut self) -> Result<SelectedOperation<'_>, TrySelectError> {
        self.run(Timeout::Zero, Location::caller()).ok_or(TrySelectError)
    }

    /// Takes an operation that is ready, waiting for one if none is. In a
    /// simulation no lock may be held meanwhile.
    ///
    /// # Panics
    ///
    /// If the list is empty.
    #[track_caller]
    pub fn select(&mut self) -> SelectedOperation<'_> {
        assert!(!self.ends.is_empty(), "no operations have been added to `Select`");
        self.run(Timeout::Never, Location::caller()).expect("a wait without end ends with an operation")
    }

    /// As [`select`](Self::select), but waits for `timeout` at most; then fails.
    #[track_caller]
    pub fn select_timeout(&mut self, timeout: Duration) -> Result<SelectedOperation<'_>, SelectTimeoutError> {
        self.run(Timeout::After(timeout), Location::caller()).ok_or(SelectTimeoutError)
    }

    /// As [`select_timeout`](Self::select_timeout), until `deadline` at most.
    #[track_caller]
    pub fn select_deadline(&mut self, deadline: Instant) -> Result<SelectedOperation<'_>, SelectTimeoutError> {
        self.select_timeout(deadline.saturating_duration_since(Instant::now()))
    }

    fn run(&mut self, timeout: Timeout, place: CallSite) -> Option<SelectedOperation<'_>> {
        match mode() {
            Mode::Simulated => self.run_simulated(timeout, place),
            Mode::Real | Mode::Outside => self.run_outside(timeout),
        }
    }

    fn run_simulated(&self, timeout: Timeout, place: CallSite) -> Option<SelectedOperation<'_>> {
        sim::with(|core| {
            core.point(place);
            let operation = |(_, end): &(usize, &'a dyn End)| end.operation(None).expect(MADE_OUTSIDE);
            let operations: Vec<_> = self.ends.iter().map(operation).collect();
            operations.iter().for_each(|operation| operation.target.bind(core, place));
            if timeout != Timeout::Zero {
                core.no_lock_held("selects", place); // As with a receive, even if an operation is ready.
            }
            let (at, claim) = choose(core, &operations, timeout.until(core), Why::Select, place)?;
            let (index, end) = self.ends[at];
            Some(SelectedOperation { index, state: Some(State::Simulated(end, claim)) })
        })
    }

    fn run_outside(&mut self, timeout: Timeout) -> Option<SelectedOperation<'_>> {
        let mode = mode_outside();
        real::check();
        let cancelled = if mode == Mode::Real { real::cancellation() } else { crossbeam_channel::never() };
        let cancelled = &*self.cancelled.insert(cancelled);
        let mut select = crossbeam_channel::Select::new();
        for (_, end) in &self.ends {
            let is_simulated = end.operation(Some(&mut select)).is_some();
            assert!(!is_simulated, "a channel that belongs to a simulation was selected outside of it");
        }
        let cancellation = select.recv(cancelled);
        let ready = match timeout {
            Timeout::Zero => select.try_select().ok()?,
            Timeout::After(_) | Timeout::Never => match select.select_timeout(timeout.in_machine_time()) {
                Ok(ready) => ready,
                Err(_) => return real::stay(None),
            },
        };
        if ready.index() == cancellation {
            let _ = ready.recv(cancelled);
            real::die();
            // The caller is a destructor of a dead thread: every operation fails.
            let index = self.ends.first()?.0;
            return Some(SelectedOperation { index, state: Some(State::Dead) });
        }
        let index = self.ends[ready.index()].0;
        let finishing = real::Finishing::begin();
        Some(SelectedOperation { index, state: Some(State::Outside(ready, finishing)) })
    }
}

/// An operation that was selected, and must now be finished, by
/// [`send`](Self::send) or [`recv`](Self::recv) with the end that it was added
/// with. Any other end panics, and so does dropping it.
///
/// No other thread can take the message or the room away meanwhile. In a
/// simulation, a thread that is killed before it finishes an operation has received
/// that message, but has sent none.
#[must_use = "an operation that was selected must be finished"]
pub struct SelectedOperation<'a> {
    index: usize,
    /// Empty once it is finished.
    state: Option<State<'a>>,
}

enum State<'a> {
    Simulated(&'a dyn End, Claim),
    Outside(crossbeam_channel::SelectedOperation<'a>, real::Finishing),
    /// The thread is dying, and must not wait.
    Dead,
}

const FINISHED: &str = "an operation is finished once, by the call that takes it";

impl SelectedOperation<'_> {
    /// The index under which it was added.
    pub fn index(&self) -> usize {
        self.index
    }

    /// Sends the message, or fails as [`Sender::send`].
    ///
    /// In a channel of capacity 0, the receiver that waits may be killed first.
    /// Then this waits for another one.
    #[track_caller]
    pub fn send<T>(mut self, tx: &Sender<T>, message: T) -> Result<(), SendError<T>> {
        match (self.state.take().expect(FINISHED), &tx.0) {
            (State::Simulated(end, claim), SenderKind::Simulated(channel)) if is_same(end, tx) => {
                let place = Location::caller();
                let sent = sim::inside(place, |core| channel.finish_send(core, claim, message, place));
                sent.map_err(|error| SendError(error.into_inner()))
            }
            (State::Outside(ready, _finishing), SenderKind::Real(tx)) => ready.send(tx, message),
            (State::Dead, _) => Err(SendError(message)),
            (state, _) => {
                self.state = Some(state);
                panic!("passed a sender that wasn't selected");
            }
        }
    }

    /// Receives the message, or fails as [`Receiver::recv`].
    ///
    /// In a channel of capacity 0, a sender that selects may be killed before it
    /// has made its message. Then this waits for another one.
    #[track_caller]
    pub fn recv<T>(mut self, rx: &Receiver<T>) -> Result<T, RecvError> {
        match (self.state.take().expect(FINISHED), &rx.0) {
            (State::Simulated(end, claim), ReceiverKind::Simulated(channel)) if is_same(end, rx) => {
                let place = Location::caller();
                sim::inside(place, |core| channel.finish_receive(core, claim, None, place)).map_err(|_| RecvError)
            }
            (State::Outside(ready, _finishing), ReceiverKind::Real(rx)) => ready.recv(rx),
            (State::Outside(ready, _finishing), ReceiverKind::RealTimer(rx, as_message)) => {
                ready.recv(rx).map(|moment| as_message(Instant::from_std(moment)))
            }
            (State::Dead, _) => Err(RecvError),
            (state, _) => {
                self.state = Some(state);
                panic!("passed a receiver that wasn't selected");
            }
        }
    }
}

fn is_same<E>(added: &dyn End, passed: &E) -> bool {
    std::ptr::addr_eq(std::ptr::from_ref(added), std::ptr::from_ref(passed))
}

impl Drop for SelectedOperation<'_> {
    fn drop(&mut self) {
        let Some(state) = self.state.take() else { return };
        match state {
            State::Simulated(end, claim) => {
                if mode() == Mode::Simulated
                    && let Some(operation) = end.operation(None)
                {
                    sim::with(|core| operation.target.unclaim(core, operation.side, claim));
                }
            }
            // Crossbeam's own would panic, and a second panic is an abort.
            State::Outside(ready, _finishing) => std::mem::forget(ready),
            State::Dead => return,
        }
        if !std::thread::panicking() {
            panic!("dropped `SelectedOperation` without completing the operation");
        }
    }
}
