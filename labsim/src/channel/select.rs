//! The `Select` type, which waits on multiple sends and receives and picks the first one that becomes ready.
//!
//! A [`Select`] holds the list of operations. Selecting reserves one of them and returns it as a [`SelectedOperation`],
//! which the caller must complete. The choice is made by `simulated_select.rs` in a simulation, and by crossbeam
//! otherwise.

use std::mem::DropGuard;
use std::panic::Location;
use std::time::Duration;

use crossbeam_channel::{RecvError, SendError};
use send_wrapper::SendWrapper;

use super::os_thread_timer::Alarm;
use super::simulated_select::{Claim, Operation, Side, await_ready, choose};
use super::{CREATED_OUTSIDE, Receiver, ReceiverKind, Sender, SenderKind};
use crate::base::execution_mode::{Mode, mode};
use crate::base::ids::CallSite;
use crate::sim::{self, Core, WaitKind};
use crate::sync::Timeout;
use crate::time::Instant;
use crate::{dispatch, real};

pub use crossbeam_channel::{ReadyTimeoutError, SelectTimeoutError, TryReadyError, TrySelectError};

/// How often a selecting thread in a real-time run checks whether it was killed.
const CHECK_EVERY: Duration = Duration::from_millis(10);

const EMPTY: &str = "no operations have been added to `Select`";

/// Waits on a list of sends and receives, and selects the first one that becomes ready.
///
/// This works like `crossbeam_channel::Select`. If the list is known at compile time, [`select!`](crate::select) is
/// more convenient. An operation also counts as ready if it would fail because the channel is disconnected. Selecting
/// panics if any of the channels belongs to another world.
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
    /// The operations on simulated channels. `SendWrapper` never panics here, since a simulation runs on one OS thread.
    simulated: Vec<SendWrapper<Operation<'a>>>,
    crossbeam: crossbeam_channel::Select<'a>,
    /// The resettable timers (`Timer`) that this `Select` waits for when it runs on OS threads. Each comes with the
    /// index that `recv` returned for it.
    alarms: Vec<(usize, &'a Alarm)>,
    /// For each added send or receive, its index and the address of its `Sender` or `Receiver`. The address is used to
    /// check that the caller finishes the operation with the same channel end.
    ends: Vec<(usize, usize)>,
    /// The indexes of the receives on `never()`. They cannot be selected, so they are not in `ends`.
    disabled: Vec<usize>,
    added: usize,
    is_biased: bool,
}

impl<'a> Select<'a> {
    /// Creates an empty list of operations.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an empty list of operations. If several are ready, the one that was added first is selected.
    pub fn new_biased() -> Self {
        Self { crossbeam: crossbeam_channel::Select::new_biased(), is_biased: true, ..Self::default() }
    }

    /// Adds a send operation and returns its index. Operations are numbered from 0 in the order they are added.
    pub fn send<T>(&mut self, tx: &'a Sender<T>) -> usize {
        match &tx.0 {
            SenderKind::Simulated(channel) => {
                self.simulated.push(SendWrapper::new(Operation { target: &**channel, side: Side::Send }))
            }
            SenderKind::Real(tx, _) => _ = self.crossbeam.send(tx),
        }
        self.add(address(tx))
    }

    /// Adds a receive operation and returns its index.
    pub fn recv<T>(&mut self, rx: &'a Receiver<T>) -> usize {
        match &rx.0 {
            ReceiverKind::Simulated(channel) => {
                self.simulated.push(SendWrapper::new(Operation { target: &**channel, side: Side::Receive }))
            }
            ReceiverKind::Real(rx, _) => _ = self.crossbeam.recv(rx),
            ReceiverKind::RealTimer(rx, _) => _ = self.crossbeam.recv(rx),
            ReceiverKind::Alarm(alarm, _) => self.alarms.push((self.crossbeam.recv(&alarm.nudges), alarm)),
            ReceiverKind::Never => {
                static NEVER: crossbeam_channel::Receiver<()> = crossbeam_channel::never();
                self.crossbeam.recv(&NEVER); // Keeps crossbeam's indexes equal to ours.
                self.disabled.push(self.added);
                self.added += 1;
                return self.added - 1;
            }
        }
        self.add(address(rx))
    }

    fn add(&mut self, end: usize) -> usize {
        self.ends.push((self.added, end));
        self.added += 1;
        self.added - 1
    }

