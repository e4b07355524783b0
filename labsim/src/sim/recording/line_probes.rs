//! Passes the signals of a program's *probes* to a listener, together with the thread and the time.
//!
//! A tool can build a copy of a program that calls the functions of this module, to learn which lines run and with which
//! values. Each probe has a number that only the tool interprets. A probe is not an operation, and records no event, so
//! the copy has the same runs as the original.
//!
//! Probes are silent inside observers, and while a thread unwinds.

use std::any::type_name;
use std::fmt::Debug;
use std::ops::{ControlFlow, Deref, DerefMut};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::OnceLock;
use std::time::Duration;

use crate::base::execution_mode::{Mode, mode, set_mode};
use crate::base::ids::NodeId;
use crate::sim;
use crate::sim::core::Core;

/// What one thread of a recorded run executes until it sleeps, or waits for anything but a lock or a disk. A direct call
/// into a node's code is a turn of its own.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Turn {
    /// The thread's serial number.
    pub thread: u32,
    /// A counter that grows by one with each turn of the thread.
    pub waits: u32,
    /// The node that the thread belongs to, or whose code it is calling directly.
    pub node: Option<NodeId>,
}

/// Where and when a probe is reached.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Position {
    /// The running thread's turn.
    pub turn: Turn,
    /// The number of the incarnation of the turn's node.
    pub incarnation: u32,
    /// The virtual time.
    pub at: Duration,
    /// The number of operations that the run has performed.
    pub operations: u64,
    /// The run's hash so far.
    pub hash: u64,
    /// The number of the thread's latest event.
    pub event: u64,
    /// True in a simulation that another simulation has started.
    pub is_nested: bool,
}

/// What a probe reports.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub enum Signal<'a> {
    /// The thread reaches a probe, which may have the result of a condition and may have values.
    Reached(u64, Option<bool>, Option<Values<'a>>),
    /// The thread is about to run code that may change the values of this probe.
    Changing(u64, Values<'a>),
    /// The thread returns from the function or the closure that begins with this probe.
    Returned(u64),
    /// The thread starts a nested simulation, after the event with this number.
    Nesting(u64),
}

/// The values of a probe.
#[derive(Clone, Copy)]
pub struct Values<'a> {
    /// The names of the types whose fields lead to the values.
    pub owners: Owners<'a>,
    reader: Reader<'a>,
}

/// One value of a probe.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Seen<'a> {
    /// The name of the value's type.
    pub type_name: &'static str,
    /// The address of the value's first byte.
    pub address: usize,
    /// The value's size in bytes.
    pub size: usize,
    /// The value, if its type implements `Debug`.
    pub value: Option<&'a dyn Debug>,
}

