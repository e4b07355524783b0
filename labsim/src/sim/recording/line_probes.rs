//! Passes the signals of a program's *probes* to a listener, together with the thread and the time.
//!
//! A tool can build a copy of a program that calls the functions of this module, to learn which lines run and with which
//! values. Each probe has a number that only the tool interprets. A probe is not an operation, and records no event, so
//! the copy has the same runs as the original.
//!
//! Probes are silent inside observers, and while a thread unwinds.

use std::any::type_name;
use std::fmt::Debug;
use std::ops::{ControlFlow, Deref};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::OnceLock;
use std::time::Duration;

use crate::base::execution_mode::{Mode, mode, set_mode};
use crate::base::ids::NodeId;
use crate::sim;
use crate::sim::core::Core;

/// What one thread of a recorded run executes on one node, until it sleeps or waits for anything but a lock or a disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Turn {
    /// The thread's serial number.
    pub thread: u32,
    /// A counter that changes whenever the thread waits.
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
    /// The virtual time.
    pub at: Duration,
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
    Reached(u64, Option<bool>, Option<Reader<'a>>),
    /// The thread returns from the function or the closure that begins with this probe.
    Returned(u64),
    /// The thread starts a nested simulation, after the event with this number.
    Nesting(u64),
}

/// Passes each of a probe's values to a [`Printer`]. Call it through [`read`].
pub type Reader<'a> = &'a dyn Fn(Printer<'_>);
/// Receives the name of a value's type, and the value if that type implements `Debug`.
pub type Printer<'a> = &'a dyn Fn(&'static str, Option<&dyn Debug>);

static LISTENER: OnceLock<fn(&Position, Signal<'_>)> = OnceLock::new();

/// Sends the signals of all simulations in this process to `listener`. Only the first call has an effect.
pub fn listen(listener: fn(&Position, Signal<'_>)) {
    LISTENER.get_or_init(|| listener);
}

/// Returns the running thread's turn, or `None` outside a simulation.
pub fn turn() -> Option<Turn> {
    (mode() == Mode::Simulated).then(|| sim::with(Core::probe_position))?.map(|position| position.turn)
}

/// Reads a probe's values, and returns false if that panics. The values' `Debug` code runs as if it were outside the
/// simulation, so it can neither use the run's locks nor fail the run.
pub fn read(reader: Reader<'_>, printer: Printer<'_>) -> bool {
    set_mode(Mode::Outside);
    let result = catch_unwind(AssertUnwindSafe(|| reader(printer)));
    set_mode(Mode::Simulated);
    result.is_ok()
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
pub fn compared(probe: u64, holds: bool, operands: Reader<'_>) -> bool {
    send(Signal::Reached(probe, Some(holds), Some(operands)));
    holds
}

/// Reports some values.
pub fn values(probe: u64, values: Reader<'_>) {
    send(Signal::Reached(probe, None, Some(values)));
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

/// A value of any type. If the type lacks `Debug`, a call of `print` resolves to [`Unprintable::print`] through `Deref`.
pub struct Value<'a, T: ?Sized>(pub &'a T);

impl<T: Debug + ?Sized> Value<'_, T> {
    /// Passes the value to `printer`.
    pub fn print(&self, printer: Printer<'_>) {
        printer(type_name::<T>(), Some(&self.0));
    }
}

impl<T: ?Sized> Deref for Value<'_, T> {
    type Target = Unprintable;

    fn deref(&self) -> &Unprintable {
        &Unprintable
    }
}

/// Stands for a value whose type does not implement `Debug`.
pub struct Unprintable;

impl Unprintable {
    /// Tells `printer` that there is a value.
    pub fn print(&self, printer: Printer<'_>) {
        printer("", None);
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
        let node = thread.host.or(thread.incarnation).map(|incarnation| incarnation.node);
        Some(Position {
            turn: Turn { thread: thread.serial, waits: thread.waits, node },
            at: Duration::from_nanos(self.now()),
            event: thread.latest_event,
            is_nested: !self.outer.is_empty(),
        })
    }
}