    /// Removes an operation from the list. The remaining operations keep their indexes.
    ///
    /// # Panics
    ///
    /// Panics if no operation has this index.
    pub fn remove(&mut self, index: usize) {
        if self.disabled.contains(&index) {
            return self.disabled.retain(|other| *other != index);
        }
        let at = self.ends.iter().position(|(known_as, _)| *known_as == index);
        let at = at.expect("no operation has this index");
        self.ends.remove(at);
        self.alarms.retain(|(known_as, _)| *known_as != index);
        if self.simulated.is_empty() { self.crossbeam.remove(index) } else { drop(self.simulated.remove(at)) }
    }

    /// Selects an operation that is ready, without waiting. Fails if none is ready.
    #[track_caller]
    pub fn try_select(&mut self) -> Result<SelectedOperation<'a>, TrySelectError> {
        self.run(Timeout::Zero, Location::caller()).ok_or(TrySelectError)
    }

    /// Blocks until an operation is ready, and selects it. In a simulation, the caller must not hold a lock.
    ///
    /// # Panics
    ///
    /// Panics if the list is empty.
    #[track_caller]
    pub fn select(&mut self) -> SelectedOperation<'a> {
        assert!(self.ends.len() + self.disabled.len() > 0, "{EMPTY}");
        self.run(Timeout::Never, Location::caller()).expect("a wait without end ends with an operation")
    }

    /// Waits until an operation is ready and selects it, or fails after `timeout`.
    #[track_caller]
    pub fn select_timeout(&mut self, timeout: Duration) -> Result<SelectedOperation<'a>, SelectTimeoutError> {
        self.run(Timeout::After(timeout), Location::caller()).ok_or(SelectTimeoutError)
    }

    /// Waits until an operation is ready and selects it, or fails at `deadline`.
    #[track_caller]
    pub fn select_deadline(&mut self, deadline: Instant) -> Result<SelectedOperation<'a>, SelectTimeoutError> {
        self.select_timeout(deadline.saturating_duration_since(Instant::now()))
    }

    /// Returns the index of a ready operation, or fails if there is none. The operation is not reserved, so it may no
    /// longer be ready by the time the caller attempts it.
    #[track_caller]
    pub fn try_ready(&mut self) -> Result<usize, TryReadyError> {
        self.find_ready(Timeout::Zero).ok_or(TryReadyError)
    }

    /// Waits until an operation is ready, and returns its index without reserving it. Panics if the list is empty.
    #[track_caller]
    pub fn ready(&mut self) -> usize {
        assert!(self.ends.len() + self.disabled.len() > 0, "{EMPTY}");
        self.find_ready(Timeout::Never).expect("a wait without end ends with an operation")
    }

    /// Waits until an operation is ready and returns its index, or fails after `timeout`.
    #[track_caller]
    pub fn ready_timeout(&mut self, timeout: Duration) -> Result<usize, ReadyTimeoutError> {
        self.find_ready(Timeout::After(timeout)).ok_or(ReadyTimeoutError)
    }

    /// Waits until an operation is ready and returns its index, or fails at `deadline`.
    #[track_caller]
    pub fn ready_deadline(&mut self, deadline: Instant) -> Result<usize, ReadyTimeoutError> {
        self.find_ready(Timeout::at(deadline)).ok_or(ReadyTimeoutError)
    }

    #[track_caller]
    fn find_ready(&mut self, timeout: Timeout) -> Option<usize> {
        let place = Location::caller();
        if mode() != Mode::Simulated {
            let ready = self.wait_on_os_thread(timeout, |select, time| {
                let Ok(index) = select.crossbeam.ready_timeout(time) else { return Waited::TimedOut };
                match select.alarm(index) {
                    Some(alarm) if !alarm.is_due() => {
                        let _ = alarm.nudges.try_recv();
                        Waited::Nudged
                    }
                    _ => Waited::Ready(index),
                }
            });
            return real::stay(ready.map(|(Ok(index) | Err(index))| index));
        }
        sim::with(|core| {
            let operations = self.operations(core, timeout, place);
            await_ready(core, &operations, self.is_biased, timeout.until(core), place).map(|at| self.ends[at].0)
        })
    }

    pub(super) fn run(&mut self, timeout: Timeout, place: CallSite) -> Option<SelectedOperation<'a>> {
        let (index, state) = if mode() == Mode::Simulated {
            sim::with(|core| {
                let operations = self.operations(core, timeout, place);
                let (at, claim) =
                    choose(core, &operations, self.is_biased, timeout.until(core), WaitKind::Select, place)?;
                let (index, end) = self.ends[at];
                Some((index, State::Simulated(end, operations[at], claim)))
            })?
        } else {
            self.wait_on_os_thread(timeout, Self::claim_on_os_thread)?.unwrap_or_else(|index| (index, State::Dead))
        };
        Some(SelectedOperation { index, state: Some(state) })
    }

    /// Begins a `select` in a simulation, and returns its sends and receives. It lets the scheduler preempt the thread,
    /// and checks that all channels belong to this simulation. If the `select` may wait, it also checks that the thread
    /// holds no lock.
    fn operations(&self, core: &Core, timeout: Timeout, place: CallSite) -> Vec<Operation<'a>> {
        core.point(place);
        assert!(self.simulated.len() == self.ends.len(), "{CREATED_OUTSIDE}");
        self.simulated.iter().for_each(|operation| operation.target.bind(core, place));
        if timeout != Timeout::Zero {
            let is_ready = || self.simulated.iter().any(|operation| operation.target.is_ready(core, operation.side));
            core.no_lock_held_at_channel("selects", place, is_ready);
        }
        self.simulated.iter().map(|operation| **operation).collect()
    }

    fn alarm(&self, index: usize) -> Option<&'a Alarm> {
        self.alarms.iter().find(|(known_as, _)| *known_as == index).map(|(_, alarm)| *alarm)
    }

    fn claim_on_os_thread(&mut self, time: Duration) -> Waited<(usize, State<'a>)> {
        let ready =
            if time.is_zero() { self.crossbeam.try_select().ok() } else { self.crossbeam.select_timeout(time).ok() };
        let Some(ready) = ready else { return Waited::TimedOut };
        let index = ready.index();
        let Some(alarm) = self.alarm(index) else {
            return Waited::Ready((index, State::Outside(ready, real::Finishing::begin())));
        };
        let _ = ready.recv(&alarm.nudges);
        alarm.take().map_or(Waited::Nudged, |moment| Waited::Ready((index, State::Tick(alarm, moment))))
    }

    /// The wait loop of a `Select` on OS threads. Calls `wait` repeatedly until an operation is ready, or returns
    /// `None` after `timeout`. In a killed thread's destructor, where every operation fails, returns `Err` with the
    /// index of the first operation.
    fn wait_on_os_thread<R>(
        &mut self,
        timeout: Timeout,
        wait: impl Fn(&mut Self, Duration) -> Waited<R>,
    ) -> Option<Result<R, usize>> {
        assert!(self.simulated.is_empty(), "a channel that belongs to a simulation was selected outside of it");
        let begun = std::time::Instant::now();
        let time = timeout.in_real_time();
        let check_interval = if mode() == Mode::Real { CHECK_EVERY } else { Duration::MAX };
        let alarms = self.alarms.clone();
        // This thread may consume the nudge that announces a timer reset. Nudge again on exit, so that other waiting
        // threads also notice the reset.
        let _pass_on = DropGuard::new((), |()| alarms.iter().for_each(|(_, alarm)| alarm.nudge()));
        loop {
            real::check();
            if dispatch::is_dying() {
                return Some(Err(self.ends.first()?.0));
            }

            // Wake up in time for the timeout, the next cancellation check, or the earliest timer.
            let left = time.saturating_sub(begun.elapsed());
            let mut wait_time = left.min(check_interval);
            for (_, alarm) in &alarms {
                match alarm.time_left() {
                    Duration::ZERO => alarm.nudge(), // The timer has expired, so make its channel ready.
                    time_left => wait_time = wait_time.min(time_left),
                }
            }
            match wait(self, wait_time) {
                Waited::Ready(ready) => return Some(Ok(ready)),
                Waited::TimedOut if left <= wait_time => return real::stay(None),
                Waited::TimedOut | Waited::Nudged => {}
            }
        }
    }
}