/// The names of some types.
pub type Owners<'a> = &'a [&'static str];
/// Passes each of a probe's values to a [`Printer`].
pub type Reader<'a> = &'a dyn Fn(Printer<'_>);
/// Receives a value.
pub type Printer<'a> = &'a dyn Fn(Seen<'_>);

static LISTENER: OnceLock<fn(&Position, Signal<'_>)> = OnceLock::new();

/// Sends the signals of all simulations in this process to `listener`. Only the first call has an effect.
pub fn listen(listener: fn(&Position, Signal<'_>)) {
    LISTENER.get_or_init(|| listener);
}

/// Returns the running thread's position, or `None` outside a simulation.
pub fn position() -> Option<Position> {
    (mode() == Mode::Simulated).then(|| sim::with(Core::probe_position))?
}

/// Returns true if the thread with the serial number `thread` has finished the turn in which its counter was `waits`.
pub fn is_over(thread: u32, waits: u32) -> bool {
    sim::with(|core| {
        let Ok(table) = core.threads.try_borrow() else { return false };
        let slot = table.slot_of(thread);
        slot.map_or(thread <= table.threads_spawned, |slot| table.slots[slot as usize].waits > waits)
    })
}

/// Returns the time on the running thread's own clock, which may drift. Unlike `Instant::now`, this is not an operation.
pub fn own_time() -> Duration {
    Duration::from_nanos(sim::with(Core::clock_now))
}

impl Values<'_> {
    /// Passes the values to `printer`, until reading one of them panics. Their `Debug` code runs as if it were outside the
    /// simulation, so it can neither use the run's locks nor fail the run.
    pub fn read(self, printer: Printer<'_>) {
        set_mode(Mode::Outside);
        let _ = catch_unwind(AssertUnwindSafe(|| (self.reader)(printer)));
        set_mode(Mode::Simulated);
    }
}

/// Reports that the thread reaches `probe`. Returns true, so that the call can precede a condition.
pub fn ran(probe: u64) -> bool {
    send(Signal::Reached(probe, None, None));
    true
}

/// Reports the result of a condition, and returns it.
pub fn tested(probe: u64, holds: bool) -> bool {
    send(Signal::Reached(probe, Some(holds), None));
    holds
}

/// Reports the result and the operands of a comparison, and returns the result.
pub fn compared(probe: u64, holds: bool, reader: Reader<'_>) -> bool {
    send(Signal::Reached(probe, Some(holds), Some(Values { owners: &[], reader })));
    holds
}

/// Reports some values. Returns true, so that the call can precede a condition.
pub fn values(probe: u64, owners: Owners<'_>, reader: Reader<'_>) -> bool {
    send(Signal::Reached(probe, None, Some(Values { owners, reader })));
    true
}

/// Reports some values before code that may change them.
pub fn changing(probe: u64, owners: Owners<'_>, reader: Reader<'_>) {
    send(Signal::Changing(probe, Values { owners, reader }));
}

/// Reports the value of a place that cannot be evaluated twice, and returns that place.
pub fn reading<'a, T: ?Sized>(probe: u64, owners: Owners<'_>, place: &'a T, print: fn(&T, Printer<'_>)) -> &'a T {
    values(probe, owners, &|printer| print(place, printer));
    place
}

/// Reports the value of an assignment's target that cannot be evaluated twice: now, and when the result is dropped.
pub fn writing<'a, T: ?Sized>(
    probe: u64,
    owners: Owners<'a>,
    target: &'a mut T,
    print: fn(&T, Printer<'_>),
) -> Writing<'a, T> {
    changing(probe, owners, &|printer| print(target, printer));
    Writing { probe, owners, target, print }
}

/// Stands for the target of an assignment.
pub struct Writing<'a, T: ?Sized> {
    probe: u64,
    owners: Owners<'a>,
    target: &'a mut T,
    print: fn(&T, Printer<'_>),
}

impl<T: ?Sized> Deref for Writing<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.target
    }
}

impl<T: ?Sized> DerefMut for Writing<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        self.target
    }
}

impl<T: ?Sized> Drop for Writing<'_, T> {
    fn drop(&mut self) {
        values(self.probe, self.owners, &|printer| (self.print)(self.target, printer));
    }
}

/// Returns the name of the type `T`. A probe infers it from unreachable code, which borrows nothing.
pub fn type_of<T: ?Sized>(_: Option<&T>) -> &'static str {
    type_name::<T>()
}

/// Reports `probe` if the `?` operator will return early for `operand`, and returns that operand.
pub fn tried<T: Fallible>(probe: u64, operand: T) -> T {
    if operand.returns_early() {
        ran(probe);
    }
    operand
}

/// A type to which the `?` operator applies.
pub trait Fallible {
    /// Returns true if `?` returns from the function.
    fn returns_early(&self) -> bool;
}

impl<T> Fallible for Option<T> {
    fn returns_early(&self) -> bool {
        self.is_none()
    }
}

impl<T, E> Fallible for Result<T, E> {
    fn returns_early(&self) -> bool {
        self.is_err()
    }
}

impl<B, C> Fallible for ControlFlow<B, C> {
    fn returns_early(&self) -> bool {
        self.is_break()
    }
}

/// Reports that the thread enters a function or a closure. Dropping the result reports the return.
pub fn enter(probe: u64) -> Entered {
    ran(probe);
    Entered(probe)
}

/// A call that has not returned yet.
pub struct Entered(u64);

impl Drop for Entered {
    fn drop(&mut self) {
        send(Signal::Returned(self.0));
    }
}

/// Wraps a value of any type, so that `print` can be called on it.
pub fn value<T: ?Sized>(value: &T) -> Value<'_, T> {
    Value(Unprintable(value))
}

/// A value of any type. If the type lacks `Debug`, a call of `print` resolves to [`Unprintable::print`] through `Deref`.
pub struct Value<'a, T: ?Sized>(Unprintable<'a, T>);

impl<T: Debug + ?Sized> Value<'_, T> {
    /// Passes the value to `printer`.
    pub fn print(&self, printer: Printer<'_>) {
        printer(Seen { value: Some(&self.0.0), ..self.0.seen() });
    }
}

impl<'a, T: ?Sized> Deref for Value<'a, T> {
    type Target = Unprintable<'a, T>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<'a, T: ?Sized> Value<'a, &T> {
    /// Returns what the reference points to. For any other type, the call resolves to [`Unprintable::referent`].
    pub fn referent(&self) -> Value<'a, T> {
        value(&**self.0.0)
    }
}

impl<'a, T: ?Sized> Value<'a, &mut T> {
    /// Returns what the reference points to.
    pub fn referent(&self) -> Value<'a, T> {
        value(&**self.0.0)
    }
}

/// A value whose type may lack `Debug`.
pub struct Unprintable<'a, T: ?Sized>(&'a T);

impl<'a, T: ?Sized> Unprintable<'a, T> {
    /// Tells `printer` where the value is.
    pub fn print(&self, printer: Printer<'_>) {
        printer(self.seen());
    }

    /// Returns the value itself, because it is not a reference.
    pub fn referent(&self) -> Value<'a, T> {
        value(self.0)
    }

    fn seen(&self) -> Seen<'a> {
        let address = std::ptr::from_ref(self.0).addr();
        Seen { type_name: type_name::<T>(), address, size: size_of_val(self.0), value: None }
    }
}

fn send(signal: Signal<'_>) {
    let observed = |core: &Core| core.is_running_normally().then(|| core.probe_position())?;
    let position = (mode() == Mode::Simulated).then(|| sim::with(observed));
    if let Some((listener, position)) = LISTENER.get().zip(position.flatten()) {
        listener(&position, signal);
    }
}

impl Core {
    /// Ends the running thread's turn, if the run is recorded.
    #[inline]
    pub(crate) fn end_turn(&self) {
        if self.config.record {
            let waits = &mut self.threads.borrow_mut().slots[self.running.slot() as usize].waits;
            *waits = waits.wrapping_add(1);
        }
    }

    /// Tells the listener that the running thread starts a nested simulation.
    pub(in crate::sim) fn signal_nesting(&self) {
        if let Some((listener, position)) = LISTENER.get().zip(self.probe_position()) {
            let emitted = self.world.record.lock().emitted();
            listener(&position, Signal::Nesting(emitted));
        }
    }

    fn probe_position(&self) -> Option<Position> {
        let table = self.threads.try_borrow().ok()?;
        let thread = table.slots.get(self.running.slot() as usize)?;
        let incarnation = thread.host.or(thread.incarnation);
        let node = incarnation.map(|incarnation| incarnation.node);
        Some(Position {
            turn: Turn { thread: thread.serial, waits: thread.waits, node },
            incarnation: incarnation.map_or(0, |incarnation| incarnation.number),
            at: Duration::from_nanos(self.now()),
            operations: self.clock.operations(),
            hash: self.recording.hash(),
            event: thread.latest_event,
            is_nested: !self.outer.is_empty(),
        })
    }
}