/// The result of one wait on crossbeam's `Select`.
enum Waited<R> {
    Ready(R),
    /// The wait was interrupted so that the thread rechecks a `Timer`, for example after a reset. That timer has not
    /// expired, so the thread waits again.
    Nudged,
    TimedOut,
}

/// An operation chosen by a `Select`. The caller must complete it by calling [`send`](Self::send) or
/// [`recv`](Self::recv) with the same channel end that was added to the `Select`. Passing a different end, or dropping
/// the operation without completing it, causes a panic.
///
/// The message or buffer slot stays reserved until the operation is completed. If a simulated thread is killed before
/// then, a selected receive still consumes its message, while a selected send sends nothing.
#[must_use = "an operation that was selected must be finished"]
pub struct SelectedOperation<'a> {
    index: usize,
    /// The send or receive that the `Select` has chosen, or `None` once the caller has finished it.
    state: Option<State<'a>>,
}

enum State<'a> {
    /// The chosen operation is on a simulated channel. The fields are the address of its `Sender` or `Receiver`, the
    /// send or receive itself, and what is reserved for it, such as a message.
    Simulated(usize, Operation<'a>, Claim),
    Outside(crossbeam_channel::SelectedOperation<'a>, real::Finishing),
    /// The chosen operation is a receive from a `Timer` on OS threads. The `Instant` is the tick, which was already
    /// taken from the timer.
    Tick(&'a Alarm, Instant),
    /// The selecting thread is being killed, so the chosen send or receive fails immediately.
    Dead,
}

const FINISHED: &str = "a selected operation can only be completed once";

impl SelectedOperation<'_> {
    /// Returns the index that was assigned to the operation when it was added to the `Select`.
    pub fn index(&self) -> usize {
        self.index
    }

    /// Completes the selected send. Like [`Sender::send`], this fails if all receivers have been dropped.
    ///
    /// On a zero-capacity channel, the paired receiver may be killed before it takes the message. In that case, this
    /// method waits for another receiver.
    #[track_caller]
    pub fn send<T>(mut self, tx: &Sender<T>, message: T) -> Result<(), SendError<T>> {
        match (self.state.take().expect(FINISHED), &tx.0) {
            (State::Simulated(end, _, claim), SenderKind::Simulated(channel)) if end == address(tx) => {
                let place = Location::caller();
                let sent = sim::inside(place, |core| {
                    core.record_put(channel.owner.in_simulation(core, place), &message, place);
                    channel.finish_send(core, claim, message, place)
                });
                sent.map_err(|error| SendError(error.into_inner()))
            }
            (State::Outside(ready, _finishing), SenderKind::Real(tx, _)) => ready.send(tx, message),
            (State::Dead, _) => Err(SendError(message)),
            (state, _) => {
                self.state = Some(state);
                panic!("passed a sender that wasn't selected");
            }
        }
    }

    /// Completes the selected receive. Like [`Receiver::recv`], this fails if the channel is empty and all senders have
    /// been dropped.
    ///
    /// On a zero-capacity channel, a paired sender that is itself in a `select` may be killed before it supplies its
    /// message. In that case, this method waits for another sender.
    #[track_caller]
    pub fn recv<T>(mut self, rx: &Receiver<T>) -> Result<T, RecvError> {
        match (self.state.take().expect(FINISHED), &rx.0) {
            (State::Simulated(end, _, claim), ReceiverKind::Simulated(channel)) if end == address(rx) => {
                let place = Location::caller();
                sim::inside(place, |core| {
                    let message = channel.finish_receive(core, claim, None, place).map_err(|_| RecvError)?;
                    core.record_take(channel.owner.in_simulation(core, place), &message, place);
                    Ok(message)
                })
            }
            (State::Outside(ready, _finishing), ReceiverKind::Real(rx, _)) => ready.recv(rx),
            (State::Outside(ready, _finishing), ReceiverKind::RealTimer(rx, as_message)) => {
                ready.recv(rx).map(|moment| as_message(Instant::from_std(moment)))
            }
            (State::Tick(selected, moment), ReceiverKind::Alarm(alarm, as_message))
                if std::ptr::eq(selected, &**alarm) =>
            {
                Ok(as_message(moment))
            }
            (State::Dead, _) => Err(RecvError),
            (state, _) => {
                self.state = Some(state);
                panic!("passed a receiver that wasn't selected");
            }
        }
    }
}

fn address<E>(end: &E) -> usize {
    std::ptr::from_ref(end).addr()
}

impl Drop for SelectedOperation<'_> {
    fn drop(&mut self) {
        let Some(state) = self.state.take() else { return };
        match state {
            State::Simulated(_, Operation { target, side }, claim) => {
                _ = dispatch::in_simulation(|core| target.unclaim(core, side, claim))
            }
            // Dropping crossbeam's `SelectedOperation` would also panic, and a double panic aborts the process.
            State::Outside(ready, _finishing) => std::mem::forget(ready),
            State::Tick(..) => {}
            State::Dead => return,
        }
        if !std::thread::panicking() {
            panic!("dropped `SelectedOperation` without completing the operation");
        }
    }
}
